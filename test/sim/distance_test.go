package sim

import (
	"context"
	"fmt"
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
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/seed"
)

// otherZone returns a zone that does not have the leader.
func (s *stage) otherZone() string {
	if s.Zone(s.leader()) == "a" {
		return "b"
	}
	return "a"
}

func TestGetsBesideTheLeaderWaitForNoOtherZone(t *testing.T) {
	for _, trip := range []time.Duration{30 * time.Millisecond, 140 * time.Millisecond} {
		onStage(t, cluster.ThreeZones(trip), func(t *testing.T, s *stage) {
			near := s.ConnectIn(s.Zone(s.leader())).Table("t")
			for i, pause := range slices.Repeat([]time.Duration{310, 7, 7, 23, 1500}, 8) {
				began := time.Now()
				_, err := near.Exist(t.Context(), aHashKey, aSortKey)
				require.NoError(t, err)
				if i > 0 {
					require.Less(t, time.Since(began), trip/4, "get %d", i)
				}
				time.Sleep(pause * time.Millisecond)
			}
		})
	}
}

func TestDistantFollowersBoundBytesAndNotEntries(t *testing.T) {
	const trip = 140 * time.Millisecond
	onStage(t, cluster.ThreeZones(trip), func(t *testing.T, s *stage) {
		near := s.ConnectIn(s.Zone(s.leader())).Table("t")
		require.NoError(t, near.Set(t.Context(), aHashKey, aSortKey, nil))
		var writers sync.WaitGroup
		for range 200 {
			writers.Go(func() {
				began := time.Now()
				assert.NoError(t, near.Set(t.Context(), aHashKey, aSortKey, nil))
				assert.Less(t, time.Since(began), trip+trip/4)
			})
			time.Sleep(5 * time.Millisecond)
		}
		writers.Wait()
	})
}

func TestBoundedReadsStayNearAndWithinTheirAge(t *testing.T) {
	const trip, maxAge = 60 * time.Millisecond, time.Second
	onStage(t, cluster.ThreeZones(trip), func(t *testing.T, s *stage) {
		s.do("envs set redis.max_age_ms 1000 --table t")
		zone, random := s.otherZone(), seed.Rand(t)
		table, ctx := s.ConnectIn(zone).Table("t"), client.WithMaxAge(t.Context(), maxAge)
		readers := []func(context.Context) string{func(ctx context.Context) string {
			value, _ := table.Get(ctx, aHashKey, aSortKey) // a failure is no number
			return string(value)
		}}
		for _, name := range s.ReplicasIn(zone) { // one of them has no replica
			readers = append(readers, func(ctx context.Context) string {
				return request(ctx, s.ClientHost(zone).Dial, "GET", recordURL(s.Addr(name), "t", aHashKey)+"?max_age_ms=1000", "")[len("200 "):]
			}, func(ctx context.Context) string {
				d := &redisDoor{site: &site{Cluster: s.Cluster, clientHost: s.ClientHost(zone), servers: s.Names()}, server: name, random: random}
				defer d.close()
				require.NoError(t, d.connect(t.Context()))
				_, err := d.do(t.Context(), "READONLY")
				require.NoError(t, err)
				value, _ := d.do(ctx, "HGET", string(aHashKey), string(aSortKey))
				return strings.Join(value, "")
			})
		}
		var due atomic.Int64 // the last sum that was acknowledged maxAge ago
		// round writes once, and returns how many readers are then answered within their zone.
		round := func() (near int) {
			sum, err := s.table.Incr(t.Context(), aHashKey, aSortKey, 1)
			require.NoError(t, err)
			time.AfterFunc(maxAge, func() { due.Store(sum) })
			for _, read := range readers {
				ctx, cancel := context.WithTimeout(ctx, trip/2)
				least := due.Load()
				if got, err := strconv.ParseInt(read(ctx), 10, 64); err == nil {
					require.GreaterOrEqual(t, got, least)
					near++
				}
				cancel()
			}
			return near
		}
		settlesAt := func(want int) {
			for range 40 {
				round()
			}
			for range 20 {
				require.Equal(t, want, round())
			}
		}
		settlesAt(len(readers))
		require.Equal(t, 1, s.Trips(t, func() error { _, err := table.Get(t.Context(), aHashKey, aSortKey); return err }), "the default is linearizable")

		for _, other := range slices.DeleteFunc([]string{"a", "b", "c"}, func(z string) bool { return z == zone }) {
			s.Net().CutZones(zone, other)
		}
		for _, name := range s.ReplicasIn(zone) {
			require.NoError(t, s.SetClock(name, -time.Hour))
			s.SetDrift(name, -0.05)
		}
		require.Equal(t, len(readers), round())
		settlesAt(0)
	})
}

// callsByNode counts the calls that each server has answered.
type callsByNode struct{ sync.Map }

func (c *callsByNode) OnCall(e client.CallEvent) {
	n, _ := c.LoadOrStore(e.Node, new(atomic.Int64))
	n.(*atomic.Int64).Add(1)
}

func TestBoundedReadsSpreadAHotKey(t *testing.T) {
	onStage(t, cluster.Options{Replicas: 3}, func(t *testing.T, s *stage) {
		s.do(fmt.Sprintf("set %s %s hot --table t", aHashKey, aSortKey))
		require.Contains(t, s.do(fmt.Sprintf("get %s %s --max-age 5s --table t", aHashKey, aSortKey)), "hot")
		var calls callsByNode
		table, ctx := s.Connect(client.WithHooks(&calls)).Table("t"), client.WithMaxAge(t.Context(), time.Second)
		read := func() {
			for range 600 {
				found, err := table.MultiGetRange(ctx, aHashKey, client.RangeOptions{})
				require.NoError(t, err)
				require.Len(t, found.Records, 1)
				time.Sleep(5 * time.Millisecond)
			}
		}
		read()
		for _, name := range s.Replicas() {
			n, _ := calls.LoadOrStore(s.Addr(name), new(atomic.Int64))
			require.Greater(t, n.(*atomic.Int64).Load(), int64(100), name)
		}
		leader := s.leader()
		s.PowerOff(slices.DeleteFunc(s.Replicas(), func(name string) bool { return name == leader })[0])
		read()
	})
}

func (s *stage) others(but ...string) []string {
	return slices.DeleteFunc(s.Replicas(), func(n string) bool { return slices.Contains(but, n) })
}

func TestBoundedReadsFollowASwap(t *testing.T) {
	onStage(t, cluster.Options{Replicas: 3}, func(t *testing.T, s *stage) {
		s.do("create u -e storage.shards=1")
		require.NoError(t, s.table.Set(t.Context(), aHashKey, aSortKey, []byte("old")))
		follower := s.others(s.leader())[0]
		for _, meta := range s.MetaNames() {
			s.Net().SetLink(s.Host(follower), s.Host(meta), memnet.Link{Cut: true})
			s.Net().SetLink(s.Host(meta), s.Host(follower), memnet.Link{Cut: true})
		}
		_, said, _ := s.Shell(t.Context(), "table", "swap", "t", "u", "--yes")
		require.Contains(t, said, "the tables were swapped, but")
		require.NoError(t, s.Connect().Table("t").Set(t.Context(), aHashKey, aSortKey, []byte("new")))
		time.Sleep(5 * time.Second)
		for range 10 {
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			got := request(ctx, s.ClientHost("").Dial, "GET", recordURL(s.Addr(follower), "t", aHashKey)+"?max_age_ms=1000", "")
			cancel()
			require.NotEqual(t, "200 old", got)
			time.Sleep(50 * time.Millisecond)
		}
	})
}
