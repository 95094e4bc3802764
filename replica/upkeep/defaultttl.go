package upkeep

import (
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
)

// compactionOf returns when a replica is to be compacted. A compaction that gives old records the default TTL
// is held back until the leader's sweep has done so and this replica has applied it. Whoever waits for the
// compaction has then waited for the TTLs too.
func compactionOf(r *Replica, v *setting.Values) setting.Compaction {
	schedule := v.Compaction
	if at := schedule.Once.AtUnixSec; v.OrdersTTL(at) && !r.sweptBy(v.RulesAt(at)) {
		schedule.Once = setting.Once{}
	}
	return schedule
}

// sweptBy reports whether the last sweep of the shard went by these rules and has finished.
func (r *Replica) sweptBy(rules *setting.Rules) bool {
	eng, err := r.Acquire()
	if err != nil {
		return false
	}
	defer eng.Release()
	pass, err := apply.LoadPass(eng)
	return err == nil && pass.Done && pass.Rules == rules.Digest
}
