package catalog

import (
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
)

// redisRival returns the live table other than self that has the database number of envs, or nil.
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

// checkRedisDatabase refuses a database number that another table has.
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

// yieldRedisDatabase takes the number from a table that comes back, if another has it by now. t must
// be a private copy.
func (s *State) yieldRedisDatabase(t *Table) {
	if s.redisRival(t.Envs, t.ID) != nil {
		delete(t.Envs, setting.RedisDatabase)
	}
}
