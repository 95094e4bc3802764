package kv

import (
	"encoding/binary"
	"slices"
)

// Mutation changes one record.
type Mutation struct {
	Kind    Kind // KindPut or KindRemove
	SortKey []byte
	Value   []byte // for a put
	Expire  uint32 // for a put or an expire; see Put
	TTL     uint32 // see Put
	// Delta is the amount that a KindAdd adds to a decimal value. KindAdd is only valid in a Txn or a
	// Transaction. A missing or empty record counts as 0. The record keeps its expiry unless Expire is set.
	Delta int64
	// KeepExpiry makes a put, an add or a patch in a Txn or a Transaction preserve the expiry of an existing record,
	// so that Expire and Permanent apply only on creation. An add and a patch need one of those two with it.
	KeepExpiry bool
	// Permanent, in a Txn or a Transaction, means no expiry instead of the default TTL. Expire must be 0.
	Permanent bool
	// MaxValue is the maximum size of the value that a KindPatch in a Txn may produce; see Txn.LimitValues. In
	// a KeyStep, KeyStep.MaxValue applies instead.
	MaxValue uint32
}

// Kinds that are only used for mutations. They share one number space with the kinds of writes.
const (
	// KindRemoveRange and KindGet are only valid in a Txn. KindRemoveRange removes the sort keys in [SortKey,
	// Value). An empty Value means that there is no upper bound.
	KindRemoveRange Kind = 6
	KindGet         Kind = 7
	// KindExpire changes a record's expiry and keeps its value. A missing record is not an error.
	KindExpire Kind = 10
	// KindPatch applies Value, an encoded expr.Update, to a record. It keeps the record's expiry unless the update
	// changes $expires. A missing record is created.
	KindPatch Kind = 21
)

// The bits of the encoded kind that represent Mutation.KeepExpiry and Mutation.Permanent.
const (
	keepExpiryFlag = 0x80
	permanentFlag  = 0x40
)

// mutationKind describes the encoding and the properties of one kind of mutation. Its semantics are
// implemented in package replica/eval.
type mutationKind struct {
	expire, value, delta, limit bool // which fields are encoded, in this order
	reads, returns              bool // depends on the existing record; returns a Got
	changes, grows              bool // may change the record; may need more disk space
	fails                       bool // may fail, depending on the stored value
}

var mutationKinds = [256]mutationKind{
	KindPut:         {expire: true, value: true, changes: true, grows: true},
	KindRemove:      {changes: true},
	KindRemoveRange: {value: true, changes: true},
	KindGet:         {reads: true, returns: true},
	KindExpire:      {expire: true, reads: true, changes: true},
	KindAdd:         {expire: true, delta: true, reads: true, returns: true, changes: true, grows: true, fails: true},
	KindPatch:       {value: true, limit: true, reads: true, changes: true, grows: true, fails: true},
}

func (m *Mutation) kind() *mutationKind { return &mutationKinds[m.Kind] }

// hasExpire reports whether the encoding has the field Expire.
func (m *Mutation) hasExpire() bool { return m.kind().expire || m.KeepExpiry }

func (m *Mutation) valid() bool {
	return (m.Kind == KindPut || m.Kind == KindRemove) && !m.KeepExpiry && !m.Permanent
}

func (m *Mutation) validInTxn() bool {
	return *m.kind() != mutationKind{} && m.validFlags() && (m.Kind != KindPatch || validPatch(m.Value))
}

func (m *Mutation) validFlags() bool {
	switch {
	case m.Permanent && (m.Expire != 0 || !m.hasExpire()):
		return false
	case !m.KeepExpiry || m.Kind == KindPut:
		return true
	}
	return (m.Kind == KindAdd || m.Kind == KindPatch) && (m.Permanent || m.Expire != 0)
}

// Reads reports whether the mutation depends on the existing record.
func (m *Mutation) Reads() bool { return m.KeepExpiry || m.kind().reads }

// Returns reports whether the mutation returns a Got.
func (m *Mutation) Returns() bool { return m.kind().returns }

// MayFail reports whether any mutation in list can fail. If so, the changes must be buffered so that they can
// be discarded.
func MayFail(list []Mutation) bool {
	return slices.ContainsFunc(list, func(m Mutation) bool { return m.kind().fails })
}

func anyChanges(list []Mutation) bool {
	return slices.ContainsFunc(list, func(m Mutation) bool { return m.kind().changes })
}

// CountKind returns the number of mutations of the given kind in list.
func CountKind(list []Mutation, kind Kind) (n int) {
	for i := range list {
		if list[i].Kind == kind {
			n++
		}
	}
	return n
}

func spaceOf(mutations []Mutation) Space {
	s := Space{Frees: true}
	for i := range mutations {
		if m := &mutations[i]; m.kind().grows && (m.Kind != KindPatch || patchGrows(m.Value)) {
			s = Space{ValueBytes: s.ValueBytes + len(m.Value)}
		}
	}
	return s
}

func (m *Mutation) size() int {
	n, k := 1+blockLen+len(m.SortKey), m.kind()
	if m.hasExpire() {
		n += 4
	}
	if k.value {
		n += blockLen + len(m.Value)
	}
	if k.delta {
		n += 8
	}
	if k.limit {
		n += 4
	}
	return n
}

func (m *Mutation) appendTo(dst []byte) []byte {
	first, k := byte(m.Kind), m.kind()
	if m.KeepExpiry {
		first |= keepExpiryFlag
	}
	if m.Permanent {
		first |= permanentFlag
	}
	dst = appendBlock(append(dst, first), m.SortKey)
	if m.hasExpire() {
		dst = binary.BigEndian.AppendUint32(dst, m.Expire)
	}
	if k.value {
		dst = appendBlock(dst, m.Value)
	}
	if k.delta {
		dst = binary.BigEndian.AppendUint64(dst, uint64(m.Delta))
	}
	if k.limit {
		dst = binary.BigEndian.AppendUint32(dst, m.MaxValue)
	}
	return dst
}

func (f *fields) mutation() Mutation {
	first := f.Byte()
	m := Mutation{
		Kind:       Kind(first &^ (keepExpiryFlag | permanentFlag)),
		KeepExpiry: first&keepExpiryFlag != 0, Permanent: first&permanentFlag != 0, SortKey: f.block(),
	}
	k := m.kind()
	if m.hasExpire() {
		m.Expire = f.u32()
	}
	if k.value {
		m.Value = f.block()
	}
	if k.delta {
		m.Delta = int64(f.u64())
	}
	if k.limit {
		m.MaxValue = f.u32()
	}
	return m
}
