package shard

import (
	"errors"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

// Computing a digest pins all files of an engine snapshot, for minutes if the shard is large. The leader
// therefore splits a replica comparison into pieces, each with its own marker entry. A replica digests each
// piece as of its marker and chains the digests, and reports only the final one. Every replica knows the last
// marker, so any new leader can resume from there.

const (
	// pieceBytes is the target size of a piece, which takes two seconds to read at the rate limit for
	// comparisons.
	pieceBytes = 32 << 20
	// maxDigests limits the number of pieces that a replica digests concurrently. A replica that falls further
	// behind drops out of the comparison.
	maxDigests = 4
)

var errMissedPiece = errors.New("the replica missed an earlier piece of the comparison")

// piece holds the digest of one slot range of a shard. To compare the replicas of a shard, each replica computes
// the digests of consecutive slot ranges, and chains them into one checksum.
type piece struct {
	slots       key.Slots
	first, last bool
	before      *piece // nil for the first piece, or if this replica missed the previous piece
	done        chan struct{}
	// chained digest of this and all earlier pieces; empty if any is missing; set before done is closed
	sum string
}

// newPiece returns the piece for the slot range in a marker, which is the log entry that starts one step of a
// replica comparison. The second argument is the slot range of the whole shard. The last argument is the piece
// for the preceding marker, and may be nil.
func newPiece(slots, owned key.Slots, previous *piece) *piece {
	p := &piece{slots: slots, first: slots.From <= owned.From, last: slots.To >= owned.To, done: make(chan struct{})}
	switch {
	case p.first || previous == nil:
	case previous.slots.To == slots.From:
		p.before = previous
	case previous.slots.From == slots.From: // the previous piece is being retried
		p.before = previous.before
	}
	return p
}

// orphaned reports whether an earlier piece of the comparison is already known to be missing or to have failed.
// In that case, the digest of p cannot be chained into a checksum. The result is not meaningful for the first
// piece.
func (p *piece) orphaned() bool {
	return p.before == nil || isClosed(p.before.done) && p.before.sum == ""
}

// needs reports whether p is still waiting for the digest of the given earlier piece. p may be nil.
func (p *piece) needs(earlier *piece) bool {
	for ; p != nil && !isClosed(p.done); p = p.before {
		if p == earlier {
			return true
		}
	}
	return false
}

// end completes the piece, given the digest of the piece's own slot range. It waits for the previous piece, and
// chains the two digests. If p is the last piece of the comparison, end returns the final checksum. Otherwise it
// returns "".
func (p *piece) end(own string, err error) (string, error) {
	defer close(p.done)
	if err != nil {
		return "", err
	}
	if !p.first {
		if <-p.before.done; p.before.sum == "" {
			return "", errMissedPiece
		}
		own = chainSums(p.before.sum, own)
	}
	if p.sum = own; !p.last {
		return "", nil
	}
	return own, nil
}

// unfinished reports whether the comparison has further pieces.
func (c *comparison) unfinished() bool { return c.piece != nil && !c.piece.last }

// resumesAt returns the slot at which the comparison continues, or 0 if the next marker starts a new
// comparison.
func (c *comparison) resumesAt() uint32 {
	switch {
	case c.piece != nil && c.gaveWay:
		return c.piece.slots.From
	case c.unfinished() && !c.failed:
		return c.piece.slots.To
	}
	return 0
}

// SetReleaseLevel sets the cluster's release level, which determines the format of the entries that the
// replica proposes.
func (p *Shard) SetReleaseLevel(level int32) { p.releaseLevel.Store(level) }

// EntryLevel returns the release level of the entries that the replica proposes.
func (p *Shard) EntryLevel() int32 { return max(p.releaseLevel.Load(), release.Minimum) }

// markerFrom returns the body of the log entry that starts the next piece (slot range) of a replica comparison.
// The argument is the first slot of the piece. If the shard does not own that slot, the piece starts at the
// shard's first slot instead.
func (p *Shard) markerFrom(from uint32) []byte {
	owned := p.Slots()
	if from < owned.From || from >= owned.To {
		from = owned.From
	}
	width := uint64(owned.To-owned.From) * pieceBytes / max(p.Storage().SizeBytes, pieceBytes)
	return command.AppendPiece(nil, key.Slots{From: from, To: min(from+uint32(max(width, 1)), owned.To)})
}
