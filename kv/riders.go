package kv

import (
	"iter"

	"github.com/arionkv/arion/kv/object"
)

// Riders are requests whose changes one write makes together, each with an id and the reply for its client:
//
//	id │ length, varint │ reply │ …
//
// The write is refused with ErrIDTaken if any of the ids has an outcome or is untimely. If it takes effect, the reply
// becomes the outcome of each id.
type Riders []byte

// RiderDone is the Outcome.Seen of a rider, whose reply is in Results.
const RiderDone = 1

// Add appends a rider. A reply of more than MaxReceiptResults is left out.
func (r Riders) Add(id WriteID, reply []byte) Riders {
	if len(reply) > MaxReceiptResults {
		reply = nil
	}
	return appendText(id.AppendTo(r), reply)
}

// All yields the riders, which must be valid.
func (r Riders) All() iter.Seq2[WriteID, []byte] {
	return func(yield func(WriteID, []byte) bool) { r.each(yield) }
}

// Valid reports whether Add has made r.
func (r Riders) Valid() bool { return r.each(func(id WriteID, _ []byte) bool { return !id.Named() }) }

func (r Riders) each(visit func(WriteID, []byte) bool) (all bool) {
	for len(r) > 0 {
		id, rest, ok := CutWriteID(r)
		f := fieldsOf(rest)
		reply := f.Field()
		if !ok || !f.OK() || !visit(id, reply) {
			return false
		}
		r = f.Unread()
	}
	return true
}

// TookEffect reports whether a write with riders has made its changes. It is an Edit that begins with a guard, or a commit.
func TookEffect(w Write, out *Outcome) bool {
	if _, edits := w.(*Edit); edits {
		results := object.Results(out.Results)
		return out.Status == OK && results.Next().Fault == object.None
	}
	v, err := readVerdict(out.Results, false)
	return out.Status == OK && err == nil && v.Status == OK
}
