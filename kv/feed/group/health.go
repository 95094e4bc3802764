package group

import (
	"cmp"
	"slices"
)

const (
	// stallMS is for how long workers may make requests without advancing before their group counts as stalled.
	stallMS = 60_000
	// behindMS is the lag from which a range is behind. The ranges of idle shards move all the time, so only the
	// progress of such a range shows that a worker with a backlog advances.
	behindMS = 20_000
)

// pace has the times of the last request and of the last advance, for a worker or for a whole group.
type pace struct {
	SeenMS     uint64 `json:"seen"`
	AdvancedMS uint64 `json:"advanced,omitempty"` // 0 if an earlier release has written the group
}

func (p pace) stalled() bool { return p.AdvancedMS != 0 && p.SeenMS > p.AdvancedMS+stallMS }

// silentFor reports whether the last request is over some milliseconds away. The clock may have been set back.
func (p pace) silentFor(ms, nowMS uint64) bool { return max(nowMS, p.SeenMS)-min(nowMS, p.SeenMS) > ms }

// catchesUp reports whether some progress moves a range of a share that is behind.
func catchesUp(share, progress Ranges, nowMS uint64) bool {
	return slices.ContainsFunc(share, func(r Range) bool {
		return r.UntilMS+behindMS < nowMS && slices.ContainsFunc(progress, func(done Range) bool {
			return Overlap(r.Slots, done.Slots).Valid() && r.compare(&done) < 0
		})
	})
}

// notePace updates the pace of the group after a worker's request, and returns the worker's.
func (s *state) notePace(worker string, caughtUp, fenced bool, nowMS uint64) pace {
	if s.AdvancedMS == 0 || s.silentFor(stallMS, nowMS) && !fenced { // it was stopped rather than stalled
		s.AdvancedMS = nowMS
	}
	s.SeenMS = nowMS
	share := s.Ranges.Of(worker)
	if len(share) == 0 {
		return pace{SeenMS: nowMS, AdvancedMS: nowMS}
	}
	advancedMS := share.UntilMS()
	if caughtUp {
		advancedMS = nowMS
	}
	s.AdvancedMS = max(s.AdvancedMS, advancedMS)
	return pace{SeenMS: nowMS, AdvancedMS: max(cmp.Or(s.Workers[worker].AdvancedMS, nowMS), advancedMS)}
}

// isStalled reports whether a worker does not advance, or workers come and go without advancing.
func (s *state) isStalled(nowMS uint64) bool {
	for _, m := range s.Workers {
		if m.stalled() {
			return true
		}
	}
	return s.stalled() && !s.silentFor(stallMS, nowMS)
}

// hasLost reports whether the group needs changes that are gone, given the oldest positions of some shards.
func (s *state) hasLost(oldest []Range) bool {
	return s.Lost || slices.ContainsFunc(s.Ranges, func(r Range) bool {
		return slices.ContainsFunc(oldest, func(kept Range) bool {
			gone := r.At.History != kept.At.History || r.At.Version < kept.At.Version
			return gone && Overlap(r.Slots, kept.Slots).Valid()
		})
	})
}
