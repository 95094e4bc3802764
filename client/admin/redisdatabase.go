package admin

import (
	"context"

	"github.com/arionkv/arion/kv/setting"
)

// RedisDatabaseHolder returns the name of the table that is assigned the given Redis database number,
// ignoring dropped tables. It returns "" if there is none.
func RedisDatabaseHolder(tables []Table, number string) string {
	for _, t := range tables {
		if number != "" && t.Status != StatusDropped && t.Envs[setting.RedisDatabase] == number {
			return t.Name
		}
	}
	return ""
}

// noteRedisDatabase adds a note to the plan if a table will be restored without its Redis database number,
// because another table has that number.
func (r *restore) noteRedisDatabase(ctx context.Context, p *pick) {
	number := p.preview.Envs[setting.RedisDatabase]
	if number == "" {
		return
	}
	tables, err := r.a.ListTables(ctx, StatusUnknown)
	for _, earlier := range r.picks {
		tables = append(tables, Table{Name: earlier.name, Envs: earlier.preview.Envs})
	}
	switch holder := RedisDatabaseHolder(tables, number); {
	case err != nil:
		r.note("%s is assigned Redis database %s only if no other table uses it, which could not be checked: %v", p.name,
			number, err)
	case holder != "" && holder != p.name:
		r.note("%s is not assigned Redis database %s, which stays with %s even if that table is renamed; run table swap "+
			"%[3]s %[1]s to exchange the tables for all clients",
			p.name, number, holder)
	}
}
