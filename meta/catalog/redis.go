package catalog

import (
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
)

// redisRival returns a live table that already uses the Redis database number in the given settings, or nil if
// there is none. The "self" argument is the id of a table to ignore.
func (s *State) redisRival(envs map[string]string, self int32) *Table {
	number := envs[setting.RedisDatabase]
	if number == "" || !release.RedisDatabases.In(s.Settings.ReleaseLevel) {
		return nil
	}
	for _, t := range s.tables {
		if t.ID != self && t.Live() && t.Envs[setting.RedisDatabase] == number {
			return t
		}
	}
	return nil
}

// checkRedisDatabase rejects a Redis database number that another table already uses.
func (s *State) checkRedisDatabase(envs map[string]string, self int32) Result {
	if other := s.redisRival(envs, self); other != nil {
		r := refuse(fault.Invalid,
			"%s %s belongs to the table %q: choose another number, or delete the setting from that table",
			setting.RedisDatabase, envs[setting.RedisDatabase], other.Name)
		r.Rival = other.Name
		return r
	}
	return Result{}
}

// yieldRedisDatabase removes the Redis database number from a recalled or restored table if another table now
// uses that number. t must be a private copy.
func (s *State) yieldRedisDatabase(t *Table) {
	if s.redisRival(t.Envs, t.ID) != nil {
		delete(t.Envs, setting.RedisDatabase)
	}
}
