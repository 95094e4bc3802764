package arion

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// ordered is a server with an ordered table of two partitions.
type ordered struct {
	*gatetest.Node
	t    *testing.T
	call func(user string, h frame.Header, arg, result frame.Message) code.Code
}

func serveOrdered(t *testing.T, o gatetest.Options) ordered {
	t.Parallel()
	o.Shards, o.Envs = 2, map[string]string{setting.ModelName: "ordered"}
	o.Rules = `{"users": {"ada": {"grants": [{"role": "writer", "tables": "t", "part": "a*"}]}}}`
	n, pool, mux := gatetest.Start(t, o), rpc.NewPool(rpc.PoolOptions{}), rpc.NewMux()
	t.Cleanup(pool.Close)
	New(n.Gate, n.Inventory, n.Inbound).Register(mux)
	port := n.Port(mux)
	return ordered{n, t, func(user string, h frame.Header, arg, result frame.Message) code.Code {
		ctx, cancel := context.WithTimeout(t.Context(), gatetest.Patience)
		defer cancel()
		return code.Of(pool.CallPartition(ctx, n.Listen(port, user), h, arg, result))
	}}
}

func (s ordered) update(partition int32, w kv.Write) code.Code {
	h := frame.Header{Name: frame.RPCArionUpdate, AppID: gatetest.Table, PartitionIndex: partition}
	return s.call("root", h, &arion.UpdateRequest{Update: w.AppendTo(nil)}, arion.NewUpdateResponse())
}

func (s ordered) read(user string, partition int32, q *arion.RangeRequest) (int, code.Code) {
	got := arion.NewRangeResponse()
	c := s.call(user, frame.Header{Name: frame.RPCArionRange, AppID: gatetest.Table, PartitionIndex: partition}, q, got)
	return len(got.Rows), c
}

func (s ordered) count(user string, partition int32, q *arion.RangeRequest) int {
	n, c := s.read(user, partition, q)
	require.Equal(s.t, code.OK, c)
	return n
}

func allRecords() *arion.RangeRequest {
	return &arion.RangeRequest{Lower: key.AppendRow(nil, 0, key.RowRecord), Upper: key.RowEnd(0, key.RowRecord), MaxRows: -1, MaxBytes: -1}
}

func orderedPut(k string) *kv.Update {
	return &kv.Update{Steps: []kv.Step{{
		Act: kv.ActPut, Key: key.AppendOrdered(nil, k), If: kv.IfWhatever, Session: kv.NoSession, Version: kv.Drawn, Modifications: kv.Drawn,
	}}}
}

func TestOrderedCallsAreNotForwarded(t *testing.T) {
	links := gatetest.NewLinks(t)
	s := serveOrdered(t, gatetest.Options{Follows: true, Peers: links})
	s.SetLeader("leader")
	require.Equal(t, code.InvalidState, s.update(0, orderedPut("a")))
	require.Zero(t, links.Sent.Load())
}

func TestClientCannotWidenItsPart(t *testing.T) {
	s, q := serveOrdered(t, gatetest.Options{}), allRecords()
	require.Equal(t, code.OK, s.update(0, orderedPut("a")))
	require.Equal(t, code.OK, s.update(0, orderedPut("secret")))
	q.Within = []string{"*"}
	require.Equal(t, 1, s.count("ada", 0, q))
}

func TestOrderedCallsThatMakeNoSense(t *testing.T) {
	s, records := serveOrdered(t, gatetest.Options{}), allRecords().Lower
	require.Equal(t, code.ObjectNotFound, s.update(gatetest.Table<<16, orderedPut("k")), "the partition does not choose the table")
	for name, w := range map[string]kv.Write{
		"a raw row": &kv.Put{Key: key.AppendStored(nil, nil, []byte("k"))},
		"a wipe":    &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}},
		"no step":   &kv.Update{},
		"no text":   orderedPut("\xfe"),
	} {
		require.Equal(t, code.InvalidParameters, s.update(0, w), name)
	}
	for name, q := range map[string]*arion.RangeRequest{
		"short start":          {Lower: records[1:]},
		"short end":            {Lower: records, Upper: records[1:]},
		"record as heartbeat":  {Lower: key.AppendNumbered(nil, 0, key.RowRecord, 1), Renew: true}, // it would be read without quota
		"heartbeat without id": {Lower: key.AppendRow(nil, 0, key.RowSession), Renew: true},
	} {
		_, c := s.read("root", 0, q)
		require.Equal(t, code.InvalidParameters, c, name)
	}
	require.Zero(t, s.count("root", 0, allRecords()))
}

// Arion's own client knows neither the slot of a partition nor the time of the cluster.
func TestServerCompletesOrderedCalls(t *testing.T) {
	s, u := serveOrdered(t, gatetest.Options{}), orderedPut("q")
	u.Steps[0].Act, u.Steps[0].Deltas, u.Once = kv.ActAppend, []uint64{1}, kv.Once{ID: [2]uint64{1}}
	for range 2 {
		require.Equal(t, code.OK, s.update(1, u))
	}
	u.Once = kv.Once{ID: [2]uint64{2}, UntilMS: 1}
	require.Equal(t, code.Timeout, s.update(1, u), "too late to tell whether it is a repetition")
	require.Equal(t, 1, s.count("root", 1, allRecords()))
	require.Zero(t, s.count("root", 0, allRecords()), "the other partition")
}

func TestEmptyLongPollIsHeldBack(t *testing.T) {
	s, q, began := serveOrdered(t, gatetest.Options{}), allRecords(), time.Now()
	q.Wait = true
	require.Zero(t, s.count("root", 0, q))
	require.GreaterOrEqual(t, time.Since(began), 500*time.Millisecond)
	require.Equal(t, code.OK, s.update(0, orderedPut("a")))
	require.Equal(t, 1, s.count("root", 0, q))
}

func TestOnlyTextIsStored(t *testing.T) {
	bad := key.AppendOrdered(nil, "a/\xfe")
	for _, s := range []kv.Step{{Key: bad}, {End: bad}, {Identity: bad}, {Indexes: []kv.IndexKey{{Key: bad}}}} {
		require.False(t, isText(&kv.Update{Steps: []kv.Step{s}}), "%+v", s)
	}
}

func TestAThrottleOnlySlowsAListing(t *testing.T) {
	skip.IfShort(t)
	s := serveOrdered(t, gatetest.Options{})
	s.Set("replica.read_throttling", "6*reject*0")
	for i := range int32(8) {
		require.Zero(t, s.count("root", i%2, allRecords()))
	}
}
