package kv

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// Batch updates or deletes each of its records that exists and passes a filter. It is not atomic: each key is a step
// of its own, with the effect of Batch.Txn.
//
// A shard always processes the first key, and may stop before any later one. Outcome.Results has one BatchResult for
// each key that it has processed. Only the first key decides where the batch is routed and whether it waits, so that
// a retry after a split reaches a shard that has the stored outcome.
//
//	22 u8 │ filter, block │ update, block │ max value u32 │ stored keys, each a block, to the end
//
// If there are IDs, the keys are followed by an empty block, and then by the IDs.
type Batch struct {
	// Filter is an encoded expr.Filter.
	Filter []byte
	// Update is an encoded expr.Update. If it is empty, the records are deleted.
	Update []byte
	// MaxValue is as in a Mutation, and 0 for a delete. The gate sets it.
	MaxValue uint32
	// Keys are stored keys in strictly ascending order.
	Keys [][]byte
	// IDs is empty, or has a NamedID for each key. The key then shares its receipt with a Txn that has the same ID, so
	// a record is changed at most once, however a repeated request divides its keys.
	IDs []WriteID
}

// MaxBatchRecords is the maximum number of keys in a Batch. It is part of the log format.
const MaxBatchRecords = 1024

// BatchResult is the result for one key of a Batch. The values are stored on disk.
type BatchResult byte

// The results other than faults.
const (
	BatchChanged BatchResult = 0
	BatchSkipped BatchResult = 1 // the record is absent or does not pass the filter
	// BatchIDTaken means that another request has used the key's ID. It is the last result of its batch.
	BatchIDTaken BatchResult = 0xFF
)

// batchFaults is the offset that is added to an object.Fault to make it a BatchResult.
const batchFaults = 2

// BatchResultOf converts the outcome of a Batch.Txn. A failure without a reason has exceeded a limit.
func BatchResultOf(out *Outcome) BatchResult {
	switch fault := out.TxnFault(); {
	case out.Refusal != nil:
		return BatchIDTaken
	case out.Status == OK:
		return BatchChanged
	case out.Status == Unmet:
		return BatchSkipped
	case fault != object.None:
		return batchFaults + BatchResult(fault)
	}
	return batchFaults + BatchResult(object.TooMuch)
}

// Fault returns why the record could not be changed, or object.None; see ExplainFault.
func (r BatchResult) Fault() object.Fault {
	if r < batchFaults || r == BatchIDTaken {
		return object.None
	}
	return object.Fault(r - batchFaults)
}

// OwnedBy returns a copy of b whose IDs are bound to the given user; see WriteID.OwnedBy.
func (b *Batch) OwnedBy(user string) *Batch {
	owned := *b
	owned.IDs = make([]WriteID, len(b.IDs))
	for i, id := range b.IDs {
		owned.IDs[i] = id.OwnedBy(user)
	}
	return &owned
}

// Txn sets t to the write for the key with index i. It reuses the slices of t, which then shares memory with b.
func (b *Batch) Txn(i int, t *Txn) {
	_, hashKey, sortKey, _ := key.DecodeStored(b.Keys[i]) // Valid has checked the key
	change := Mutation{Kind: KindRemove, SortKey: sortKey}
	if len(b.Update) > 0 {
		change = Mutation{Kind: KindPatch, SortKey: sortKey, Value: b.Update, MaxValue: b.MaxValue}
	}
	exists := Condition{Test: IfExists, SortKey: sortKey}
	matches := Condition{Test: IfMatch, SortKey: sortKey, Operand: b.Filter}
	*t = Txn{HashKey: hashKey, If: append(t.If[:0], exists, matches), Then: append(t.Then[:0], change)}
}

// LimitValues sets MaxValue; see Edit.LimitValues.
func (b *Batch) LimitValues(maxBytes int) {
	if len(b.Update) > 0 {
		b.MaxValue = uint32(maxBytes)
	}
}

