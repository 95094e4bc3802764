package oxia

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

func TestWriteWhoseAnswerIsLostIsDoneOnce(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	c := other.dial("root")
	loseAnswer := func(then func()) {
		other.intercept.Store(new(func(send func() error) error {
			other.intercept.Store(nil)
			assert.NoError(t, send())
			then()
			return rpc.ErrConnectionLost
		}))
	}
	loseAnswer(func() {})
	require.Equal(t, "q-00000000000000000001", c.write(nextOf("q")).Puts[0].GetKey())
	loseAnswer(func() {})
	require.Equal(t, wire.Status_OK, c.write(deletes("q-00000000000000000001")).Deletes[0].Status)
	require.Empty(t, c.list(bounds{}))

	loseAnswer(func() { leader.Set(setting.DenyClients, "timeout*write") })
	err := c.try(puts("k"))
	require.Equal(t, codes.DeadlineExceeded, status.Code(err), "it is done, though its repetition was denied")
	require.Nil(t, infoOf(err))
}

func TestRefusalsAreTheSameAtEveryServer(t *testing.T) {
	leader, other := pair(t, gatetest.Options{DiskFull: true, Envs: map[string]string{setting.MaxValueSize: "1048576"}})
	for _, c := range []client{leader.dial("root"), other.dial("root")} {
		leader.Set(setting.DenyClients, "")
		require.Equal(t, codes.ResourceExhausted, status.Code(c.try(puts("k"))))
		require.ErrorContains(t, c.try(only(&wire.PutRequest{Key: "k", Value: make([]byte, 2<<20)})), setting.MaxValueSize)
		leader.Set(setting.DenyClients, "timeout*all")
		require.Equal(t, codes.PermissionDenied, status.Code(c.try(puts("k"))))
		require.Equal(t, codes.PermissionDenied, status.Code(errorOf(c.tryRead(gets("k")...))))
	}
}

func TestMetasNameTheLeaderUntilGossipDoes(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	other.SetLeader("")
	address, err := net.ResolveTCPAddr("tcp", leader.address)
	require.NoError(t, err)
	other.assigned.Store(uint32(address.Port))
	other.dial("root").write(puts("k"))
	require.Equal(t, []string{"k"}, leader.dial("root").list(bounds{}))
}

func TestFloodOfForwardedReadsLeavesRoom(t *testing.T) {
	_, other := pair(t, gatetest.Options{})
	flood, release := other.dial("root"), make(chan struct{})
	defer close(release)
	id := flood.session()
	var held atomic.Int32
	other.intercept.Store(new(func(send func() error) error {
		if held.Add(1) <= maxForwardedReads {
			<-release
		}
		return send()
	}))
	for range 3 * maxForwardedReads {
		require.NoError(t, errorOf(flood.Read(flood.ctx, &wire.ReadRequest{Shard: &flood.shard, Gets: gets("k")})))
	}
	other.Await("the flood", func() bool { return held.Load() >= maxForwardedReads })
	flood.write(puts("k"))
	require.NoError(t, flood.beat(id))
	require.Equal(t, []string{"k"}, other.dial("bob").values(gets("k")...))
	require.EqualValues(t, maxForwardedReads+3, held.Load())
}

func TestFramedCallsAreNeitherForwardedNorTrusted(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	leader.dial("root").write(puts("a", "secret"))
	h, got := frame.Header{Name: frame.RPCArionRange, AppID: gatetest.Table}, arion.NewRangeResponse()
	all := &arion.RangeRequest{Lower: key.AppendRow(nil, 0, key.RowRecord), Upper: key.RowEnd(0, key.RowRecord), Within: []string{"*"}}
	require.Equal(t, code.ObjectNotFound, code.Of(leader.pool.CallPartition(t.Context(), other.address, h, all, got)))
	require.NoError(t, other.pool.CallPartition(t.Context(), leader.listen("ada"), h, all, got))
	require.Len(t, got.Rows, 1, "a client cannot widen its part")
}

func TestPartitionIndexDoesNotChooseTheTable(t *testing.T) {
	n, c := alone(t)
	u := kv.Update{Steps: []kv.Step{putStep(&wire.PutRequest{Key: "k"})}}
	h := frame.Header{Name: frame.RPCArionUpdate, PartitionIndex: gatetest.Table << 16}
	err := n.pool.CallPartition(t.Context(), n.address, h, &arion.UpdateRequest{Update: u.AppendTo(nil)}, arion.NewUpdateResponse())
	require.Equal(t, code.ObjectNotFound, code.Of(err))
	require.Empty(t, c.list(bounds{}))
}

