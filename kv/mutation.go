package kv

import (
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// Mutation changes one record.
type Mutation struct {
	Kind    Kind // KindPut or KindRemove
	SortKey []byte
	Value   []byte // of a put
	Expire  uint32 // of a put or an expire, as in Put
	TTL     uint32 // as in Put
	// Delta is what a KindAdd, which only a Txn or a Transaction has, adds to a decimal number. An absent or empty record
	// counts as 0. Unless Expire is set, the record keeps its expiry.
	Delta int64
	// KeepExpiry has a put in a Txn or a Transaction leave the expiry of a record that exists.
	KeepExpiry bool
	// MaxValue bounds the result of a KindPatch in a Txn; see Txn.LimitValues. In a KeyStep, the step's limit holds.
	MaxValue uint32
}

// The kinds that only mutations have. They share their numbers with the kinds of writes.
const (
	// Of a Txn's mutations only. The first removes the sort keys from SortKey on and below
	// Value; an empty Value is no end.
	KindRemoveRange Kind = 6
	KindGet         Kind = 7
	// KindExpire gives a record another Expire and leaves its value; that there is none is fine.
	KindExpire Kind = 10
	// KindPatch applies Value, an encoded expr.Update, to a record, which keeps its expiry. An absent one is created.
	KindPatch Kind = 21
)

// keepExpiryFlag stands for Mutation.KeepExpiry in the encoded kind.
const keepExpiryFlag = 0x80

// mutationKind is all that is known of a kind of mutation outside of package replica/eval, which gives it its meaning.
type mutationKind struct {
	expire, value, delta, limit bool // the fields that are encoded, in this order
	reads, returns              bool // it depends on its record; it gives a Got
	changes, grows              bool // grows says that it may need disk space
	fails                       bool // for what is stored
	// feature, unless it is 0, is what a cluster needs for it.
	feature release.Feature
}

var mutationKinds = [256]mutationKind{
	KindPut:         {expire: true, value: true, changes: true, grows: true},
	KindRemove:      {changes: true},
	KindRemoveRange: {value: true, changes: true},
	KindGet:         {reads: true, returns: true},
	KindExpire:      {expire: true, reads: true, changes: true},
	KindAdd:         {expire: true, delta: true, reads: true, returns: true, changes: true, grows: true, fails: true},
	KindPatch:       {value: true, limit: true, reads: true, changes: true, grows: true, fails: true, feature: release.Queries},
}

func (m *Mutation) kind() *mutationKind { return &mutationKinds[m.Kind] }

func (m *Mutation) valid() bool { return (m.Kind == KindPut || m.Kind == KindRemove) && !m.KeepExpiry }

func (m *Mutation) validInTxn() bool {
	return *m.kind() != mutationKind{} && (!m.KeepExpiry || m.Kind == KindPut) && (m.Kind != KindPatch || validPatch(m.Value))
}

// Reads reports whether the mutation depends on its record.
func (m *Mutation) Reads() bool { return m.KeepExpiry || m.kind().reads }

// Returns reports whether the mutation gives a Got.
func (m *Mutation) Returns() bool { return m.kind().returns }

// MayFail reports whether a list can stop midway, so that its changes have to be buffered.
func MayFail(list []Mutation) bool {
	return slices.ContainsFunc(list, func(m Mutation) bool { return m.kind().fails })
}

func anyChanges(list []Mutation) bool {
	return slices.ContainsFunc(list, func(m Mutation) bool { return m.kind().changes })
}

// CountKind returns the number of mutations of a kind.
func CountKind(list []Mutation, kind Kind) (n int) {
	for i := range list {
		if list[i].Kind == kind {
			n++
		}
	}
	return n
}

// levelOfMutations returns the release level that a list needs.
func levelOfMutations(list []Mutation) (level int32) {
	for i := range list {
		level = max(level, list[i].kind().feature.Level())
		if list[i].Kind == KindPatch {
			level = max(level, expr.EncodedLevel(list[i].Value))
		}
		if list[i].KeepExpiry {
			level = max(level, release.KeptExpiry.Level())
		}
	}
	return level
}

func spaceOf(mutations []Mutation) Space {
	s := Space{Frees: true}
	for i := range mutations {
		if m := &mutations[i]; m.kind().grows {
			s = Space{ValueBytes: s.ValueBytes + len(m.Value)}
		}
	}
	return s
}

func (m *Mutation) size() int {
	n, k := 1+blockLen+len(m.SortKey), m.kind()
	if k.expire {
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
	dst = appendBlock(append(dst, first), m.SortKey)
	if k.expire {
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
	m := Mutation{Kind: Kind(first &^ keepExpiryFlag), KeepExpiry: first&keepExpiryFlag != 0, SortKey: f.block()}
	k := m.kind()
	if k.expire {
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
