package walk

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// Filters have two syntaxes. The Pegasus shell uses a type and a pattern, as in "--sort_key_filter_type
// prefix --sort_key_filter_pattern a", while scan follows the pegic client with "--prefix a". Filters on
// values are combined with --where into one expression; see where.go.

// Selection describes the records that a command selects. A command must build its Selection only once, because
// a filter pattern may be read from standard input, which cannot be read again.
type Selection struct {
	client.ScanOptions
	where *expr.Filter      // filter evaluated by the servers, or nil
	value func([]byte) bool // value filter evaluated by the shell, or nil
	mark  string            // see markOf
	now   time.Time         // of now() in where
	// Checks are the value filters expressed as conditions for a conditional write.
	Checks []client.Check
	// Within restricts the scan to a range of sort keys under HashKey. It is nil for a scan of the whole table.
	Within  *client.Range
	HashKey []byte
	// Written is the range as the user has given it, and bytewise is that range without its timestamps; see TakeTimes.
	Written, bytewise client.Range
}

// Passes reports whether row matches the value filter that the shell evaluates. It is always true if the
// servers evaluate all filters.
func (s *Selection) Passes(row client.Row) bool { return s.value == nil || s.value(row.Value) }

// Options returns the scan options to send to the servers. If the shell evaluates a value filter, values are
// requested even if NoValue is set.
func (s *Selection) Options() client.ScanOptions {
	o := s.ScanOptions
	o.NoValue = o.NoValue && s.value == nil
	o.SameWhere = true
	return o
}

// filterTypes maps the filter type names used in flags to the key filters that the servers apply.
var filterTypes = map[string]client.FilterType{
	"": client.NoFilter, "anywhere": client.MatchAnywhere, "prefix": client.MatchPrefix, "postfix": client.MatchPostfix,
}

// ReadSelection parses a command's filter flags. It calls the callback, which is PegasusFilter or PegicFilter,
// three times: for the hash key, for the sort key and for the value. If no flag is given for one of the three,
// no filter is applied to it.
func ReadSelection(c *cli.Run, spelling func(c *cli.Run, part string) (kind string, pattern []byte, err error)) (s Selection, err error) {
	if s.where, err = c.Where(); err != nil {
		return s, err
	}
	if s.where != nil {
		s.mark, s.now = markOf(s.where, ""), time.Now()
		s.Checks = append(s.Checks, client.Matches(nil, s.where.String()))
	}
	for _, part := range []string{"hash_key", "sort_key", "value"} {
		switch kind, pattern, err := spelling(c, part); {
		case err != nil:
			return s, err
		case part == "hash_key":
			s.HashKeys = client.Filter{Type: filterTypes[kind], Pattern: pattern}
		case part == "sort_key":
			s.SortKeys = client.Filter{Type: filterTypes[kind], Pattern: pattern}
		case kind != "":
			s.filterValues(c, kind, pattern)
		}
	}
	return s, nil
}

// PegasusFilter parses the filter on one part of a record from --PART_filter_type and --PART_filter_pattern,
// or else from the flags that PegicFilter reads. For a command that deletes, it rejects a filter that matches
// every record, which usually means that a script's variable or file was empty, or that a flag was forgotten.
func PegasusFilter(c *cli.Run, part string) (kind string, pattern []byte, err error) {
	typeFlag, patternFlag := part+"_filter_type", part+"_filter_pattern"
	switch kind, pattern, err = PegicFilter(c, part); {
	case err != nil:
		return "", nil, err
	case kind == "":
	case c.Flags.Changed(typeFlag) || c.Flags.Changed(patternFlag):
		return "", nil, cli.Usagef("there are two filters on the " + strings.ReplaceAll(part, "_", " ") + "; remove --" +
			typeFlag + " and --" + patternFlag)
	case c.Deletes && len(pattern) == 0 && kind != "exact":
		return "", nil, cli.Usagef("a filter is empty, so every record matches; to delete all records, omit the filter")
	default:
		return kind, pattern, nil
	}
	kind = c.FlagText(typeFlag)
	_, known := filterTypes[kind]
	names := "anywhere, prefix and postfix"
	if part == "value" {
		known, names = known || kind == "exact", "anywhere, prefix, postfix and exact"
	}
	switch pattern, err = c.FlagBytes(patternFlag); {
	case err != nil:
	case !known:
		err = cli.Usagef(fmt.Sprintf("--%s is %q; the choices are %s", typeFlag, kind, names))
	case c.Deletes && len(pattern) == 0 && c.Flags.Changed(typeFlag) && kind != "exact":
		err = cli.Usagef("--" + patternFlag + " is empty, so every record matches; to delete all records, omit the filter")
	case kind == "" && pattern != nil:
		err = cli.Usagef("--" + patternFlag + " is given without --" + typeFlag)
	}
	return kind, pattern, err
}

