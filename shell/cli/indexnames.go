package cli

import (
	"cmp"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
)

// indexNames returns the names of the indexes of each table of model records.
func indexNames(tables []admin.Table) map[string][]string {
	names := map[string][]string{}
	for _, t := range tables {
		all, _ := t.Indexes() // completion has nobody to tell
		for _, x := range all {
			names[t.Name] = append(names[t.Name], x.Name)
		}
	}
	return names
}

// tableOf returns the table that the words after a verb are about.
func (s *Session) tableOf(v *Verb, flags *pflag.FlagSet, words []string) string {
	args := positionalWords(flags, words)
	if len(args) > 0 && placeholder(v, 0) == "table" || len(args) == 1 && v.Name() == "update" {
		return args[0]
	}
	return cmp.Or(tableNamedIn(words), s.Table)
}
