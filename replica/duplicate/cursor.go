package duplicate

import (
	"encoding/json"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// cursor is how far the changes of a shard have got. It is kept in the shard's own log, so that
// whoever leads next goes on, and so do both halves after a split.
type cursor struct {
	Table uint64 // random number of the table that takes over
	At    feed.Position
	// Slots are those that the shard had when the cursor was written down. It says nothing of others.
	Slots key.Slots
	// UntilMS says that everything was sent that was written before.
	UntilMS uint64
	// Copying says that there is more to copy, from a stored key on. At is where the changes begin
	// then.
	Copying bool   `json:",omitempty"`
	From    []byte `json:",omitempty"`
	// Anew says, before Table is known, that this is not the first beginning: a copy is due.
	Anew bool `json:",omitempty"`
	// BeganMS is when the copy began, and Places are where it went.
	BeganMS uint64  `json:",omitempty"`
	Places  []place `json:",omitempty"`
}

// place is a shard of the table that takes over.
type place struct {
	Slots   key.Slots
	History uint64
	Known   uint64 // see client.Duplicated; when the copy began
}

func (c *cursor) encode() []byte {
	b, _ := json.Marshal(c) // plain data always marshals
	return b
}

func decodeCursor(b []byte) (c cursor) {
	if json.Unmarshal(b, &c) != nil {
		return cursor{} // begin anew
	}
	return c
}

// placeOf is what was known of the shard that has a slot now, when the copy began.
func (c *cursor) placeOf(slot uint32) *place {
	i := slices.IndexFunc(c.Places, func(p place) bool { return p.Slots.From <= slot && slot < p.Slots.To })
	if i < 0 {
		return nil
	}
	return &c.Places[i]
}

// fits reports whether the receiving shard d can be assumed to still hold what it was sent: it
// belongs to the same table and has not been re-formed since the duplication began.
func (c *cursor) fits(d *client.Duplicated) bool {
	p := c.placeOf(d.Slots.From)
	return d.Table == c.Table && (p == nil || p.History == d.History)
}
