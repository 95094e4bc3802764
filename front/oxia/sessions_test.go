package oxia

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/test/gatetest"
)

func TestExpiry(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	l := &live{expiry: map[int64]time.Time{}}
	l.renew(1, at(100))
	require.Empty(t, l.expired(at(1)))
	l.renew(2, at(10))
	l.renew(3, at(10))
	require.True(t, l.renew(3, at(20)))
	require.Equal(t, []int64{2}, l.expired(at(11)))
	require.False(t, l.renew(2, at(30)), "a heartbeat is not confirmed while the session is being closed")
	require.ElementsMatch(t, []int64{2, 3}, l.expired(at(21)))
}

func TestSessionsAreProlongedOnceForEachHeartbeat(t *testing.T) {
	x, shard, now := &sessions{}, shardOf(1, 0), time.Now()
	x.follow([]inventory.Led{{Table: 1}})
	l := x.led[shard]
	l.renew(1, now)
	l.renew(2, now)
	x.prolong(time.Minute)
	l.renew(2, now.Add(time.Second))
	x.prolong(time.Minute)
	require.Empty(t, l.expired(now.Add(time.Minute)))
	require.Equal(t, []int64{1}, l.expired(now.Add(time.Minute+time.Second)))
	x.prolong(time.Minute)
	require.False(t, l.renew(1, now.Add(time.Hour)), "an expired one stays so")
}

func TestSessionsBelongToTheirTerm(t *testing.T) {
	x, shard, later := &sessions{}, shardOf(1, 0), time.Now().Add(time.Hour)
	first := inventory.Led{Table: 1, Term: 4}
	require.Equal(t, []shardID{shard}, x.follow([]inventory.Led{first}))
	x.led[shard].loaded = true
	for id := range int64(10 * maxClosed) {
		x.renew(shard, id, time.Minute)
	}
	require.Empty(t, x.follow([]inventory.Led{first}))
	require.Len(t, x.silent(later)[first], 10*maxClosed)
	require.Equal(t, []shardID{shard}, x.follow([]inventory.Led{{Table: 1, Term: 6}}), "they are loaded anew")
	require.Empty(t, x.silent(later))
}

func TestRequestsAreNoted(t *testing.T) {
	x, later := &sessions{}, time.Now().Add(time.Hour)
	x.follow([]inventory.Led{{Table: 1}})
	done := func(s kv.Step, out kv.StepOutcome) {
		x.Updated(1, 0, []kv.Step{s}, []kv.StepOutcome{out})
	}
	heartbeat := func() bool {
		return x.Renew(1, 0, key.AppendNumbered(nil, 0, key.RowSession, 7), &kv.Record{Value: binary.BigEndian.AppendUint32(nil, 60_000)})
	}
	done(kv.Step{Act: kv.ActOpenSession, Timeout: 60_000}, kv.StepOutcome{Session: 7})
	require.True(t, heartbeat())
	done(kv.Step{Act: kv.ActCloseSession, Session: 7}, kv.StepOutcome{Key: ordered("more")})
	require.Len(t, x.silent(later), 1, "it still owns records")
	require.False(t, heartbeat())
	done(kv.Step{Act: kv.ActCloseSession, Session: 7}, kv.StepOutcome{})
	require.Empty(t, x.silent(later))
}

func (c client) session() int64 {
	c.t.Helper()
	out, err := c.CreateSession(c.ctx, &wire.CreateSessionRequest{Shard: c.shard, SessionTimeoutMs: uint32(longestSession.Milliseconds())})
	require.NoError(c.t, err)
	return out.SessionId
}

func (c client) beat(id int64) error {
	return errorOf(c.KeepAlive(c.ctx, &wire.SessionHeartbeat{Shard: c.shard, SessionId: id}))
}

func (c client) end(id int64) error {
	return errorOf(c.CloseSession(c.ctx, &wire.CloseSessionRequest{Shard: c.shard, SessionId: id}))
}

func (c client) own(id int64, k string) wire.Status {
	return c.write(only(&wire.PutRequest{Key: k, SessionId: &id})).Puts[0].Status
}

