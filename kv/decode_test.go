package kv

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// maker makes writes of all kinds, with fields on both sides of their limits.
type maker struct{ *rand.Rand }

func oneOf[T any](m maker, of ...T) T { return of[m.IntN(len(of))] }

func some[T any](m maker, one func() T) (all []T) {
	for range m.IntN(3) {
		all = append(all, one())
	}
	return all
}

func (m maker) bytes() []byte {
	return make([]byte, oneOf(m, 0, 0, 1, 2, 8, DigestLen, txnKeyLen, txnKeyLen, 255, 256))
}
func (m maker) flag() bool    { return m.IntN(2) == 0 }
func (m maker) number() int64 { return oneOf[int64](m, -3, -2, -1, -1, 0, 0, 1, 1, math.MaxInt64) }
func (m maker) slots() key.Slots {
	return oneOf(m, lowSlots, key.AllSlots, key.Slots{}, key.Slots{To: key.SlotCount + 1})
}

func (m maker) condition() Condition {
	return Condition{Test: oneOf(m, NoTest, IfEqual, IfVersion, endOfTests), SortKey: m.bytes(), Operand: m.bytes(), Show: m.flag()}
}

func (m maker) mutation() Mutation {
	return Mutation{Kind: oneOf(m, KindPut, KindRemove, KindGet, KindRemoveRange, KindExpire, KindAdd), SortKey: m.bytes(), Value: m.bytes(), Expire: m.Uint32()}
}

func (m maker) step() Step {
	return Step{
		Act: Act(m.IntN(9)), Key: m.bytes(), End: m.bytes(), If: m.number(), Session: m.number(), Version: m.number(), Identity: m.bytes(),
		Deltas: some(m, func() uint64 { return m.Uint64N(3) }), Indexes: some(m, func() IndexKey { return IndexKey{m.bytes(), m.bytes()} }),
	}
}

func (m maker) writes() []Write {
	o := Operate{
		Key: m.bytes(), Mode: Mode(m.IntN(140)), Generation: uint16(m.IntN(2)), TTL: uint32(m.number()), Set: m.bytes(), UserKey: m.bytes(),
		DropUserKey: m.flag(), IfVersion: oneOf(m, nil, new(m.Uint64N(2))), Filter: m.bytes(), Ops: []byte(oneOf(m, "", writeOp)),
	}
	change := feed.Change{Kind: feed.Put, Key: m.bytes()}
	return []Write{
		&o,
		&Put{Key: m.bytes(), Value: m.bytes()},
		&Add{Key: m.bytes(), Delta: m.number(), KeepExpire: m.flag()},
		&Mutate{HashKey: m.bytes(), If: m.condition(), Mutations: some(m, m.mutation)},
		&Txn{HashKey: m.bytes(), If: some(m, m.condition), Then: some(m, m.mutation), Else: some(m, m.mutation)},
		&Update{Once: Once{UntilMS: m.Uint64N(2)}, Steps: some(m, m.step)},
		&TxnStep{Do: TxnAction(m.IntN(12)), Key: oneOf(m, o.Key, m.bytes()), ID: m.Uint64(), Write: o, Digests: m.bytes()},
		&Drop{Slots: m.slots(), Set: m.bytes()},
		&Wipe{Slots: m.slots(), WipeRule: WipeRule{What: WhatToWipe(m.IntN(5)), Name: m.bytes(), Spare: m.bytes()}},
		&Index{Slots: m.slots(), Do: IndexStep(m.IntN(5)), Def: bins.Index{Set: string(m.bytes()), Bin: "b", Type: bins.ParticleString}, From: m.bytes(), To: m.bytes()},
		&Duplicate{Sender: Sender(m.IntN(3)), Table: m.Uint64N(2), Slots: m.slots(), Page: change.AppendTo(nil, 1), Copied: Copied{From: m.bytes(), To: m.bytes(), Known: 1}},
	}
}

// Leaders ask Valid, and replicas decode. A write that passes the one and not the other stops its shard.
func TestEveryValidWriteDecodes(t *testing.T) {
	m, valid := maker{rand.New(rand.NewPCG(4, 4))}, map[int]int{}
	var d Decoder // the same for all: nothing may be left of one write in the next
	for range 2000 {
		for kind, w := range m.writes() {
			if !w.Valid() {
				continue
			}
			valid[kind]++
			b := w.AppendTo(nil)
			if got, err := d.Decode(b); err != nil || Check(b) != nil || w.Size() != len(b) || !bytes.Equal(got.AppendTo(nil), b) {
				t.Fatalf("%+v became %+v: %v", w, got, err)
			}
			b[m.IntN(min(len(b), 60))] ^= 1 << m.IntN(8)
			if got, err := d.Decode(b); err == nil && (!got.Valid() || !bytes.Equal(got.AppendTo(nil), b)) {
				t.Fatalf("%x is a second form of %+v", b, got)
			}
		}
	}
	for kind, w := range m.writes() {
		require.Greater(t, valid[kind], 20, "%T", w)
	}
}
