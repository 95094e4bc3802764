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

// StageOfSelect returns the Stage of one of the requests that make up a query. The stages are chosen so that
// rate limits count the whole query only once.
//
// The stage normally follows from q.Turn. That field is not set by scanners.
// For their requests, the stage is inferred from the position at which the request reads.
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
	// A scanner starts with Settled set and no index chosen. A reverse query reaches the first shard last.
	opensScanner := q.Chosen == 0 && !continues && (len(q.HashKey) > 0 || !q.Reverse)
	switch {
	case firstShard && (!q.Settled || opensScanner) && q.OlderThan == 0 && q.Mode != kv.SelectProgress:
		return Fresh
	case firstShard, q.Chosen == 0 && continues:
		return Resumed
	}
	return Further
}

// tellThrottle sets a flag in the response to a query. The flag tells the caller that its next scans may be
// counted against the table's request limit by a server other than the one that reads the data.
//
// The flag is not set if a byte limit applies, because only the server that reads the data can enforce such a
// limit. The answer argument is nil if the read failed.
func (p *Pass) tellThrottle(q *kv.Select, answer *kv.Selected) {
	if answer == nil || q.Turn != kv.TurnFirst {
		return
	}
	if p.held.CountsOnlyRequests() && math.IsInf(p.meter.BytesPerSecond(), 1) {
		query.MarkThrottled(answer)
	}
}

// neighbours holds the additional shards on this server that one kv.Select reads; see kv.Hints.
type neighbours struct {
	pass   *Pass
	source read.Source // the source for the request's own shard
	opened []neighbour
}

type neighbour struct {
	replica *host.Replica
	engine  *shard.Handle
}

// open implements read.View.Neighbour. It skips a shard that would have to wait for a read barrier or for
// locks, so that one slow shard does not delay the others. Permissions and deny settings apply to the whole
// table, and have already been checked.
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
	if err != nil { // the replica has just been closed
		return nil, read.View{}
	}
	n.opened = append(n.opened, neighbour{r, eng})
	v.Engine, v.TimeForms = read.SourceLike(n.source, v.Checked(eng.Engine)), eng
	return r.Reads, v
}

func (n *neighbours) release() {
	for _, o := range n.opened {
		o.engine.Release()
	}
}

// mayReadAtOnce reports whether another replica can be read without waiting. It makes the same checks as
// submit and heldUp, in the same order.
func (p *Pass) mayReadAtOnce(r *host.Replica) bool {
	t := r.Table()
	if t == nil || t.Number != p.table.Number {
		return false
	}
	current := p.MaxAge > 0 && p.gate.Fresh(r, p.MaxAge) || r.TryRead()
	return current && (!r.HasLocks() || len(r.WriteLocks(nil)) == 0)
}

// selectPage runs a kv.Select within the byte limits, on its own shard and on any additional shards that it
// lists.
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
	v.Neighbour = nil // retry alone, so that a storage error is attributed to the replica that caused it
	return p.replica.Reads.Query(v, q)
}
