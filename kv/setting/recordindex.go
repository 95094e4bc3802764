package setting

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
)

// RecordIndexesName is the name of the setting that lists the indexes of a table of the records model, in
// creation order.
const RecordIndexesName = "records.indexes"

// RecordIndex declares a secondary index on a table of the records model.
type RecordIndex struct {
	Name string `json:"name"`
	// Paths lists one to four paths, in the syntax of expressions. A record in which the first path is missing
	// is not indexed.
	Paths []string `json:"paths"`
	// SortKeyPrefix restricts the index to records whose sort key starts with it.
	SortKeyPrefix string `json:"sort_key_prefix,omitempty"`
}

var indexName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,63}$`)

// ParseRecordIndex validates an index declaration, and returns the parsed index.
func ParseRecordIndex(d RecordIndex) (Index, error) {
	switch {
	case !indexName.MatchString(d.Name):
		return Index{},
			fmt.Errorf("an index name must have 1 to 64 letters, digits and the characters _.- (got %.80q)", d.Name)
	case !utf8.ValidString(d.SortKeyPrefix):
		return Index{}, fmt.Errorf("index %s: the sort key prefix must be UTF-8", d.Name)
	}
	x := Index{Name: d.Name}
	paths, err := expr.ParsePaths(d.Paths...)
	if err == nil {
		x.Fields, err = fieldindex.New(paths, []byte(d.SortKeyPrefix))
	}
	if err != nil {
		return Index{}, fmt.Errorf("index %s: %w", d.Name, err)
	}
	return x, nil
}

// DeclarationOf is the inverse of ParseRecordIndex.
func DeclarationOf(x Index) RecordIndex {
	return RecordIndex{x.Name, x.Fields.Paths.Strings(), string(x.Fields.Prefix)}
}

// ParseRecordIndexes parses the value of the setting RecordIndexesName. If any index is invalid or has a
// duplicate name, the whole list is rejected.
func ParseRecordIndexes(text string) (all []Index, _ error) {
	if text == "" {
		return nil, nil
	}
	var declared []RecordIndex
	d := json.NewDecoder(strings.NewReader(text))
	if d.DisallowUnknownFields(); d.Decode(&declared) != nil || d.More() {
		return nil, errors.New("not a JSON list of indexes")
	}
	if len(declared) > fieldindex.MaxPerTable {
		return nil, fmt.Errorf("a table can have at most %d indexes", fieldindex.MaxPerTable)
	}
	for _, d := range declared {
		x, err := ParseRecordIndex(d)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(all, func(o Index) bool { return o.Name == x.Name }) {
			return nil, fmt.Errorf("two indexes are called %q", x.Name)
		}
		all = append(all, x)
	}
	return all, nil
}
