package oxia

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/gatetest"
)

func TestPartsHoldAtEveryServer(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	root, all := leader.dial("root"), puts("0", "a1", "a2", "secret")
	for _, p := range all.Puts {
		p.SecondaryIndexes = []*wire.SecondaryIndex{{IndexName: "x", SecondaryKey: "a"}}
	}
	root.write(all)
	foreign := root.session()
	for _, n := range []*node{leader, other} {
		ada := n.dial("ada")
		require.Equal(t, []string{"a1", "a2"}, ada.list(bounds{}))
		require.Equal(t, []string{"a1", "a2"}, ada.list(bounds{start: "a", end: "b", index: new("x")}))
		require.Equal(t, []string{"a2", "", "a1"}, ada.values(gets("a2", "a3", "a1")...))
		require.Equal(t, []string{"a2"}, ada.values(&wire.GetRequest{Key: "z", ComparisonType: wire.KeyComparisonType_FLOOR, IncludeValue: true}))
		own := ada.session()
		require.NoError(t, errors.Join(ada.beat(own), ada.end(own)))
		for what, err := range map[string]error{
			"get":               errorOf(ada.tryRead(gets("secret")...)),
			"one of two gets":   errorOf(ada.tryRead(gets("a1", "secret")...)),
			"one of two puts":   ada.try(puts("a3", "secret")),
			"wide delete":       ada.try(deletesRange("a", "z")),
			"foreign heartbeat": ada.beat(foreign),
			"foreign session":   ada.end(foreign),
			"put of a reader":   n.dial("bob").try(puts("a3")),
		} {
			require.Equal(t, codes.PermissionDenied, status.Code(err), what)
		}
		require.Equal(t, []string{"a1", "a2"}, keysOf(receive(t, ada.subscribe(new(int64(-1))))))
	}
}

func TestOutsidersLearnNothing(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	for _, n := range []*node{leader, other} {
		eve := n.dial("eve")
		hidden := eve.try(puts("k"))
		require.NotContains(t, infoOf(hidden).GetMetadata(), "leader")
		eve.shard = int64(shardOf(7, 0))
		require.EqualError(t, eve.try(puts("k")), hidden.Error(), "as of a table that does not exist")
		require.Equal(t, codes.PermissionDenied, status.Code(errorOf(drain(eve.GetShardAssignments(eve.ctx, &wire.ShardAssignmentsRequest{Namespace: "t"})))))
		require.Equal(t, codes.PermissionDenied, status.Code(errorOf(drain(n.dial("eve").GetSequenceUpdates(eve.ctx, &wire.GetSequenceUpdatesRequest{Key: "q"})))))
	}
	require.Equal(t, codes.Unauthenticated, status.Code(leader.dial("").try(puts("k"))))
	root := leader.dial("root")
	root.ctx = metadata.AppendToOutgoingContext(root.ctx, "authorization", "Bearer wrong")
	require.Equal(t, codes.Unauthenticated, status.Code(root.try(puts("k"))), "the header counts more than the certificate")
	leader.Rules.Store(nil)
	require.Equal(t, notInitialized, infoOf(root.try(puts("k"))).GetReason())
}

func TestRevocationEndsASubscription(t *testing.T) {
	n, c := alone(t)
	s := n.dial("bob").subscribe(nil)
	n.Rules.Store(&acl.Rules{})
	c.write(puts("k"))
	_, err := s.Recv()
	if err == nil { // from a read that was admitted before the revocation
		c.write(puts("later"))
		_, err = s.Recv()
	}
	require.Equal(t, codes.PermissionDenied, status.Code(err))
}

func TestStrangerMayNotSendMuch(t *testing.T) {
	for _, proves := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := &conn{known: make(chan struct{}), closed: make(chan struct{}), account: newMemory(1 << 20).open(nil)}
			c.Conn, _ = net.Pipe()
			require.NoError(t, c.count(strangerBytes))
			if proves { // by a header that came with these bytes
				time.AfterFunc(time.Second, c.recognize)
				require.NoError(t, errors.Join(c.count(1), c.count(1<<30)))
			} else {
				require.ErrorIs(t, c.count(1), secrets.ErrUnproven)
				<-c.closed
			}
		})
	}
}

func (n *node) changeRules(steps ...acl.Change) {
	next, err := n.Rules.Load().With(acl.Change{Do: acl.DoAll, Steps: steps})
	require.NoError(n.t, err)
	n.Rules.Store(next)
}

func (n *node) limit(user string, q acl.QuotaChange) {
	n.changeRules(acl.Change{Do: acl.DoCreateRole, Role: "few", Quota: q}, acl.Change{Do: acl.DoGrant, User: user, Role: "few", Tables: "*"})
}

func TestTokenHoldsForItsCallOnly(t *testing.T) {
	n, root := alone(t)
	n.changeRules(acl.Change{Do: acl.DoAddToken, User: "ada", Hash: secrets.HashToken("arion_1")},
		acl.Change{Do: acl.DoGrant, User: acl.Anonymous, Role: "reader", Tables: "t"})
	nobody := n.dial("")
	ada := nobody
	ada.ctx = metadata.AppendToOutgoingContext(ada.ctx, "authorization", "Bearer arion_1")
	ada.write(puts("a"))
	require.Equal(t, codes.Unauthenticated, status.Code(nobody.try(puts("a"))), "a proxy may share the connection")
	require.Equal(t, []string{"a"}, nobody.list(bounds{}))

	s := ada.subscribe(nil)
	n.changeRules(acl.Change{Do: acl.DoDropTokens, User: "ada"})
	root.write(puts("b"))
	require.Equal(t, unavailable, infoOf(errorOf(drain(s, nil))).GetReason(), "the client is to come back with its next token")
}

func TestClosedConnectionMakesRoomInTheQuota(t *testing.T) {
	n, first := alone(t)
	n.limit("ada", acl.QuotaChange{Connections: new(uint32(1))})
	cc, second := n.connect("ada"), n.dial("ada")
	first.OxiaClientClient = wire.NewOxiaClientClient(cc)
	first.write(puts("a"))
	require.Equal(t, codes.ResourceExhausted, status.Code(second.try(puts("a"))))
	require.NoError(t, cc.Close())
	n.Await("the slot", func() bool { return n.Guard.Connections("ada") == 0 })
	second.write(puts("a"))
}

func TestUsedUpQuotaEndsNoSession(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	leader.dial("root").write(only(&wire.PutRequest{Key: "a", Value: make([]byte, 5_000)}))
	id := leader.dial("ada").session()
	leader.limit("ada", acl.QuotaChange{Bytes: new(uint32(1))})
	other.dial("ada").values(gets("a")...)
	require.False(t, leader.Guard.Meter(gatetest.User("ada")).Take(false, 0, time.Now()), "the leader counts a forwarded answer")
	for _, n := range []*node{leader, other} {
		require.NoError(t, n.dial("ada").beat(id))
	}
}
