package oxia

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// loseAnswer drops the reply to the next call that the node forwards, and calls then.
func (n *node) loseAnswer(then func()) {
	n.intercept.Store(new(func(send func() error) error {
		n.intercept.Store(nil)
		assert.NoError(n.t, send())
		then()
		return rpc.ErrConnectionLost
	}))
}

func TestWriteWhoseAnswerIsLostIsDoneOnce(t *testing.T) {
	_, other := pair(t, gatetest.Options{})
	c := other.dial("root")
	other.loseAnswer(func() {})
	require.Equal(t, "q-00000000000000000001", c.write(nextOf("q")).Puts[0].GetKey())
	other.loseAnswer(func() {})
	require.Equal(t, wire.Status_OK, c.write(deletes("q-00000000000000000001")).Deletes[0].Status)
	require.Empty(t, c.list(bounds{}))
}

func TestLostAnswerStaysUnknownIfTheRetryIsDenied(t *testing.T) {
	skip.IfShort(t) // waits for route.InDoubtTimeout
	leader, other := pair(t, gatetest.Options{})
	c := other.dial("root")
	other.loseAnswer(func() { leader.Set(setting.DenyClients, "timeout*write") })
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

func TestForwardedRequestsAreAuditedInTheClientsName(t *testing.T) {
	leader, other := pair(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "writes"}})
	require.NoError(t, other.dial("ada").try(puts("a/b")))
	require.Error(t, other.dial("ada").try(puts("secret")))
	require.Error(t, other.dial("eve").try(puts("a/b")))
	require.NoError(t, errorOf(other.dial("bob").tryRead(gets("a/b")...)))
	require.Equal(t, []string{"ada put a/b: done", "ada put secret: not allowed"}, leader.AuditLines())
	require.Equal(t, []string{"eve put a/b: not allowed"}, other.AuditLines())
}

func TestForwardedBatchIsAuditedWithItsKeys(t *testing.T) {
	leader, other := pair(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "all"}})
	c, x := other.dial("bob"), leader.service.sessions
	leader.Await("the leader's own read of its sessions, which is audited too", func() bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		return x.led[shardID(c.shard)] != nil && x.led[shardID(c.shard)].loaded
	})
	leader.Log.Reset()
	require.NoError(t, errorOf(c.tryRead(gets("a/b", "secret")...)))
	require.Equal(t, []string{"secret"}, leader.Log.LastEntry().Data["more_keys"])
	require.Equal(t, []string{"bob batch_get a/b: done"}, leader.AuditLines())
}

// The server that forwards still has the old name in its cache, and ada has rights on that only.
func TestRightsOnAFormerNameAreNotForwarded(t *testing.T) {
	skip.IfShort(t)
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
	var both sync.WaitGroup // each is tried again for route.RetryTimeout
	both.Go(func() { assert.Error(t, empty.dial("ada").try(puts("after"))) })
	both.Go(func() { assert.Error(t, errorOf(empty.dial("ada").tryRead(gets("a")...))) })
	both.Wait()
	require.Equal(t, []string{"a"}, leader.dial("root").list(bounds{}))
}

func TestRepeatedForwardIsAuditedOnce(t *testing.T) {
	leader, other := pair(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "writes"}})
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
	require.Equal(t, []string{"ada put a: done", "ada put a: done"}, leader.AuditLines())
	require.Empty(t, other.AuditLines())
}
