package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// A write with an ID takes effect at most once. This file decides whether an attempt is executed or answered
// with a stored outcome; outcomes.go and receipt.go store the outcomes. A write that is known to be a first
// attempt needs no lookup. See docs/design/0060-write-ids.md.

// IDMarks holds two timestamps, in Unix milliseconds, against which a shard compares kv.WriteID.SentMS.
type IDMarks struct {
	// RetriedMS is the highest SentMS of all retries so far. A first attempt with a higher SentMS cannot have
	// been overtaken by its own retry.
	RetriedMS uint64
	// ForgottenMS is the time to which the clock was last set back. The outcomes of earlier writes may have
	// expired prematurely.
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

// timely reports whether a write ID is within its valid time window. Within that window, any outcome that was
// stored for the ID is guaranteed to still exist. The first attempt at a write must also arrive early enough to
// leave time for retries.
func (o *op) timely(id kv.WriteID) bool {
	return id.SentMS > o.state.IDs.ForgottenMS && id.SentMS <= o.stampMS+kv.MaxIDAheadMS && o.stampMS < id.UntilMS() &&
		(id.Retry || o.stampMS <= id.SentMS+kv.MaxIDBehindMS)
}

// recall checks whether a write with the given ID can be answered without being executed. For example, an
// earlier attempt at the same write may have stored its outcome. In that case recall returns the outcome to send
// to the client, and true.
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
	// ordinary first attempts are not postponed, so they stay in order
	if o.made > maxMade && (id.Retry || amplifies(w)) {
		return kv.Outcome{Postponed: true}, true, nil
	}
	if id.Named() {
		return o.recallNamed(id, w)
	}
	return o.findOutcome(id)
}

// allFree reports whether every write ID in combined is within its valid time window and has no stored outcome.
// combined lists the client requests on whose behalf the write is made; see kv.CombinedRequests. If a sender has
// abandoned its request, the ID already has a stored outcome, so allFree returns false.
func (o *op) allFree(combined kv.CombinedRequests) (free bool, _ error) {
	if len(combined) == 0 {
		return true, nil
	}
	for id := range combined.All() {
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

// keep stores the outcome of an executed attempt under its write ID, for later retries.
func (o *op) keep(id kv.WriteID, combined kv.CombinedRequests, w kv.Write, out *kv.Outcome) {
	if len(combined) > 0 && kv.TookEffect(w, out) {
		for request, reply := range combined.All() {
			o.addOutcome(request, &kv.Outcome{Version: out.Version, Seen: kv.CombinedDone, Results: reply})
		}
	}
	if id.IsZero() {
		return
	}
	if end := kv.EndSlotOf(w); end != nil {
		out.Sum = int64(*end)
	}
	switch t, isTxn := w.(*kv.Txn); {
	case isTxn && !t.Changes(): // a read-only transaction can safely run again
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

// receiptNameOf returns the name of the receipt for a named write ID. The receipt is stored in the same slot
// as the write.
func receiptNameOf(id kv.WriteID, w kv.Write) []byte {
	slot, _ := w.Place().Slot()
	var digest [kv.DigestLen]byte
	binary.BigEndian.PutUint64(digest[:], id.Sender)
	binary.BigEndian.PutUint64(digest[8:], id.Sequence)
	return slices.Concat(binary.BigEndian.AppendUint16(nil, slot), digest[:])
}

func (o *op) recallNamed(id kv.WriteID, w kv.Write) (out kv.Outcome, answered bool, _ error) {
	if !w.Within(o.state.Slots) { // after a split, some replicas may have purged the receipt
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
	// not reported as corruption, because the receipt may come from another cluster
	case len(r.Results) != 1 || decodeOutcome(&out, r.Results[0].Results) != nil:
		out = kv.Outcome{Refusal: kv.ErrResultsLost}
	}
	return out, true, nil
}

func appendOutcome(dst []byte, out *kv.Outcome) []byte {
	return kv.AppendOutcome(append(dst, byte(out.Status)), out)
}

// decodeOutcome decodes b into out. The result does not alias b.
func decodeOutcome(out *kv.Outcome, b []byte) error {
	if len(b) == 0 {
		return kv.ErrMalformed
	}
	err := kv.DecodeOutcome(out, bytes.Clone(b[1:]))
	out.Status, out.Repeated = kv.Status(b[0]), true
	return err
}
