package duplicate

import (
	"cmp"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/record"
)

// Among three or more tables, a record that this sender has not delivered may be known beyond the destination anyway.
// If it was deleted there over a day ago, a late copy cannot tell it from a record that has yet to arrive. The copy
// therefore stops at such a record in two cases:
//
//   - The record has been in a third table, and the destination has heard from a third table since it was written.
//   - The record came from a third table, and the destination duplicates to one, which may lead back to its origin.

var errOtherRoute = stopped(
	"after an outage or pause of about a day, the copy could restore a record that was deleted "+
		"after it had passed through a third table; %s",
	copyAfresh,
)

// Onward reports whether a shard duplicates to a table other than the one with the given number.
func Onward(s CursorStore, all []setting.Duplication, table uint64) (bool, error) {
	for _, d := range all {
		stored, err := s.Sent(d.ID)
		if c := decodeCursor(stored); err != nil || cmp.Or(c.Table, c.Former) != table {
			return err == nil, err
		}
	}
	return false, nil
}

// noteFork records that the table has another duplication besides this one.
func (s *sending) noteFork() {
	s.cursor.Forks = s.cursor.Forks || (s.Latest != nil && len(s.Latest()) > 1)
}

// mayRestore reports whether the copy must stop at the undelivered record c, which has the given version.
func (s *sending) mayRestore(version uint64, c *feed.Change) bool {
	if c.Kind != feed.Put {
		return false
	}
	p := s.cursor.placeOfKey(c.Key)
	if p == nil || !s.isLate() {
		return false
	}
	now := s.runner.now()
	if !outlastsTombstones(c.TimeMS, now) || (c.Expire != 0 && c.Expire <= record.SecondsAt(uint64(now.UnixMilli()))) {
		return false
	}
	later := version > s.cursor.At.Version
	if later && !outlastsTombstones(s.cursor.BeganMS, now) {
		return false // it has just arrived, and its sender has made the same check
	}
	relayed := c.Origin.Table != 0 && c.Origin.Table != s.Number
	// HeardMS dates from the start of the copy. The clocks differ by less than the margin.
	heardSince := p.HeardMS != 0 && (later || p.HeardMS+uint64(noteMargin.Milliseconds()) >= c.TimeMS)
	return (heardSince && (relayed || s.cursor.Forks)) || (relayed && p.Onward)
}
