package walk

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// Filters have two spellings. The Pegasus shell gives a type and a pattern, as in
// "--sort_key_filter_type prefix --sort_key_filter_pattern a", and scan follows pegic with
// "--prefix a". Filters on values and --where become one expression; see where.go.

// Selection is the set of records that a command has asked for. A pattern may come from standard
// input, so a command reads its selection only once.
type Selection struct {
	client.ScanOptions
	where *expr.Filter      // what the servers test, or nil
	value func([]byte) bool // what the shell tests, or nil
	mark  string            // see markOf
	// formerMark is the mark that release 0.12.0 gave to the same flags, if it gave any.
	formerMark string
	// Checks are the filters on values as the conditions of a write.
	Checks []client.Check
	// Within confines a scan to a range of hashKey. It is nil for a scan of the table.
	Within  *client.Range
	HashKey []byte
}

// Passes reports whether row passes what the servers have not tested.
func (s *Selection) Passes(row client.Row) bool { return s.value == nil || s.value(row.Value) }

// Options returns what to ask the servers for. A test in the shell needs values in spite of NoValue.
func (s *Selection) Options() client.ScanOptions {
	o := s.ScanOptions
	o.NoValue = o.NoValue && s.value == nil
	o.SameWhere = true
	return o
}

// filterTypes are the filters that servers apply, by their names in flags.
var filterTypes = map[string]client.FilterType{
	"": client.NoFilter, "anywhere": client.MatchAnywhere, "prefix": client.MatchPrefix, "postfix": client.MatchPostfix,
}

// ReadSelection reads the filters in one of the two spellings. Parts without flags are not filtered.
func ReadSelection(c *cli.Run, spelling func(c *cli.Run, part string) (kind string, pattern []byte, err error)) (s Selection, err error) {
	if s.where, err = c.Where(); err != nil {
		return s, err
	}
	if s.where != nil {
		s.mark = markOf(s.where, "")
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

// PegasusFilter reads --PART_filter_type and --PART_filter_pattern, or else as PegicFilter does. For a verb that deletes, it
// refuses a filter that every record matches. That usually means that a script's variable or file
// was empty, or that a flag was forgotten.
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

// PegicFilter reads the flags of scan for one part of a record, of which at most one may be given.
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

// NamedFilterFlags adds the filters on all parts of a record, without their spelling in the Pegasus shell.
func NamedFilterFlags(f *pflag.FlagSet) {
	namedFlags(f, "", "sort key")
	namedFlags(f, "hash_", "hash key")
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

// namedFlags adds the filters on one part that are named by what they do, such as --hash_prefix.
func namedFlags(f *pflag.FlagSet, lead, what string) {
	f.String(lead+"prefix", "", what+" starts with this text")
	f.String(lead+"suffix", "", what+" ends with this text")
	f.String(lead+"contains", "", what+" contains this text")
}

// pegasusFlags adds the filter on one part as the Pegasus shell spells it. The help leaves it out,
// so that all commands show one set of filters.
func pegasusFlags(f *pflag.FlagSet, part, typeLetter, patternLetter string) {
	typeFlag, patternFlag := part+"_filter_type", part+"_filter_pattern"
	f.StringP(typeFlag, typeLetter, "", "anywhere, prefix or postfix; value filters also accept exact")
	f.StringP(patternFlag, patternLetter, "", "pattern for --"+typeFlag)
	f.Lookup(typeFlag).Hidden, f.Lookup(patternFlag).Hidden = true, true
}
