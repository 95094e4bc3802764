package kv

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// Edit is a write that runs operations on the records of one hash key, treating them as a string or as a set
// of fields; see package object. The results are returned in Outcome.Results. It applies to tables of the
// records model.
//
//	┌─────────┬───────────────┬─────────────────┬────────────┐
//	│ 12 edit │ max value u32 │ hash key, block │ operations │
//	└─────────┴───────────────┴─────────────────┴────────────┘
type Edit struct {
	HashKey []byte
	// Ops contains one or more operations, encoded by object.AppendOp.
	Ops []byte
	// MaxValue is the maximum length of a value that the operations may store. The gate sets it.
	MaxValue uint32
	// Lazy allows the operations to delete or expire an object of any size; see UseLazy.
	Lazy bool
	// Whole makes the Edit change nothing if an operation exceeds a limit; see VerdictOn. The status is then Invalid.
	// Any other failure of an operation undoes nothing. Whole implies Lazy.
	Whole bool
}

// LimitValues sets MaxValue. The limit must be part of the log entry, because the code that applies log entries
// has no access to table settings.
func (e *Edit) LimitValues(maxBytes int) { e.MaxValue = uint32(maxBytes) }

// Valid implements Write.
func (e *Edit) Valid() bool {
	_, ok := object.Check(e.Ops)
	return ok && len(e.HashKey) <= key.MaxHashKeyLen
}

// Size implements Write.
func (e *Edit) Size() int { return 1 + 4 + blockLen + len(e.HashKey) + len(e.Ops) }

// AppendTo implements Write.
func (e *Edit) AppendTo(dst []byte) []byte {
	kind := kindOf(e.Lazy, KindEdit, KindLazyEdit)
	if e.Whole {
		kind = byte(KindWholeEdit)
	}
	dst = binary.BigEndian.AppendUint32(append(dst, kind), e.MaxValue)
	return append(appendBlock(dst, e.HashKey), e.Ops...)
}

// Inspect is the read-only counterpart of Edit, and needs no log entry. All of its operations see the same
// snapshot. The reply is a single row whose value contains the results. Instead of a plain list of operations,
// the Ops field may hold the output of object.Rehearsal.
type Inspect struct {
	Ops []byte
	Want
}

func (*Inspect) query() {}

// Brief reports whether the query costs about as much as reading one record.
func (q *Inspect) Brief() bool {
	traits, _ := object.Check(q.Ops)
	return traits.Brief
}

// ObjectSpan returns the range of records that an Edit or an Inspect sees under hashKey, starting at the given
// sort key. For the empty hash key, the range contains at most the record with the empty sort key.
func ObjectSpan(hashKey, from []byte) Span {
	if len(hashKey) == 0 {
		first := key.AppendStored(nil, nil, nil)
		return Span{Lower: append(first[:len(first):len(first)], from...), Upper: append(first, 0)}
	}
	lower := key.AppendStored(make([]byte, 0, key.SlotLen+2+len(hashKey)+len(from)), hashKey, from)
	return Span{Lower: lower, Upper: key.Successor(lower[:len(lower)-len(from)])}
}
