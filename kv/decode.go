package kv

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv/key"
)

// ErrMalformed marks bytes that are not the encoding of a valid Write. Leaders validate writes
// before they propose them, so in a log entry this means damage or a bug.
var ErrMalformed = errors.New("malformed write")

// Decoder decodes writes into memory of its own, so that it costs no allocation.
//
// An encoded write begins with its kind. Integers are big-endian, a block is a u32
// with a length and as many bytes; the last field of a kind goes to the end.
//
//	┌──────────┬────────────┬────────────┬────────────────────┐
//	│ 1 put    │ expire u32 │ key, block │ value              │
//	├──────────┼────────────┴────────────┴────────────────────┤
//	│ 2 remove │ key                                          │
//	├──────────┼───────────┬────────────┬─────────┬───────────┤
//	│ 3 add    │ delta i64 │ expire u32 │ keep u8 │ key       │
//	├──────────┼───────────┴─────┬──────┴────┬────┴───────────┤
//	│ 4 mutate │ hash key, block │ condition │ mutations      │
//	├──────────┼─────────────────┼───────────┴────────────────┴──────────┬─────────────┬────────────────┐
//	│ 5 txn    │ hash key, block │ number of conditions u32, conditions  │ then, block │ else           │
//	├──────────┼─────────────────┴────────────────────────────┬──────────┴─────────────┴────────────────┘
//	│ 8 update │ see Update                                   │
//	└──────────┴──────────────────────────────────────────────┘
//
//	┌────────────┬─────────┬────────┬─────────────┬────────────────┐
//	│ 16 operate │ mode u8 │ has u8 │ key, n u8 + │ generation u16 │ …
//	└────────────┴─────────┴────────┴─────────────┴────────────────┘
//	┬─────────┬─────────────┬─────────────────┬───────────────┬────────────┐
//	│ TTL u32 │ set, n u8 + │ user key, block │ filter, block │ operations │
//	┴─────────┴─────────────┴─────────────────┴───────────────┴────────────┘
//	┌─────────┬────────────────┬─────────────┬────────────┬─────┐
//	│ 17 drop │ first slot u32 │ end slot u32 │ before u64 │ set │
//	└─────────┴────────────────┴──────────────┴────────────┴─────┘
//	┌──────────┬────────────────┬──────────────┬─────────┬────────────┬─────────────┬────┐
//	│ 18 index │ first slot u32 │ end slot u32 │ step u8 │ definition │ from, block │ to │
//	└──────────┴────────────────┴──────────────┴─────────┴────────────┴─────────────┴────┘
//
// The generation is there if mode compares or sets it, and the other fields of an operate as
// far as has says so, except for the operations. It may also announce IfVersion, a u64 after the filter.
// Kind 20 is an operate with MaxRecord, a u32, in front of its mode. In the keep of an add and the show
// of a condition, the bit of value 2 stands for Decimal. Kinds 13 and 14 are a txn and an edit that are Lazy.
// In the keep of an add, 4 stands for KeepPermanent. In the kind of a mutation, 0x80 stands for KeepExpiry and 0x40 for
// Permanent. A patch with KeepExpiry has an expire u32 before its update.
// Kind 22 is a Batch, and kind 23 an edit that is Whole. Kind 24 is followed by a complete operate, which is Durable.
//
//	┌────────┬────────────────┬──────────────┬──────────┬────────────┬─────────────┬──────────────┐
//	│ 9 wipe │ first slot u32 │ end slot u32 │ what u8  │ before u64 │ name, block │ spare, block │
//	└────────┴────────────────┴──────────────┴──────────┴────────────┴─────────────┴──────────────┘
//
//	┌──────────────┬───────────┬───────────┬────────────────┬──────────────┐
//	│ 11 duplicate │ sender u8 │ table u64 │ first slot u32 │ end slot u32 │ …
//	└──────────────┴───────────┴───────────┴────────────────┴──────────────┘
//	┬─────────────┬───────────┬───────────┬───────────┬──────┐
//	│ from, block │ to, block │ began u64 │ known u64 │ page │
//	┴─────────────┴───────────┴───────────┴───────────┴──────┘
//
//	definition: type u8 │ part u8 │ set, n u8 + │ bin, n u8 + │ context, block │ expression, block
//	condition: test u8, and unless that is 0:  show u8 │ sort key, block │ operand, block
//	mutation:  1 put    │ sort key, block │ expire u32 │ value, block
//	           2 remove │ sort key, block
//	           3 add    │ sort key, block │ expire u32 │ delta i64
//	           6 remove range │ sort key, block │ end, block
//	           7 get    │ sort key, block
//	           10 expire │ sort key, block │ expire u32
//	           21 patch  │ sort key, block │ update, block │ max value u32
//
// There is one encoding for each write, so that equal bytes are equal writes.
type Decoder struct {
	put     Put
	remove  Remove
	add     Add
	mutate  Mutate
	txn     Txn
	update  Update
	operate Operate
	drop    Drop
	index   Index
	wipe    Wipe
	txnStep TxnStep
	edit    Edit
	batch   Batch
	keyStep *KeyStep

	duplicate Duplicate
}

// Decode reads an encoded write. The result aliases b and the Decoder, and is valid
// until the next Decode. Errors wrap ErrMalformed.
func (d *Decoder) Decode(b []byte) (Write, error) {
	kind, err := d.read(b, true)
	if err != nil {
		return nil, err
	}
	switch kind {
	case KindPut:
		return &d.put, nil
	case KindRemove:
		return &d.remove, nil
	case KindAdd:
		return &d.add, nil
	case KindTxn, KindLazyTxn:
		return &d.txn, nil
	case KindBatch:
		return &d.batch, nil
	case KindEdit, KindLazyEdit, KindWholeEdit:
		return &d.edit, nil
	case KindOperate, KindLargeOperate, KindDurable:
		return &d.operate, nil
	case KindUpdate:
		return &d.update, nil
	case KindDrop:
		return &d.drop, nil
	case KindIndex:
		return &d.index, nil
	case KindTxnStep:
		return &d.txnStep, nil
	case KindKeyStep:
		return d.keyStep, nil
	case KindWipe:
		return &d.wipe, nil
	case KindDuplicate:
		return &d.duplicate, nil
	}
	return &d.mutate, nil
}