// Dispatch implements Write.
func (b *Batch) Dispatch(h Handler) error { return h.Batch(b) }

// Within implements Write. It only tests the first key.
func (b *Batch) Within(slots key.Slots) bool { return slots.Owns(b.Keys[0]) }

// Place implements Operation.
func (b *Batch) Place() Place {
	if len(b.Keys) == 0 {
		return Place{}
	}
	return placeAt(SlotOfKey(b.Keys[0]))
}

// Visit implements Operation.
func (b *Batch) Visit(v Visitor) {
	for _, k := range b.Keys {
		v.Key(AsStored, k)
	}
}

// Space implements Write.
func (b *Batch) Space() Space {
	return Space{ValueBytes: len(b.Update), Frees: len(b.Update) == 0 || !patchGrows(b.Update)}
}

// Valid implements Write.
func (b *Batch) Valid() bool {
	if len(b.Keys) == 0 || len(b.Keys) > MaxBatchRecords || !validFilter(b.Filter) {
		return false
	}
	for i, k := range b.Keys {
		if !inOwnSlot(k) || (i > 0 && bytes.Compare(b.Keys[i-1], k) >= 0) {
			return false
		}
	}
	if len(b.IDs) > 0 && (len(b.IDs) != len(b.Keys) || slices.ContainsFunc(b.IDs, unfitForBatch)) {
		return false
	}
	if len(b.Update) == 0 {
		return b.MaxValue == 0
	}
	return validPatch(b.Update)
}

// namedIDLen is the length of an encoded NamedID, which has no Owner.
const namedIDLen = 1 + 3*8

func unfitForBatch(id WriteID) bool { return !id.Named() || id.Owner != 0 }

// inOwnSlot reports whether stored is a stored key whose slot is the one that a Txn on the record would compute.
func inOwnSlot(stored []byte) bool {
	slot, hashKey, sortKey, err := key.DecodeStored(stored)
	return err == nil && len(hashKey) <= key.MaxHashKeyLen && slot == key.SlotOf(key.Hash(hashKey, sortKey))
}

// Size implements Write.
func (b *Batch) Size() int {
	n := 1 + blockLen + len(b.Filter) + blockLen + len(b.Update) + 4
	for _, k := range b.Keys {
		n += blockLen + len(k)
	}
	if len(b.IDs) > 0 {
		n += blockLen + len(b.IDs)*namedIDLen
	}
	return n
}

// AppendTo implements Write.
func (b *Batch) AppendTo(dst []byte) []byte {
	dst = appendBlock(appendBlock(append(dst, byte(KindBatch)), b.Filter), b.Update)
	dst = binary.BigEndian.AppendUint32(dst, b.MaxValue)
	for _, k := range b.Keys {
		dst = appendBlock(dst, k)
	}
	if len(b.IDs) > 0 {
		dst = appendBlock(dst, nil)
	}
	for _, id := range b.IDs {
		dst = id.AppendTo(dst)
	}
	return dst
}

// readBatch decodes a Batch into d.batch, reusing its lists.
func (d *Decoder) readBatch(f *fields) (valid bool) {
	b := &d.batch
	*b = Batch{Filter: f.block(), Update: f.block(), MaxValue: f.u32(), Keys: b.Keys[:0], IDs: b.IDs[:0]}
	for f.Len() > 0 && f.OK() && len(b.Keys) <= MaxBatchRecords {
		k := f.block()
		if len(k) == 0 {
			return b.readIDs(f) && b.Valid()
		}
		b.Keys = append(b.Keys, k)
	}
	return b.Valid()
}

func (b *Batch) readIDs(f *fields) (valid bool) {
	for range b.Keys {
		id, _, ok := CutWriteID(f.Bytes(namedIDLen))
		if !ok {
			return false
		}
		b.IDs = append(b.IDs, id)
	}
	return f.Len() == 0
}
