package kv

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/key"
)

// Write is an operation that changes records of one shard; the package comment lists the
// implementations. Writes are applied in the order of the shard's log, and what one of them changes
// becomes visible at once.
//
// A Write may alias the buffer of its request, which must stay unchanged until there is an Outcome.
//
// A new kind needs a Kind, a case in Decoder and a method of Handler.
// Whatever Valid accepts must decode: an entry that does not stops the shard on every
// replica.
type Write interface {
	Operation
	// Dispatch calls the method of h for its kind.
	Dispatch(h Handler) error
	// Within reports whether a shard with these slots has all its records.
	Within(slots key.Slots) bool
	// Space says what the operation needs of the disk.
	Space() Space
	// Valid reports whether the operation makes sense, whatever is stored. Only valid
	// ones may be encoded.
	Valid() bool
	// Size is the length of the encoded operation in bytes.
	Size() int
	// AppendTo appends the encoded operation, see Decoder.
	AppendTo(dst []byte) []byte
}

// Kind is the first byte of an encoded Write. The numbers are on disk.
type Kind uint8

// The kinds. 0 is never valid.
const (
	KindPut    Kind = 1
	KindRemove Kind = 2
	KindAdd    Kind = 3
	KindMutate Kind = 4
	KindTxn    Kind = 5
	KindUpdate Kind = 8 // of ordered tables
	KindWipe   Kind = 9
	// KindDuplicate is of tables of the models records and bins.
	KindDuplicate Kind = 11
	KindEdit      Kind = 12 // of tables of model records
	KindOperate   Kind = 16 // of tables of model bins, as the next three
	KindDrop      Kind = 17
	KindIndex     Kind = 18
	KindTxnStep   Kind = 19
	// KindLargeOperate is an Operate that has a MaxRecord.
	KindLargeOperate Kind = 20
	// KindLazyTxn and KindLazyEdit are a Txn and an Edit that are Lazy.
	KindLazyTxn  Kind = 13
	KindLazyEdit Kind = 14
	KindKeyStep  Kind = 15 // of tables of model records
	KindBatch    Kind = 22 // of tables of model records
	// KindWholeEdit is an Edit that is Whole.
	KindWholeEdit Kind = 23
	// KindDurable precedes an Operate that is Durable.
	KindDurable Kind = 24
)

var kindNames = [...]string{
	"unknown", "put", "remove", "add", "mutate", "txn", KindRemoveRange: "remove range", KindGet: "get",
	KindUpdate: "update", KindWipe: "wipe", KindExpire: "expire", KindDuplicate: "duplicate", KindEdit: "edit",
	KindOperate: "operate", KindDrop: "drop", KindIndex: "index", KindTxnStep: "txn step",
	KindLargeOperate: "large operate", KindLazyTxn: "lazy txn", KindLazyEdit: "lazy edit",
	KindKeyStep: "key step", KindPatch: "patch", KindBatch: "batch", KindWholeEdit: "whole edit",
	KindDurable: "durable",
}

func (k Kind) String() string {
	if int(k) < len(kindNames) && kindNames[k] != "" {
		return kindNames[k]
	}
	return kindNames[0]
}

// Put stores a record.
type Put struct {
	Key, Value []byte // the key is as it is stored, see key.AppendStored
	// Expire is the second from which the record is gone, since key.EpochUnix; 0 = as
	// the table has it, which is never unless it has a default TTL.
	Expire uint32
	// TTL, unless 0, is the seconds that Expire stands for. It is not encoded; see TTLs.
	TTL uint32
}

// Remove deletes a record. That there is none is fine.
type Remove struct {
	Key []byte // as stored
}

// Add adds to a number that is stored as decimal text. Where there is no record, or an
// empty one, it begins with 0.
type Add struct {
	Key   []byte // as stored
	Delta int64
	// Expire is as that of a Put.
	Expire uint32
	// KeepExpire lets a record that exists keep its own, instead of Expire.
	KeepExpire bool
	// Decimal reads the stored text as a decimal number, whatever it begins with; see UseDecimal.
	Decimal bool
	// KeepPermanent has KeepExpire hold for a record without an expiry too, which otherwise gets the table's default TTL.
	KeepPermanent bool
	TTL           uint32 // as in Put
}

