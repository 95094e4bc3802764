package duplicate

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/shard"
)

// cursor records how far a shard has been sent to one destination. It is stored through the shard's
// log, as JSON, so the next leader resumes from it, and so do both halves after a split. The stored
// cursor may lag behind what was sent, but is never ahead of it. Table is 0 until the duplication
// has begun.
type cursor struct {
	Table uint64 // random number of the table that takes over
	At    feed.Position
	// Slots are those that the shard had when the cursor was written down. It says nothing of others.
	Slots key.Slots
	// UntilMS says that everything was sent that was written before.
	UntilMS uint64
	// Copying is set during the initial copy, which continues at the stored key From. At stays at
	// the position from before the copy until that is finished.
	Copying bool   `json:",omitempty"`
	From    []byte `json:",omitempty"`
	// Anew is set when a sender starts over. It forces a copy even if the duplication was set up
	// without one, because the destination may have missed changes.
	Anew bool `json:",omitempty"`
	// Recovered says that this shard was rebuilt since the duplication began. It may have lost records that only the
	// destination still has, so copies delete nothing there but by tombstones.
	Recovered bool `json:",omitempty"`
	// Filtered says that records may have been withheld; see filter.go.
	Filtered bool `json:",omitempty"`
	// BeganMS is when the copy began, and Places are where it went.
	BeganMS uint64        `json:",omitempty"`
	Places  []remoteShard `json:",omitempty"`
	// RestampedMS is the last time that was given to writes stamped far ahead, see ahead.go.
	RestampedMS uint64 `json:",omitempty"`
	// MarkedMS is the time after which changes are sent with their marks, or 0 if they are not; see track.go.
	MarkedMS uint64 `json:",omitempty"`
	// Unfinished are the large writes of which only a part lies before At; see owed.go.
	Unfinished []unfinished `json:",omitempty"`
	// Receipts is set once the stored receipts have been copied, which goes on at ReceiptsFrom until then.
	Receipts     bool   `json:",omitempty"`
	ReceiptsFrom []byte `json:",omitempty"`
	// Former is the Table of the cursor that an Anew one has replaced.
	Former uint64 `json:",omitempty"`
	// Metas are the meta servers that the destination has named, and Given those of the setting at
	// that time. See metas.go.
	Metas, Given []string `json:",omitempty"`
	// Cluster is the id of the cluster that has named Metas. Releases before 1.1 neither store nor read it.
	Cluster int64 `json:",omitempty"`
	// OwedMS, if not 0, is the time from which the destination may lack deletes until the current copy ends.
	OwedMS uint64 `json:",omitempty"`
	// First is set until the first copy into Table is complete.
	First bool `json:",omitempty"`
	// Had is the version up to which the destination had received all changes before the current copy.
	Had uint64 `json:",omitempty"`
	// Refill says that the destination may have lost anything that it had received before the current copy.
	Refill bool `json:",omitempty"`
	// BeyondMS, if not 0, is the time since which a copy may have delivered records beyond From.
	BeyondMS uint64 `json:",omitempty"`
	origins
}

// origins says where else the shard's records were written.
type origins struct {
	// Returns says that the destination table has been duplicated to this shard, and Relays that the shard has held
	// records from a third table.
	Returns bool `json:",omitempty"`
	Relays  bool `json:",omitempty"`
	// Origins are the numbers of those third tables. Release 1.4 stores only Relays.
	Origins []uint64 `json:",omitempty"`
}

// anew returns the cursor with which a sender starts over; see begin.
func (c *cursor) anew() cursor {
	return cursor{
		Anew: true, At: c.At, Recovered: c.Recovered, RestampedMS: c.RestampedMS, Former: cmp.Or(c.Table, c.Former),
		Metas: c.Metas, Given: c.Given, Cluster: c.Cluster, Filtered: c.Filtered, OwedMS: cmp.Or(c.OwedMS, c.UntilMS),
		Places: c.Places, First: c.First, Had: c.delivered(), BeyondMS: c.BeyondMS, origins: c.origins,
		Refill: c.Refill,
	}
}

// delivered returns the version up to which the destination has received all changes.
func (c *cursor) delivered() uint64 {
	if c.Table == 0 || c.Copying {
		return c.Had
	}
	return c.At.Version
}

// distrust notes that the destination may have lost anything that it has received.
func (c *cursor) distrust() { c.Refill, c.Had = true, 0 }

// meet adapts a cursor that has yet to begin to the destination's shards, as they are now.
func (c *cursor) meet(places []toolapi.Duplicated) {
	if table := places[0].Table; table != c.Former {
		c.OwedMS, c.Had = 0, 0
		c.Recovered, c.Refill = false, false
		if c.Former != 0 && places[0].Restored {
			c.distrust()
		}
		c.Former, c.First = table, true
		c.Places, c.BeyondMS = nil, 0
	}
	for _, d := range places {
		if p := c.placeOf(d.Slots.From); p != nil && p.History != d.History {
			c.distrust()
		}
	}
}

// remoteShard describes a shard of the destination as it was when the duplication began. Its children
// keep its history, so a split there does not invalidate the cursor.
type remoteShard struct {
	Slots   key.Slots
	History uint64
	Known   uint64 // see toolapi.Duplicated; when the copy began
	// Received is the version up to which that shard had this shard's changes then, by its own account; see progress.go.
	Received uint64 `json:",omitempty"`
}

func (c *cursor) encode() []byte {
	b, _ := json.Marshal(c) // plain data always marshals
	return b
}

// decodeCursor returns the zero cursor if none is stored. One that is unreadable forces a copy, since
// it is then unknown what the destination lacks.
func decodeCursor(b []byte) (c cursor) {
	if json.Unmarshal(b, &c) != nil {
		return cursor{Anew: len(b) > 0}
	}
	return c
}

// A CursorStore holds the cursors of a shard's duplications. *shard.Shard implements it.
type CursorStore interface {
	Sent(duplication uint64) ([]byte, error)
	Destination() shard.Destination
}

// Delivered returns the version up to which all of the given duplications have delivered a shard's changes, according
// to their stored cursors. It is 0 while one of them has yet to finish a full copy, and math.MaxUint64 if there are no
// duplications.
func Delivered(s CursorStore, all []setting.Duplication) uint64 {
	version, self := uint64(math.MaxUint64), s.Destination()
	for _, d := range all {
		stored, err := s.Sent(d.ID)
		c := decodeCursor(stored)
		if err != nil || c.Table == 0 || c.Copying || c.At.History != self.History || !c.Slots.Holds(self.Slots) {
			return 0
		}
		version = min(version, c.At.Version)
	}
	return version
}

// placeOf returns the destination shard that had a slot when the duplication began, or nil if none
// was recorded.
func (c *cursor) placeOf(slot uint32) *remoteShard {
	i := slices.IndexFunc(c.Places, func(p remoteShard) bool { return p.Slots.From <= slot && slot < p.Slots.To })
	if i < 0 {
		return nil
	}
	return &c.Places[i]
}

// placeOfKey is placeOf for a stored key.
func (c *cursor) placeOfKey(stored []byte) *remoteShard {
	return c.placeOf(uint32(binary.BigEndian.Uint16(stored)))
}

// fits reports whether the receiving shard d can be assumed to still hold what it was sent: it
// belongs to the same table and has not been re-formed since the duplication began.
func (c *cursor) fits(d *toolapi.Duplicated) bool {
	p := c.placeOf(d.Slots.From)
	return d.Table == c.Table && (p == nil || p.History == d.History)
}
