package cli

import (
	"cmp"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
)

// indexNames returns the names of the secondary indexes, by table name.
func indexNames(tables []admin.Table) map[string][]string {
	names := map[string][]string{}
	for _, t := range tables {
		all, _ := t.Indexes() // completion ignores errors
		for _, x := range all {
			names[t.Name] = append(names[t.Name], x.Name)
		}
	}
	return names
}

// tableOf returns the table that a partly typed command refers to. words are the words after the verb.
func (s *Session) tableOf(v *Verb, flags *pflag.FlagSet, words []string) string {
	args := positionalWords(flags, words)
	if len(args) > 0 && placeholder(v, 0) == "table" || len(args) == 1 && v.Name() == "update" {
		return args[0]
	}
	return cmp.Or(tableNamedIn(words), s.Table)
}
