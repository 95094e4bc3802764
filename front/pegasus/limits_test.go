package pegasus

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// The numbers are those of Pegasus, on which its clients' paging relies.
func TestRequestsCanOnlyLowerTheLimits(t *testing.T) {
	for asked, want := range map[int32]struct{ rows, bytes, batch int }{
		-1: {3000, 31457280, 1000}, 0: {3000, 31457280, 1000}, 1: {1, 1, 1},
		1001: {1001, 1001, 1000}, 3001: {3000, 3001, 1000}, math.MaxInt32: {3000, 31457280, 1000},
	} {
		m := reads.MultiGet{MultiGetRequest: rrdb.MultiGetRequest{HashKey: bytesOf("h"), MaxKvCount: asked, MaxKvSize: asked}}
		r := m.Query(reads.DefaultLimits(), key.AllSlots).(*kv.Range)
		require.Equal(t, []int{want.rows, want.bytes, 3000}, []int{r.MaxRows, r.MaxBytes, r.MaxExamined}, asked)

		q, err := reads.GetScannerQuery(&rrdb.GetScannerRequest{BatchSize: asked}, reads.DefaultLimits(), key.AllSlots)
		require.NoError(t, err)
		require.Equal(t, []int{want.batch, 1000}, []int{q.(*kv.Range).MaxRows, q.(*kv.Range).MaxExamined}, asked)
	}
}

func TestLongestHashKeyWorksInEveryCall(t *testing.T) {
	_, p := alone(t)
	longest := strings.Repeat("\xff", 65534)
	p.put(longest, "1", "v")
	p.call(frame.RPCMultiPut, &rrdb.MultiPutRequest{HashKey: bytesOf(longest), Kvs: []*rrdb.KeyValue{{Key: bytesOf("2"), Value: bytesOf("w")}}}, nil)
	require.Equal(t, "w", p.get(longest, "2"))
	sortKeys, _ := p.multiGet(&rrdb.MultiGetRequest{HashKey: bytesOf(longest)})
	require.Equal(t, []string{"1", "2"}, sortKeys)

	count, batch, confined := rrdb.NewCountResponse(), rrdb.NewBatchGetResponse(), everything()
	p.call(frame.RPCSortkeyCount, bytesOf(longest), count)
	p.call(frame.RPCBatchGet, &rrdb.BatchGetRequest{Keys: []*rrdb.FullKey{{HashKey: bytesOf(longest), SortKey: bytesOf("1")}}}, batch)
	confined.StartKey, confined.StopKey = recordKey(longest, ""), recordKey(longest, "2")
	require.Equal(t, []int{2, 1, 2, 1}, []int{int(count.Count), len(batch.Data), len(p.scan(everything())), len(p.scan(confined))})
}

// Its length would not fit into a stored key, and name the records of another hash key.
func TestOverlongHashKeyMakesNoQuery(t *testing.T) {
	long := base.BlobOf(make([]byte, key.MaxHashKeyLen+1))
	multi := reads.MultiGet{MultiGetRequest: rrdb.MultiGetRequest{HashKey: long}}
	require.Nil(t, multi.Query(reads.DefaultLimits(), key.AllSlots))
	require.Nil(t, reads.SortKeyCountQuery(long.Data, key.AllSlots))
	batch := &rrdb.BatchGetRequest{Keys: []*rrdb.FullKey{{HashKey: bytesOf("h")}, {HashKey: long}}}
	require.Nil(t, reads.BatchGetQuery(batch, reads.DefaultLimits(), key.AllSlots))
}

func TestTableRaisesTheLimitOfMultiGet(t *testing.T) {
	s, p := alone(t)
	put := &rrdb.MultiPutRequest{HashKey: bytesOf("h")}
	var named []*base.Blob
	for i := range 3500 {
		named = append(named, bytesOf(fmt.Sprint(i)))
		put.Kvs = append(put.Kvs, &rrdb.KeyValue{Key: named[i], Value: bytesOf("v")})
	}
	require.Equal(t, code.OK, p.call(frame.RPCMultiPut, put, nil))
	expect := func(asked int32, rows int, status code.Status) {
		t.Helper()
		for _, sortKeys := range [][]*base.Blob{nil, named} {
			got, said := p.multiGet(&rrdb.MultiGetRequest{HashKey: put.HashKey, SortKeys: sortKeys, MaxKvCount: asked})
			require.Equal(t, []any{rows, status}, []any{len(got), said})
		}
	}
	expect(-1, 3000, code.StatusIncomplete)
	s.Set(setting.MultiGetRows, "3200")
	expect(-1, 3200, code.StatusIncomplete)
	s.Set(setting.MultiGetRows, "1000000")
	expect(-1, 3500, code.StatusOK)
	expect(3100, 3100, code.StatusIncomplete)
}
