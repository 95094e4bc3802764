package duplicate

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/shard"
)

// Tombstones and wipes are forgotten after a day. A full copy therefore implies older deletes: the receiver deletes the
// records that the copy lacks, if the sender is known to have had them; see kv.Copied. That is not enough in two cases:
//
//   - Before the first copy, the sender may have lost records by a wipe that the duplication must not carry.
//   - The receiver cannot tell whether the sender has had a record that a removed duplication has carried.
//
// The receiver then only looks for such records, which are called leftovers. The sender stops if there is one.

var errLeftovers = errors.New("the destination has records that the copy lacks")

const errLostEarlier lateError = "the destination has records that were deleted or wiped here before the duplication " +
	"was added, which a new duplication in the opposite direction would bring back"

// setCopyRange makes r cover the keys in [from, to), and sets what the receiver does with its records in that range
// that the copy lacks.
func (s *sending) setCopyRange(r *request, from, to []byte) {
	c := &s.cursor
	known := uint64(0)
	if p := c.placeOf(r.Slots.From); p != nil {
		known = p.Known
	}
	unsure := c.Returns && known == 0
	if !c.First {
		r.Copied = kv.Copied{From: from, To: to, BeganMS: c.BeganMS, Known: known}
	}
	if c.First || (s.isLate() && (c.Relays || unsure)) {
		r.check.From, r.check.To = from, to
		r.check.BeforeMS, r.check.Known = c.BeganMS, known
	}
	if s.isLate() {
		r.check.Relayed = c.Relays
		if !c.First {
			r.check.Origins = c.Origins
		}
		if unsure {
			r.check.Known = math.MaxUint64
		}
	}
}

// isRelayed reports whether a change was made in a third table.
func (s *sending) isRelayed(c *feed.Change) bool {
	return c.Origin.Table != 0 && c.Origin.Table != s.Number && c.Origin.Table != s.cursor.Table
}

// noteOrigin records where a change was made. A new origin is stored before the change is sent, because a later sender
// may find no trace of the change.
func (s *sending) noteOrigin(ctx context.Context, change *feed.Change) error {
	switch c, from := &s.cursor, change.Origin.Table; {
	case !ofRecord(change):
	case from == c.Table:
		c.Returns = true
	case s.isRelayed(change) && !slices.Contains(c.Origins, from):
		c.Relays, c.Origins = true, append(c.Origins, from)
	}
	if s.cursor.Returns == s.stored.Returns && len(s.cursor.Origins) == len(s.stored.Origins) {
		return nil
	}
	return s.note(ctx)
}

// handleLeftovers returns the error that stops the copy. After the first report of leftovers, it returns nil so that
// the part is sent again, because nextPart may explain them.
func (s *sending) handleLeftovers() error {
	switch {
	case !s.doubts:
		s.doubts = true
		return nil
	case s.cursor.First:
		return errLostEarlier
	}
	return errDeletesMissed
}

// nextPart reads the next part of a copy. After leftovers, it adds the wipes that were made since the copy began, and
// asks again what the opposite duplication has delivered.
func (s *sending) nextPart(ctx context.Context) (shard.Part, error) {
	if !s.doubts {
		return s.Source.CopyPart(s.cursor.From, pageBytes)
	}
	s.places = nil
	if err := s.ask(ctx); err != nil {
		return shard.Part{}, err
	}
	for i := range s.places {
		if !s.cursor.fits(&s.places[i]) {
			return shard.Part{}, errRecovered
		}
	}
	places, err := s.remoteShards(ctx, s.cursor.At.History)
	if err != nil {
		return shard.Part{}, err
	}
	s.cursor.Places = places
	part, err := s.Source.CopyPart(s.cursor.From, pageBytes)
	if err != nil {
		return part, err
	}
	rules, err := s.Source.CopiedRules()
	part.Page = append(rules, part.Page...)
	return part, err
}

// A record is delivered only once, because the receiver may have deleted it since, and forgotten the delete. A copy
// sends a placeholder for a record that the receiver has had, or that the change feed will bring: a delete that is
// older than any write. It changes nothing, but shows that the sender still has the record.
const placeholderMS = 1

// needsOnlyKey reports whether a copy sends a placeholder for the record c, which has the given version.
func (s *sending) needsOnlyKey(version uint64, c *feed.Change) bool {
	at := &s.cursor
	if !ofRecord(c) || c.TimeMS <= placeholderMS {
		return false
	}
	if version > at.At.Version {
		// The feed omits a tombstone that replaces another, so the copy must carry it. The clocks differ a little.
		return c.Expire == 0 || c.Expire > record.SecondsAt(uint64(s.runner.now().Add(noteMargin).UnixMilli()))
	}
	if p := at.placeOfKey(c.Key); p != nil && version <= p.Received {
		return true
	}
	return at.Had > 0 && (c.Origin.Table == at.Table || (version <= at.Had && c.TimeMS < at.OwedMS))
}

// isPlaceholder reports whether c is the tombstone that a placeholder has left. In a copy, it would keep the receiver
// from deleting the record.
func isPlaceholder(c *feed.Change) bool {
	return ofRecord(c) && c.TimeMS == placeholderMS && len(c.Value) == 0
}