func TestFramedCallsThatMakeNoSense(t *testing.T) {
	n, c := alone(t)
	call := func(name string, arg, result frame.Message) code.Code {
		return code.Of(n.pool.CallPartition(t.Context(), n.address, frame.Header{Name: name, AppID: gatetest.Table}, arg, result))
	}
	records := key.AppendRow(nil, 0, key.RowRecord)
	for name, w := range map[string]kv.Write{
		"a raw row": &kv.Put{Key: key.AppendStored(nil, nil, []byte("k"))},
		"a wipe":    &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}},
		"no step":   &kv.Update{},
		"no text":   &kv.Update{Steps: []kv.Step{putStep(&wire.PutRequest{Key: "\xfe"})}},
	} {
		require.Equal(t, code.InvalidParameters, call(frame.RPCArionUpdate, &arion.UpdateRequest{Update: w.AppendTo(nil)}, arion.NewUpdateResponse()), name)
	}
	for name, q := range map[string]*arion.RangeRequest{
		"short start":          {Lower: records[1:]},
		"short end":            {Lower: records, Upper: records[1:]},
		"record as heartbeat":  {Lower: key.AppendNumbered(nil, 0, key.RowRecord, 1), Renew: true}, // it would be read without quota
		"heartbeat without id": {Lower: key.AppendRow(nil, 0, key.RowSession), Renew: true},
	} {
		require.Equal(t, code.InvalidParameters, call(frame.RPCArionRange, q, arion.NewRangeResponse()), name)
	}
	require.Empty(t, c.list(bounds{}))
}

// Arion's own client knows neither the slot of a partition nor the time of the cluster.
func TestServerCompletesFramedCalls(t *testing.T) {
	t.Parallel()
	n := serve(t, gatetest.Options{Shards: 2})
	h := frame.Header{Name: frame.RPCArionUpdate, AppID: gatetest.Table, PartitionIndex: 1}
	update := func(once kv.Once) code.Code {
		u := kv.Update{Once: once, Steps: []kv.Step{putStep(nextOf("q").Puts[0])}}
		return code.Of(n.pool.CallPartition(t.Context(), n.address, h, &arion.UpdateRequest{Update: u.AppendTo(nil)}, arion.NewUpdateResponse()))
	}
	for range 2 {
		require.Equal(t, code.OK, update(kv.Once{ID: [2]uint64{1}}))
	}
	require.Equal(t, code.Timeout, update(kv.Once{ID: [2]uint64{2}, UntilMS: 1}), "too late to tell whether it is a repetition")

	h.Name = frame.RPCArionRange
	all, got := &arion.RangeRequest{Lower: key.AppendRow(nil, 0, key.RowRecord), Upper: key.RowEnd(0, key.RowRecord), MaxRows: -1, MaxBytes: -1}, arion.NewRangeResponse()
	require.NoError(t, n.pool.CallPartition(t.Context(), n.address, h, all, got))
	require.Len(t, got.Rows, 1)
	require.Empty(t, n.dial("root").list(bounds{}), "the other partition")
}

// The leader sees only the server that forwards, so that one must name the user.
func TestServerWithoutAReplicaAuditsItsClients(t *testing.T) {
	leader, other := pair(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "writes"}})
	require.NoError(t, other.dial("ada").try(puts("a/b")))
	require.Error(t, other.dial("ada").try(puts("secret")))
	require.Error(t, other.dial("eve").try(puts("a/b")))
	require.NoError(t, errorOf(other.dial("bob").tryRead(gets("a/b")...)))
	require.Equal(t, []string{"ada put a/b: forwarded", "ada put secret: not allowed", "eve put a/b: not allowed"}, slices.Compact(other.AuditLines()))
	require.Contains(t, leader.AuditLines()[0], "put a/b: done")
}

func TestForwardedBatchIsAuditedWithItsKeys(t *testing.T) {
	_, other := pair(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "all"}})
	require.NoError(t, errorOf(other.dial("bob").tryRead(gets("a/b", "secret")...)))
	require.Equal(t, []string{"secret"}, other.Log.LastEntry().Data["more_keys"])
	require.Equal(t, []string{"bob batch_get a/b: forwarded"}, other.AuditLines())
}

// The server that forwards still has the old name in its cache, and ada has rights on that only.
func TestRightsOnAFormerNameAreNotForwarded(t *testing.T) {
	leader, empty := pair(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "all"}})
	follower := serve(t, gatetest.Options{Follows: true})
	follower.SetLeader(leader.address)
	for _, n := range []*node{empty, follower} {
		require.NoError(t, n.dial("ada").try(puts("a")))
	}
	for _, n := range []*node{leader, follower} {
		n.Change(func(c *arion.TableConfig) { c.Name = "secret" })
	}
	require.Equal(t, []string{"a"}, follower.dial("root").list(bounds{}), "a server with a replica knows the name")
	var both sync.WaitGroup // each is tried again for gate.Patience
	both.Go(func() { assert.Error(t, empty.dial("ada").try(puts("after"))) })
	both.Go(func() { assert.Error(t, errorOf(empty.dial("ada").tryRead(gets("a")...))) })
	both.Wait()
	require.Equal(t, []string{"a"}, leader.dial("root").list(bounds{}))
}

func TestRepeatedForwardIsAuditedOnce(t *testing.T) {
	_, other := pair(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "writes"}})
	lost := 0
	other.intercept.Store(new(func(send func() error) error {
		if lost++; lost <= 3 {
			return rpc.ErrConnectionLost
		}
		return send()
	}))
	c := other.dial("ada")
	require.NoError(t, c.try(puts("a")))
	require.NoError(t, c.try(puts("a")))
	require.Equal(t, []string{"ada put a: forwarded", "ada put a: forwarded"}, other.AuditLines())
}
