package gate

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

func encodedOp(code byte, valueBytes int) []byte {
	op := binary.BigEndian.AppendUint32(nil, uint32(4+1+valueBytes))
	return append(append(op, code, 4, 0, 1, 'b'), make([]byte, valueBytes)...)
}

func TestWhatAWriteStoresAndFrees(t *testing.T) {
	put := func(n int) kv.Mutation {
		return kv.Mutation{Kind: kv.KindPut, SortKey: []byte("s"), Value: make([]byte, n)}
	}
	deletes := []kv.Mutation{{Kind: kv.KindRemove}, {Kind: kv.KindRemoveRange, Value: []byte("end")}, {Kind: kv.KindExpire}, {Kind: kv.KindGet}}
	binWrites := kv.Operate{Ops: append(encodedOp(bins.OpWrite, 3), encodedOp(bins.OpAppend, 4)...)}
	for i, c := range []struct {
		write kv.Write
		bytes int
		frees bool
	}{
		{&kv.Put{Key: []byte("key"), Value: make([]byte, 5)}, 5, false},
		{&kv.Add{}, 0, false},
		{&kv.Remove{}, 0, true},
		{&kv.Wipe{}, 0, true},
		{&kv.Drop{}, 0, true},
		{&kv.Mutate{Mutations: []kv.Mutation{put(2), deletes[0], put(3)}}, 5, false},
		{&kv.Mutate{Mutations: deletes[:1]}, 0, true},
		{&kv.Txn{Then: []kv.Mutation{put(2)}, Else: []kv.Mutation{put(3), put(4)}}, 7, false},
		{&kv.Txn{Then: deletes, Else: []kv.Mutation{put(0)}}, 0, false},
		{&kv.Txn{Then: deletes}, 0, true},
		{&kv.Update{Steps: []kv.Step{{Act: kv.ActPut, Value: make([]byte, 2)}, {Act: kv.ActAppend, Value: make([]byte, 3)}}}, 5, false},
		{&kv.Update{Steps: []kv.Step{{Act: kv.ActRemove}, {Act: kv.ActOpenSession}}}, 0, false},
		{&kv.Update{Steps: []kv.Step{{Act: kv.ActRemove}, {Act: kv.ActBoundary}, {Act: kv.ActRemoveRange}, {Act: kv.ActCloseSession}}}, 0, true},
		{&binWrites, 7, false},
		{&kv.Operate{Ops: encodedOp(bins.OpCDTModify, 100)}, 0, false},
		{&kv.Operate{Mode: kv.RemoveRecord}, 0, true},
		{&kv.TxnStep{Do: kv.TxnWrite, Write: binWrites}, 7, false},
		{&kv.TxnStep{Do: kv.TxnOpen}, 0, false},
		{&kv.TxnStep{Do: kv.TxnRollBack}, 0, true},
	} {
		require.Equal(t, c.bytes, valueBytes(c.write), "case %d", i)
		require.Equal(t, c.frees, freesSpace(c.write), "case %d", i)
	}
}

func TestRequestOnBinsMayBeLargerThanItsRecord(t *testing.T) {
	bound := func(m setting.Model, limit int) int {
		return maxRequestBytes(&setting.Values{Model: m, MaxValueSize: limit}) - keyRoom
	}
	require.Equal(t, 16<<20, bound(setting.ModelBins, 1<<20))
	require.Equal(t, 1<<10, bound(setting.ModelBins, 1<<10))
	require.Equal(t, 1<<20, bound(setting.ModelRecords, 1<<20))
}
