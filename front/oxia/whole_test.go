package oxia

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/auth"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/gatetest"
)

// The server routes Python's keys to the shard whose range other clients find their hash in.
func TestServerRoutesAsClientsDo(t *testing.T) {
	hashes := map[string]uint32{"": 953390274, "foo": 125730186, "bar": 2687685474, "my-key": 4081679149, "/users/alice": 2235061008}
	for _, count := range []int32{1, 4, 64} {
		var p parts
		for i := range count {
			p = append(p, &reader{shard: shardOf(3, i)})
		}
		var end uint64
		told := assignment{table: 3, partitions: count, servers: make([]servers, count)}
		for _, a := range told.message("n").Namespaces["n"].Assignments {
			r := a.GetInt32HashRange()
			require.EqualValues(t, end, r.MinHashInclusive)
			end = uint64(r.MaxHashInclusive) + 1
			for k, h := range hashes {
				require.Equal(t, r.MinHashInclusive <= h && h <= r.MaxHashInclusive, int64(p.of(k).shard) == a.Shard, "%q of %d", k, count)
			}
		}
		require.EqualValues(t, 1<<32, end)
	}
}

func TestWatermarkWaitsForTheSlowestShard(t *testing.T) {
	w := watermark{offset: 5 * wholeStep, sentMS: make([]uint64, 2)}
	w.advance(0, 9000)
	require.EqualValues(t, 5*wholeStep+1, w.next())
	w.advance(1, 70)
	require.EqualValues(t, 70*wholeStep, w.next())
	w.advance(1, 60)
	require.EqualValues(t, 70*wholeStep+1, w.next())
}

// An answer from the other shards alone would pass for "not found", or name the wrong neighbour.
func TestWholeNamespaceFailsIfAnyShardDoes(t *testing.T) {
	_, other := pair(t, gatetest.Options{Shards: 2})
	c := other.dial("root").at(wholePartition)
	c.write(puts("foo", "bar"))
	id := c.session()
	for name, call := range map[string]func() error{
		"get": func() error { return errorOf(c.tryRead(gets("absent")...)) },
		"higher": func() error {
			return errorOf(c.tryRead(&wire.GetRequest{ComparisonType: wire.KeyComparisonType_HIGHER}))
		},
		"list":      func() error { return errorOf(drain(c.List(c.ctx, &wire.ListRequest{Shard: &c.shard}))) },
		"put":       func() error { return c.try(puts("foo", "bar")) },
		"delete":    func() error { return c.try(deletes("absent")) },
		"range":     func() error { return c.try(deletesRange("x", "y")) },
		"heartbeat": func() error { return c.beat(id) },
	} {
		for failing := range int32(2) {
			var hops atomic.Int32
			other.intercept.Store(new(func(send func() error) error {
				if hops.Add(1)-1 == failing {
					return kv.ErrDenied
				}
				return send()
			}))
			require.Equal(t, codes.PermissionDenied, status.Code(call()), "%s, hop %d", name, failing)
		}
	}
}

// The offset of a merged stream is a time, and the clocks of the shards differ. A batch counts as
// seen only if it is older than that time by more than the overlap.
func TestResumedStreamRepeatsTheOverlap(t *testing.T) {
	n, c := alone(t)
	s := c.subscribe(nil)
	c.write(puts("k"))
	b := receive(t, s)
	p, err := n.service.parts(context.WithValue(t.Context(), asker{}, auth.Server), shardOf(gatetest.Table, wholePartition))
	require.NoError(t, err)
	edgeMS := int64(b.Timestamp) + overlap.Milliseconds()
	for name, tc := range map[string]struct{ offset, after int64 }{
		"from the beginning":         {-1, 0},
		"last offset of the overlap": {(edgeMS+1)*wholeStep - 1, 0},
		"first offset beyond it":     {(edgeMS + 1) * wholeStep, b.Offset},
	} {
		after, err := p.positions(&tc.offset)
		require.NoError(t, err, name)
		require.Equal(t, []uint64{uint64(tc.after)}, after, name)
	}
}