// Mutate changes records of one hash key in the order given, if a condition holds.
type Mutate struct {
	HashKey   []byte
	If        Condition
	Mutations []Mutation // one or more
}

// keepPermanentFlag stands for Add.KeepPermanent beside its other flags.
const keepPermanentFlag = 4

// wellFormed reports whether stored has the layout of a stored key. It does not verify that the
// slot matches the hash key.
func wellFormed(stored []byte) bool {
	_, _, _, err := key.DecodeStored(stored)
	return err == nil
}

// Valid implements Write.
func (p *Put) Valid() bool { return wellFormed(p.Key) }

// Valid implements Write.
func (r *Remove) Valid() bool { return wellFormed(r.Key) }

// Valid implements Write.
func (a *Add) Valid() bool { return wellFormed(a.Key) }

// Valid implements Write.
func (m *Mutate) Valid() bool {
	for i := range m.Mutations {
		if !m.Mutations[i].valid() {
			return false
		}
	}
	return len(m.Mutations) > 0 && m.validHead()
}

func (m *Mutate) validHead() bool {
	return len(m.HashKey) <= key.MaxHashKeyLen && m.If.Test != IfMatch && m.If.valid()
}

const blockLen = 4 // of the length in front of a block

func appendBlock(dst, b []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(b))), b...)
}

func appendSlots(dst []byte, s key.Slots) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, s.From), s.To)
}

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// Size implements Write.
func (p *Put) Size() int { return 1 + 4 + blockLen + len(p.Key) + len(p.Value) }

// AppendTo implements Write.
func (p *Put) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, byte(KindPut)), p.Expire)
	return append(appendBlock(dst, p.Key), p.Value...)
}

// Size implements Write.
func (r *Remove) Size() int { return 1 + len(r.Key) }

// AppendTo implements Write.
func (r *Remove) AppendTo(dst []byte) []byte { return append(append(dst, byte(KindRemove)), r.Key...) }

// Size implements Write.
func (a *Add) Size() int { return 1 + 8 + 4 + 1 + len(a.Key) }

// AppendTo implements Write.
func (a *Add) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, byte(KindAdd)), uint64(a.Delta))
	dst = binary.BigEndian.AppendUint32(dst, a.Expire)
	dst = appendFlags(dst, a.KeepExpire, a.Decimal)
	if a.KeepPermanent {
		dst[len(dst)-1] |= keepPermanentFlag
	}
	return append(dst, a.Key...)
}

// Size implements Write.
func (m *Mutate) Size() int {
	n := 1 + blockLen + len(m.HashKey) + m.If.size()
	for i := range m.Mutations {
		n += m.Mutations[i].size()
	}
	return n
}

// AppendTo implements Write.
func (m *Mutate) AppendTo(dst []byte) []byte {
	dst = appendBlock(append(dst, byte(KindMutate)), m.HashKey)
	dst = m.If.appendTo(dst)
	for i := range m.Mutations {
		dst = m.Mutations[i].appendTo(dst)
	}
	return dst
}

// RepeatedKeyBytes is how many bytes of keys apply builds beyond those in the encoded write. A hash key
// is sent once and stored with each sort key, and so is an ordered key with each entry of an index:
// a megabyte can become gigabytes.
func RepeatedKeyBytes(w Write) (n int) {
	switch w := w.(type) {
	case *Mutate:
		return len(w.HashKey) * len(w.Mutations)
	case *Txn:
		return len(w.HashKey) * (len(w.If) + max(len(w.Then), len(w.Else)))
	case *KeyStep:
		for i := range w.Parts {
			n += len(w.Parts[i].HashKey) * (len(w.Parts[i].If) + len(w.Parts[i].Do))
		}
	case *Update:
		for i := range w.Steps {
			s := &w.Steps[i]
			n += (len(s.Key) + key.SequencePartLen*len(s.Deltas)) * len(s.Indexes)
		}
	}
	return n
}
