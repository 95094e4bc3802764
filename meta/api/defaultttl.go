package api

import (
	"maps"
	"slices"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// triggerAge is the maximum age of a compaction request's trigger time, in seconds. An older trigger time is
// assumed to be copied from another table's settings, and does not cause the default TTL to be applied to
// existing records.
const triggerAge = 300

// noteDefaultTTL extends a settings update so that it also sets or clears CompactOnceTTL, where needed. That
// setting requests that the table's default TTL be applied to existing records without a TTL. As in Pegasus, the
// request is made when an operator starts a one-off manual compaction of a table that has a default TTL. Any
// other change of the default TTL cancels the request, so that the request does not take effect again if a
// default TTL is set later.
//
// The compaction's trigger time cannot serve as the request. The trigger time may have been set under a release
// without this behaviour, by an operator who did not want old records to expire. Setting the same trigger time
// again does not count as a new request.
func noteDefaultTTL(t *catalog.Table, cmd *catalog.UpdateEnvs, nowUnixSec int64) {
	ordered := t.Envs[setting.CompactOnceTTL] != ""
	if cmd.Were != nil && len(cmd.Were) != len(cmd.Keys) {
		return // the catalog will reject the command
	}
	add := func(value string) {
		cmd.Keys = append(slices.Clip(cmd.Keys), setting.CompactOnceTTL)
		if cmd.Op == catalog.EnvSet {
			cmd.Values = append(slices.Clip(cmd.Values), value)
		}
		if cmd.Were != nil {
			cmd.Were = append(slices.Clip(cmd.Were), t.Envs[setting.CompactOnceTTL])
		}
	}
	switch {
	case slices.Contains(cmd.Keys, setting.CompactOnceTTL):
	case cmd.Op == catalog.EnvDel && ordered && (slices.Contains(cmd.Keys, setting.DefaultTTLName) || slices.Contains(cmd.Keys, setting.CompactOnce)):
		add("")
	case cmd.Op == catalog.EnvSet:
		envs := maps.Collect(maps.All(t.Envs))
		for i, name := range cmd.Keys {
			envs[name] = cmd.Values[i]
		}
		// An invalid value falls back to its default, as it does on the replica servers.
		before, _ := setting.Parse(t.Envs)
		after, _ := setting.Parse(envs)
		at := after.Compaction.Once.AtUnixSec
		asked := at != before.Compaction.Once.AtUnixSec && at > 0 && at >= nowUnixSec-triggerAge
		if asked && after.DefaultTTL > 0 && after.Model == setting.ModelRecords {
			add(setting.TTLOrder{Seconds: after.DefaultTTL, AtUnixSec: at}.String())
		} else if ordered && (at != before.Compaction.Once.AtUnixSec || after.DefaultTTL != before.DefaultTTL) {
			add(setting.TTLOrder{}.String())
		}
	}
}
