package route

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// NewID returns an ID for a write that is first sent at the given time.
func (rt *Router) NewID(now time.Time) kv.WriteID {
	return rt.NewLastingID(now, InDoubtTimeout+AnswerTimeout)
}

// NewLastingID is like NewID, for a write that may be repeated for the given time.
func (rt *Router) NewLastingID(now time.Time, life time.Duration) kv.WriteID {
	return rt.ids.Next(rt.gate.NowMS(now), life)
}

// SentID returns the ID of a finished call's last attempt. It differs from Call.ID if the router has corrected its
// timestamp.
func (c *Call) SentID() kv.WriteID { return c.state.request.ID }

// identify assigns an ID to a write that has none, so that it can be retried safely after a timeout. It also
// attaches the write's TTLs, so that the leader can compute the expiry times.
func (c *Call) identify(now time.Time) {
	s := &c.state
	if s.request.ID.IsZero() && c.Op.Write() && !c.Once && !settlesItself(c.Write) {
		s.request.ID = s.router.NewID(now)
	}
	if len(s.request.TTLs) == 0 && c.Op.Write() {
		s.request.TTLs = kv.TTLsOf(c.Write)
	}
	if !s.request.ID.IsZero() {
		s.retries |= retryUnanswered
		if c.FixedID { // a proxy may have retried the client's request without marking it as a retry
			s.request.ID.Retry = true
		}
	}
}

// settlesItself reports whether w is a transaction step whose coordinator handles timeouts itself, by
// abandoning a lock, repeating a read or looking up the receipt.
func settlesItself(w kv.Write) bool {
	s, ok := w.(*kv.KeyStep)
	return ok && (s.Do != kv.KeyCommit || !s.Writes() || len(s.Receipt) > 0)
}

// retime handles a write that the shard rejected because the timestamp in its write ID was out of range. If a
// new timestamp is safe to use, retime derives one from the shard's clock, and returns true so that the call is
// retried.
func (c *Call) retime(refusal error) bool {
	s := &c.state
	untimely, ok := errors.AsType[*kv.UntimelyError](refusal)
	if !ok || s.doubt || c.FixedID {
		return false
	}
	s.request.ID.SentMS = untimely.RetryMS()
	return true
}

// retriesInDoubt reports whether a write with an unknown outcome should be retried after an error that would be
// final for a first attempt. A full disk or a deny setting does not reveal whether the earlier attempt was
// applied, and may clear before the call's deadline.
func (c *Call) retriesInDoubt(refusal error) bool {
	s := &c.state
	return s.doubt && s.retries&retryBusy != 0 && (errors.Is(refusal, kv.ErrNoSpace) || errors.Is(refusal, kv.ErrDenied))
}

// noteDoubt is called after each failed attempt. The first time that a write times out, its outcome becomes
// unknown, and noteDoubt extends the period in which the write is retried. From then on, retries go only to the
// same table, because that table may have stored the outcome.
func (c *Call) noteDoubt(err error) {
	s := &c.state
	if !c.Op.Write() || s.doubt || !errors.Is(err, kv.ErrTimeout) {
		return
	}
	s.doubt, s.request.ID.Retry = true, true
	s.retry.Until = s.retry.Until.Add(InDoubtTimeout - RetryTimeout)
	if s.request.ID.IsZero() {
		return
	}
	// a transaction that holds locks must not wait for busy servers
	if step, ok := c.Write.(*kv.KeyStep); !ok || step.Alone {
		s.retries |= retryBusy
	}
	if !s.deadline.IsZero() && s.deadline.Before(s.retry.Until) {
		s.retry.Until = s.deadline
	}
}

// NowMS returns the cluster's time in Unix milliseconds.
func (rt *Router) NowMS() uint64 { return rt.gate.NowMS(time.Now()) }

var idleOp = object.AppendOp(nil, object.TypeOf, 0, 0)

// SettleCombined determines the outcome of a request that another server was supposed to execute as part of one
// of its own writes; see kv.CombinedRequests. If the done result is false, the request is guaranteed never to be
// executed. The table parameter is the ID of the request's table.
func (rt *Router) SettleCombined(
	as Client, table int32, hashKey []byte, id kv.WriteID,
) (reply []byte, done bool, _ error) {
	c := Call{
		Who: as.Who, Peer: as.Peer, Table: as.Table, onlyTable: table, Op: load.Txn, Stage: gate.Free,
		Write: &kv.Edit{HashKey: hashKey, Ops: idleOp}, ID: id, Once: true, Rejection: kv.ErrTimeout,
	}
	err := rt.Do(context.Background(), &c)
	done = c.Outcome.Seen == kv.CombinedDone
	if done && len(c.Outcome.Results) == 0 {
		err = errResultsLost
	}
	return c.Outcome.Results, done, err
}
