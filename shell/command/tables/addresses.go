package tables

import (
	"context"
	"fmt"
	"slices"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
)

// Redis clients and duplications are tied to a table's identity rather than its name. This file describes how
// renaming, dropping or recalling a table affects them.

// visibleTables lists all tables for use in notes. It ignores errors, so that a user who may not list
// tables can still run the command.
func visibleTables(ctx context.Context, c *cli.Run) []admin.Table {
	tables, _ := listTables(ctx, c, admin.StatusUnknown)
	return tables
}

func renameNotes(tables []admin.Table, from, to string) (notes []string) {
	i := slices.IndexFunc(tables, func(t admin.Table) bool { return t.Name == from && t.Status == admin.StatusAvailable })
	if i < 0 {
		return nil
	}
	if number := tables[i].Envs[setting.RedisDatabase]; number != "" {
		notes = append(notes, fmt.Sprintf(
			"Redis database %s stays with this table under its new name %s, even if "+
				"another table takes the name %s; use table swap to replace a table for all clients", number, cli.Quoted(to),
			cli.Quoted(from)))
	}
	if tables[i].Envs[setting.DuplicateTo] != "" {
		notes = append(notes, fmt.Sprintf(
			"the duplications stay with this table under its new name %s, even if another table takes the name %s",
			cli.Quoted(to), cli.Quoted(from)))
	}
	return notes
}

func dropNotes(t admin.Table) (notes []string) {
	if number := t.Envs[setting.RedisDatabase]; number != "" {
		notes = append(notes,
			fmt.Sprintf(
				"Redis database %s is dropped with this table: its clients get errors until another table has %s=%[1]s",
				number, setting.RedisDatabase))
	}
	if t.Envs[setting.DuplicateTo] != "" {
		notes = append(notes,
			"the duplications of this table stop; the copies in other clusters keep their records")
	}
	return notes
}

func recallNotes(tables []admin.Table, id int32) []string {
	i := slices.IndexFunc(tables, func(t admin.Table) bool { return t.ID == id && t.Status == admin.StatusDropped })
	if i < 0 {
		return nil
	}
	number := tables[i].Envs[setting.RedisDatabase]
	holder := admin.RedisDatabaseHolder(tables, number)
	if holder == "" {
		return nil
	}
	return []string{fmt.Sprintf(
		"the table is recalled without Redis database %s, which now belongs to %s; use table swap to exchange the two tables",
		number, cli.Quoted(holder))}
}
