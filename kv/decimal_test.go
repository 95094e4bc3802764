package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
)

func TestLayoutsOfLevel3(t *testing.T) {
	const stored, digest = "\x00\x01\x00\x01hs", "\x00\x01hash of twenty bytes"
	const compares, removes, zeros = "\x10\x02\x00\x00\x00\x00\x00\x00\x00\x011", "\x02\x00\x00\x00\x00", "\x00\x00\x00\x00"
	const large = "\x14\x00\x80\x00\x00\x08\x00\x16" + digest
	none := []byte{}
	equal, remove := Condition{Test: IfIntEqual, SortKey: none, Operand: []byte("1")}, []Mutation{{Kind: KindRemove, SortKey: none}}
	operate := Operate{Key: []byte(digest), Mode: RemoveRecord, Ops: none}
	for encoded, w := range map[string]Write{
		"\x03" + be64(7) + zeros + "\x03" + stored:                           &Add{Key: []byte(stored), Delta: 7, KeepExpire: true},
		"\x04\x00\x00\x00\x01h" + compares + removes:                         &Mutate{HashKey: []byte("h"), If: equal, Mutations: remove},
		"\x05\x00\x00\x00\x01h\x00\x00\x00\x01" + compares + zeros + removes: &Txn{HashKey: []byte("h"), If: []Condition{equal}, Else: remove},
		large: new(operate),
		"\x13\x01" + digest + be64(0) + zeros + be64(0) + large: &TxnStep{Do: TxnWrite, Key: []byte(digest), Write: operate},
	} {
		UseDecimal(w)
		LimitRecords(w, RecordLimit(16<<20))
		require.Equal(t, encoded, string(w.AppendTo(nil)))
		require.Len(t, encoded, w.Size())
		got, err := new(Decoder).Decode([]byte(encoded))
		require.NoError(t, err)
		require.Equal(t, w, got)
	}
}

func TestWritesThatNeedNothingOfLevel3DoNotUseIt(t *testing.T) {
	mutate, operate := &Mutate{If: Condition{Test: IfEqual}}, new(Operate)
	UseDecimal(mutate)
	LimitRecords(operate, RecordLimit(bins.MaxBytes/2))
	require.False(t, mutate.If.Decimal)
	require.Zero(t, operate.MaxRecord)
}
