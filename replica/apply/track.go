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

// NoteRow holds what a duplication has told about the transactions of its sender. The name of a note
// takes the place of the stored key; see txn.Arrivals.
const NoteRow TxnRow = 'n'

// trackUnmarked notes up to when changes of w may have come without their marks. It runs before the
// changes, of which a part may stay when the rest is refused.
func (o *op) trackUnmarked(w *kv.Duplicate) error {
	latest := map[uint64]uint64{w.Table: w.Track.UnmarkedMS}
	err := w.Each(func(_ uint64, c *feed.Change) error {
		if from := c.Origin.Table; from != 0 && from != w.Table && from != o.Number { // relayed, which marks are not
			latest[from] = max(latest[from], c.TimeMS)
		}
		return nil
	})
	for _, sender := range slices.Sorted(maps.Keys(latest)) {
		err = cmp.Or(err, o.raiseNote(txn.UnmarkedNote(sender, w.Slots), latest[sender], txn.KeepSenderSec))
	}
	return err
}

// trackDivided notes that a part of w is applied without its marks, which come last.
func (o *op) trackDivided(w *kv.Duplicate) error {
	name := txn.UnmarkedNote(w.Table, w.Slots)
	if o.has(release.CompletedPages) {
		name = txn.DividedNote(w.Table, w.Page)
	}
	return o.raiseNote(name, w.LatestMS(), txn.KeepSenderSec)
}

// trackCompleted deletes the note of trackDivided, if w has one of its own.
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

// trackArrived notes the marks, the receipts and the progress of w, once all its changes are applied.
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

// hasEarlierPages reports whether this is the shard to which the sender has sent so far.
func (o *op) hasEarlierPages(t *kv.Track) bool {
	return t.Table == o.Number && t.History == o.state.History
}

// raiseNote stores a time unless the note has a later one, so that a late request does no harm.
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
