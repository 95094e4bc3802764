// Package group implements the logic of consumer groups, in which several workers divide the slots of a
// table's change feed among themselves. The logic consists of pure functions of the group's stored state, a
// request and the time. See docs/design/0017-changes-and-backups.md.
package group

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

const (
	// Lease is how long a worker keeps its slots after its last request.
	Lease = 10 * time.Second
	// Heartbeat is the interval at which a worker commits. A dead worker's slots are reassigned within Lease
	// plus a few heartbeats.
	Heartbeat = time.Second
	// MaxWorkers is the maximum number of workers in a group. It is limited because their commits are
	// serialised.
	MaxWorkers = 64

	// Limits on the size of the state, which every commit rewrites.
	maxFailureRunes = 500
	maxOwnerBytes   = 256
	maxStateBytes   = 1 << 20

	format = 1
)

// state is the stored state of a group, encoded as JSON.
type state struct {
	Format int `json:"format"`
	// Epoch changes on every reset, which invalidates progress reported from before the reset.
	Epoch   uint64            `json:"epoch"`
	User    string            `json:"user,omitempty"` // see Caller.scope
	Ranges  Ranges            `json:"ranges"`
	Workers map[string]member `json:"workers,omitempty"`
	// Owner, if not empty, is the only user whose workers may join.
	Owner string `json:"owner,omitempty"`

	// Older releases drop the following fields when they rewrite the state, which is harmless.
	Creator string `json:"creator,omitempty"`
	Fenced  int    `json:"fenced,omitempty"` // number of commits rejected in this epoch
	Lost    bool   `json:"lost,omitempty"`   // a worker has reported lost changes in this epoch
	// LeftWith is the error that a worker reported when it left. Any later request from a worker clears it.
	LeftWith string `json:"left_with,omitempty"`
	pace
}

type member struct {
	pace
	Failure string `json:"failure,omitempty"`
	Filter  string `json:"filter,omitempty"` // see Request.Filter
}

// Env holds the inputs, other than the group's state, that the outcome of a request depends on.
type Env struct {
	NowMS uint64
	Caller
}

func load(stored []byte) (*state, error) {
	var s state
	if err := json.Unmarshal(stored, &s); err != nil || s.Format != format || s.Ranges.Check() != nil {
		return nil, fmt.Errorf("%w: the stored group is damaged or has an unknown format (%d); delete the group",
			kv.ErrInvalid, s.Format)
	}
	if s.Workers == nil {
		s.Workers = map[string]member{}
	}
	return &s, nil
}

// expelLapsed removes the workers whose leases have expired. It never removes the worker given by the except
// argument. A worker whose request arrives after its lease has expired therefore keeps its slots, unless another
// worker has made a request in the meantime.
func (s *state) expelLapsed(except string, nowMS uint64) {
	for name, m := range s.Workers {
		if name != except && m.silentFor(uint64(Lease.Milliseconds()), nowMS) {
			s.expel(name)
		}
	}
}

// newState returns the initial state of the group that q creates.
func newState(q *Request, env Env) *state {
	s := &state{Format: format, Creator: env.Name}
	if env.Partial {
		s.User = env.scope()
	}
	if q.Do == CreateOwned {
		s.Owner = q.Owner
	} else if !env.Manages {
		s.Owner = env.Name
	}
	s.begin(q.Ranges, env.NowMS)
	return s
}

// Apply executes a validated request other than List, and returns the new state to store. An empty state
// means that the group does not exist.
func Apply(stored []byte, q *Request, env Env) (next []byte, r Reply, err error) {
	var s *state
	switch {
	case len(stored) == 0 && !q.Do.Creates():
		return nil, Reply{Missing: true}, nil
	case len(stored) == 0:
		s = newState(q, env)
	case q.Do == Delete && env.Manages: // even if the stored state is damaged
		return nil, r, nil
	default:
		if s, err = load(stored); err != nil {
			return nil, r, err
		}
	}
	if err := s.authorise(q, env.Caller); err != nil {
		return nil, r, err
	}
	switch {
	case q.Do == Delete:
		return nil, r, nil
	case q.Do == Reset:
		s.begin(q.Ranges, env.NowMS)
	case q.Do == SetOwner:
		s.Owner = q.Owner
	case q.Do.OfWorker():
		if r, err = s.serve(q, env.NowMS); err != nil {
			return nil, r, err
		}
	}
	if next, err = json.Marshal(s); len(next) > maxStateBytes || len(s.Ranges) > maxRanges {
		return nil, r, fmt.Errorf("%w: the group %s would exceed the limit of %d bytes or %d ranges", kv.ErrInvalid,
			q.Group, maxStateBytes, maxRanges)
	}
	return next, r, err
}

