package api

import (
	"maps"
	"slices"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// triggerAge is the maximum age of a compaction request's trigger time, in seconds. An older trigger time is
// assumed to be copied from another table's settings, and does not cause the default TTL to be applied to
// existing records.
const triggerAge = 300

// noteDefaultTTL adds the setting CompactOnceTTL to cmd where needed. As in Pegasus, requesting a one-off
// manual compaction of a table with a default TTL also applies that TTL to records that have none. Any other
// change of the default TTL cancels this request, so that setting a default again later does not revive it.
//
// The request is a separate setting because a trigger time may be left over from a release without this
// behaviour, and its operator did not intend old records to expire. Setting the same trigger time again does
// not count as a new request.
func noteDefaultTTL(state *catalog.State, t *catalog.Table, cmd *catalog.UpdateEnvs, nowUnixSec int64) {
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
		if asked && after.DefaultTTL > 0 && after.Model == setting.ModelRecords && release.DefaultTTLSweep.In(state.Settings.ReleaseLevel) {
			add(setting.TTLOrder{Seconds: after.DefaultTTL, AtUnixSec: at}.String())
		} else if ordered && (at != before.Compaction.Once.AtUnixSec || after.DefaultTTL != before.DefaultTTL) {
			add(setting.TTLOrder{}.String())
		}
	}
}
