package kv

import (
	"slices"

	"github.com/arionkv/arion/kv/key"
)

func ownsRecord(slots key.Slots, hashKey, sortKey []byte) bool {
	return slots.Has(key.SlotOf(key.Hash(hashKey, sortKey)))
}

// Within implements Write.
func (p *Put) Within(slots key.Slots) bool { return slots.Owns(p.Key) }

// Within implements Write.
func (r *Remove) Within(slots key.Slots) bool { return slots.Owns(r.Key) }

// Within implements Write.
func (a *Add) Within(slots key.Slots) bool { return slots.Owns(a.Key) }

// Within implements Write.
func (o *Operate) Within(slots key.Slots) bool { return slots.Owns(o.Key) }

// Within implements Write.
func (s *TxnStep) Within(slots key.Slots) bool { return slots.Owns(s.Key) }

// Within implements Write.
func (t *Txn) Within(slots key.Slots) bool { return slots.Has(key.SlotOf(t.Hash())) }

// Within implements Write.
func (e *Edit) Within(slots key.Slots) bool { return ownsRecord(slots, e.HashKey, nil) }

// Within implements Write.
func (u *Update) Within(slots key.Slots) bool { return slots.Has(u.Partition) }

// Within implements Write.
func (w *Wipe) Within(slots key.Slots) bool { return slots.Holds(w.Slots) }

// Within implements Write.
func (d *Duplicate) Within(slots key.Slots) bool { return slots.Holds(d.Slots) }

// Within implements Write.
func (d *Drop) Within(slots key.Slots) bool { return slots.Holds(d.Slots) }

// Within implements Write.
func (x *Index) Within(slots key.Slots) bool { return slots.Holds(x.Slots) }

// Within implements Write. If the hash key is empty, each sort key determines its own slot.
func (m *Mutate) Within(slots key.Slots) bool {
	if len(m.HashKey) > 0 {
		return ownsRecord(slots, m.HashKey, nil)
	}
	foreign := slices.ContainsFunc(m.Mutations, func(x Mutation) bool { return !ownsRecord(slots, nil, x.SortKey) })
	return !foreign && (m.If.Test == NoTest || ownsRecord(slots, nil, m.If.SortKey))
}
