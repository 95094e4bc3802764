package oxia

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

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
	for i, q := range []*wire.WriteRequest{add(3), add(1, 7), add(2, 0)} {
		require.Equal(t, want[i], c.write(q).Puts[0].GetKey())
	}
	for why, q := range map[string]*wire.WriteRequest{"fewer deltas than parts": add(1), "overflow": add(1, math.MaxUint64)} {
		require.ErrorContains(t, c.try(q), `the sequence "x" cannot go on`, why)
	}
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
