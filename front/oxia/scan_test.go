package oxia

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/gatetest"
)

// fillPages stores records that take several pages and messages, and returns their keys in order.
func (c client) fillPages() []string {
	keys := strings.Split("abcdefgh", "")
	for _, k := range keys {
		c.write(only(&wire.PutRequest{Key: k, Value: make([]byte, pageBytes/3)}))
	}
	return keys
}

// scanUntilError returns the keys that have arrived before the stream ended; io.EOF is a good end.
func (c client) scanUntilError() ([]string, error) {
	keys := []string{}
	s, err := c.RangeScan(c.ctx, &wire.RangeScanRequest{Shard: &c.shard})
	for err == nil {
		var m *wire.RangeScanResponse
		m, err = s.Recv()
		require.LessOrEqual(c.t, proto.Size(m), pageBytes)
		for _, r := range m.GetRecords() {
			keys = append(keys, r.GetKey())
		}
	}
	return keys, err
}

// The disk fails at each read in turn. What has arrived has no holes, and is never called complete.
func TestScanThatFailsHalfway(t *testing.T) {
	t.Parallel()
	faults := new(faulty.Plan)
	root := serve(t, gatetest.Options{Faults: faults}).dial("root")
	want := root.fillPages()
	for _, c := range []client{root, root.at(wholePartition)} {
		for good := 0; ; good++ {
			undo := faults.Add(faulty.Fault{Op: faulty.Next, Skip: good, Err: errors.New("input/output error")})
			got, err := c.scanUntilError()
			if undo(); err == io.EOF {
				require.Equal(t, want, got)
				require.Greater(t, good, 1)
				break
			}
			require.Equal(t, codes.Internal, status.Code(err))
			require.Equal(t, want[:len(got)], got)
		}
	}
}

func TestScanOutlastsTheLossOfEveryPage(t *testing.T) {
	_, other := pair(t, gatetest.Options{Shards: 2})
	c := other.dial("root").at(wholePartition)
	want := c.fillPages()
	var hops atomic.Int32
	other.intercept.Store(new(func(send func() error) error {
		if err := send(); hops.Add(1)%2 == 0 {
			return err
		}
		return rpc.ErrConnectionLost
	}))
	got, err := c.scanUntilError()
	require.Equal(t, io.EOF, err)
	require.Equal(t, want, got)
	other.Await("the memory to be given back", func() bool { return other.memory.bytes.Used() == 0 && other.memory.calls.Used() == 0 })
}

func TestScanOfNothing(t *testing.T) {
	_, c := alone(t)
	got, err := drain(c.List(c.ctx, &wire.ListRequest{Shard: &c.shard}))
	require.NoError(t, err)
	require.Empty(t, got, "it has no message")

	got, err = drain(c.List(c.ctx, &wire.ListRequest{Shard: &c.shard, EndExclusive: "z", EndInclusive: true}))
	require.NoError(t, err)
	require.Len(t, got, 1)
	require.True(t, got[0].EndInclusive, "by which the client knows that it was understood")
}

func TestScanHasValuesUnlessTheyAreDeclined(t *testing.T) {
	_, c := alone(t)
	c.write(indexedAs("k", "s"))
	for _, index := range []*string{nil, new("x")} {
		for include, want := range map[*bool]string{nil: "k", new(true): "k", new(false): ""} {
			got, err := drain(c.RangeScan(c.ctx, &wire.RangeScanRequest{Shard: &c.shard, EndExclusive: "z", SecondaryIndexName: index, IncludeValues: include}))
			require.NoError(t, err)
			require.Equal(t, want, string(got[0].Records[0].Value))
			require.NotNil(t, got[0].Records[0].Version)
		}
	}
}
