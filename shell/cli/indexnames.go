package cli

import (
	"cmp"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
)

// indexNames returns the names of the indexes of each table of model records.
func indexNames(tables []admin.Table) map[string][]string {
	names := map[string][]string{}
	for _, t := range tables {
		all, _ := setting.ParseRecordIndexes(t.Envs[setting.RecordIndexesName]) // completion has nobody to tell
		for _, x := range all {
			names[t.Name] = append(names[t.Name], x.Name)
		}
	}
	return names
}

// completeIndex lists the indexes of the table that the words after a verb are about. Verbs that take the name of an index
// have the table as their first argument.
func (s *Session) completeIndex(flags *pflag.FlagSet, words []string) []string {
	table := cmp.Or(tableNamedIn(words), s.Table)
	if args := positionalWords(flags, words); len(args) > 0 {
		table = args[0]
	}
	return s.Known().Indexes[table]
}
