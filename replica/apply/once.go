package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// A write with an id counts once. This file decides whether an attempt runs; outcomes.go and receipt.go store the
// outcomes. A write that is known to be a first attempt needs no lookup. See docs/design/0060-write-ids.md.

// IDMarks are two times, in Unix milliseconds, by which a shard judges kv.WriteID.SentMS.
type IDMarks struct {
	// RetriedMS is the latest among the retries so far. A first attempt that was sent later has not been overtaken.
	RetriedMS uint64
	// ForgottenMS is the time to which the clock was last set back. Earlier outcomes may have expired too soon.
	ForgottenMS uint64
}

var idMarksKey = internalKey("ids")

func decodeIDMarks(b []byte) (IDMarks, error) {
	if len(b) != 16 {
		return IDMarks{}, engine.ErrCorruption
	}
	return IDMarks{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, nil
}

func (o *op) setIDMarks(m IDMarks) {
	o.state.IDs = m
	o.batch.PutHeader(idMarksKey, o.header(0), binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, m.RetriedMS), m.ForgottenMS))
}

// timely reports whether the shard is sure to have the outcome of an id, if there is one. A first attempt must also
// leave its retries enough time.
func (o *op) timely(id kv.WriteID) bool {
	return id.SentMS > o.state.IDs.ForgottenMS && id.SentMS <= o.stampMS+kv.MaxIDAheadMS && o.stampMS < id.UntilMS() &&
		(id.Retry || o.stampMS <= id.SentMS+kv.MaxIDBehindMS)
}

// recall returns the answer to an attempt that must not run now.
func (o *op) recall(id kv.WriteID, w kv.Write) (out kv.Outcome, answered bool, err error) {
	switch marks := o.state.IDs; {
	case id.Named():
	case !o.timely(id):
		return kv.Outcome{Refusal: &kv.UntimelyError{NowMS: o.stampMS}}, true, nil
	case id.SentMS <= marks.RetriedMS:
	case id.Retry:
		o.setIDMarks(IDMarks{id.SentMS, marks.ForgottenMS})
	default:
		return out, false, nil
	}
	if o.made > maxMade && (id.Retry || amplifies(w)) { // first attempts keep their order
		return kv.Outcome{Postponed: true}, true, nil
	}
	if id.Named() {
		return o.recallNamed(id, w)
	}
	return o.findOutcome(id)
}

// allFree reports whether no rider's sender has given it up.
func (o *op) allFree(riders kv.Riders) (free bool, _ error) {
	if len(riders) == 0 {
		return true, nil
	}
	for id := range riders.All() {
		if !o.timely(id) {
			return false, nil
		}
		if id.SentMS <= o.state.IDs.RetriedMS {
			if _, taken, err := o.findOutcome(id); taken || err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

// keep stores the outcome of an attempt that has run.
func (o *op) keep(id kv.WriteID, riders kv.Riders, w kv.Write, out *kv.Outcome) {
	if len(riders) > 0 && kv.TookEffect(w, out) {
		for rider, reply := range riders.All() {
			o.addOutcome(rider, &kv.Outcome{Version: out.Version, Seen: kv.RiderDone, Results: reply})
		}
	}
	if id.IsZero() {
		return
	}
	if end := kv.EndSlotOf(w); end != nil {
		out.Sum = int64(*end)
	}
	switch t, isTxn := w.(*kv.Txn); {
	case isTxn && !t.Changes(): // a read can run again
	case id.Named():
		v := kv.Verdict{Status: out.Status}
		if encoded := appendOutcome(nil, out); len(encoded) <= kv.MaxReceiptResults {
			v.Results = []kv.PartResult{{Results: encoded}}
		}
		o.storeReceipt(receiptNameOf(id, w), kv.AppendReceipt(nil, id.Fingerprint, v.AppendTo(nil)), o.nowSec+kv.KeepReceiptSec, 0)
	default:
		o.addOutcome(id, out)
	}
}

// receiptNameOf places the receipt of a named id in the slot of its write.
func receiptNameOf(id kv.WriteID, w kv.Write) []byte {
	slot, _ := w.Place().Slot()
	var digest [kv.DigestLen]byte
	binary.BigEndian.PutUint64(digest[:], id.Sender)
	binary.BigEndian.PutUint64(digest[8:], id.Sequence)
	return slices.Concat(binary.BigEndian.AppendUint16(nil, slot), digest[:])
}

func (o *op) recallNamed(id kv.WriteID, w kv.Write) (out kv.Outcome, answered bool, _ error) {
	if !w.Within(o.state.Slots) { // some replicas may have purged its receipt
		return out, false, nil
	}
	name := receiptNameOf(id, w)
	r, exists, err := o.findReceipt(name)
	if !exists {
		return out, false, err
	}
	switch {
	case r.fingerprint != id.Fingerprint:
		out.Refusal = kv.ErrIDTaken
	case len(r.Results) != 1 || decodeOutcome(&out, r.Results[0].Results) != nil: // no damage here: it may come from another cluster
		out = kv.Outcome{Refusal: kv.ErrResultsLost}
	}
	return out, true, nil
}

func appendOutcome(dst []byte, out *kv.Outcome) []byte {
	return kv.AppendOutcome(append(dst, byte(out.Status)), out)
}

// decodeOutcome does not alias b.
func decodeOutcome(out *kv.Outcome, b []byte) error {
	if len(b) == 0 {
		return kv.ErrMalformed
	}
	err := kv.DecodeOutcome(out, bytes.Clone(b[1:]))
	out.Status, out.Repeated = kv.Status(b[0]), true
	return err
}
