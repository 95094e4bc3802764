package kv

import "github.com/arionkv/arion/kv/key"

// This file implements Operation for each kind of Query.

// Place implements Operation. The lookup has a slot only if all its keys are in the same slot.
func (q *Lookup) Place() Place {
	if len(q.Prefix) > 0 {
		return placeAt(SlotOfKey(q.Prefix))
	}
	var slot uint16
	for i, k := range q.Keys {
		s, ok := SlotOfKey(k)
		if !ok || i > 0 && s != slot {
			return Place{}
		}
		slot = s
	}
	return placeAt(slot, true)
}

// Visit implements Operation.
func (q *Lookup) Visit(v Visitor) {
	v.Key(AsHashKey, q.HashKey)
	form := AsStored
	if rest, ordered := key.RecordOf(q.Prefix); ordered && len(rest) == 0 {
		form = AsOrdered
	} else if len(q.HashKey)+len(q.Prefix) > 0 {
		return // q.Keys holds only key suffixes
	}
	for _, k := range q.Keys {
		v.Key(form, k)
	}
}

// Place implements Operation. A reverse range cannot continue from one shard to the next.
func (q *Range) Place() Place {
	slots := q.Slots()
	return placeAt(uint16(slots.From), !q.Reverse || slots.To-slots.From <= 1)
}

// Visit implements Operation.
func (q *Range) Visit(v Visitor) {
	if v.Key(AsHashKey, q.HashKey); len(q.HashKey) == 0 && len(q.Lower)+len(q.Upper) > 0 {
		v.Reach(Reach{Kind: ReadsSpan, Span: q.Span})
	}
}

// Place implements Operation.
func (q *Inspect) Place() Place { return placeOfHashKey(q.HashKey) }

// Visit implements Operation.
func (q *Inspect) Visit(v Visitor) { v.Key(AsHashKey, q.HashKey) }

// Place implements Operation.
func (*Find) Place() Place { return Place{} }

// Visit implements Operation.
func (q *Find) Visit(v Visitor) { v.Reach(Reach{Kind: ReadsIndex, ID: q.Index}) }

// Place implements Operation.
func (q *TxnGet) Place() Place { return placeOfDigest(q.Key) }

// Visit implements Operation.
func (q *TxnGet) Visit(v Visitor) { v.Key(AsStored, q.Key) }

// Place implements Operation.
func (Resume) Place() Place { return Place{} }

// Visit implements Operation.
func (r Resume) Visit(v Visitor) { v.Reach(Reach{Kind: ReadsCursor, ID: uint64(r)}) }
