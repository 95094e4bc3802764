package catalog

import (
	"slices"

	"github.com/arionkv/arion/idl/arion/fault"
)

// Versions alone cannot reveal a catalog that was restored from an old copy: it goes on applying
// commands and reaches the same versions again with different contents. Each meta leader therefore
// begins an era, identified by a random number, and each replica server stores the era and version
// of the last assignments it accepted ("obeyed").
//
//	original:  era A, to version 90 ── era B, to version 120
//	restored:  era A, to version 70 ── era C, to version 150
//
// The restored catalog judges a node at (A, 60) as Followed, one at (A, 80) as Ahead and one at (B,
// 100) as Unknown, although its own version is higher than all three.

// Era is the stretch of the catalog's history under one meta leader.
type Era struct {
	Number int64
	End    uint64 // Version when the next one began; 0 in the last, which goes on
}

// maxEras bounds the history, at some bytes each: a new leader every hour for seven years. The oldest go.
const maxEras = 1 << 16

// BeginEra is the first command of every meta leader. It does not raise the version, since no
// assignment changes. The very first one also fixes the cluster's id.
type BeginEra struct {
	Number    int64 // random
	ClusterID int64 // random; taken if the cluster has none yet
}

// NewEra draws the numbers of an era. For proposers.
func NewEra() *BeginEra { return &BeginEra{Number: DrawNumber(), ClusterID: DrawNumber()} }

func (c *BeginEra) fields(f *codec) { f.values(&c.Number, &c.ClusterID) }
func (c *BeginEra) apply(s *State) Result {
	if c.Number <= 0 || c.ClusterID <= 0 {
		return refuse(fault.Invalid, "an era requires a positive random number and cluster id")
	}
	if s.Settings.ClusterID == 0 {
		s.Settings.ClusterID = c.ClusterID
	}
	s.beginEra(c.Number)
	return Result{}
}

// beginEra closes the current era at the current version and opens the next.
func (s *State) beginEra(number int64) {
	history := slices.Clone(s.history)
	if n := len(history); n > 0 {
		history[n-1].End = s.Version
	}
	history = append(history, Era{Number: number})
	s.history = history[max(0, len(history)-maxEras):]
}

// History lists the eras, the present one last. Do not change it.
func (s *State) History() []Era { return s.history }

// Position is a moment in the history of a catalog.
type Position struct {
	Era     int64
	Version uint64
}

// Position is the present one; zero before the first era.
func (s *State) Position() Position {
	if len(s.history) == 0 {
		return Position{}
	}
	return Position{s.history[len(s.history)-1].Number, s.Version}
}

// Standing tells whether a catalog descends from the one that a node last obeyed. Only Followed
// permits giving the node assignments.
type Standing uint8

const (
	Followed Standing = iota // the catalog has been there
	Ahead                    // the catalog knows the era and did not get as far: it is an older copy
	Unknown                  // it never heard of the era: it is an older copy, or another catalog
	TooOld                   // the same, but the history does not reach back to its begin: nobody can tell
)

// EndOf is how far the catalog got in an era; 0 if it does not know it.
func (s *State) EndOf(era int64) uint64 {
	at := slices.IndexFunc(s.history, func(e Era) bool { return e.Number == era })
	switch at {
	case -1:
		return 0
	case len(s.history) - 1:
		return s.Version
	}
	return s.history[at].End
}

// JudgeNode is Judge for a particular node. It also accepts a place outside the catalog's history
// if a recovery has merged what the node knew up to there (Node.Taken).
func (s *State) JudgeNode(id int64, p Position) Standing {
	if n := s.nodes[id]; n != nil && p.Era != 0 && p.Era == n.Taken.Era && p.Version <= n.Taken.Version {
		return Followed
	}
	return s.Judge(p)
}

// Judge reports whether this catalog has passed through p. The caller has to compare cluster ids
// first: a place in another cluster's history is Unknown, like one that this catalog has lost.
func (s *State) Judge(p Position) Standing {
	switch {
	case slices.ContainsFunc(s.history, func(e Era) bool { return e.Number == p.Era }):
		if p.Version > s.EndOf(p.Era) {
			return Ahead
		}
		return Followed
	case len(s.history) == maxEras:
		return TooOld
	}
	return Unknown
}
