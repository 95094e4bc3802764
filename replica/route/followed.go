package route

import (
	"slices"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// markFollowed marks each write in calls that is followed by another write to the same shard; see
// gate.Request.Followed. It considers only calls to the same table as the first call. If an outdated route
// causes a wrong mark, the only cost is a brief wait.
func (rt *Router) markFollowed(calls []*Call, now time.Time) {
	if len(calls) < 2 || !slices.ContainsFunc(calls, func(c *Call) bool { return c.Op.Write() }) {
		return
	}
	ref := calls[0].Table
	t, err := rt.lookUp(ref, now)
	if t == nil || err != nil {
		return
	}
	var later []key.Slots // the shards of the writes after the current one
	for _, c := range slices.Backward(calls) {
		if !c.Op.Write() || c.wipes() || c.Table != ref {
			continue
		}
		o := c.operands()
		slot, err := o.slot(c.Op)
		if err != nil {
			continue
		}
		if slices.ContainsFunc(later, func(shard key.Slots) bool { return shard.Has(slot) }) {
			c.state.request.Followed = true
		} else {
			later = append(later, rt.ShardAt(t.ID, slot).Slots)
		}
	}
}
