package apply

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/release"
)

// NoteRow is the kind of row that stores a note. A note holds what an incoming duplication has reported about
// the transactions of its source table; see txn.Arrivals. The row key ends with the note's name instead of a
// record's stored key.
const NoteRow TxnRow = 'n'

// trackUnmarked records that some of the changes in w, a page from another cluster, may have arrived without
// their transaction marks. The marks identify the transaction that a change belongs to. The method stores the
// latest time of any such change.
//
// It runs before the changes are applied, because some changes may remain applied even if the rest of the page
// is rejected.
func (o *op) trackUnmarked(w *kv.Duplicate) error {
	latest := map[uint64]uint64{w.Table: w.Track.UnmarkedMS}
	err := w.Each(func(_ uint64, c *feed.Change) error {
		// relayed from a third table; marks are not relayed
		if from := c.Origin.Table; from != 0 && from != w.Table && from != o.Number {
			latest[from] = max(latest[from], c.TimeMS)
		}
		return nil
	})
	for _, sender := range slices.Sorted(maps.Keys(latest)) {
		err = cmp.Or(err, o.raiseNote(txn.UnmarkedNote(sender, w.Slots), latest[sender], txn.KeepSenderSec))
	}
	return err
}

// trackDivided records that only part of w, a page of changes from another cluster, has been applied. That part
// lacks its transaction marks, because the marks of a page are applied last.
func (o *op) trackDivided(w *kv.Duplicate) error {
	name := txn.UnmarkedNote(w.Table, w.Slots)
	if o.has(release.CompletedPages) {
		name = txn.DividedNote(w.Table, w.Page)
	}
	return o.raiseNote(name, w.LatestMS(), txn.KeepSenderSec)
}

// trackCompleted is called for a page of changes from another cluster. If trackDivided has recorded the page as
// partially applied, trackCompleted deletes the row that says so.
func (o *op) trackCompleted(w *kv.Duplicate) error {
	if !o.has(release.CompletedPages) || len(w.Page) == 0 {
		return nil
	}
	note := NoteRow.Key(txn.DividedNote(w.Table, w.Page))
	_, divided, err := o.lookup(note)
	if divided {
		o.deleteRow(note)
	}
	return err
}

// trackArrived records the transaction marks, the receipts and the sender's progress from w, after all its
// changes have been applied.
func (o *op) trackArrived(w *kv.Duplicate) error {
	transacts := false
	err := w.EachMark(func(stored []byte, mark feed.Txn) error {
		transacts = true
		var hashKey []byte
		if w.Sender == kv.SenderRecords {
			stored, hashKey = txn.NoteKey(stored)
		}
		o.putNote(txn.MarkNote(w.Table, stored, mark), uint64(mark.Records), txn.KeepMarksSec, hashKey...)
		return nil
	})
	if err == nil {
		err = cmp.Or(o.takeReceipts(w, transacts), o.trackCompleted(w))
	}
	if t := &w.Track; err == nil && t.SettledMS > 0 && o.hasEarlierPages(t) {
		return o.raiseNote(txn.SettledNote(w.Table, t.Slots), t.SettledMS, txn.KeepSettledSec)
	}
	return err
}

// hasEarlierPages reports whether this shard contains the changes from the pages that the sender delivered
// earlier. That is the case if t.Table is this table's number and t.History equals the shard's current
// State.History.
func (o *op) hasEarlierPages(t *kv.Track) bool {
	return t.Table == o.Number && t.History == o.state.History
}

// raiseNote stores the time ms in the named note (see NoteRow). If the note already contains a later time, the
// later time is kept, so that a delayed request cannot move the time backwards.
func (o *op) raiseNote(name []byte, ms uint64, keepSec uint32) error {
	before, _, err := o.lookup(NoteRow.Key(name))
	if err != nil {
		return err
	}
	if len(before.value) == 8 {
		ms = max(ms, binary.BigEndian.Uint64(before.value))
	}
	o.putNote(name, ms, keepSec)
	return nil
}

func (o *op) putNote(name []byte, value uint64, keepSec uint32, hashKey ...byte) {
	o.putRow(NoteRow.Key(name), append(binary.BigEndian.AppendUint64(nil, value), hashKey...), o.header(o.nowSec+keepSec))
}
