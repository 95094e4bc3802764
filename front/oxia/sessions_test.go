package oxia

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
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

func TestSessionsBelongToTheirTerm(t *testing.T) {
	x, shard, later := &sessions{}, shardOf(1, 0), time.Now().Add(time.Hour)
	first := gate.Led{Table: 1, Term: 4}
	require.Equal(t, []shardID{shard}, x.follow([]gate.Led{first}))
	x.led[shard].loaded = true
	for id := range int64(10 * maxClosed) {
		x.renew(shard, id, time.Minute)
	}
	require.Empty(t, x.follow([]gate.Led{first}))
	require.Len(t, x.silent(later)[first], 10*maxClosed)
	require.Equal(t, []shardID{shard}, x.follow([]gate.Led{{Table: 1, Term: 6}}), "they are loaded anew")
	require.Empty(t, x.silent(later))
}

func TestRequestsAreNoted(t *testing.T) {
	x, later := &sessions{}, time.Now().Add(time.Hour)
	x.follow([]gate.Led{{Table: 1}})
	done := func(s kv.Step, out kv.StepOutcome) {
		x.note(&shardRequest{request: gate.Request{Op: load.Put, Table: 1}, write: kv.Update{Steps: []kv.Step{s}}, out: kv.Outcome{Steps: []kv.StepOutcome{out}}})
	}
	heartbeat := func() kv.Status {
		c := &shardRequest{request: gate.Request{Op: load.Get, Table: 1}, renew: true, timeout: time.Minute, key: key.AppendNumbered(nil, 0, key.RowSession, 7)}
		x.note(c)
		return c.status
	}
	done(kv.Step{Act: kv.ActOpenSession, Timeout: 60_000}, kv.StepOutcome{Session: 7})
	require.Equal(t, kv.OK, heartbeat())
	done(kv.Step{Act: kv.ActCloseSession, Session: 7}, kv.StepOutcome{Key: ordered("more")})
	require.Len(t, x.silent(later), 1, "it still owns records")
	require.Equal(t, kv.NotFound, heartbeat())
	done(kv.Step{Act: kv.ActCloseSession, Session: 7}, kv.StepOutcome{})
	require.Empty(t, x.silent(later))
}
