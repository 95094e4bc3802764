package reads

import (
	"bytes"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// FuzzMultiGet compares a request that is used again with the generated code.
func FuzzMultiGet(f *testing.F) {
	blob := func(s string) *base.Blob { return base.BlobOf([]byte(s)) }
	for _, m := range []*rrdb.MultiGetRequest{
		{},
		{HashKey: blob("h"), SortKeys: []*base.Blob{blob("a"), blob(""), blob("b")}, MaxKvCount: 7, MaxKvSize: -1, NoValue: true},
		{HashKey: blob("h"), StartSortkey: blob("a"), StopSortkey: blob("b"), StartInclusive: true, StopInclusive: true,
			SortKeyFilterType: rrdb.FilterType_FT_MATCH_PREFIX, SortKeyFilterPattern: blob("p"), Reverse: true},
	} {
		b := frame.AppendMessage(nil, m)
		f.Add(b)
		f.Add(bytes.Replace(b, []byte{12, 0, 1}, []byte{12, 0, 99}, 1)) // a field nobody knows
		f.Add(b[:len(b)/2])
	}
	f.Add([]byte{15, 0, 2, 12, 0, 0, 0, 3, 0}) // fewer keys than announced
	got := new(MultiGet)
	f.Fuzz(func(t *testing.T, b []byte) {
		want := rrdb.NewMultiGetRequest()
		wantErr := frame.Decode(b, want)
		err := frame.Decode(b, got)
		require.Equal(t, wantErr == nil, err == nil, "got %v, want %v", err, wantErr)
		if err == nil {
			for _, k := range got.lookup.Keys {
				got.SortKeys = append(got.SortKeys, base.BlobOf(k))
			}
			require.Equal(t, frame.AppendMessage(nil, want), frame.AppendMessage(nil, &got.MultiGetRequest), "got %v, want %v", got, want)
		}
		got.reset()
	})
}

// TestLongHashKeys: the query takes no more memory than the request, however many sort
// keys it has.
func TestLongHashKeys(t *testing.T) {
	req := &rrdb.MultiGetRequest{HashKey: base.BlobOf(make([]byte, key.MaxHashKeyLen))}
	for range 1000 {
		req.SortKeys = append(req.SortKeys, base.BlobOf([]byte("s")))
	}
	q := new(MultiGet)
	require.NoError(t, frame.Decode(frame.AppendMessage(nil, req), q))
	size := 0
	lookup := q.Query(DefaultLimits(), key.AllSlots).(*kv.Lookup)
	for _, k := range append(lookup.Keys, lookup.Prefix) {
		size += len(k)
	}
	require.Less(t, size, key.MaxHashKeyLen+2000)
}

// The decoder is written by hand. A request that lost its sort keys would ask for all records.
func TestMultiGetCutAtAnyByteIsRefused(t *testing.T) {
	whole := frame.AppendMessage(nil, &rrdb.MultiGetRequest{
		HashKey: base.BlobOf([]byte("h")), SortKeys: []*base.Blob{base.BlobOf([]byte("first")), base.BlobOf([]byte("second"))},
	})
	for n := range len(whole) {
		require.Error(t, frame.Decode(whole[:n], new(MultiGet)), "%d bytes", n)
	}
	require.NoError(t, frame.Decode(whole, new(MultiGet)))
}

func TestClaimedSortKeysTakeNoMemory(t *testing.T) {
	var q MultiGet
	thousand := append([]byte{thrift.LIST, 0, 2, thrift.STRUCT, 0, 0, 3, 0xe8}, make([]byte, 3999)...)
	require.ErrorIs(t, frame.Decode(thousand, &q), binproto.ErrSize)
	require.Zero(t, cap(q.lookup.Keys))
	require.NoError(t, frame.Decode(append(thousand, 0, thrift.STOP), &q))
	require.Len(t, q.lookup.Keys, 1000)
}
