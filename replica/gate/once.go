package gate

import (
	"fmt"
	"strconv"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
)

// errNoIDs is busy, since senders use ids only once the cluster is finalized, of which this server will hear in a moment.
var errNoIDs = fmt.Errorf("%w: this server has not yet learnt that the cluster is finalized", kv.ErrBusy)

// NowMS returns the cluster's time, in Unix milliseconds, for a result of time.Now.
func (g *Gate) NowMS(now time.Time) uint64 { return g.host.Clock().UnixMS(now) }

// ownID makes the id of a write the caller's own, so that nobody gets the outcome of another user.
func (p *Pass) ownID() error {
	switch {
	case p.ID.IsZero() && len(p.Riders) == 0:
	case !release.WriteIDs.In(p.gate.host.ReleaseLevel()):
		return errNoIDs
	case !p.gate.guard.On() && !p.ID.Named():
		p.ID.Owner = 0
	case p.Model == setting.ModelOrdered: // the sessions in an outcome have another meaning in another partition
		p.ID = p.ID.OwnedBy(strconv.Itoa(int(p.Partition)) + " " + p.gate.guard.Name(p.Who))
	default:
		p.ID = p.ID.OwnedBy(p.gate.guard.Name(p.Who))
	}
	return nil
}

// repeated gives a wipe the slots of its first attempt. The shard may have been split since, and its sender must not go
// on to wipe the new shard a second time.
func (p *Pass) repeated(out *kv.Outcome) {
	if end := kv.EndSlotOf(p.write); end != nil {
		*end = max(*end, uint32(out.Sum))
	}
}

// MayHaveReceiptsOf reports whether receipts that were named by the rules of a release level may still be kept.
// It allows as much time again for a server that has been late to hear of the next level.
func (g *Gate) MayHaveReceiptsOf(level int32) bool {
	return g.host.MayHaveHadLevel(level, 2*kv.MaxIDLife)
}