func TestOneSessionInAllShards(t *testing.T) {
	_, other := pair(t, gatetest.Options{Shards: 4})
	c := other.dial("ada").at(wholePartition)
	id := c.session()
	require.Less(t, id, int64(1)<<53, "JavaScript must hold it")
	for i := range 12 {
		require.Equal(t, wire.Status_OK, c.own(id, fmt.Sprint("a", i)))
	}
	c.write(puts("a3")) // no longer the session's
	require.NoError(t, errors.Join(c.beat(id), c.end(id)))
	require.Equal(t, []string{"a3"}, c.list(bounds{}))
	require.Equal(t, wire.Status_SESSION_DOES_NOT_EXIST, c.own(id, "a"))
	for _, err := range []error{c.beat(id), c.end(id), c.end(-1)} {
		require.Equal(t, noSession, infoOf(err).GetReason())
	}
	for _, ms := range []uint32{0, 1999, 300_001} {
		err := errorOf(c.CreateSession(c.ctx, &wire.CreateSessionRequest{Shard: c.shard, SessionTimeoutMs: ms}))
		require.Equal(t, badSessionTimeout, infoOf(err).GetReason())
	}
}

func TestNewLeaderExpiresOnlyTheSilent(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	c, x := other.dial("root"), leader.service.sessions
	silent, lively := c.session(), c.session()
	c.own(silent, "silent")
	c.own(lively, "lively")
	x.follow(nil) // it knows them from the shard alone
	leader.Await("the sessions to be loaded", func() bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		return x.led[shardID(c.shard)] != nil && len(x.led[shardID(c.shard)].expiry) == 2
	})
	x.expire(inventory.Led{Table: gatetest.Table, Term: 0}, []int64{lively}) // the verdict of an earlier term
	x.renew(shardID(c.shard), silent, -time.Second)
	x.silent(time.Now())
	require.Equal(t, noSession, infoOf(c.beat(silent)).GetReason(), "too late, though it may not be closed yet")
	leader.Await("the expiry", func() bool { return c.own(silent, "silent") != wire.Status_OK })
	require.Equal(t, []string{"lively"}, c.list(bounds{}))
}

// live skips its search until the earliest deadline. The model looks at every session each time.
func TestDeadlinesAgainstModel(t *testing.T) {
	rnd, now := rand.New(rand.NewPCG(1, 2)), time.Unix(1000, 0)
	l, deadlines, expired := &live{expiry: map[int64]time.Time{}}, map[int64]time.Time{}, map[int64]bool{}
	for range 2000 {
		now = now.Add(time.Duration(rnd.IntN(10)) * time.Second)
		switch id := rnd.Int64N(4); rnd.IntN(3) {
		case 0:
			deadlines[id] = now.Add(time.Duration(2+rnd.IntN(60)) * time.Second)
			require.Equal(t, !expired[id], l.renew(id, deadlines[id]))
		case 1:
			delete(l.expiry, id)
			delete(deadlines, id)
			delete(expired, id)
		default:
			for id, at := range deadlines {
				if now.After(at) {
					expired[id] = true
				}
			}
			require.ElementsMatch(t, slices.Collect(maps.Keys(expired)), l.expired(now))
		}
	}
}

func TestMoreSessionsExpireThanOneWriteCloses(t *testing.T) {
	n, c := alone(t)
	x := n.service.sessions
	open := x.newUpdate(x.ctx, shardID(c.shard))
	open.write.Steps = slices.Repeat([]kv.Step{{Act: kv.ActOpenSession, Timeout: 300_000}}, maxClosed+2)
	require.NoError(t, x.update(x.ctx, open))
	var ids []int64
	owned := puts()
	for i, s := range open.out.Steps {
		ids, owned.Puts = append(ids, s.Session), append(owned.Puts, &wire.PutRequest{Key: fmt.Sprint(i), SessionId: &s.Session})
	}
	c.write(owned)
	x.expire(n.Inventory.Led(setting.ModelOrdered)[0], ids[1:])
	require.Equal(t, []string{"0"}, c.list(bounds{}))
}

// A heartbeat is carried out as a read. If it were refused like one, denying reads for a moment
// would end all sessions and delete the records that they own.
func TestDenialEndsNoSession(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	direct, forwarded := leader.dial("ada"), other.dial("ada")
	id := direct.session()
	for _, rule := range []string{"reconfig*read", "standby*all", "timeout*all", "timeout*read"} {
		leader.Set(setting.DenyClients, rule)
		require.NoError(t, direct.beat(id), rule)
		require.NoError(t, forwarded.beat(id), rule)
	}
	_, err := direct.tryRead(gets("a")...)
	require.Equal(t, codes.PermissionDenied, status.Code(err), "records are still denied")
}