// Check validates an encoded write and returns the error that Decode would return, without building
// the lists of mutations and steps.
func Check(b []byte) error {
	var d Decoder
	_, err := d.read(b, false)
	return err
}

// read decodes b into the field of d that belongs to its kind. If keep is false, the elements of
// lists are validated but not collected.
func (d *Decoder) read(b []byte, keep bool) (kind Kind, err error) {
	var f fields
	f.Reset(b, ErrMalformed)
	valid := false
	kind = Kind(f.Byte())
	switch kind {
	case KindPut:
		d.put = Put{Expire: f.u32(), Key: f.block(), Value: f.Rest()}
		valid = d.put.Valid()
	case KindRemove:
		d.remove = Remove{Key: f.Rest()}
		valid = d.remove.Valid()
	case KindAdd:
		d.add = Add{Delta: int64(f.u64()), Expire: f.u32()}
		flags := f.Byte()
		d.add.KeepExpire, d.add.Decimal, d.add.KeepPermanent = flags&1 != 0, flags&secondFlag != 0, flags&keepPermanentFlag != 0
		d.add.Key = f.Rest()
		valid = d.add.Valid() && flags < 2*keepPermanentFlag
	case KindMutate:
		valid = d.readMutate(&f, keep)
	case KindTxn, KindLazyTxn:
		valid = d.readTxn(&f, keep)
		d.txn.Lazy = kind == KindLazyTxn
	case KindBatch:
		valid = d.readBatch(&f)
	case KindEdit, KindLazyEdit, KindWholeEdit:
		d.edit = Edit{MaxValue: f.u32(), HashKey: f.block(), Ops: f.Rest(), Lazy: kind != KindEdit}
		d.edit.Whole = kind == KindWholeEdit
		valid = d.edit.Valid()
	case KindOperate, KindLargeOperate:
		d.operate, valid = f.operateOf(kind)
	case KindDurable:
		d.operate, valid = f.operateOf(Kind(f.Byte()))
		d.operate.Durable = true
	case KindUpdate:
		valid = d.readUpdate(&f, keep)
	case KindDrop:
		d.drop = Drop{Slots: f.slots(), BeforeMS: f.u64(), Set: f.Rest()}
		valid = d.drop.Valid()
	case KindTxnStep:
		d.txnStep, valid = f.txnStep()
	case KindKeyStep:
		valid = d.readKeyStep(&f, keep)
	case KindIndex:
		d.index = f.index()
		valid = d.index.Valid()
	case KindWipe:
		d.wipe = Wipe{Slots: f.slots(), WipeRule: f.wipeRule()}
		valid = d.wipe.Valid() && f.Len() == 0
	case KindDuplicate:
		d.duplicate = f.duplicate()
		valid = d.duplicate.Valid()
	}
	if !f.OK() || !valid {
		return kind, fmt.Errorf("%w: %v of %d bytes", ErrMalformed, kind, len(b))
	}
	return kind, nil
}

func (d *Decoder) readMutate(f *fields, keep bool) (valid bool) {
	m := &d.mutate
	*m = Mutate{HashKey: f.block(), If: f.condition(), Mutations: m.Mutations[:0]}
	return m.validHead() && f.Len() > 0 && f.mutations(&m.Mutations, false, keep)
}

// mutations reads the rest of f as the mutations of a Mutate, or as a branch of a Txn, which allows
// more kinds. See Decoder.read for keep.
func (f *fields) mutations(into *[]Mutation, inTxn, keep bool) (valid bool) {
	for f.Len() > 0 {
		m := f.mutation()
		if !m.valid() && !(inTxn && m.validInTxn()) {
			return false
		}
		if keep {
			*into = append(*into, m)
		}
	}
	return f.OK()
}

// fields is a cursor that knows the forms of this package.
//
// Decoders call its methods inside composite literals. Go evaluates those calls from left to right,
// so the order of the fields in such a literal is the byte layout and must not be changed.
type fields struct{ cursor.Cursor }

func fieldsOf(b []byte) fields { return fields{cursor.New(b, ErrMalformed)} }

// failIf rejects values that are readable and make no sense.
func (f *fields) failIf(invalid bool) {
	if invalid {
		f.Fail("invalid value")
	}
}

func (f *fields) u32() uint32 {
	b := f.Bytes(4)
	if b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

func (f *fields) u64() uint64 {
	b := f.Bytes(8)
	if b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// flag reads a boolean. Bytes other than 0 and 1 are rejected to keep the encoding canonical.
func (f *fields) flag() bool {
	b := f.Byte()
	f.failIf(b > 1)
	return b == 1
}

func (f *fields) slots() key.Slots { return key.Slots{From: f.u32(), To: f.u32()} }

// block reads a u32 length and that many bytes.
func (f *fields) block() []byte { return f.Bytes(uint64(f.u32())) }

func (f *fields) condition() Condition {
	first := f.Byte()
	c := Condition{Test: Test(first &^ afterFlag)}
	if first&afterFlag != 0 {
		c.After = f.u32()
		f.failIf(c.After == 0 || c.Test == NoTest)
	}
	if c.Test != NoTest {
		c.Show, c.Decimal = f.flags()
		c.SortKey, c.Operand = f.block(), f.block()
	}
	return c
}
