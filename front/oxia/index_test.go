package oxia

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/gatetest"
)

func indexedAs(k, secondary string) *wire.WriteRequest {
	return only(&wire.PutRequest{Key: k, Value: []byte(k), SecondaryIndexes: []*wire.SecondaryIndex{{IndexName: "x", SecondaryKey: secondary}}})
}

// afterNextHop runs f between the next forwarded call and its answer.
func (n *node) afterNextHop(f func()) {
	n.intercept.Store(new(func(send func() error) error {
		n.intercept.Store(nil)
		defer f()
		return send()
	}))
}

func TestRecordThatLeavesItsEntryDuringARead(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	writer, c := leader.dial("root"), other.dial("root")
	writer.write(indexedAs("job2", "waiting"))
	for how, leave := range map[string]*wire.WriteRequest{"other key": indexedAs("job1", "done"), "no index": puts("job1"), "deleted": deletes("job1")} {
		prepare := func() {
			writer.write(indexedAs("job1", "waiting"))
			other.afterNextHop(func() { assert.NoError(t, writer.try(proto.CloneOf(leave))) })
		}
		prepare()
		require.Equal(t, []string{"job2"}, c.values(&wire.GetRequest{Key: "waiting", SecondaryIndexName: new("x"), IncludeValue: true}), how)

		prepare()
		got, err := drain(c.RangeScan(c.ctx, &wire.RangeScanRequest{Shard: &c.shard, StartInclusive: "w", EndExclusive: "x", SecondaryIndexName: new("x")}))
		require.NoError(t, err)
		require.Len(t, got[0].Records, 1, how)
		require.Equal(t, "job2", got[0].Records[0].GetKey(), how)
	}
}

// A record that has left its entry is skipped silently. Damage must not be mistaken for that.
func TestDamageMetThroughAnIndexIsReported(t *testing.T) {
	damaged := kv.Record{Value: []byte{0xff}}
	require.True(t, isIn(damaged.Value, &kv.IndexKey{Index: []byte("x")}))
	_, err := response(ordered("k"), &damaged)
	require.Equal(t, codes.Internal, status.Code(err), "a record")

	_, _, err = scan[string]{bounds: bounds{index: new("x")}}.item(nil, storedRow{key: []byte{0xff}})
	require.Equal(t, codes.Internal, status.Code(err), "an entry")
}
