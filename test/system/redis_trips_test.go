package system

// This file counts the round trips of Redis's clients in a cluster of three zones, in virtual time.

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	redigo "github.com/gomodule/redigo/redis"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
)

// redisTrip is the round trip between two zones. Clients are beside every server.
const redisTrip = 60 * time.Millisecond

type redisZones struct {
	*cluster.Cluster
	t *testing.T
}

// inZones runs a test on six servers with a table of four shards.
func inZones(t *testing.T, test func(*testing.T, redisZones)) {
	zoneOf := func(name string) string { return fmt.Sprint("zone", name[len(name)-1]%3) }
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		c := w.Start(cluster.Options{Replicas: 6, Change: func(name string, cfg *config.Config) { cfg.Node.Zone = zoneOf(name) }})
		a := admin.New(c.Connect())
		_, err := a.CreateTable(t.Context(), "t", admin.CreateOptions{Envs: map[string]string{setting.Shards: "4", setting.RedisDatabase: "0"}})
		require.NoError(t, err)
		require.NoError(t, a.WaitReady(t.Context(), "t"))
		for _, from := range c.Replicas() {
			for _, to := range c.Replicas() {
				if zoneOf(from) != zoneOf(to) {
					w.Net.SetLink(c.Host(from), c.Host(to), memnet.Link{Delay: redisTrip / 2})
				}
			}
		}
		time.Sleep(2 * time.Second) // for gossip
		test(t, redisZones{c, t})
	})
}

func (z redisZones) dial(server string) redigo.Conn {
	nc, err := z.Dial(z.t.Context(), z.Addr(server))
	require.NoError(z.t, err)
	z.t.Cleanup(func() { _ = nc.Close() })
	return redigo.NewConn(nc, time.Minute, time.Minute)
}

// send queues a command for each of n keys.
func (z redisZones) send(c redigo.Conn, n int, name, prefix string, args ...any) {
	for i := range n {
		assert.NoError(z.t, c.Send(name, append([]any{fmt.Sprint(prefix, i)}, args...)...))
	}
}

// flush returns the replies to the queued commands, and the round trips that they have taken.
func (z redisZones) flush(c redigo.Conn) (replies []any, trips int) {
	began := time.Now()
	replies, err := redigo.Values(c.Do(""))
	assert.NoError(z.t, err)
	for _, r := range replies {
		failure, _ := r.(error)
		assert.NoError(z.t, failure)
	}
	return replies, int(time.Since(began).Round(redisTrip) / redisTrip)
}

// repeat runs a step over and over, until the returned function is called.
func repeat(step func()) (stop func()) {
	var over atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for !over.Load() {
			step()
			time.Sleep(time.Millisecond)
		}
	})
	return func() {
		over.Store(true)
		running.Wait()
	}
}

func TestAPipelineTakesFourTripsAtMost(t *testing.T) {
	inZones(t, func(t *testing.T, z redisZones) {
		for _, server := range z.Replicas()[:3] {
			c := z.dial(server)
			z.send(c, 100, "SET", "k", server) // which also makes the connections between the servers
			z.flush(c)
			z.send(c, 100, "GET", "k")
			z.flush(c)
			for _, n := range []int{2, 3, 7, 100} {
				time.Sleep(5 * redisTrip)
				z.send(c, n, "GET", "k")
				values, reading := z.flush(c)
				require.Equal(t, slices.Repeat([]any{[]byte(server)}, n), values)
				z.send(c, n, "SET", "k", server)
				_, writing := z.flush(c)
				t.Logf("%s, %d commands: GET %d trips, SET %d", server, n, reading, writing)
				assert.LessOrEqual(t, reading, 2)
				assert.LessOrEqual(t, writing, 4)
			}
		}
	})
}

// Each key is counted up after the one behind it. Whoever reads them in order never finds a later one lower.
func TestTheReadsOfAPipelineKeepTheirOrder(t *testing.T) {
	inZones(t, func(t *testing.T, z redisZones) {
		const keys = 6
		writer := z.dial(z.Replicas()[0])
		defer repeat(func() {
			for i := keys - 1; i >= 0; i-- {
				_, err := writer.Do("INCR", fmt.Sprint("k", i))
				assert.NoError(t, err)
			}
		})()
		for _, server := range z.Replicas() {
			c := z.dial(server)
			defer repeat(func() {
				z.send(c, keys, "GET", "k")
				replies, _ := z.flush(c)
				counts, err := redigo.Ints(replies, nil)
				assert.NoError(t, err)
				assert.IsNonDecreasing(t, counts)
			})()
		}
		time.Sleep(5 * time.Second)
	})
}

// countUp has 18 callers run a script on one key for a while, and returns the number of runs.
func (z redisZones) countUp(servers ...string) int {
	const source = `local n = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('set', KEYS[1], n) return n`
	var seen sync.Map
	var runs atomic.Int64
	for i := range 18 {
		c := z.dial(servers[i%len(servers)])
		defer repeat(func() {
			n, err := c.Do("EVAL", source, 1, "n")
			assert.NoError(z.t, err)
			_, twice := seen.LoadOrStore(n, true)
			assert.False(z.t, twice)
			runs.Add(1)
		})()
	}
	time.Sleep(6 * redisTrip)
	runs.Store(0)
	time.Sleep(18 * redisTrip)
	return int(runs.Load())
}

func TestScriptsOnOneKeyThroughAllServers(t *testing.T) {
	inZones(t, func(t *testing.T, z redisZones) {
		best := 0
		for _, server := range z.Replicas() {
			best = max(best, z.countUp(server))
		}
		all := z.countUp(z.Replicas()...)
		t.Logf("%d runs through all servers, %d through the best", all, best)
		require.GreaterOrEqual(t, 10*all, 7*best)
	})
}

func TestOtherKeysAreServedDuringTheLargestBatch(t *testing.T) {
	inZones(t, func(t *testing.T, z redisZones) {
		c, other := z.dial(z.Replicas()[0]), z.dial(z.Replicas()[0])
		z.send(c, 100, "SET", "other", 0)
		z.flush(c)
		time.Sleep(5 * redisTrip)
		calls := 0
		defer repeat(func() {
			calls++
			z.send(other, 1, "INCR", fmt.Sprint("other", calls))
			_, trips := z.flush(other)
			assert.LessOrEqual(t, trips, 4)
		})()
		require.NoError(t, c.Send("MULTI"))
		z.send(c, kv.MaxBatchKeys, "SET", "k", "v")
		require.NoError(t, c.Send("EXEC"))
		replies, trips := z.flush(c)
		t.Log(trips, "trips")
		require.Len(t, replies[len(replies)-1], kv.MaxBatchKeys)
		require.LessOrEqual(t, trips, 10)
	})
}
