package transfer

import (
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/shell/warn"
)

// maxFieldNames bounds the memory of fieldNames, because every row of a JSON file can have new names.
const maxFieldNames = 10_000

// fieldNames finds the columns that differ from a field of the table's documents only in case. Its keys are the names
// in lower case.
type fieldNames map[string]*spellings

// spellings lists the forms of one name in the files and in the table.
type spellings struct{ imported, stored []string }

func (f *fieldNames) observe(name string) {
	if *f == nil {
		*f = fieldNames{}
	}
	lower := strings.ToLower(name)
	if (*f)[lower] == nil && len(*f) < maxFieldNames {
		(*f)[lower] = &spellings{}
	}
	if s := (*f)[lower]; s != nil && !slices.Contains(s.imported, name) {
		s.imported = append(s.imported, name)
	}
}

func (f *fieldNames) compare(stored string) {
	if s := (*f)[strings.ToLower(stored)]; s != nil && !slices.Contains(s.stored, stored) {
		s.stored = append(s.stored, stored)
	}
}

// report refuses the names that the table has only in other spellings.
func (f *fieldNames) report(found *Findings) {
	for _, lower := range slices.Sorted(maps.Keys(*f)) {
		s := (*f)[lower]
		isStored := func(name string) bool { return slices.Contains(s.stored, name) }
		if len(s.stored) > 0 && !slices.ContainsFunc(s.imported, isStored) {
			found.add(0, warn.TypeConflict.Newf("the column %.60q differs only in case from the field %.60q of the "+
				"table's documents, and would be a separate field; rename the column", s.imported[0], s.stored[0]))
		}
	}
}
