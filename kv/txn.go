package kv

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv/key"
)

// Txn reads and changes records of one hash key as one step: Then if all conditions hold,
// else Else. Either may be empty.
//
// A Txn is a single write to one shard. It is unrelated to TxnStep and KeyStep, which implement
// transactions across shards.
type Txn struct {
	// HashKey may be empty only if Then changes one record, and the Txn concerns no other.
	HashKey []byte
	// If is evaluated in order, up to the first condition that does not hold. Condition.Show is
	// ignored; use a KindGet instead.
	If []Condition
	// Mutations of a Txn may also be of KindRemoveRange, KindGet, KindExpire, KindAdd and KindPatch. Each sees
	// what those before it have done.
	Then, Else []Mutation
	// Lazy lets a KindRemoveRange be of any size; see UseLazy.
	Lazy bool
}

// Got is what a KindGet has found, or a KindAdd has left.
type Got struct {
	Exists bool
	Record // its value is not aliased
}

// Valid implements Write.
func (t *Txn) Valid() bool {
	if len(t.HashKey) == 0 && !t.changesOneRecord() || len(t.HashKey) > key.MaxHashKeyLen {
		return false
	}
	for i := range t.If {
		if !t.If[i].validInTxn() {
			return false
		}
	}
	for _, branch := range [...][]Mutation{t.Then, t.Else} {
		for i := range branch {
			if !branch[i].validInTxn() {
				return false
			}
		}
	}
	return true
}

func (t *Txn) changesOneRecord() bool {
	if len(t.Then) != 1 || len(t.Else) > 0 {
		return false
	}
	m := &t.Then[0]
	testsOthers := slices.ContainsFunc(t.If, func(c Condition) bool { return !bytes.Equal(c.SortKey, m.SortKey) })
	return !testsOthers && m.kind().changes && m.Kind != KindRemoveRange
}

// Hash returns the hash by which t is routed. A record with an empty hash key is placed by its sort key.
func (t *Txn) Hash() uint64 {
	if len(t.Then) == 0 {
		return key.Hash(t.HashKey, nil)
	}
	return key.Hash(t.HashKey, t.Then[0].SortKey)
}

// Changes reports whether either branch may change a record.
func (t *Txn) Changes() bool { return anyChanges(t.Then) || anyChanges(t.Else) }

func (c *Condition) validInTxn() bool { return c.valid() && c.Test != NoTest }

// Size implements Write.
func (t *Txn) Size() int {
	n := 1 + blockLen + len(t.HashKey) + 4 + blockLen
	for i := range t.If {
		n += t.If[i].size()
	}
	for _, branch := range [...][]Mutation{t.Then, t.Else} {
		for i := range branch {
			n += branch[i].size()
		}
	}
	return n
}

// AppendTo implements Write.
func (t *Txn) AppendTo(dst []byte) []byte {
	dst = appendBlock(append(dst, kindOf(t.Lazy, KindTxn, KindLazyTxn)), t.HashKey)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(t.If)))
	for i := range t.If {
		dst = t.If[i].appendTo(dst)
	}
	// The length of Then is filled in once it is known.
	at := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	for i := range t.Then {
		dst = t.Then[i].appendTo(dst)
	}
	binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-blockLen))
	for i := range t.Else {
		dst = t.Else[i].appendTo(dst)
	}
	return dst
}

// readTxn decodes a Txn into d.txn, reusing its slices. See read for keep. Neither branch has a
// count: Then is a length-prefixed block, and Else takes the rest of the write.
func (d *Decoder) readTxn(f *fields, keep bool) (valid bool) {
	t := &d.txn
	*t = Txn{HashKey: f.block(), If: t.If[:0], Then: t.Then[:0], Else: t.Else[:0]}
	unhashed := len(t.HashKey) == 0
	keep = keep || unhashed
	valid = len(t.HashKey) <= key.MaxHashKeyLen
	for n := f.u32(); n > 0 && f.OK(); n-- {
		c := f.condition()
		valid = valid && c.validInTxn()
		if keep {
			t.If = append(t.If, c)
		}
	}
	then := fieldsOf(f.block())
	valid = valid && then.mutations(&t.Then, true, keep) && f.mutations(&t.Else, true, keep)
	return valid && (!unhashed || t.changesOneRecord())
}
