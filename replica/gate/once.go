package gate

import (
	"strconv"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
)

// NowMS converts now, a result of time.Now, to cluster time in Unix milliseconds.
func (g *Gate) NowMS(now time.Time) uint64 { return g.host.Clock().UnixMS(now) }

// ownID ties the write's ID to the caller, so that no user can retrieve the stored outcome of another user's
// write.
func (p *Pass) ownID() {
	if b, ok := p.write.(*kv.Batch); ok && len(b.IDs) > 0 {
		p.write = b.OwnedBy(p.gate.guard.Name(p.Who)) // a copy, because the router may send b again
	}
	switch {
	case p.ID.IsZero() && len(p.Combined) == 0:
	case !p.gate.guard.On() && !p.ID.Named():
		p.ID.Owner = 0
	case p.Model == setting.ModelOrdered: // session IDs in an outcome are only meaningful within their partition
		p.ID = p.ID.OwnedBy(strconv.Itoa(int(p.Partition)) + " " + p.gate.guard.Name(p.Who))
	default:
		p.ID = p.ID.OwnedBy(p.gate.guard.Name(p.Who))
	}
}

// repeated handles a retried wipe, by extending the wipe's slot range to the range that its first attempt
// covered. The shard may have split since the first attempt. Without the original range, the sender would go on
// to wipe the new shard a second time.
func (p *Pass) repeated(out *kv.Outcome) {
	if end := kv.EndSlotOf(p.write); end != nil {
		*end = max(*end, uint32(out.Sum))
	}
}
