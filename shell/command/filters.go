package command

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/arionkv/arion/client"
)

// Filters have two spellings. The Pegasus shell gives a type and a pattern, as in
// "--sort_key_filter_type prefix --sort_key_filter_pattern a", and scan follows pegic with
// "--prefix a". Servers apply the filters on keys, and a cursor remembers them. The protocol has no
// filter on values, so the shell fetches the values and tests them itself.

// selection is the set of records that a command has asked for. A pattern may come from standard
// input, so a command reads its selection only once.
type selection struct {
	client.ScanOptions
	value func([]byte) bool // nil if values are not filtered
	// within confines a scan to a range of hashKey. It is nil for a scan of the table.
	within  *client.Range
	hashKey []byte
}

func (s *selection) passes(row client.Row) bool { return s.value == nil || s.value(row.Value) }

// options returns what to ask the servers for. A filter on values needs them in spite of NoValue.
func (s *selection) options() client.ScanOptions {
	o := s.ScanOptions
	o.NoValue = o.NoValue && s.value == nil
	return o
}

// filterTypes are the filters that servers apply, by their names in flags.
var filterTypes = map[string]client.FilterType{
	"": client.NoFilter, "anywhere": client.MatchAnywhere, "prefix": client.MatchPrefix, "postfix": client.MatchPostfix,
}

// matchers are the tests of the filters that the shell applies itself, by their names in flags.
var matchers = map[string]func(b, pattern []byte) bool{
	"anywhere": bytes.Contains, "prefix": bytes.HasPrefix, "postfix": bytes.HasSuffix, "exact": bytes.Equal,
}

// readSelection reads the filters in one of the two spellings. Parts without flags are not filtered.
func readSelection(spelling func(part string) (kind string, pattern []byte, err error)) (s selection, err error) {
	for _, part := range []string{"hash_key", "sort_key", "value"} {
		switch kind, pattern, err := spelling(part); {
		case err != nil:
			return s, err
		case part == "hash_key":
			s.HashKeys = client.Filter{Type: filterTypes[kind], Pattern: pattern}
		case part == "sort_key":
			s.SortKeys = client.Filter{Type: filterTypes[kind], Pattern: pattern}
		case kind != "":
			s.value = func(v []byte) bool { return matchers[kind](v, pattern) }
		}
	}
	return s, nil
}

// pegasusFilter reads --PART_filter_type and --PART_filter_pattern. For a verb that deletes, it
// refuses a filter that every record matches. That usually means that a script's variable or file
// was empty, or that a flag was forgotten.
func (c *verbRun) pegasusFilter(part string) (kind string, pattern []byte, err error) {
	typeFlag, patternFlag := part+"_filter_type", part+"_filter_pattern"
	kind = c.flagText(typeFlag)
	_, known := filterTypes[kind]
	names := "anywhere, prefix and postfix"
	if part == "value" {
		known, names = known || kind == "exact", "anywhere, prefix, postfix and exact"
	}
	switch pattern, err = c.flagBytes(patternFlag); {
	case err != nil:
	case !known:
		err = usagef(fmt.Sprintf("--%s is %q; known are %s", typeFlag, kind, names))
	case c.deletes && len(pattern) == 0 && c.flags.Changed(typeFlag) && kind != "exact":
		err = usagef("--" + patternFlag + " is empty, which every record matches; to delete them all, give no filter")
	case kind == "" && pattern != nil:
		err = usagef("--" + patternFlag + " is given without --" + typeFlag)
	}
	return kind, pattern, err
}

// pegicFilter reads the flags of scan for one part of a record, of which at most one may be given.
func (c *verbRun) pegicFilter(part string) (kind string, pattern []byte, err error) {
	lead, given := map[string]string{"hash_key": "hash_", "value": "value_"}[part], ""
	for _, f := range []struct{ name, kind string }{{"equals", "exact"}, {"prefix", "prefix"}, {"suffix", "postfix"}, {"contains", "anywhere"}} {
		if !c.flags.Changed(lead + f.name) {
			continue
		}
		if given != "" {
			return "", nil, usagef("only one of --" + given + " and --" + lead + f.name + " may be given")
		}
		given, kind = lead+f.name, f.kind
	}
	pattern, err = c.flagBytes(given)
	return kind, pattern, err
}

// rangeSelection reads the arguments <hash_key> <start_sort_key> <stop_sort_key> and their flags.
// An empty stop key means the end of the hash key.
func (c *verbRun) rangeSelection() (selection, error) {
	s, filterErr := readSelection(c.pegasusFilter)
	withStart, startErr := c.flagBool("start_inclusive")
	withStop, stopErr := c.flagBool("stop_inclusive")
	s.within = &client.Range{StartExclusive: !withStart, StopInclusive: withStop, Filter: s.SortKeys}
	err := c.decodeArgs(&s.hashKey, &s.within.Start, &s.within.Stop)
	return s, cmp.Or(err, startErr, stopErr, filterErr)
}
