package gate

import (
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/shard"
)

// Sequence is writes to one shard that must be applied in their order. Each is checked, counted and answered like
// any other, but none is held by a throttle or parked for a split: it is refused with shard.ErrOutOfTurn instead.
//
// A Sequence belongs to one goroutine: call Enter for each write, and then Submit. The zero value is empty.
type Sequence struct{ passes []*Pass }

// Enter is Pass.Enter for a write to one hash key. The write is either refused before Enter returns, or kept for Submit.
func (q *Sequence) Enter(p *Pass, r Request, now time.Time) {
	switch {
	case !p.admit(r, now):
	case !p.held.Free() || p.mustFollow() || len(q.passes) > 0 && p.replica != q.passes[0].replica:
		p.writtenInSequence(kv.Outcome{}, shard.ErrOutOfTurn)
	default:
		q.passes = append(q.passes, p)
	}
}

// Submit hands the writes that were kept to their shard. It does not wait for them.
func (q *Sequence) Submit() {
	if len(q.passes) == 0 {
		return
	}
	writes := make([]shard.Submission, len(q.passes))
	for i, p := range q.passes {
		writes[i] = shard.Submission{Write: p.write, Trace: &p.trace, Done: p.writtenInSequence}
	}
	first := q.passes[0]
	ticket := first.ticket()
	ticket.Window = first.gate.windows.of(first.gate.host, first.table.ID, first.begin)
	first.replica.SubmitInOrder(writes, ticket)
}

// writtenInSequence is written for a write that must not be parked.
func (p *Pass) writtenInSequence(out kv.Outcome, err error) {
	if !Elsewhere(err) {
		p.written(out, err)
		return
	}
	p.held.Refund() // the next attempt is charged again
	p.refuse(err)
}
