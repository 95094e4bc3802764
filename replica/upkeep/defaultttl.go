package upkeep

import (
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
)

// compactionOf returns a replica's compaction schedule. An operator can request a compaction in order to give
// old records the default TTL, but the TTLs are actually set by a sweep on the leader. Such a compaction is
// postponed until this replica has applied the sweep, so that anyone who waits for the compaction also waits for
// the TTLs.
func compactionOf(r *Replica, v *setting.Values) setting.Compaction {
	schedule := v.Compaction
	if at := schedule.Once.AtUnixSec; v.OrdersTTL(at) && !r.sweptBy(v.RulesAt(at)) {
		schedule.Once = setting.Once{}
	}
	return schedule
}

// sweptBy reports whether the shard's last sweep (a background pass over all records) has finished, and applied
// the given rules.
func (r *Replica) sweptBy(rules *setting.Rules) bool {
	eng, err := r.Acquire()
	if err != nil {
		return false
	}
	defer eng.Release()
	pass, err := apply.LoadPass(eng)
	return err == nil && pass.Done && pass.Rules == rules.Digest
}
