package oxia

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

func (c client) sequence(name string) grpc.ServerStreamingClient[wire.GetSequenceUpdatesResponse] {
	s, err := c.GetSequenceUpdates(c.ctx, &wire.GetSequenceUpdatesRequest{Shard: c.shard, Key: name})
	require.NoError(c.t, err)
	return s
}

func TestSequenceWithSeveralParts(t *testing.T) {
	_, c := alone(t)
	add := func(deltas ...uint64) *wire.WriteRequest {
		return only(&wire.PutRequest{Key: "x", PartitionKey: new(""), SequenceKeyDelta: deltas})
	}
	want := []string{"x-00000000000000000003", "x-00000000000000000004-00000000000000000007", "x-00000000000000000006-00000000000000000007"}
	for i, q := range []*wire.WriteRequest{add(3), add(1, 7), add(2)} {
		require.Equal(t, want[i], c.write(q).Puts[0].GetKey())
	}
	require.ErrorContains(t, c.try(add(1, math.MaxUint64)), `the sequence "x" cannot continue`)
	conditional := add(1, 1)
	conditional.Puts[0].ExpectedVersionId = new(int64(-1))
	require.Equal(t, wire.Status_UNEXPECTED_VERSION_ID, c.write(conditional).Puts[0].Status)
	require.Equal(t, want, c.list(bounds{}))
}

func TestSequenceUpdatesSayOnlyWhatIsNew(t *testing.T) {
	for _, order := range []string{"hierarchical", "natural"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			c := serve(t, gatetest.Options{Envs: map[string]string{setting.KeyOrderName: order}}).dial("root")
			for _, name := range []string{"", "q", "/events/", "a//"} {
				first := c.write(nextOf(name)).Puts[0].GetKey()
				s := c.sequence(name)
				require.Equal(t, first, receive(t, s).HighestSequenceKey)
				c.write(puts(first, first+"x", name+"-1")) // none of these is a further key
				second := c.write(nextOf(name)).Puts[0].GetKey()
				require.Equal(t, name+"-00000000000000000002", receive(t, s).HighestSequenceKey)
				c.write(deletes(second))
				require.Equal(t, first, receive(t, s).HighestSequenceKey, "the number will come again")
			}
		})
	}
}

func appendUnder(partitionKey string) *wire.WriteRequest {
	return only(&wire.PutRequest{Key: "q", Value: []byte("v"), PartitionKey: &partitionKey, SequenceKeyDelta: []uint64{1}})
}

func numbered(n int) string { return fmt.Sprintf("q-%020d", n) }

func TestWholeShardHasOneSequenceOfAName(t *testing.T) {
	_, c := fourPartitions(t)
	c.at(neitherHome).write(nextOf("q")) // as a copy may leave it
	s := c.sequence("q")
	require.Equal(t, numbered(1), receive(t, s).HighestSequenceKey)
	for i, tenant := range []string{"foo", "foo", "bar", "foo"} {
		require.Equal(t, numbered(i+2), c.write(appendUnder(tenant)).Puts[0].GetKey())
		require.Equal(t, numbered(i+2), receive(t, s).HighestSequenceKey)
		require.Equal(t, []string{"v"}, c.values(gets(numbered(i+2))...))
	}
	require.Equal(t, []string{numbered(4)}, c.at(1).list(bounds{}), "others find a key under its partition key")
}

func TestUpdatesOfSeveralSequencesWithOneNameAreRefused(t *testing.T) {
	_, c := fourPartitions(t)
	unnamed := c // as the Go client asks
	unnamed.shard = 0
	c.at(0).write(nextOf("q"))
	c.at(0).write(nextOf("q"))
	early := unnamed.sequence("q")
	require.Equal(t, numbered(2), receive(t, early).HighestSequenceKey)
	c.at(1).write(nextOf("q"))
	for i, s := range []grpc.ServerStreamingClient[wire.GetSequenceUpdatesResponse]{early, unnamed.sequence("q"), c.sequence("q")} {
		require.ErrorContains(t, errorOf(s.Recv()), `"q" exists under several partition keys`, "stream %d", i)
	}
	require.Equal(t, numbered(1), receive(t, c.at(1).sequence("q")).HighestSequenceKey)
}

func TestSearchForASequenceSkipsNoNamespace(t *testing.T) {
	n, c := alone(t)
	c.write(nextOf("q"))
	unnamed := n.dial("root") // as the Go client asks
	unnamed.shard = 0
	n.unrouted.Store(true)
	require.Equal(t, codes.Unavailable, status.Code(errorOf(unnamed.sequence("q").Recv())), "the other namespace may be meant")
	n.unrouted.Store(false)
	require.Equal(t, numbered(1), receive(t, unnamed.sequence("q")).HighestSequenceKey)
}
