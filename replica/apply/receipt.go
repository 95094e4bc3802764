package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// A receipt stores the outcome of a transaction under its ID, so that the transaction takes effect at most
// once. Receipts travel with the transaction's changes, through the change feed to archives and other
// clusters. A shard that may be missing receipts from another table never reports an ID as unused.

// ReceiptRow is the kind of row that stores the outcome of a transaction with an ID; see kv.DecodeReceipt.
const ReceiptRow TxnRow = 'r'

func receiptName(s *kv.KeyStep) []byte {
	return append(binary.BigEndian.AppendUint16(nil, s.Home), s.Receipt...)
}

// receipt is a decoded ReceiptRow. It is valid until the next lookup.
type receipt struct {
	kv.Verdict
	fingerprint, writtenMS uint64
}

func (o *op) findReceipt(name []byte) (r receipt, exists bool, _ error) {
	rec, ok, err := o.unresolved(ReceiptRow.Key(name))
	if err != nil || !ok || rec.ExpiredAt(o.nowSec) {
		return r, false, err
	}
	r.writtenMS = rec.WriteTimeMS
	r.fingerprint, r.Verdict, err = kv.DecodeReceipt(rec.value)
	if err != nil {
		return r, false, corrupt("receipt", name, err)
	}
	return r, true, nil
}

// readReceipt checks whether the step's transaction already has a receipt. If so, it copies the stored
// outcome to out.
func (o *op) readReceipt(s *kv.KeyStep, out *kv.Outcome) (exists bool, _ error) {
	if len(s.Receipt) == 0 {
		return false, nil
	}
	r, exists, err := o.findReceipt(receiptName(s))
	if !exists {
		return false, err
	}
	r.Repeated = true
	out.Seen, out.Results = r.fingerprint, r.AppendTo(nil)
	return true, o.doubtCancellation(s, &r, out)
}

// settleID stores the step's verdict as the outcome of its transaction ID, unless the ID already has a
// receipt.
func (o *op) settleID(s *kv.KeyStep, out *kv.Outcome) error {
	if known, err := o.readReceipt(s, out); known || err != nil {
		return err
	}
	v, err := kv.DecodeVerdict(s.Verdict)
	if err != nil {
		return err
	}
	out.Results = bytes.Clone(s.Verdict)
	o.putReceipt(s, s.Verdict)
	return o.doubtCancellation(s, &receipt{Verdict: v, writtenMS: o.stampMS}, out)
}

// doubtCancellation checks whether the cancellation of a transaction ID is conclusive. An ID is cancelled when a
// client asks for its outcome and this shard has no receipt (stored outcome) for it.
//
// Another table that is duplicated into this table may have run the transaction before the cancellation. If some
// receipts from such a table may not have arrived yet, the method changes out.Status to kv.Incomplete.
func (o *op) doubtCancellation(s *kv.KeyStep, r *receipt, out *kv.Outcome) error {
	if r.Status != kv.Late || !o.has(release.SharedReceipts) {
		return nil
	}
	from, to := txn.SupplyNotes()
	supplies, nameAt := txn.Supplies{Slot: s.Home}, len(NoteRow.Key(nil))
	err := o.walkRows(engine.IterOptions{Lower: NoteRow.Key(from), Upper: NoteRow.Key(to)}, func(k []byte, rec found) (bool, error) {
		if rec.ExpiredAt(o.nowSec) {
			return true, nil
		}
		if err := supplies.Take(k[nameAt:], rec.value, rec.Index); err != nil {
			return false, corrupt("note", k, err)
		}
		return true, nil
	})
	if !supplies.Complete(r.writtenMS) {
		out.Status = kv.Incomplete
	}
	return err
}

func (o *op) putReceipt(s *kv.KeyStep, verdict []byte) {
	o.storeReceipt(receiptName(s), kv.AppendReceipt(nil, s.Fingerprint, verdict), o.nowSec+kv.KeepReceiptSec, 0)
}

