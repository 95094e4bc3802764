package duplicate

import (
	"cmp"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/record"
)

// Among three or more tables, a record can reach the destination by another route, so that no progress shows its
// delivery. If it was then deleted over a day ago, a late copy cannot tell it from a record that has yet to arrive.
//
// The copy therefore stops at an old record that it has not delivered, if both ends have a third table. That is true of
// every duplication in a cycle, but not of one that leads to or from the end of a chain.

var errOtherRoute = stopped("after an outage or pause of about a day, the copy could restore a deleted record that had "+
	"reached the destination through a third table; %s", copyAfresh)

// Linked reports whether a shard duplicates to a table other than the given one, or has relayed such a table's records.
func Linked(s CursorStore, all []setting.Duplication, table uint64) (bool, error) {
	for _, d := range all {
		stored, err := s.Sent(d.ID)
		if c := decodeCursor(stored); err != nil || c.Relays || cmp.Or(c.Table, c.Former) != table {
			return err == nil, err
		}
	}
	return false, nil
}

// forks reports whether the table has another duplication besides this one.
func (s *sending) forks() bool { return s.Latest != nil && len(s.Latest()) > 1 }

// mayRestore reports whether a copy would bring the undelivered record c back, had the destination got it by another
// route and deleted it.
func (s *sending) mayRestore(c *feed.Change) bool {
	now := s.runner.now()
	if c.Kind != feed.Put || !s.isLate() || !outlastsTombstones(c.TimeMS, now) {
		return false
	}
	live := c.Expire == 0 || c.Expire > record.SecondsAt(uint64(now.UnixMilli()))
	relayed := c.Origin.Table != 0 && c.Origin.Table != s.Number
	p := s.cursor.placeOfKey(c.Key)
	return live && (relayed || s.cursor.Forks) && p != nil && p.Linked
}
