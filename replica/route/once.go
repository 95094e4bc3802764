package route

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// NewID returns an id for a write that is first sent now, or none while the cluster's release level has no ids.
func (rt *Router) NewID(now time.Time) kv.WriteID {
	if !release.WriteIDs.In(rt.host.ReleaseLevel()) {
		return kv.WriteID{}
	}
	return rt.ids.Next(rt.gate.NowMS(now), DoubtPatience+AnswerTimeout)
}

// identify gives a write an id unless it has one, so that it can be retried when it goes unanswered. Its TTLs go
// along, for the leader to count.
func (c *Call) identify(now time.Time) {
	s := &c.state
	if s.request.ID.IsZero() && c.Op.Write() && !c.Once && !settlesItself(c.Write) {
		s.request.ID = s.router.NewID(now)
	}
	if len(s.request.TTLs) == 0 && c.Op.Write() && release.WriteIDs.In(s.router.host.ReleaseLevel()) {
		s.request.TTLs = kv.TTLsOf(c.Write)
	}
	if !s.request.ID.IsZero() {
		s.retries |= retryUnanswered
		if c.FixedID { // a proxy may have repeated the client's request, and does not say so
			s.request.ID.Retry = true
		}
	}
}

// settlesItself reports whether the coordinator of a transaction has a way of its own to deal with a step that goes
// unanswered: it gives up a lock, reads again, or finds the receipt.
func settlesItself(w kv.Write) bool {
	s, ok := w.(*kv.KeyStep)
	return ok && (s.Do != kv.KeyCommit || !s.Writes() || len(s.Receipt) > 0)
}

// retime follows a refusal of the id's time, and reports whether the call can go on by the shard's clock.
func (c *Call) retime(refusal error) bool {
	s := &c.state
	untimely, ok := errors.AsType[*kv.UntimelyError](refusal)
	if !ok || s.doubt || c.FixedID {
		return false
	}
	s.request.ID.SentMS = untimely.RetryMS()
	return true
}

// outwaits reports whether a write that may have been done goes on after a refusal that would end a first attempt. A
// full disk or a denial says nothing about the earlier attempt, and may end before the call's time does.
func (c *Call) outwaits(refusal error) bool {
	s := &c.state
	return s.doubt && s.retries&retryBusy != 0 && (errors.Is(refusal, kv.ErrNoSpace) || errors.Is(refusal, kv.ErrDenied))
}

// noteDoubt follows each failed attempt. Once one at a write has gone unanswered, the attempts are extended, and stay
// with the table that may have the outcome.
func (c *Call) noteDoubt(err error) {
	s := &c.state
	if !c.Op.Write() || s.doubt || !errors.Is(err, kv.ErrTimeout) {
		return
	}
	s.doubt, s.request.ID.Retry = true, true
	s.retry.Until = s.retry.Until.Add(DoubtPatience - Patience)
	if s.request.ID.IsZero() {
		return
	}
	if step, ok := c.Write.(*kv.KeyStep); !ok || step.Alone { // whoever holds locks must not wait for others
		s.retries |= retryBusy
	}
	if !s.deadline.IsZero() && s.deadline.Before(s.retry.Until) {
		s.retry.Until = s.deadline
	}
}

// NowMS returns the cluster's time in Unix milliseconds.
func (rt *Router) NowMS() uint64 { return rt.gate.NowMS(time.Now()) }

var idleOp = object.AppendOp(nil, object.TypeOf, 0, 0)

// SettleRider finds out what has become of a request that another server was to carry out as a rider. If it is not
// done, it never will be. table is the id of the table that the request was about.
func (rt *Router) SettleRider(as Client, table int32, hashKey []byte, id kv.WriteID) (reply []byte, done bool, _ error) {
	c := Call{
		Who: as.Who, Peer: as.Peer, Table: as.Table, onlyTable: table, Op: load.Txn, Stage: gate.Free,
		Write: &kv.Edit{HashKey: hashKey, Ops: idleOp}, ID: id, Once: true, Rejection: kv.ErrTimeout,
	}
	err := rt.Do(context.Background(), &c)
	if done = c.Outcome.Seen == kv.RiderDone; done && len(c.Outcome.Results) == 0 {
		err = errResultsLost
	}
	return c.Outcome.Results, done, err
}
