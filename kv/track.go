package kv

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// Track is the part of a Duplicate that describes the source table's transactions. The receiving shard stores
// this information as notes; see txn.Arrivals. All times are Unix milliseconds on the sender's clock.
type Track struct {
	// On is true if the other fields are valid. The page may then contain transaction marks.
	On bool
	// UnmarkedMS is the time up to which changes may have been sent without transaction marks.
	UnmarkedMS uint64
	// SettledMS, if not 0, guarantees that every lock taken within Slots before this time has been released,
	// and that the corresponding change is in this page or an earlier one.
	SettledMS uint64
	Slots     key.Slots
	// Table and History identify the shard that received the earlier pages. Any other shard ignores SettledMS.
	Table, History uint64
	// Receipts is true if the page includes the receipts of its transactions within Slots; see feed.Receipt.
	Receipts bool
	// Closed is true if, in addition, the source table accepts no writes and has no more receipts to send. A
	// shard that ignores SettledMS also ignores Closed.
	Closed bool
}

const (
	// These bits of the encoded Sender byte represent Track.On, Track.Receipts and Track.Closed.
	duplicateTracked  = 0x80
	duplicateReceipts = 0x40
	duplicateClosed   = 0x20

	trackLen = 8 + 8 + 4 + 4 + 8 + 8
)

// EachMark calls visit for each transaction mark in the page. It returns the same errors as Each.
func (d *Duplicate) EachMark(visit func(stored []byte, mark feed.Txn) error) error {
	return feed.EachBatch(d.Page, func(_ uint64, batch []byte) error { return feed.Marks(batch, visit) })
}

// validTrack reports whether the Track and all transaction marks are within the slots of d.
func (d *Duplicate) validTrack() bool {
	t := &d.Track
	if t.On && (d.Sender == SenderPegasus || t.SettledMS > 0 && (!t.Slots.Valid() || !d.Slots.Holds(t.Slots))) {
		return false
	}
	return d.EachMark(func(stored []byte, _ feed.Txn) error {
		if !t.On || !d.allows(&feed.Change{Kind: feed.Mark, Key: stored}) {
			return errNotDuplicated
		}
		return nil
	}) == nil
}

func (t *Track) size() int {
	if t.On {
		return trackLen
	}
	return 0
}

func (t *Track) appendTo(dst []byte) []byte {
	if !t.On {
		return dst
	}
	be := binary.BigEndian
	dst = appendSlots(be.AppendUint64(be.AppendUint64(dst, t.UnmarkedMS), t.SettledMS), t.Slots)
	return be.AppendUint64(be.AppendUint64(dst, t.Table), t.History)
}

func (f *fields) track() Track {
	return Track{On: true, UnmarkedMS: f.u64(), SettledMS: f.u64(), Slots: key.Slots{From: f.u32(), To: f.u32()}, Table: f.u64(), History: f.u64()}
}
