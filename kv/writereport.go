package kv

import (
	"slices"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// This file implements Operation, and Write.Space, for each kind of Write.

// Place implements Operation.
func (p *Put) Place() Place { return placeOfKey(p.Key) }

// Visit implements Operation.
func (p *Put) Visit(v Visitor) { v.Key(AsHashKey, p.Place().HashKey) }

// Space implements Write.
func (p *Put) Space() Space { return Space{ValueBytes: len(p.Value)} }

// Place implements Operation.
func (r *Remove) Place() Place { return placeOfKey(r.Key) }

// Visit implements Operation.
func (r *Remove) Visit(v Visitor) { v.Key(AsHashKey, r.Place().HashKey) }

// Space implements Write.
func (*Remove) Space() Space { return Space{Frees: true} }

// Place implements Operation.
func (a *Add) Place() Place { return placeOfKey(a.Key) }

// Visit implements Operation.
func (a *Add) Visit(v Visitor) { v.Key(AsHashKey, a.Place().HashKey) }

// Space implements Write.
func (*Add) Space() Space { return Space{} }

// Place implements Operation.
func (m *Mutate) Place() Place {
	if len(m.HashKey) == 0 { // each sort key then determines its own slot
		return Place{HashKey: m.HashKey, Scope: OneHashKey}
	}
	return placeOfHashKey(m.HashKey)
}

// Visit implements Operation.
func (m *Mutate) Visit(v Visitor) { v.Key(AsHashKey, m.HashKey) }

// Space implements Write.
func (m *Mutate) Space() Space { return spaceOf(m.Mutations) }

// Place implements Operation.
func (t *Txn) Place() Place {
	if len(t.HashKey) == 0 {
		return Place{Scope: OneHashKey, routing: bySlot, slot: key.SlotOf(t.Hash())}
	}
	return placeOfHashKey(t.HashKey)
}

// Visit implements Operation.
func (t *Txn) Visit(v Visitor) { v.Key(AsHashKey, t.HashKey) }

// Space implements Write. It counts the larger branch, because only one branch is executed.
func (t *Txn) Space() Space {
	then, otherwise := spaceOf(t.Then), spaceOf(t.Else)
	return Space{ValueBytes: max(then.ValueBytes, otherwise.ValueBytes), Frees: then.Frees && otherwise.Frees}
}

// Place implements Operation.
func (e *Edit) Place() Place { return placeOfHashKey(e.HashKey) }

// Visit implements Operation.
func (e *Edit) Visit(v Visitor) { v.Key(AsHashKey, e.HashKey) }

// Space implements Write. It reports no value sizes, because they are only known when the log entry is applied;
// see LimitValues.
func (e *Edit) Space() Space {
	traits, _ := object.Check(e.Ops)
	return Space{Frees: !traits.Grows}
}

// Place implements Operation.
func (w *Wipe) Place() Place {
	return Place{Scope: ByRule, routing: bySlot, slot: uint16(w.Slots.From)}
}

// Visit implements Operation.
func (w *Wipe) Visit(v Visitor) { v.Reach(Reach{Kind: DeletesByRule, Rule: w.WipeRule}) }

// Space implements Write.
func (*Wipe) Space() Space { return Space{Frees: true} }

// Place implements Operation.
func (*Update) Place() Place { return Place{} }

// Visit implements Operation.
func (u *Update) Visit(v Visitor) {
	for i := range u.Steps {
		s := &u.Steps[i]
		if v.Key(AsOrdered, s.Key); s.Act == ActRemoveRange {
			v.Reach(Reach{Kind: DeletesOrdered, Span: Span{Lower: s.Key, Upper: s.End}})
		}
	}
}

// Space implements Write.
func (u *Update) Space() Space {
	n := 0
	for i := range u.Steps {
		n += len(u.Steps[i].Value)
	}
	return Space{ValueBytes: n, Frees: !slices.ContainsFunc(u.Steps, func(s Step) bool {
		return s.Act == ActPut || s.Act == ActAppend || s.Act == ActOpenSession
	})}
}

// Place implements Operation.
func (o *Operate) Place() Place { return placeOfDigest(o.Key) }

// Visit implements Operation.
func (o *Operate) Visit(v Visitor) { v.Key(AsHashKey, o.Place().HashKey) }

// Space implements Write.
func (o *Operate) Space() Space {
	return Space{ValueBytes: binBytes(o.Ops), Frees: o.Mode&RemoveRecord != 0}
}

// binBytes returns the total size of the values that the encoded operations write, append or prepend to bins.
func binBytes(ops []byte) (n int) {
	for op, rest, ok := CutOp(ops); ok; op, rest, ok = CutOp(rest) {
		if op.Code == bins.OpWrite || op.Code == bins.OpAppend || op.Code == bins.OpPrepend {
			n += len(op.Value)
		}
	}
	return n
}

// Place implements Operation.
func (s *TxnStep) Place() Place { return placeOfDigest(s.Key) }

// Visit implements Operation.
func (s *TxnStep) Visit(v Visitor) { v.Key(AsHashKey, s.Place().HashKey) }

// Space implements Write.
func (s *TxnStep) Space() Space { return Space{ValueBytes: binBytes(s.Write.Ops), Frees: s.Do.Ends()} }

// Place implements Operation.
func (*Drop) Place() Place { return Place{Scope: ByRule} }

// Visit implements Operation.
func (d *Drop) Visit(v Visitor) { v.Reach(Reach{Kind: DeletesSet, Set: d.Set}) }

// Space implements Write.
func (*Drop) Space() Space { return Space{Frees: true} }

// Place implements Operation.
func (*Index) Place() Place { return Place{} }

// Visit implements Operation.
func (*Index) Visit(Visitor) {}

// Space implements Write.
func (*Index) Space() Space { return Space{} }

// Place implements Operation.
func (*Duplicate) Place() Place { return Place{} }

// Visit implements Operation.
func (d *Duplicate) Visit(v Visitor) {
	if len(d.Copied.To) > 0 {
		v.Reach(Reach{Kind: DeletesMissing, Span: Span{Lower: d.Copied.From, Upper: d.Copied.To}})
	}
	_ = d.Each(func(_ uint64, c *feed.Change) error { // Valid rejects a malformed page
		switch c.Kind {
		case feed.Put, feed.Remove:
			v.Key(AsStored, c.Key)
		case feed.Drop:
			v.Reach(Reach{Kind: DeletesSet, Set: c.Key})
		case feed.Wipe:
			rule, _ := DecodeWipeRule(c.Key)
			v.Reach(Reach{Kind: DeletesByRule, Rule: rule})
		}
		return nil
	})
}

// Space implements Write. The source cluster has already enforced the value size limit.
func (*Duplicate) Space() Space { return Space{} }
