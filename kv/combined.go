package kv

import (
	"iter"

	"github.com/arionkv/arion/kv/object"
)

// CombinedRequests is an encoded list of client requests whose changes are combined in a single write. Each entry holds
// the request's ID and the reply for its client:
//
//	id │ length, varint │ reply │ …
//
// The write is rejected with ErrIDTaken if any of the IDs already has an outcome or is outside its valid time
// window. If the write takes effect, each reply is stored as the outcome of its ID.
type CombinedRequests []byte

// CombinedDone is the value of Outcome.Seen that identifies the stored outcome of a request that was part of a
// combined write; see CombinedRequests. In such an outcome, Outcome.Results holds the reply for the client.
const CombinedDone = 1

// Add appends a request. If reply is longer than MaxReceiptResults, the request is added without it.
func (r CombinedRequests) Add(id WriteID, reply []byte) CombinedRequests {
	if len(reply) > MaxReceiptResults {
		reply = nil
	}
	return appendText(id.AppendTo(r), reply)
}

// All yields the ID and reply of each request. r must be valid.
func (r CombinedRequests) All() iter.Seq2[WriteID, []byte] {
	return func(yield func(WriteID, []byte) bool) { r.each(yield) }
}

// Valid reports whether r is a well-formed list, as built by Add.
func (r CombinedRequests) Valid() bool {
	return r.each(func(id WriteID, _ []byte) bool { return !id.Named() })
}

func (r CombinedRequests) each(visit func(WriteID, []byte) bool) (all bool) {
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

// TookEffect reports whether a combined write (see CombinedRequests) applied its changes, given its outcome. The write
// must be either a transaction's commit, or an Edit whose first operation is object.Guard.
func TookEffect(w Write, out *Outcome) bool {
	if _, edits := w.(*Edit); edits {
		results := object.Results(out.Results)
		return out.Status == OK && results.Next().Fault == object.None
	}
	v, err := readVerdict(out.Results, false)
	return out.Status == OK && err == nil && v.Status == OK
}
