package identity

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A node directory may be restored from a backup or cloned, and its replicas then forget votes and
// writes that they acknowledged. A counter of starts cannot reveal this, because a disk can be
// copied while the server runs. So each start begins a life with a random number, and progress
// within a life is measured by the position of the raft log, where all such promises are written.
//
// For example, a disk is copied in life A at position 500, and the metas later hear of (A, 900). A
// server started from the copy records that life B began at 500. In this directory A never reached
// 900, so Knows returns false however far the log grows afterwards.

// Life is one run of a node's server.
type Life struct {
	Number int64  // random, positive
	Log    uint64 // position of the end of the raft log when the life began
}

// MarshalText writes the number in hex and the position, with a colon between.
func (l Life) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%016x:%d", l.Number, l.Log), nil
}

// UnmarshalText reads what MarshalText wrote.
func (l *Life) UnmarshalText(b []byte) (err error) {
	number, log, _ := strings.Cut(string(b), ":")
	if l.Number, err = strconv.ParseInt(number, 16, 64); err == nil {
		l.Log, err = strconv.ParseUint(log, 10, 64)
	}
	if err != nil || l.Number <= 0 {
		return fmt.Errorf("%q is not a valid node incarnation id", b)
	}
	return nil
}

// Position is how far a node was when somebody heard of it. Zero: nobody has.
type Position struct {
	Life int64
	Log  uint64 // position up to which its raft log was durable
}

// Lives are those that a directory remembers, oldest first.
type Lives []Life

// Knows reports whether a directory, whose raft log ends at a position now, has
// been at p. One that has not is an older copy: it has forgotten what the node
// promised in between.
func (l Lives) Knows(p Position, end uint64) bool {
	if p.Life == 0 {
		return true
	}
	at := slices.IndexFunc(l, func(x Life) bool { return x.Number == p.Life })
	switch at {
	case -1:
		return false
	case len(l) - 1:
		return p.Log <= end
	}
	return p.Log <= l[at+1].Log
}

const (
	// maxLives are remembered: more than the one that the metas heard of last, since
	// they may be recovered from an older catalog.
	maxLives = 100
	// maxUnheard bounds the lives that no meta server is known to have accepted. The
	// answer may be lost, so each of them may be the one that the metas know. It
	// takes as many starts while the metas are away to reach the limit.
	maxUnheard = 10000
)

// begin adds a life. heard is the last one that the metas are known to know: neither
// it nor a later one is forgotten for the sake of maxLives.
func (l Lives) begin(next Life, heard int64) Lives {
	l = append(slices.Clone(l), next)
	at := slices.IndexFunc(l, func(x Life) bool { return x.Number == heard })
	l = l[max(0, min(at, len(l)-maxLives)):]
	if len(l) > maxUnheard {
		l = slices.Delete(l, 1, 1+len(l)-maxUnheard)
	}
	return l
}
