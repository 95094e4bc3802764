package gate

import (
	"errors"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/shard"
)

// StageOfSelect returns the stage of one request of a query, so that the whole query counts once. Scanners and clients
// of earlier releases tell no turn, and are judged by where they read.
func StageOfSelect(q *kv.Select) Stage {
	switch {
	case q.Turn == kv.TurnFurther:
		return Further
	case q.Turn == kv.TurnResumed, q.Mode == kv.SelectProgress && q.Turn == kv.TurnFirst:
		return Resumed
	case q.Turn == kv.TurnFirst:
		return Fresh
	}
	firstShard := len(q.HashKey) > 0 || q.Slots.From == 0
	continues := query.SizeOfSpan(q.Positions) > 0
	// A scanner is settled on no index from the start. A reverse query comes to the first shard last.
	opensScanner := q.Chosen == 0 && !continues && (len(q.HashKey) > 0 || !q.Reverse)
	switch {
	case firstShard && (!q.Settled || opensScanner) && q.OlderThan == 0 && q.Mode != kv.SelectProgress:
		return Fresh
	case firstShard, q.Chosen == 0 && continues:
		return Resumed
	}
	return Further
}

// tellThrottle invites the caller to have its next scans counted by other servers. It does not under a limit on bytes,
// which only the server that reads the bytes can enforce. answer is nil if the read has failed.
func (p *Pass) tellThrottle(q *kv.Select, answer *kv.Selected) {
	if answer == nil || q.Turn != kv.TurnFirst {
		return
	}
	if p.held.CountsOnlyRequests() && math.IsInf(p.meter.BytesPerSecond(), 1) {
		query.MarkThrottled(answer)
	}
}

// neighbours are the other shards of this server that one kv.Select reads; see kv.Hints.
type neighbours struct {
	pass   *Pass
	source read.Source // of the request's own shard
	opened []neighbour
}

type neighbour struct {
	replica *host.Replica
	engine  *shard.Handle
}

// open is read.View.Neighbour. It passes over a shard that would have to wait for a read barrier or for locks, so that
// one slow shard delays no others. Rights and denial are the table's, and have been checked.
func (n *neighbours) open(slot uint16) (*read.Reader, read.View) {
	p := n.pass
	route := p.gate.host.Route(p.Table)
	if route == nil {
		return nil, read.View{}
	}
	r := route.At(slot)
	again := r == p.replica || slices.ContainsFunc(n.opened, func(o neighbour) bool { return o.replica == r })
	if r == nil || again || !p.mayReadAtOnce(r) {
		return nil, read.View{}
	}
	v := p.viewOf(r)
	if !v.Slots.Has(slot) {
		return nil, read.View{}
	}
	eng, err := r.Acquire()
	if err != nil { // it was closed a moment ago
		return nil, read.View{}
	}
	n.opened = append(n.opened, neighbour{r, eng})
	v.Engine = read.SourceLike(n.source, eng.Engine)
	return r.Reads, v
}

func (n *neighbours) release() {
	for _, o := range n.opened {
		o.engine.Release()
	}
}

// mayReadAtOnce makes the checks of submit and heldUp for another replica, in their order.
func (p *Pass) mayReadAtOnce(r *host.Replica) bool {
	t := r.Table()
	if t == nil || t.Number != p.table.Number {
		return false
	}
	current := p.MaxAge > 0 && p.gate.Fresh(r, p.MaxAge) || r.TryRead()
	return current && (!r.HasLocks() || len(r.WriteLocks(nil)) == 0)
}

// selectPage runs a kv.Select within the limits on bytes, together with the further shards that it names.
func (p *Pass) selectPage(v read.View, q *kv.Select) (kv.Rows, error) {
	if p.table.Settings.ChargeWork {
		v.MaxRead = PageBytes(math.MaxInt32, &p.held, p.meter)
	}
	if len(q.Also) == 0 {
		return p.replica.Reads.Query(v, q)
	}
	others := neighbours{pass: p, source: v.Engine}
	defer others.release()
	v.Neighbour = others.open
	rows, err := p.replica.Reads.Query(v, q)
	if err == nil || errors.Is(err, engine.ErrNotInMemory) {
		return rows, err
	}
	rows.Release()
	v.Neighbour = nil // so that damage is laid to the replica that has it
	return p.replica.Reads.Query(v, q)
}