// storeReceipt stores a receipt and adds it to the change feed. sender is the number of the table that sent
// the receipt, or 0 if it originates in this table.
func (o *op) storeReceipt(name, value []byte, expire uint32, sender uint64) {
	o.putRow(ReceiptRow.Key(name), value, o.header(expire))
	if o.follow && o.has(release.SharedReceipts) {
		o.changes.feed.From(feed.Origin{Table: sender}, 0) // prevents sending it back to the sender
		o.changes.feed.Receipt(name, value, expire)
	}
}

// takeReceipts stores the transaction receipts that another table sent in w. It also records whether that table
// is sending its receipts, has finished sending them, or omits them. The caller sets transacts if w contains
// transaction marks.
func (o *op) takeReceipts(w *kv.Duplicate, transacts bool) error {
	news := false
	err := w.EachReceipt(func(c *feed.Change) error {
		taken, err := o.takeReceipt(c, w.Table)
		news = news || taken
		return err
	})
	switch t := &w.Track; {
	case t.Closed && o.hasEarlierPages(t):
		o.putNote(txn.SupplyNote(w.Table, t.Slots), uint64(txn.SupplyEnded), kv.KeepReceiptSec)
	// even if no receipt has arrived yet, because the first one could be lost
	case news, t.Receipts && t.SettledMS > 0 && !t.Closed:
		o.putNote(txn.SupplyNote(w.Table, t.Slots), uint64(txn.SupplyRuns), kv.KeepReceiptSec)
	case transacts && !t.Receipts && w.Sender == kv.SenderRecords && o.has(release.SharedReceipts):
		o.putNote(txn.SupplyNote(w.Table, w.Slots), uint64(txn.SupplyMissing), kv.KeepReceiptSec)
	}
	return err
}

// takeReceipt stores a receipt from another table, and reports whether it did. An existing receipt for the same ID
// is kept, unless it records a failure and the new receipt records a success. The success wins because that
// transaction's changes are replicated to this table too.
func (o *op) takeReceipt(c *feed.Change, sender uint64) (taken bool, _ error) {
	_, sent, err := kv.DecodeReceipt(c.Value)
	if err != nil || c.Expire <= o.nowSec {
		return false, err
	}
	own, exists, err := o.findReceipt(c.Key)
	if err != nil || exists && (own.Status == kv.OK || sent.Status != kv.OK) {
		return false, err
	}
	o.storeReceipt(c.Key, c.Value, min(c.Expire, o.nowSec+kv.KeepReceiptSec), sender)
	return true, nil
}

// NoteMissingReceipts records in b that a restore has replayed transactions without their receipts. lastMS is
// the time of the last such transaction.
func NoteMissingReceipts(b *engine.Batch, lastMS uint64) {
	h := record.Header{Expire: record.SecondsAt(lastMS) + kv.KeepReceiptSec}
	b.PutHeader(NoteRow.Key(txn.SupplyNote(0, key.AllSlots)), h, binary.BigEndian.AppendUint64(nil, uint64(txn.SupplyMissing)))
}

// receiptOf returns the encoded verdict of a whole transaction. The arguments are the transaction's commit step
// and the verdict of that step. The function merges this verdict with the results of the transaction's other
// steps.
func receiptOf(s *kv.KeyStep, v kv.Verdict) []byte {
	own := v.Results
	others, _ := kv.DecodeVerdict(s.Verdict) // if there is no verdict, no results are stored
	if v.Results = others.Results; v.Status != kv.OK {
		v.Results = nil
	}
	for i := range own {
		if place := int(s.Places[i]); place < len(v.Results) {
			v.Results[place] = own[i]
		}
	}
	if encoded := v.AppendTo(nil); len(encoded) <= kv.MaxReceiptResults {
		return encoded
	}
	v.Results = nil
	return v.AppendTo(nil)
}
