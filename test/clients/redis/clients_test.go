package redis

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

func TestGoRedis(t *testing.T) {
	for _, protocol := range []int{2, 3} {
		o, ctx := options(t, 2), t.Context()
		o.Protocol, o.ClientName = protocol, "test"
		c := connect(t, o)
		require.NoError(t, c.FlushDB(ctx).Err())
		require.ErrorIs(t, c.Get(ctx, "lock").Err(), goredis.Nil)
		require.True(t, c.SetNX(ctx, "lock", "me", time.Hour).Val())
		require.False(t, c.SetNX(ctx, "lock", "you", time.Hour).Val())
		require.InDelta(t, time.Hour, c.PTTL(ctx, "lock").Val(), float64(waitTimeout))

		require.NoError(t, c.Watch(ctx, func(tx *goredis.Tx) error {
			_, err := tx.TxPipelined(ctx, func(p goredis.Pipeliner) error {
				p.HSet(ctx, "user", "name", "Ada", "visits", 1)
				p.HIncrBy(ctx, "user", "visits", 2)
				p.HExpire(ctx, "user", time.Hour, "visits")
				return nil
			})
			return err
		}, "user"))
		require.Equal(t, map[string]string{"name": "Ada", "visits": "3"}, c.HGetAll(ctx, "user").Val())
		require.Contains(t, arion(t, "--table", "counters", "get", "user", "name"), "Ada")

		_, err := c.TxPipelined(ctx, func(p goredis.Pipeliner) error { return errors.Join(p.Incr(ctx, "a").Err(), p.Incr(ctx, "b").Err()) })
		require.NoError(t, err)
		require.NoError(t, c.Rename(ctx, "a", "c").Err())
		keys := slices.Collect(c.Scan(ctx, 0, "*", 1).Iterator().Vals(ctx))
		require.ElementsMatch(t, []string{"b", "c", "lock", "user"}, keys)
		require.EqualValues(t, 2, c.Command(ctx).Val()["get"].Arity)
	}
}

func TestLogins(t *testing.T) {
	o, ctx := options(t, 0), t.Context()
	o.Password = "wrong"
	require.ErrorContains(t, connect(t, o).Ping(ctx).Err(), "WRONGPASS")

	o = options(t, 0)
	o.Username, o.Password = "", ""
	require.ErrorContains(t, connect(t, o).Ping(ctx).Err(), "NOAUTH")

	arion(t, "grant", "viewer", "reader", "cache")
	o = options(t, 0)
	o.Username, o.Password = "", tokenPattern.FindString(arion(t, "token", "create", "viewer"))
	viewer := connect(t, o)
	require.Eventually(t, func() bool { return viewer.Exists(ctx, "k").Err() == nil }, waitTimeout, 50*time.Millisecond)
	require.ErrorContains(t, viewer.Set(ctx, "k", "v", 0).Err(), "NOPERM")
}

func toolFlags() []string {
	return []string{"-p", os.Getenv("REDIS_PORT"), "--tls", "--cacert", rootFile("ca.crt"), "--cert", rootFile("tls.crt"), "--key", rootFile("tls.key")}
}

func TestRedisCLI(t *testing.T) {
	cli := func(input string, args ...string) string {
		cmd := exec.Command("redis-cli", append(toolFlags(), args...)...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	require.Equal(t, "OK\nOK\n2\n", cli("FLUSHDB\nSET cli:n 1\nINCR cli:n\n", "-3"))
	require.Contains(t, cli(strings.Repeat("INCR cli:n\r\n", 1000), "--pipe"), "errors: 0, replies: 1000")
	require.Equal(t, "1002\n", cli("", "GET", "cli:n"))
	require.Equal(t, "cli:n\n", cli("", "--scan", "--pattern", "cli:*"))
}

func TestRedisBenchmark(t *testing.T) {
	out := run(t, "redis-benchmark", slices.Concat(toolFlags(), strings.Fields("-n 500 -c 10 --csv -t ping,set,get,incr,hset,mset"))...)
	require.Equal(t, 8, strings.Count(out, "\n"), out) // a heading and seven tests, and no warning
	require.Equal(t, "500", connect(t, options(t, 0)).GetDel(t.Context(), "counter:__rand_int__").Val())
}
