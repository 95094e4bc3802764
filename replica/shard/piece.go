package shard

import (
	"errors"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

// A digest pins all files of its moment, for minutes if the shard is large. So the leader divides a comparison into
// pieces, each with a marker of its own. A replica digests each piece as it is at its marker, and chains the digests.
// Only the last is reported. Every replica knows the last marker, so any leader can go on from there.

const (
	// pieceBytes take two seconds at the rate of comparisons.
	pieceBytes = 32 << 20
	// maxDigests bounds the pieces that a replica has in hand. One that is further behind drops out of the comparison.
	maxDigests = 4
)

var errMissedPiece = errors.New("the replica missed an earlier piece of the comparison")

// piece is the digest of some slots.
type piece struct {
	slots       key.Slots
	first, last bool
	before      *piece // nil if it is the first, or if this replica does not know that piece
	done        chan struct{}
	sum         string // of this piece and all before it; empty if any is not known. It is set before done is closed.
}

// newPiece returns the piece that a marker names. previous, which may be nil, belongs to the marker before.
func newPiece(slots, owned key.Slots, previous *piece) *piece {
	p := &piece{slots: slots, first: slots.From <= owned.From, last: slots.To >= owned.To, done: make(chan struct{})}
	switch {
	case p.first || previous == nil:
	case previous.slots.To == slots.From:
		p.before = previous
	case previous.slots.From == slots.From: // it is repeated
		p.before = previous.before
	}
	return p
}

// orphaned reports whether it is already certain that a piece other than the first will get no sum.
func (p *piece) orphaned() bool {
	return p.before == nil || isClosed(p.before.done) && p.before.sum == ""
}

// needs reports whether p, which may be nil, waits for the digest of an earlier piece.
func (p *piece) needs(earlier *piece) bool {
	for ; p != nil && !isClosed(p.done); p = p.before {
		if p == earlier {
			return true
		}
	}
	return false
}

// end takes the piece's own digest, waits for the piece before it, and returns the sum that is to be reported.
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

// unfinished reports whether more pieces are to follow.
func (c *comparison) unfinished() bool { return c.piece != nil && !c.piece.last }

// resumesAt returns the slot at which the comparison goes on, or 0 if the next one begins anew.
func (c *comparison) resumesAt() uint32 {
	switch {
	case c.piece != nil && c.gaveWay:
		return c.piece.slots.From
	case c.unfinished() && !c.failed:
		return c.piece.slots.To
	}
	return 0
}

// SetReleaseLevel tells the replica the level of its cluster, on which the entries that it proposes depend.
func (p *Shard) SetReleaseLevel(level int32) { p.releaseLevel.Store(level) }

// markerFrom returns the body of the marker for the piece that begins at a slot. If the shard does not have that
// slot, it is for the first piece.
func (p *Shard) markerFrom(from uint32) []byte {
	if !release.ComparedPieces.In(p.releaseLevel.Load()) {
		return nil
	}
	owned := p.Slots()
	if from < owned.From || from >= owned.To {
		from = owned.From
	}
	width := uint64(owned.To-owned.From) * pieceBytes / max(p.Storage().SizeBytes, pieceBytes)
	return command.AppendPiece(nil, key.Slots{From: from, To: min(from+uint32(max(width, 1)), owned.To)})
}
