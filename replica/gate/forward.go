package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
)

// A request that this server cannot carry out may go to the leader of its shard. The gate decides
// where to, whether the caller may, for how long and how often; a front only moves the bytes of
// its protocol. It marks them as forwarded, and never forwards what is so marked. The mark gives no
// rights: the leader knows a server by the certificate of its connection.

const (
	// Patience is for how long a request waits for a leader at most: a few elections.
	Patience = 5 * time.Second
	// DoubtPatience is the same for a write with an id once it may have been done: the
	// server can still find out, its client cannot.
	DoubtPatience = 15 * time.Second
	// AnswerTimeout bounds the wait for the answer of a leader.
	AnswerTimeout = 10 * time.Second
	// leaderTimeout does so once another server is said to lead: the first may be cut off.
	leaderTimeout = time.Second
	// Pauses between two attempts double from the one to the other.
	minPause, maxPause = 5 * time.Millisecond, 25 * time.Millisecond
)

// Elsewhere reports whether a request was not carried out, and another server may do so.
func Elsewhere(err error) bool {
	return errors.Is(err, kv.ErrNotLeader) || errors.Is(err, kv.ErrForeign) || errors.Is(err, kv.ErrUnknown)
}

// Hop is a request that is to go to another server.
type Hop struct {
	Request
	// TableName decides the rights. A front that sends on only the table's id must send this too,
	// as Authorize has left it, see Request.AuthorizedAs.
	TableName string
	Slot      uint16
	Peer      string   // address of the client
	Write     kv.Write // of a write
	Key       []byte   // of a get, as it is stored
	Query     kv.Query // of a read of several records, for the audit log; may be nil
	// Narrows says that the front hands a query's parts to the leader, see Request.Within. Else
	// a query needs the right to the whole table, or set.
	Narrows bool
	// Fallback is the address to try while no other server is known to lead; "" for none.
	Fallback string
}

// Authorize does for a hop what a Pass does: it checks the rights, charges the quota and writes
// the audit log. The leader sees a server of the cluster, which may do everything.
func (g *Gate) Authorize(h *Hop) (auth.Parts, error) {
	if r := g.host.Route(h.Table); r != nil {
		h.TableName = r.Table.Name // what a front has cached may be older
	}
	parts, err := g.guard.Parts(h.Who, h.needs(), h.TableName)
	if err == nil && !parts.Whole() && !g.fence(h.Who, parts, h.Model).admitsHop(h) {
		err = parts.Refusal()
	}
	if err = g.refusal(err); err == nil && !g.meter(&h.Request).Take(h.Op.Write(), h.Bytes, time.Now()) {
		err = errQuota
	}
	if err != nil {
		g.auditHop(h, err.Error())
		return parts, err
	}
	g.auditHop(h, "forwarded")
	g.metrics.forwarded.Inc()
	return parts, nil
}

// Refund gives back what Authorize has charged, after an attempt that failed.
func (g *Gate) Refund(r *Request) { g.meter(r).Refund(r.Op.Write(), r.Bytes) }

// Forwarded charges the answer of the other server to the caller's quota.
func (g *Gate) Forwarded(who *auth.Caller, bytes int) { g.guard.Meter(who).Answered(bytes, time.Now()) }

// Forward makes one attempt at the leader. send must return kv.ErrTimeout if the request may
// have arrived and there is no answer.
//
// Without a known leader or a fallback it returns kv.ErrNotLeader and does not call send. A failed
// attempt is refunded to the caller's quota, so that retries are not charged twice. Use Retry to
// pace further attempts.
func (g *Gate) Forward(ctx context.Context, h *Hop, send func(ctx context.Context, leader string, within auth.Parts) error) error {
	known := g.ShardAt(h.Table, h.Slot).Leader
	if known == "" && h.Fallback == "" {
		return kv.ErrNotLeader
	}
	parts, err := g.Authorize(h)
	if err != nil {
		return err
	}
	leader := cmp.Or(known, h.Fallback)
	ctx, cancel := g.whileLeading(ctx, h.Table, h.Slot, leader, known)
	defer cancel()
	if err = send(ctx, leader, parts); err != nil { // as in a Pass
		g.Refund(&h.Request)
	}
	return err
}

// whileLeading bounds the wait for the server that was asked, by AnswerTimeout and as UntilDeposed does.
func (g *Gate) whileLeading(ctx context.Context, table int32, slot uint16, asked, known string) (context.Context, func()) {
	ctx, cancel := context.WithTimeout(ctx, AnswerTimeout)
	return ctx, watchLeader(ctx, cancel, func() bool {
		now := g.ShardAt(table, slot).Leader
		return now != known && now != asked
	})
}

