package system

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// redisConn is a client of Redis's protocol.
type redisConn struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

func dialRedis(t *testing.T, c *cluster.Cluster, server string) *redisConn {
	dial := c.Dial
	if zone := c.Zone(server); zone != "" {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return c.ClientHost(zone).Dial(ctx, "tcp", addr)
		}
	}
	conn, err := dial(t.Context(), c.Addr(server))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &redisConn{t, conn, bufio.NewReader(conn)}
}

// do sends commands as a pipeline, and returns their replies with blanks between all elements.
func (r *redisConn) do(commands ...string) string {
	var out []byte
	for _, command := range commands {
		words := strings.Fields(command)
		out = fmt.Appendf(out, "*%d\r\n", len(words))
		for _, word := range words {
			out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	_, err := r.conn.Write(out)
	require.NoError(r.t, err)
	var replies []string
	for left := len(commands); left > 0; left-- {
		line, err := r.in.ReadString('\n')
		require.NoError(r.t, err)
		line = strings.TrimSpace(line)
		n, _ := strconv.Atoi(line[min(1, len(line)):]) // 0 unless the line has a length
		switch {
		case line == "$-1" || line == "*-1":
			replies = append(replies, "nil")
		case strings.HasPrefix(line, "*"):
			left += n
		case strings.HasPrefix(line, "$"):
			left++
		default:
			replies = append(replies, line)
		}
	}
	return strings.Join(replies, " ")
}

func numbered(n int, format string) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprintf(format, i))
	}
	return all
}

func words(n int, format string) string { return strings.Join(numbered(n, format), " ") }

// oneServer is for the tests that move many bytes.
var oneServer = cluster.Options{Metas: 1, Replicas: 1, Log: io.Discard}

const createForRedis = "table create inbox -r 1 -e redis.database=0,changes.keep=3600,changes.old_values=true,changes.expiries=true"

// follow returns a function that waits for the next n changes.
func follow(t *testing.T, table *client.Table, o client.ChangesOptions) func(n int) []client.Change {
	changes, err := table.Changes(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, changes.Close()) })
	return func(n int) (got []client.Change) {
		for end := time.Now().Add(time.Minute); len(got) < n; {
			change, err := changes.Next()
			require.NoError(t, err)
			require.True(t, time.Now().Before(end), "%d of %d changes have come", len(got), n)
			if change.Kind != 0 {
				got = append(got, change)
			}
		}
		return got
	}
}

func TestLeaseThatIsTakenOverWithinItsLastSecondExpires(t *testing.T) {
	cluster.Virtual(t, oneServer, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createForRedis+",storage.shards=4")
		r := dialRedis(t, c, c.Replicas()[0])
		isLock := func(hashKey, _ []byte) bool { return string(hashKey) == "lock" }
		next := follow(t, c.Connect().Table("inbox"), client.ChangesOptions{Details: true, Where: isLock})
		const take = "SET lock a NX PX 100"
		ways := [][]string{{take}, {"EVAL return(redis.call('set',KEYS[1],'a','px',100)) 1 lock"}}
		for _, other := range numbered(8, "SET other%d 1") { // the lock is in the first shard or in the last
			ways = append(ways, []string{"MULTI", take, other, "EXEC"})
		}
		r.do(take)
		r.do("SET lock a PX 100")
		require.Equal(t, "put a>a", describe(&next(2)[1]), "a renewal")
		for _, commands := range ways {
			time.Sleep(130 * time.Millisecond)
			r.do(commands...)
			got := next(2)
			require.Equal(t, "expire a>, put >a", describe(&got[0])+", "+describe(&got[1]), commands)
			require.False(t, got[1].Existed)
		}
	})
}

func TestPipelinedWritesKeepTheirOldValues(t *testing.T) {
	cluster.Virtual(t, oneServer, func(t *testing.T, c *cluster.Cluster) {
		const count, size = 20, 900 << 10
		shell(t, c, createForRedis+",storage.shards=1")
		r := dialRedis(t, c, c.Replicas()[0])
		for _, write := range []string{"SET k%d ", "HSET h f%d "} {
			r.do(numbered(count, write+strings.Repeat("v", size))...)
			next := follow(t, c.Connect().Table("inbox"), client.ChangesOptions{Details: true})
			r.do(numbered(count, write+"gone")...)
			for _, change := range next(count) {
				require.Equal(t, size, len(change.OldValue), write)
			}
		}
	})
}

func TestRedisCommandsStayWithOneTable(t *testing.T) {
	skip.IfShort(t)
	cluster.Virtual(t, cluster.ThreeZones(20*time.Millisecond), func(t *testing.T, c *cluster.Cluster) {
		r := dialRedis(t, c, c.Replicas()[0])
		for database, name := range []string{"a", "b"} {
			shell(t, c, fmt.Sprintf("table create %s -e redis.database=%d,storage.shards=4", name, database))
			r.do(fmt.Sprint("SELECT ", database), "MSET "+words(40, "k%d "+name), "HSET h "+words(600, "f%d v"))
		}
		r.do("SELECT 0", "WATCH absent")
		keys, _, _ := strings.Cut(r.do("SCAN 0"), " ")
		fields, _, _ := strings.Cut(r.do("HSCAN h 0"), " ")
		for cursor, bits := range map[string]int{keys: 31, fields: 53} { // a Java int, and a number of JavaScript
			_, err := strconv.ParseUint(cursor, 10, bits)
			require.NoError(t, err)
		}
		shell(t, c, "table swap a b")
		require.Equal(t, "+OK +QUEUED nil", r.do("MULTI", "SET absent 1", "EXEC"))
		require.Contains(t, r.do("SCAN "+keys), "another table")
		require.Contains(t, r.do("HSCAN h "+fields), "another table")

		var clients sync.WaitGroup
		var ended atomic.Bool
		for _, server := range c.Replicas() {
			r := dialRedis(t, c, server)
			clients.Go(func() {
				for !ended.Load() {
					assert.Regexp(t, "^[a ]+$|^[b ]+$", r.do("MGET "+words(40, "k%d")))
					assert.Equal(t, ":1", r.do("COPY k0 "+server+" REPLACE"))
					assert.Regexp(t, "^(a a|b b|. nil)$", r.do("EVAL return(redis.call('mget',unpack(KEYS))) 2 k1 "+server))
				}
			})
		}
		for range 8 {
			shell(t, c, "table swap a b")
			time.Sleep(time.Second)
		}
		ended.Store(true)
		clients.Wait()
	})
}

func TestPipelinesOnSharedCountersTakeTurns(t *testing.T) {
	const trip, rounds = 125 * time.Millisecond, 40
	cluster.Virtual(t, cluster.ThreeZones(trip), func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create t -e redis.database=0,storage.shards=2")
		time.Sleep(5 * time.Second)
		var clients sync.WaitGroup
		trips := make([]int, rounds*len(c.Replicas()))
		for i, server := range c.Replicas() {
			r := dialRedis(t, c, server)
			commands := append([]string{"INCR hits", "INCR bytes"}, numbered(32, "SET "+c.Zone(server)+"%d v")...)
			clients.Go(func() {
				for round := range rounds {
					began := time.Now()
					assert.NotContains(t, r.do(commands...), "-")
					trips[i*rounds+round] = int(time.Since(began) / trip)
				}
			})
		}
		clients.Wait()
		t.Logf("the slowest pipeline has taken %d round trips", slices.Max(trips))
		require.Equal(t, strconv.Itoa(len(trips)), dialRedis(t, c, c.Replicas()[0]).do("GET hits"))
		require.Less(t, slices.Max(trips), 30)
	})
}
