package aerospike

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/skip"
)

func TestTruncateThroughAFollower(t *testing.T) {
	leader, follower := pair(t)
	c := follower.dial("root")
	c.fill(10)
	c.expect(aerospike.OK, add("other", 1, 50))
	require.Equal(t, "ok", c.ask("truncate:namespace=t;set=s;lut=1500000000000000000"))
	for _, lut := range []any{"soon", -1, time.Now().Add(time.Hour).UnixNano()} {
		require.Regexp(t, "^ERROR:4:", c.ask(fmt.Sprint("truncate:namespace=t;set=s;lut=", lut)))
	}
	require.Regexp(t, "^ns=t:set=other:objects=1:[^;]*;ns=t:set=s:objects=10:[^;]*;$", leader.dial("bob").counted("sets"))

	require.Equal(t, "ok", follower.dial("ada").ask("truncate:namespace=t;set=s"))
	c.expect(aerospike.OK, add("s", 3, 1))
	require.ElementsMatch(t, []int{1, 50}, c.numbers(scan("")))
	require.Equal(t, "ok", c.ask("truncate-namespace:namespace=t"))
	require.Empty(t, c.numbers(scan("")))
}

func TestTruncateStaysWithinTheRights(t *testing.T) {
	leader, follower := pair(t)
	c := leader.dial("root")
	c.expect(aerospike.OK, add("secret", 1, 1))
	for _, try := range [][2]string{
		{"bob", "truncate:namespace=t"},
		{"ada", "truncate:namespace=t"},
		{"bob", "truncate-namespace:namespace=t"},
		{"ada", "truncate-namespace:namespace=t"},
		{"ada", "truncate-namespace:namespace=t;set=s"},
		{"ada", "truncate:namespace=t;set=secret"},
		{"ada", "truncate:namespace=t;set=s;set=secret"},
		{"eve", "truncate/other:namespace=t"},
		{"eve", "truncate/other;namespace=t"},
	} {
		follower.dial(try[0]).ask(try[1])
		c.expect(aerospike.OK, get("secret", 1), try)
	}
}

func TestTruncateGoesOnUntilEveryShardIsDone(t *testing.T) {
	skip.IfShort(t)
	leader, empty := pair(t)
	empty.Drain()
	direct, c := leader.dial("root"), empty.dial("root")
	direct.fill(20)
	require.Equal(t, "ok", c.ask("truncate:namespace=none;set=s"))
	empty.intercept(func(n int32, send func() error) error {
		if n%2 == 1 {
			return []error{kv.ErrNotLeader, kv.ErrTimeout}[n/2%2]
		}
		return send()
	})
	require.Equal(t, "ok", c.ask("truncate:namespace=t;set=s"))
	require.Empty(t, direct.numbers(scan("s")))

	direct.fill(20)
	empty.intercept(func(n int32, send func() error) error {
		if n > 1 {
			return kv.ErrNotLeader
		}
		return send()
	})
	require.Regexp(t, "^ERROR:9:", c.ask("truncate:namespace=t;set=s"), "one shard has no leader")
}

func TestTimeOfATruncationIsRoundedDown(t *testing.T) {
	const ms = 1_500_000_000_000
	now := time.UnixMilli(ms + 9)
	for ns, want := range map[int64]uint64{1: 0, 4999999: 4, 5000000: 5, 9000000: 9} {
		got, err := beforeMS(fmt.Sprint(ms*1_000_000+ns), now)
		require.NoError(t, err)
		require.Equal(t, ms+want, got, ns)
	}
	_, err := beforeMS(fmt.Sprint(ms*1_000_000+9000001), now)
	require.EqualError(t, err, "would truncate in the future")
}

func TestTruncationKeepsRecordsOfItsOwnMillisecond(t *testing.T) {
	s, c := alone(t)
	for _, command := range []string{"truncate:namespace=t;set=s;lut=", "truncate-namespace:namespace=t;lut="} {
		c.expect(aerospike.OK, add("s", 1, 1))
		records, _ := c.stream(scan("s").with(aerospike.FieldUpdated, "\x01"))
		written := time.UnixMilli(int64(records[0].Fields.Uint64(aerospike.FieldUpdated)))
		next := written.Add(time.Millisecond)
		s.Await("the next millisecond", func() bool { return time.Now().After(next) })

		require.Equal(t, "ok", c.ask(fmt.Sprint(command, next.UnixNano()-1)))
		c.expect(aerospike.OK, get("s", 1), command)
		require.Equal(t, "ok", c.ask(fmt.Sprint(command, next.UnixNano())))
		c.expect(aerospike.NotFound, get("s", 1), command)
	}
}

func TestTruncatedRecordsAreGoneForAllReaders(t *testing.T) {
	s, c := alone(t)
	s.register()
	c.fill(6)
	s.createIndex()
	require.NoError(t, s.changeRules(acl.Change{Do: acl.DoGrant, User: "fay", Role: "truncate", Tables: "t", Part: "s"}))
	require.Equal(t, "ok", s.dial("fay").ask("truncate:namespace=t;set=s"), "without the right to write")
	require.Equal(t, []uint8{2, 2, 2, 0}, results(c.stream(batch(get("s", 1), get("s", 2).in(aerospike.Txn{ID: 1}), remove("s", 3)))))
	require.Empty(t, c.numbers(between(0, 9)))
	require.Contains(t, c.counted("sets"), "set=s:objects=0:")
	require.Equal(t, 1, number(c.call(about("s", 4).calling("count"))))
	require.EqualValues(t, 1, c.call(add("s", 5, 2).flags(0, aerospike.Info2CreateOnly, 0, 0)).Generation)
	require.ElementsMatch(t, []int{1, 2}, c.numbers(between(0, 9)))
}

func TestRefusedTruncationSaysWhy(t *testing.T) {
	leader, follower := pair(t)
	all := leader.dial("root").fill(3)
	leader.Set(setting.DenyClients, "timeout*write")
	for _, s := range []*server{leader, follower} {
		require.Regexp(t, "^ERROR:10:", s.dial("root").ask("truncate-namespace:namespace=t"))
	}
	require.ElementsMatch(t, all, leader.dial("root").numbers(scan("s")))
}

// Another attempt, for a shard that had no leader, must spare what was written to the others meanwhile.
func TestTruncationIsNotRepeatedWhereItIsDone(t *testing.T) {
	_, follower := pair(t)
	follower.intercept(func(n int32, send func() error) error {
		if n == 2 {
			return kv.ErrBusy
		}
		return send()
	})
	require.Equal(t, "ok", follower.dial("root").ask("truncate:namespace=t;set=s"))
	require.EqualValues(t, 3, follower.Sent.Load(), "two shards, and one attempt in vain")
}