// PegicFilter parses the filter on one part of a record from flags such as --prefix and --value_contains. At
// most one such flag may be given per part.
func PegicFilter(c *cli.Run, part string) (kind string, pattern []byte, err error) {
	lead, given := map[string]string{"hash_key": "hash_", "value": "value_"}[part], ""
	for _, f := range []struct{ name, kind string }{{"equals", "exact"}, {"prefix", "prefix"}, {"suffix", "postfix"}, {"contains", "anywhere"}} {
		if !c.Flags.Changed(lead + f.name) {
			continue
		}
		if given != "" {
			return "", nil, cli.Usagef("only one of --" + given + " and --" + lead + f.name + " may be given")
		}
		given, kind = lead+f.name, f.kind
	}
	pattern, err = c.FlagBytes(given)
	return kind, pattern, err
}

// TableFilterFlags adds the filters of the commands that read a whole table.
func TableFilterFlags(f *pflag.FlagSet) {
	SortKeyFlags(f)
	hashKeyFlags(f)
	ValueFlags(f)
	f.IntP("partition", "p", -1, "only this partition")
}

// NamedFilterFlags adds filter flags such as --prefix for all parts of a record, but not the Pegasus shell's
// equivalents.
func NamedFilterFlags(f *pflag.FlagSet) {
	namedFlags(f, "", "sort key")
	namedFlags(f, "hash_", "hash key")
	namedValueFlags(f)
}

// RecordFilterFlags is like NamedFilterFlags, for a command on one hash key.
func RecordFilterFlags(f *pflag.FlagSet) {
	namedFlags(f, "", "sort key")
	namedValueFlags(f)
}

// SortKeyFlags adds the filters on sort keys.
func SortKeyFlags(f *pflag.FlagSet) {
	namedFlags(f, "", "sort key")
	pegasusFlags(f, "sort_key", "s", "y")
}

func hashKeyFlags(f *pflag.FlagSet) {
	namedFlags(f, "hash_", "hash key")
	pegasusFlags(f, "hash_key", "h", "x")
}

// ValueFlags adds the filters on values.
func ValueFlags(f *pflag.FlagSet) {
	namedValueFlags(f)
	pegasusFlags(f, "value", "v", "z")
}

func namedValueFlags(f *pflag.FlagSet) {
	namedFlags(f, "value_", "value")
	f.String("value_equals", "", "value equals this text")
	cli.WhereFlags(f)
}

// namedFlags adds the prefix, suffix and contains filters for one part of a record, such as --hash_prefix.
func namedFlags(f *pflag.FlagSet, lead, what string) {
	f.String(lead+"prefix", "", what+" starts with this text")
	f.String(lead+"suffix", "", what+" ends with this text")
	f.String(lead+"contains", "", what+" contains this text")
}

// pegasusFlags adds the Pegasus shell's filter flags for one part of a record. They are hidden from the help,
// so that all commands show the same set of filters.
func pegasusFlags(f *pflag.FlagSet, part, typeLetter, patternLetter string) {
	typeFlag, patternFlag := part+"_filter_type", part+"_filter_pattern"
	f.StringP(typeFlag, typeLetter, "", "anywhere, prefix or postfix; value filters also accept exact")
	f.StringP(patternFlag, patternLetter, "", "pattern for --"+typeFlag)
	f.Lookup(typeFlag).Hidden, f.Lookup(patternFlag).Hidden = true, true
}
