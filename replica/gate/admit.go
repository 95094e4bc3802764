package gate

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
)

// This file applies the rules of package overload to requests. See docs/design/0045-admission.md.

// EndsTransaction reports whether a step commits or aborts a transaction, or applies that decision. Rejecting
// such a step would leave records locked, and so increase the load.
func EndsTransaction(s *kv.TxnStep) bool { return s.Do.Ends() || s.Do == kv.TxnCommit }

// ticket returns the request's deadline and priority for queueing.
func (p *Pass) ticket() overload.Ticket {
	if p.Heartbeat || ends(p.write) {
		return overload.Ticket{Vital: true}
	}
	step, ok := p.write.(*kv.KeyStep) // rejecting a commit would waste the locks already taken in other shards
	return overload.Ticket{Deadline: p.Deadline, Vital: ok && step.Do == kv.KeyCommit && !step.Alone}
}

// rejectIfLate rejects the request if its client's deadline has passed, and reports whether it did.
func (p *Pass) rejectIfLate(now time.Time) bool {
	late := p.ticket().Late(p.begin, now)
	if late {
		p.refuse(overload.ErrLate)
	}
	return late
}

// hold delays the request as the throttle requires. It rejects the request instead if the delay would exceed
// the client's deadline.
func (p *Pass) hold() {
	if p.ticket().Late(p.begin, p.begin.Add(p.held.Delay())) {
		p.throttled()
	} else {
		p.replica.Load.Delayed.Add(1)
		p.held.Hold(p.onAccept, p.onRefuse)
	}
}

func (p *Pass) throttled() {
	p.cause = load.Throttle
	p.busy()
}

// queuedAt returns the time at which the request became ready for a worker or for the raft log.
func (p *Pass) queuedAt() time.Time {
	switch {
	case !p.barrier.IsZero():
		return p.barrier
	case !p.admitted.IsZero():
		return p.admitted
	}
	return p.begin
}

// countWait records how long a completed request waited in a queue, if it was queued.
func (p *Pass) countWait() {
	left := p.started
	if p.Op.Write() {
		left = p.trace.Proposed
	}
	if !left.IsZero() {
		p.replica.Load.Queued[p.Op.Kind()].Observe(left.Sub(p.queuedAt()))
	}
}

// countBusy records why a request was rejected as busy.
func (p *Pass) countBusy(err error) {
	switch {
	case p.replica == nil:
		return
	case errors.Is(err, overload.ErrOverloaded):
		p.cause = load.Overload
	case errors.Is(err, overload.ErrLate):
		p.cause = load.Deadline
	case errors.Is(err, ErrQuota):
		p.cause = load.Quota
	}
	p.replica.Load.Reject(p.Op, p.cause)
}

const (
	// surveyEvery is the interval at which a server that is queueing requests checks which of its tables are
	// active.
	surveyEvery = 100 * time.Millisecond
	// activeFor is how long a table counts as active after its last request.
	activeFor = 2 * time.Second
)

// windows assigns an overload.Window to each table while more than one table is active on this server. If only
// one table is active, that table needs no window, because there is no other table for it to delay.
type windows struct {
	current atomic.Pointer[windowSurvey]

	mu     sync.Mutex // held while the active tables are being determined
	tables map[int32]tableUse
}

// A windowSurvey is an immutable snapshot of the active tables' windows.
type windowSurvey struct {
	expires time.Time
	byTable map[int32]*overload.Window
}

type tableUse struct {
	work   uint64 // changes with every read and every applied entry, on followers too
	used   time.Time
	window *overload.Window
}

// of returns the window of a table, or nil if it has none.
func (w *windows) of(h *host.Host, table int32, now time.Time) *overload.Window {
	s := w.current.Load()
	if (s == nil || now.After(s.expires)) && w.mu.TryLock() {
		s = w.surveyLocked(h, now)
		w.current.Store(s)
		w.mu.Unlock()
	}
	if s == nil {
		return nil
	}
	return s.byTable[table]
}

func (w *windows) surveyLocked(h *host.Host, now time.Time) *windowSurvey {
	tables := make(map[int32]tableUse, len(w.tables))
	h.Each(func(id, _ int32, r *host.Replica) {
		tables[id] = tableUse{work: tables[id].work + r.AppliedIndex() + r.Load.ReadCount()}
	})
	s := &windowSurvey{expires: now.Add(surveyEvery), byTable: map[int32]*overload.Window{}}
	for id, t := range tables {
		before, known := w.tables[id]
		if t.used, t.window = before.used, before.window; !known {
			t.window = new(overload.Window)
		} else if t.work != before.work {
			t.used = now
		}
		if tables[id] = t; now.Sub(t.used) < activeFor {
			s.byTable[id] = t.window
		}
	}
	if w.tables = tables; len(s.byTable) < 2 {
		s.byTable = nil
	}
	return s
}
