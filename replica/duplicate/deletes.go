package duplicate

import (
	"context"
	"errors"
	"math"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/shard"
)

// Tombstones and wipes are forgotten after a day. A full copy therefore implies older deletes: the receiver deletes the
// records that the copy lacks, if the sender is known to have had them; see kv.Copied. That is not enough in two cases:
//
//   - Before the first copy, the sender may have lost records by a wipe that the duplication must not carry.
//   - The receiver cannot tell whether the sender has had a record from a third table, or one of the receiver's own if
//     no duplication leads back.
//
// The receiver then only looks for such records, which are called leftovers. The sender stops if there is one.

// copyAfresh does not name the destination, which is the live table if the sender is a standby.
const copyAfresh = "to copy the table afresh, remove the duplications between the two tables with dup rm, rename or " +
	"drop the table whose latest writes you do not need, and run dup add on the other"

var (
	errLeftovers     = errors.New("the destination has records that the copy lacks")
	errDeletesMissed = stopped("the destination may lack deletes that this table no longer remembers; %s", copyAfresh)
	errLostEarlier   = stopped("the destination has records that were deleted or wiped here before the duplication "+
		"was added; to get them back, add a new duplication in the opposite direction; %s", copyAfresh)
)

// isLate reports whether the destination may lack deletes whose tombstones have expired.
func (s *sending) isLate() bool { return outlastsTombstones(s.cursor.OwedMS, s.runner.now()) }

// checkCopy returns an error if a full copy would miss deletes, or send records that a filter had excluded.
//
// A filtered copy, or one to Apache Pegasus, does not delete the records that it lacks. It carries deletes only as
// tombstones, which expire.
func (s *sending) checkCopy() error {
	switch {
	case s.cursor.Filtered && s.filter == nil:
		return stopped("a full copy is needed, which would send the records that the removed filter had excluded; %s",
			copyAfresh)
	case s.isLate() && (s.cursor.Filtered || s.To.ToPegasus()):
		return errDeletesMissed
	}
	return nil
}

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
		if unsure {
			r.check.Known = math.MaxUint64
		}
	}
}

// noteOrigin records where a change was made. A new kind of origin is stored before the change is sent, because a later
// sender may find no trace of the change.
func (s *sending) noteOrigin(ctx context.Context, change *feed.Change) error {
	switch from := change.Origin.Table; {
	case !ofRecord(change) || from == 0 || from == s.Number:
	case from == s.cursor.Table:
		s.cursor.Returns = true
	default:
		s.cursor.Relays = true
	}
	if s.cursor.origins == s.stored {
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
	places, err := s.remoteShards(ctx)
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

// If the receiver duplicates back, or has links to a third table, a later copy must not bring back a record that was
// deleted there more than a day ago. A record that was delivered before, or was written in the receiver, is therefore
// sent as a placeholder: a delete that is older than any write. It changes nothing, but shows that the sender still has
// the record.
const placeholderMS = 1

// needsOnlyKey reports whether a copy sends a placeholder for the record c, which has the given version.
func (s *sending) needsOnlyKey(version uint64, c *feed.Change) bool {
	at := &s.cursor
	if at.Had == 0 || at.Filtered || !ofRecord(c) || c.TimeMS <= placeholderMS {
		return false
	}
	p := at.placeOfKey(c.Key)
	if !at.Returns && (p == nil || p.Links == toolapi.Links{}) {
		return false
	}
	received := p != nil && version <= p.Received
	return received || c.Origin.Table == at.Table || (version <= at.Had && c.TimeMS < at.OwedMS)
}

// isPlaceholder reports whether c is the tombstone that a placeholder has left. In a copy, it would keep the receiver
// from deleting the record.
func isPlaceholder(c *feed.Change) bool {
	return ofRecord(c) && c.TimeMS == placeholderMS && len(c.Value) == 0
}
