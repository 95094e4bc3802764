package kv

import (
	"bytes"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/object"
)

func sampleParts() []Part {
	return []Part{
		{
			HashKey: []byte("a"), If: []Condition{{Test: IfEqual, SortKey: []byte("s"), Operand: []byte("v")}},
			Do: []Mutation{{Kind: KindAdd, SortKey: []byte("n"), Delta: -3, Expire: 9}, {Kind: KindPut, SortKey: []byte("s"), Value: []byte("w")}},
		},
		{HashKey: []byte("b"), Ops: object.AppendOp(nil, object.Delete, 0, 0), Blind: true},
	}
}

func TestAKeyStepIsDecodedWholeOrNotAtAll(t *testing.T) {
	s := &KeyStep{
		Do: KeyCommit, ID: 1, Home: 2, Deadline: 3, HoldSec: 4, MaxValue: 5, MaxResults: 6, Holds: true, Pipeline: true, Metered: true,
		Parts: sampleParts(), Places: []uint16{7, 0},
		Locked: [][]byte{[]byte("c")}, Receipt: make([]byte, DigestLen), Fingerprint: 8, Verdict: new(Verdict).AppendTo(nil), Monitors: MonitorName(9, 10),
	}
	encoded := s.AppendTo(nil)
	require.Len(t, encoded, s.Size())
	decoded, err := new(Decoder).Decode(encoded)
	require.NoError(t, err)
	require.Equal(t, encoded, decoded.AppendTo(nil))
	require.True(t, decoded.(*KeyStep).Metered)
	require.Equal(t, s.Parts[0].Do, decoded.(*KeyStep).Parts[0].Do)
	for n := range encoded {
		require.ErrorIs(t, Check(encoded[:n]), ErrMalformed)
	}
	require.ErrorIs(t, Check(append(encoded, 0)), ErrMalformed)

	s.Holds, s.Lazy = false, true
	decoded, err = new(Decoder).Decode(s.AppendTo(nil))
	require.NoError(t, err)
	require.False(t, decoded.(*KeyStep).Holds)
	require.True(t, decoded.(*KeyStep).Lazy)
}

func TestWritesOfLevel8AreDecoded(t *testing.T) {
	k, keeping := []byte("a"), []Mutation{{Kind: KindPut, KeepExpiry: true}}
	for _, w := range []Write{
		&Txn{HashKey: k, Lazy: true, Else: []Mutation{{Kind: KindAdd, Delta: 1}}}, &Txn{HashKey: k, Then: keeping},
		&KeyStep{Do: KeyLock, ID: 1, Parts: []Part{{HashKey: k, Do: keeping}}, Places: []uint16{0}}, &Add{Key: make([]byte, 4), KeepPermanent: true},
	} {
		decoded, err := new(Decoder).Decode(w.AppendTo(nil))
		require.NoError(t, err)
		require.Equal(t, w.AppendTo(nil), decoded.AppendTo(nil))
	}
	require.False(t, (&Mutate{HashKey: k, Mutations: keeping}).Valid())
}

func TestCheckNamesTheDefectOfATransaction(t *testing.T) {
	many := make([]Part, MaxTransactionKeys+1)
	for i := range many {
		many[i].HashKey = []byte(strconv.Itoa(i))
	}
	require.NoError(t, (&Transaction{Parts: many, Pipeline: true}).Check())
	require.NoError(t, (&Transaction{Parts: sampleParts()}).Check())
	put := []Mutation{{Kind: KindPut, Value: bytes.Repeat([]byte("v"), MaxTransactionBytes)}}
	for text, parts := range map[string][]Part{
		"is empty":             nil,
		"101 hash keys":        many,
		"more than one part":   {many[0], many[0]},
		"must not be empty":    {{Do: put}},
		"bytes, and the limit": {{HashKey: []byte("a"), Do: put}},
		"mixes object":         {{HashKey: []byte("a"), Do: put, Ops: sampleParts()[1].Ops}},
		"malformed condition":  {{HashKey: []byte("a"), If: []Condition{{Test: IfVersion}}}},
		"malformed operation":  {{Ops: []byte{0}}},
	} {
		require.ErrorContains(t, (&Transaction{Parts: parts}).Check(), text)
	}
}
