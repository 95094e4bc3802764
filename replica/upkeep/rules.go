package upkeep

import (
	"github.com/arionkv/arion/replica/duplicate"
	"github.com/arionkv/arion/replica/table"
)

// forgetRules lets a leader forget the swept wipes and truncations that the table's duplications no longer need.
func (r *Replica) forgetRules(t *table.Table) {
	r.ForgetRules(func() uint64 { return duplicate.Delivered(r.Shard, t.Settings.Duplicates) })
}