func (s *state) begin(at Ranges, nowMS uint64) {
	s.Epoch = max(s.Epoch+1, nowMS)
	s.Fenced, s.Lost = 0, false
	s.LeftWith = ""
	s.AdvancedMS = nowMS
	for name, m := range s.Workers {
		m.AdvancedMS = nowMS
		s.Workers[name] = m
	}
	s.Ranges = at.edit(key.AllSlots, func(r *Range, _ bool) { r.UntilMS = nowMS })
}

// serve executes a request from a worker.
func (s *state) serve(q *Request, nowMS uint64) (r Reply, _ error) {
	s.expelLapsed(q.Worker, nowMS)
	_, known := s.Workers[q.Worker]
	if !known && q.Do == Claim && len(s.Workers) >= MaxWorkers {
		return r, fmt.Errorf("%w: the group %s already has the maximum of %d workers", kv.ErrInvalid, q.Group, MaxWorkers)
	}
	caughtUp := false
	if known && q.Epoch == s.Epoch {
		caughtUp = catchesUp(s.Ranges.Of(q.Worker), q.Ranges, nowMS)
		s.Lost = s.Lost || q.Lost
		for _, done := range q.Ranges {
			done.Owner = q.Worker
			s.Ranges = s.Ranges.Advance(done)
		}
		r.Fenced = !s.owns(q.Worker, q.Ranges)
	} else {
		r.Fenced = q.Epoch != 0 || !known && q.Do == Commit
	}
	if r.Fenced && q.Epoch == s.Epoch && len(q.Ranges) > 0 {
		s.Fenced++
	}
	own := s.notePace(q.Worker, caughtUp, r.Fenced, nowMS)
	failure := fmt.Sprintf("%.*s", maxFailureRunes, q.Failure)
	s.LeftWith = ""
	if q.Do == Leave {
		s.LeftWith = failure
	}
	r.OtherFilter = q.Do == Claim && s.hasOtherFilter(q)
	if q.Do == Leave || (q.Do == Commit && !known) || r.OtherFilter {
		s.expel(q.Worker)
		return r, nil
	}
	s.Workers[q.Worker] = member{pace: own, Failure: failure, Filter: cmp.Or(q.Filter, s.Workers[q.Worker].Filter)}
	if balanced, moved := s.assign(q.Worker, s.targetSlots(q.Worker)); q.Do == Claim {
		s.Ranges = balanced
	} else {
		r.Rebalance = moved
	}
	r.Epoch, r.Share = s.Epoch, s.Ranges.Of(q.Worker)
	return r, nil
}

// hasOtherFilter reports whether another worker has a different filter than the worker that sent q. Each of the two
// would skip changes that the other needs.
func (s *state) hasOtherFilter(q *Request) bool {
	for name, m := range s.Workers {
		if name != q.Worker && q.Filter != "" && m.Filter != "" && m.Filter != q.Filter {
			return true
		}
	}
	return false
}

func (s *state) owns(worker string, rs Ranges) bool {
	return !slices.ContainsFunc(s.Ranges, func(other Range) bool {
		return other.Owner != worker && slices.ContainsFunc(rs, func(r Range) bool { return Overlap(r.Slots, other.Slots).Valid() })
	})
}

// targetSlots returns the slots that a worker should own. The slots are divided equally among the workers, in name
// order.
func (s *state) targetSlots(worker string) key.Slots {
	i, n := slices.Index(slices.Sorted(maps.Keys(s.Workers)), worker), len(s.Workers)
	return key.Slots{From: uint32(i * key.SlotCount / n), To: uint32((i + 1) * key.SlotCount / n)}
}

// assign computes the group's new ranges: the worker acquires all unowned ranges within the given slots, and
// releases the ranges that it owns outside them. The second result reports whether any ownership changed.
func (s *state) assign(worker string, slots key.Slots) (rs Ranges, moved bool) {
	rs = s.Ranges.edit(slots, func(r *Range, inside bool) {
		switch {
		case inside && r.Owner == "":
			r.Owner, moved = worker, true
		case !inside && r.Owner == worker:
			r.Owner, moved = "", true
		}
	})
	return rs, moved
}

func (s *state) expel(worker string) {
	delete(s.Workers, worker)
	s.Ranges, _ = s.assign(worker, key.Slots{})
}
