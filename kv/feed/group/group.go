// Package group has the rules of consumer groups, whose workers share the slots of a table's change feed. They are
// functions of a group's stored state, a request and the time. See docs/design/0017-changes-and-backups.md.
package group

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

const (
	// Lease is for how long a worker keeps its share after a request.
	Lease = 10 * time.Second
	// Heartbeat is how often a worker commits. A dead worker's share moves within its lease and a few of these.
	Heartbeat = time.Second
	// MaxWorkers bounds the workers of a group, whose commits take turns.
	MaxWorkers = 64

	// These bound what each commit writes.
	maxFailureRunes = 500
	maxOwnerBytes   = 256
	maxStateBytes   = 1 << 20

	format = 1
)

// state is a group as it is stored, in JSON.
type state struct {
	Format int `json:"format"`
	// Epoch changes with each reset, so that no progress from before it counts.
	Epoch   uint64            `json:"epoch"`
	User    string            `json:"user,omitempty"` // see Caller.scope
	Ranges  Ranges            `json:"ranges"`
	Workers map[string]member `json:"workers,omitempty"`
	// Owner, unless it is empty, is the only user whose workers may join. It needs release.GroupOwners.
	Owner string `json:"owner,omitempty"`

	// An earlier release drops the following members, which does no harm.
	Creator string `json:"creator,omitempty"`
	Fenced  int    `json:"fenced,omitempty"` // commits that were refused in this epoch
	Lost    bool   `json:"lost,omitempty"`   // a worker has reported lost changes in this epoch
	// LeftWith is the failure with which a worker has left, if that was the last request of any worker.
	LeftWith string `json:"left_with,omitempty"`
	pace
}

type member struct {
	pace
	Failure string `json:"failure,omitempty"`
}

// Env is what the outcome of a request depends on beside the group.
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

// expelLapsed expels the workers whose leases have ended, except one. A worker that comes back late thus keeps its
// share, unless another has made a request meanwhile.
func (s *state) expelLapsed(except string, nowMS uint64) {
	for name, m := range s.Workers {
		if name != except && m.silentFor(uint64(Lease.Milliseconds()), nowMS) {
			s.expel(name)
		}
	}
}

// newState returns the group that a request would create.
func newState(q *Request, env Env) *state {
	s := &state{Format: format, Creator: env.Name}
	if env.Partial {
		s.User = env.scope()
	}
	if q.Do == CreateOwned {
		s.Owner = q.Owner
	}
	s.begin(q.Ranges, env.NowMS)
	return s
}

// Apply carries out a checked request other than List, and returns what is to be stored. An absent group has no bytes.
func Apply(stored []byte, q *Request, env Env) (next []byte, r Reply, err error) {
	var s *state
	switch {
	case len(stored) == 0 && !q.Do.Creates():
		return nil, Reply{Missing: true}, nil
	case len(stored) == 0:
		s = newState(q, env)
	case q.Do == Delete && env.Manages: // also if it is damaged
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

// serve carries out the request of a worker.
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
	if q.Do == Leave || q.Do == Commit && !known {
		s.expel(q.Worker)
		return r, nil
	}
	s.Workers[q.Worker] = member{pace: own, Failure: failure}
	if balanced, moved := s.assign(q.Worker, s.due(q.Worker)); q.Do == Claim {
		s.Ranges = balanced
	} else {
		r.Rebalance = moved
	}
	r.Epoch, r.Share = s.Epoch, s.Ranges.Of(q.Worker)
	return r, nil
}

func (s *state) owns(worker string, rs Ranges) bool {
	return !slices.ContainsFunc(s.Ranges, func(other Range) bool {
		return other.Owner != worker && slices.ContainsFunc(rs, func(r Range) bool { return Overlap(r.Slots, other.Slots).Valid() })
	})
}

// due returns the slots that a worker is to have: an equal part, in the order of names.
func (s *state) due(worker string) key.Slots {
	i, n := slices.Index(slices.Sorted(maps.Keys(s.Workers)), worker), len(s.Workers)
	return key.Slots{From: uint32(i * key.SlotCount / n), To: uint32((i + 1) * key.SlotCount / n)}
}

// assign returns the ranges in which a worker has all that is free of some slots, and no others.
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