// UntilDeposed is the rule of Forward for requests that span shards or stream their answers. The context
// ends once the server that was asked has had leaderTimeout and deposed reports that another leads. One
// that is only slow is waited for: sent again, a request would queue up behind itself.
//
// deposed runs on another goroutine, and may still be running when stop has returned.
func UntilDeposed(deposed func() bool) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	return ctx, watchLeader(ctx, cancel, deposed)
}

// watchLeader calls cancel once leaderTimeout has passed and deposed reports true. Until then it is
// only a timer, so a request that is answered promptly starts no goroutine. The caller must call
// stop, which also cancels ctx.
func watchLeader(ctx context.Context, cancel func(), deposed func() bool) (stop func()) {
	watch := time.AfterFunc(leaderTimeout, func() {
		defer cancel()
		for ; ctx.Err() == nil; time.Sleep(maxPause) {
			if deposed() {
				return
			}
		}
	})
	return func() { watch.Stop(); cancel() }
}

// Retry paces the attempts of one request, and remembers whether it may have been carried out.
//
// Set the exported fields, call Again after each attempt until it returns false, and pass the last
// error through Outcome. A Retry is not safe for concurrent use.
type Retry struct {
	Until time.Time       // no attempt begins later
	Stop  <-chan struct{} // closed when the server closes; may be nil
	Write bool
	// Once says that the write has an id (kv.Once), so that it can be repeated when its outcome
	// is unknown.
	Once bool
	// Busy says to wait for room as well as for a leader, for clients that never try again.
	Busy bool

	pause time.Duration
	// doubt is set once an attempt at a write went unanswered. Later refusals do not clear it,
	// because that attempt may still take effect.
	doubt bool
}

// Again takes the result of an attempt and reports, after a pause, whether to make another.
//
// A request that reached the wrong server is repeated, and so is an unanswered read. An unanswered
// write is repeated only if it has an id (Once); its deadline is then extended, once.
func (r *Retry) Again(ctx context.Context, err error) bool {
	unanswered := errors.Is(err, kv.ErrTimeout)
	if unanswered && r.Write && !r.doubt {
		r.doubt, r.Until = true, r.Until.Add(DoubtPatience-Patience)
	}
	transient := unanswered || Elsewhere(err) || r.Busy && errors.Is(err, kv.ErrBusy)
	return transient && (r.Once || !r.doubt) && r.Wait(ctx)
}

// Wait pauses before the next attempt, or reports that there is to be none.
func (r *Retry) Wait(ctx context.Context) bool {
	r.pause = min(max(2*r.pause, minPause), maxPause)
	if time.Until(r.Until) < r.pause {
		return false
	}
	select {
	case <-time.After(r.pause):
		return true
	case <-ctx.Done():
	case <-r.Stop:
	}
	return false
}

// Outcome converts the result of the last attempt to the error for the client. If any attempt at a
// write went unanswered, a later refusal proves nothing, and the outcome is reported as unknown
// (kv.ErrTimeout). An unanswered read has no effect and is reported as kv.ErrBusy.
func (r *Retry) Outcome(err error) error {
	switch {
	case err != nil && r.doubt:
		return InDoubt(err)
	case errors.Is(err, kv.ErrTimeout):
		return fmt.Errorf("%w: %v", kv.ErrBusy, err) // a read, which clients may repeat
	}
	return err
}

// InDoubt is the error of a write that may have been done, whatever refused its last attempt.
func InDoubt(last error) error {
	return fmt.Errorf("%w: the write may have been done (last attempt: %v)", kv.ErrTimeout, last)
}

// Moved reports whether a request was refused because this server has given up the leadership of
// its shard, and when it did. It consults the host's record of past leaderships, so it works even
// after the replica has left the node.
//
// It is false for refusals that the new leader would repeat, and for callers who may not know of
// the table. The front must fill in Peer, and Write or Key, before it forwards the hop.
func (g *Gate) Moved(r Request, refusal error) (h Hop, at time.Time, ok bool) {
	if !Elsewhere(refusal) {
		return h, at, false
	}
	for _, led := range g.host.Tenures(r.Table) {
		slots := led.Route.Slots(r.Partition)
		slot := r.slotIn(slots)
		if !slots.Valid() || !led.Slots.Has(slot) {
			continue
		}
		meant := led.Table.Settings.Deny.Reconfigure || led.Leading && errors.Is(refusal, kv.ErrForeign) // any leader would say so
		r.Table = led.Table.ID
		return Hop{Request: r, TableName: led.Table.Name, Slot: slot}, led.Until, !meant && g.Knows(r.Who, led.Table.Name) == nil
	}
	return h, at, false
}
