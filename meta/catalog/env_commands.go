package catalog

import (
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
)

// EnvOp is what UpdateEnvs does. The numbers are those of app_env_operation.
type EnvOp uint8

// The operations on a table's envs.
const (
	EnvSet   EnvOp = 1
	EnvDel   EnvOp = 2
	EnvClear EnvOp = 3
)

// UpdateEnvs changes the settings of a table. The proposer validates keys and values with
// kv/setting. Applying the command checks only their size: during an upgrade, meta servers may know
// different settings, yet all must reach the same result.
type UpdateEnvs struct {
	Name   string
	Op     EnvOp
	Keys   []string // for set and del
	Values []string // for set, as many as keys
	Prefix string   // for clear; empty means everything
	// Were makes a set or del conditional. If it is not empty, it holds the expected current value of each
	// key, "" for an absent one, and a mismatch refuses the command with VersionOutdated.
	Were []string
}

func (c *UpdateEnvs) fields(f *codec) {
	f.values(&c.Name, (*uint8)(&c.Op), &c.Keys, &c.Values, &c.Prefix, &c.Were)
}

func (c *UpdateEnvs) apply(s *State) Result {
	t := s.TableNamed(c.Name)
	if t == nil {
		return refuse(fault.NoTable, "app cannot be found") // the text that upstream sends; scripts match it
	}
	t = s.editTable(t.ID)
	r := c.change(t)
	if r.Code == fault.OK && c.Op == EnvSet && slices.Contains(c.Keys, setting.RedisDatabase) {
		r = s.checkRedisDatabase(t.Envs, t.ID)
	}
	r.TableID = t.ID
	s.changed(t)
	return r
}

// change applies the operation to t, a private copy. It may leave t modified when it refuses; Apply
// then discards the copy.
func (c *UpdateEnvs) change(t *Table) Result {
	if len(c.Were) > 0 && len(c.Were) != len(c.Keys) {
		return refuse(fault.Invalid, "mismatched counts: %d keys, %d values and %d expected old values", len(c.Keys),
			len(c.Values), len(c.Were))
	}
	for i, was := range c.Were {
		if t.Envs[c.Keys[i]] != was {
			return refuse(fault.SettingChanged, "the setting %s was changed concurrently", c.Keys[i])
		}
	}
	switch c.Op {
	case EnvSet:
		return c.set(t)
	case EnvDel:
		return Result{Keys: removeEnvs(t.Envs, func(k string) bool { return slices.Contains(c.Keys, k) })}
	case EnvClear:
		return Result{Keys: removeEnvs(t.Envs, func(k string) bool { return UnderPrefix(k, c.Prefix) })}
	}
	return refuse(fault.Invalid, "unknown operation %d on table settings", c.Op)
}

func (c *UpdateEnvs) set(t *Table) Result {
	if len(c.Keys) == 0 || len(c.Keys) != len(c.Values) {
		return refuse(fault.Invalid, "mismatched counts: %d keys, %d values and %d expected old values", len(c.Keys),
			len(c.Values), len(c.Were))
	}
	for i, k := range c.Keys {
		t.Envs[k] = c.Values[i]
	}
	return checkEnvs(t.Envs)
}

// checkEnvs enforces the limits on the number and size of a table's settings.
func checkEnvs(envs map[string]string) Result {
	if len(envs) > MaxEnvs {
		return refuse(fault.Invalid, "a table can have at most %d settings", MaxEnvs)
	}
	for _, k := range slices.Sorted(maps.Keys(envs)) {
		if k == "" || len(k) > MaxEnvKeyLen || len(envs[k]) > MaxEnvValueLen {
			return refuse(fault.Invalid, "a setting's key must have 1 to %d bytes, and its value at most %d bytes",
				MaxEnvKeyLen, MaxEnvValueLen)
		}
	}
	return Result{}
}

// UnderPrefix reports whether clearing prefix takes the key: keys below "prefix.", or all when it is empty.
func UnderPrefix(key, prefix string) bool {
	return prefix == "" || (strings.HasPrefix(key, prefix+".") && len(key) > len(prefix)+1)
}

// madeWith is the prefix of settings that describe a table's stored data, such as the backup it was
// restored from or its last bulk load. EnvDel and EnvClear skip them silently.
const madeWith = "storage."

// removeEnvs deletes the keys that match and returns them in order.
func removeEnvs(envs map[string]string, match func(string) bool) []string {
	var gone []string
	for _, k := range slices.Sorted(maps.Keys(envs)) {
		if match(k) && !strings.HasPrefix(k, madeWith) {
			delete(envs, k)
			gone = append(gone, k)
		}
	}
	return gone
}
