package pegasus

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/test/gatetest"
)

// 00 00 is also the key of a record, which lies in the first partition.
func TestScanBehindTheLeastKey(t *testing.T) {
	s, p := alone(t)
	for _, hashKey := range []string{"", "a", "abc"} {
		p.put(hashKey, "", "v")
	}
	q := everything()
	p.AppID, q.StartInclusive = s.double(), false
	require.Equal(t, []string{"a/"}, p.scan(q))
	p.PartitionIndex = 1
	require.Equal(t, []string{"abc/"}, p.scan(q))
}

// Arion's client scans a shard with one context, however many partitions it holds.
func TestOnwardScanEndsWithTheShardOrWhereItIsTold(t *testing.T) {
	t.Parallel()
	s := serve(t, "here", gatetest.Options{Shards: 2})
	s.Change(func(c *arion.TableConfig) {
		c.PartitionCount, c.Routes = 4, append(c.Routes, &arion.TableRoute{ID: 9, PartitionCount: 4})
	})
	p := s.dial("")
	for partition, hashKey := range []string{"a", "hkey3", "1", "abc"} { // by slots the partitions are 0, 2, 1, 3
		p.AppID, p.PartitionIndex = 9, int32(partition)
		require.Equal(t, code.OK, p.put(hashKey, "", hashKey))
	}
	for _, tc := range []struct {
		partition, asked, end int32
		want                  []string
	}{
		{0, math.MaxInt32, 0x8000, []string{"a", "1"}},
		{0, 0x4000, 0x4000, []string{"a"}},
		{2, 0x10000, 0x8000, []string{"1"}},
		{1, 0x10000, 0x10000, []string{"hkey3", "abc"}},
		{1, -1, 1, nil},
	} {
		q, got := everything(), rrdb.NewScanResponse()
		p.PartitionIndex, q.EndSlot, q.BatchSize = tc.partition, &tc.asked, 0
		var raw payload
		require.Equal(t, code.OK, p.call(frame.RPCArionScan, q, &raw), tc)
		require.NoError(t, frame.Decode(raw, got))
		var values []string
		for _, r := range got.Kvs {
			values = append(values, string(r.Value.Bytes()))
		}
		require.Equal(t, tc.want, values, tc)
		field := []byte{thrift.I32, 0, 100}
		require.Contains(t, string(raw), string(binary.BigEndian.AppendUint32(field, uint32(tc.end))), tc)

		p.call(frame.RPCGetScanner, q, &raw)
		require.NoError(t, frame.Decode(raw, got))
		require.Len(t, got.Kvs, 1)
		require.NotContains(t, string(raw), string(field), "clients of Pegasus do not know it")
	}
}

func TestFullScanBetweenAnyTwoKeys(t *testing.T) {
	_, p := alone(t)
	p.fill("a", "ba", "")
	all, random := p.scan(everything()), rand.New(rand.NewPCG(3, 3))
	encode := func(i int) *base.Blob {
		hashKey, sortKey, _ := strings.Cut(all[i], "/")
		return recordKey(hashKey, sortKey)
	}
	for range 100 {
		start, stop, s := random.IntN(len(all)/2), random.IntN(len(all)), selectAny(random)
		var want []string
		for i, k := range all {
			if hashKey, _, _ := strings.Cut(k, "/"); (i > start || i == start && s.withStart) && (i < stop || i == stop && s.withStop) && s.passes(hashKey) {
				want = append(want, k)
			}
		}
		q := &rrdb.GetScannerRequest{
			StartKey: encode(start), StopKey: encode(stop), StartInclusive: s.withStart, StopInclusive: s.withStop, FullScan: new(true),
			HashKeyFilterType: s.filter, HashKeyFilterPattern: bytesOf(s.pattern), BatchSize: 7,
		}
		require.Equal(t, want, p.scan(q), q)
	}
}

func TestOnlyArionsScanHasLongBatches(t *testing.T) {
	t.Parallel()
	batch := func(p *peer, call string, size int32) int {
		q, got := everything(), rrdb.NewScanResponse()
		q.EndSlot, q.BatchSize = new(int32(math.MaxInt32)), size
		require.Equal(t, code.OK, p.call(call, q, got))
		return len(got.Kvs)
	}
	fill := func(records, valueBytes int) *peer {
		p := serve(t, "here", gatetest.Options{}).dial("")
		put := &rrdb.MultiPutRequest{HashKey: bytesOf("h")}
		for i := range records {
			put.Kvs = append(put.Kvs, &rrdb.KeyValue{Key: bytesOf(strconv.Itoa(10_000 + i)), Value: base.BlobOf(make([]byte, valueBytes))})
		}
		require.Equal(t, code.OK, p.call(frame.RPCMultiPut, put, nil))
		return p
	}
	small := fill(9000, 1)
	require.Equal(t, 1000, batch(small, frame.RPCGetScanner, 4000))
	require.Equal(t, 1000, batch(small, frame.RPCArionScan, 0))
	require.Equal(t, 4000, batch(small, frame.RPCArionScan, 4000))
	require.Equal(t, 8000, batch(small, frame.RPCArionScan, 9000))

	large := fill(600, 1016) // 1 KB with the key
	require.Equal(t, 600, batch(large, frame.RPCArionScan, 1000))
	require.Equal(t, 512, batch(large, frame.RPCArionScan, 4000))
}
