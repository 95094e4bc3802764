package kv_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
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
		require.Equal(t, kv.Space{ValueBytes: c.bytes, Frees: c.frees}, c.write.Space(), "case %d", i)
	}
}

func TestAnUpdateOfOnlyTheExpiryFreesSpace(t *testing.T) {
	for text, frees := range map[string]bool{
		"set $expires = now() + 1h": true, "set $expires = min($expires, time(at) + 7d)": true, "remove $expires": true,
		"set n = 1": false, "set $expires = now() + 1h, n = 1": false,
	} {
		u, err := expr.ParseUpdate(text)
		require.NoError(t, err)
		patch := []kv.Mutation{{Kind: kv.KindPatch, Value: u.Encoded()}}
		for _, w := range []kv.Write{
			&kv.Txn{Then: patch}, &kv.Batch{Update: u.Encoded()}, &kv.KeyStep{Parts: []kv.Part{{Do: patch}}},
		} {
			require.Equal(t, frees, w.Space().Frees, "%s in a %T", text, w)
		}
	}
}

func TestPlaces(t *testing.T) {
	h := []byte("h")
	stored, slot := key.AppendStored(nil, h, []byte("s")), int(key.SlotOf(key.Hash(h, nil)))
	digest, all := []byte("..h"), kv.Span{Lower: []byte{0, 7}, Upper: key.StoredEnd}
	const none = -1
	for i, c := range []struct {
		op      kv.Operation
		scope   kv.Scope
		hashKey string
		slot    int
	}{
		{&kv.Put{Key: stored}, kv.OneHashKey, "h", slot},
		{&kv.Remove{Key: stored}, kv.OneHashKey, "h", slot},
		{&kv.Add{Key: stored}, kv.OneHashKey, "h", slot},
		{&kv.Mutate{HashKey: h}, kv.OneHashKey, "h", slot},
		{&kv.Mutate{}, kv.OneHashKey, "", none},
		{&kv.Txn{HashKey: h}, kv.OneHashKey, "h", slot},
		{&kv.Edit{HashKey: h}, kv.OneHashKey, "h", slot},
		{&kv.Wipe{Slots: key.Slots{From: 7, To: 9}}, kv.ByRule, "", 7},
		{&kv.Drop{}, kv.ByRule, "", none},
		{&kv.Operate{Key: digest}, kv.OneDigest, "h", none},
		{&kv.TxnStep{Key: digest}, kv.OneDigest, "h", none},
		{&kv.Update{}, kv.AnyKeys, "", none},
		{&kv.Index{}, kv.AnyKeys, "", none},
		{&kv.Duplicate{}, kv.AnyKeys, "", none},
		{&kv.Lookup{Prefix: stored}, kv.AnyKeys, "", slot},
		{&kv.Lookup{Keys: [][]byte{stored, stored}}, kv.AnyKeys, "", slot},
		{&kv.Lookup{Keys: [][]byte{stored, digest}}, kv.AnyKeys, "", none},
		{&kv.Range{Span: all}, kv.AnyKeys, "", 7},
		{&kv.Range{Span: all, Reverse: true}, kv.AnyKeys, "", none},
		{&kv.Inspect{Want: kv.Want{HashKey: h}}, kv.OneHashKey, "h", slot},
		{&kv.TxnGet{Key: digest}, kv.OneDigest, "h", none},
		{&kv.Find{}, kv.AnyKeys, "", none},
		{kv.Resume(1), kv.AnyKeys, "", none},
	} {
		p, got := c.op.Place(), none
		if s, ok := p.Slot(); ok {
			got = int(s)
		}
		require.Equal(t, []any{c.scope, c.hashKey, c.slot}, []any{p.Scope, string(p.HashKey), got}, "case %d", i)
	}
}
