package system

// This file tests clusters in three zones, in virtual time and with the default settings.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/meta"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

const (
	trip   = 30 * time.Millisecond
	shards = 8
	keys   = 32 // enough to reach every shard
)

var zones = []string{"a", "b", "c"}

// zoned is a cluster with the table t, and a client in each zone.
type zoned struct {
	*cluster.Cluster
	t      *testing.T
	admin  *admin.Admin
	tables map[string]*client.Table
}

func runZoned(t *testing.T, o cluster.Options, test func(*testing.T, zoned)) {
	cluster.Virtual(t, o, func(t *testing.T, c *cluster.Cluster) {
		s := zoned{c, t, admin.New(c.Connect()), map[string]*client.Table{}}
		s.must("table create t --envs storage.shards=%d", shards)
		for _, zone := range zones {
			s.tables[zone] = c.ConnectIn(zone).Table("t")
		}
		time.Sleep(12 * time.Second) // for the probes to be steady
		require.NoError(t, s.write(zones...))
		test(t, s)
	})
}

func (s zoned) shell(format string, args ...any) (output string, status int) {
	out, remarks, status := s.Shell(s.t.Context(), strings.Fields(fmt.Sprintf(format, args...))...)
	return strings.Join(strings.Fields(out+remarks), " "), status
}

func (s zoned) must(format string, args ...any) string {
	s.t.Helper()
	output, status := s.shell(format, args...)
	require.Zero(s.t, status, output)
	return output
}

func (s zoned) doctor() string {
	output, _ := s.shell("doctor")
	return output
}

// metrics returns those of all meta servers.
func (s zoned) metrics() (text string) {
	for _, addr := range s.Metas() {
		resp, err := s.Connect().HTTPGet(s.t.Context(), addr, "/metrics")
		require.NoError(s.t, err)
		page, err := io.ReadAll(resp.Body)
		require.NoError(s.t, errors.Join(err, resp.Body.Close()))
		text += string(page)
	}
	return text
}

// write puts every key from each of some zones, within a second.
func (s zoned) write(from ...string) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
	defer cancel()
	var puts errgroup.Group
	for _, zone := range from {
		for i := range keys {
			puts.Go(func() error { return s.tables[zone].Set(ctx, fmt.Append(nil, "key", i), nil, []byte("value")) })
		}
	}
	return puts.Wait()
}

// leaders returns the server that leads each shard of a table.
func (s zoned) leaders(table string) (names []string) {
	all, err := s.admin.Shards(s.t.Context(), table)
	require.NoError(s.t, err)
	for _, shard := range all {
		names = append(names, s.NameAt(shard.Leader))
	}
	return names
}

// await fails unless a condition comes to hold in time.
func (s zoned) await(bound time.Duration, what string, holds func() bool) {
	s.t.Helper()
	began := time.Now()
	for !holds() && time.Since(began) <= bound {
		time.Sleep(bound / 50)
	}
	if time.Since(began) > bound {
		s.t.Fatalf("not within %v: %s; the leaders are %v; %s", bound, what, s.leaders("t"), s.doctor())
	}
	s.t.Logf("%s after %v", what, time.Since(began))
}

func (s zoned) ledIn(zone string) bool {
	return !slices.ContainsFunc(s.leaders("t"), func(name string) bool { return !slices.Contains(s.ReplicasIn(zone), name) })
}

// fromMetaLeader lists the zones, beginning with the meta leader's.
func (s zoned) fromMetaLeader() []string {
	facts, err := s.admin.ClusterInfo(s.t.Context())
	require.NoError(s.t, err)
	at := slices.Index(zones, s.Zone(s.NameAt(facts.Get("primary_meta_server"))))
	return slices.Concat(zones[at:], zones[:at])
}

func TestEveryZoneIsServedWhileALinkIsCut(t *testing.T) {
	skip.IfShort(t)
	for name, middle := range map[string]int{"the meta leader reaches both": 0, "the meta leader is at one end": 1} {
		t.Run(name, func(t *testing.T) {
			runZoned(t, cluster.ThreeZones(trip), func(t *testing.T, s zoned) {
				between := s.fromMetaLeader()[middle]
				ends := slices.DeleteFunc(slices.Clone(zones), func(zone string) bool { return zone == between })
				s.Net().CutZones(ends[0], ends[1])
				s.await(10*time.Second, "all zones are served", func() bool { return s.write(zones...) == nil })
				for range 8 {
					time.Sleep(5 * time.Second)
					require.NoError(t, s.write(zones...))
				}
				for _, zone := range zones {
					found, _, err := admin.New(s.ConnectIn(zone)).Doctor(t.Context(), 0)
					require.NoError(t, err, zone)
					require.Contains(t, fmt.Sprint(found), fmt.Sprintf("the link between zones %s and %s is cut", ends[0], ends[1]))
					require.NotRegexp(t, "recover|not alive|critical", fmt.Sprint(found))
				}
				s.Net().Heal()
				s.await(100*time.Second, "leaders return", func() bool { return !s.ledIn(between) })
			})
		})
	}
}

func TestNoRecoveryIsAdvisedForShardsBeyondACutLink(t *testing.T) {
	skip.IfShort(t)
	o := cluster.ThreeZones(trip)
	o.Metas = 1
	runZoned(t, o, func(t *testing.T, s zoned) {
		s.Net().CutZones("a", "c")
		time.Sleep(40 * time.Second)
		require.NoError(t, s.write("b"))
		require.Contains(t, s.metrics(), `arion_meta_zone_link_cut{other="c",zone="a"} 1`)
		said := s.doctor()
		require.Contains(t, said, "the link between zones a and c is cut")
		require.NotRegexp(t, "recover|not alive|can be read and written|cannot be read or written", said)
	})
}

func TestSlowServerHandsItsLeadersOverOnce(t *testing.T) {
	runZoned(t, cluster.ThreeZones(trip), func(t *testing.T, s zoned) {
		slow := s.leaders("t")[0]
		delay := func() {
			for _, other := range s.Names() {
				s.Net().SetLink(s.Host(slow), s.Host(other), memnet.Link{Delay: 250 * time.Millisecond})
			}
		}
		delay()
		s.await(15*time.Second, "it leads nothing", func() bool { return !slices.Contains(s.leaders("t"), slow) })
		require.Contains(t, s.doctor(), "its network is slow")
		for _, change := range []func(){s.Net().Heal, delay, s.Net().Heal} {
			change()
			time.Sleep(25 * time.Second)
			require.NotContains(t, s.leaders("t"), slow)
		}
	})
}

func TestDistantZonesAreHealthy(t *testing.T) {
	skip.IfShort(t)
	runZoned(t, cluster.ThreeZones(140*time.Millisecond), func(t *testing.T, s zoned) {
		require.NotRegexp(t, "slow|zone", s.doctor())
	})
}

func TestLeadersFollowThePreferredZone(t *testing.T) {
	skip.IfShort(t)
	runZoned(t, cluster.ThreeZones(trip), func(t *testing.T, s zoned) {
		s.must("cluster level steady")
		s.must("table create near --envs placement.leader_zones=c,storage.shards=4")
		require.Subset(t, s.ReplicasIn("c"), s.leaders("near"))
		prefer := func(zone string) error {
			return s.admin.SetEnvs(t.Context(), "t", map[string]string{"placement.leader_zones": zone})
		}
		require.ErrorContains(t, prefer("b,x"), `the zone "x"`)
		require.NoError(t, prefer("b"))
		require.Contains(t, s.must("cluster plan"), "the table prefers another zone")
		s.await(30*time.Second, "b leads", func() bool { return s.ledIn("b") })
		require.NoError(t, s.write(zones...))
		for zone, trips := range map[string]int{"a": 2, "b": 1} {
			require.Equal(t, trips, s.Trips(t, func() error { return s.tables[zone].Set(t.Context(), []byte("key0"), nil, nil) }))
		}
	})
}

func TestSpreadIsRepairedAndMissedMeanwhile(t *testing.T) {
	skip.IfShort(t)
	runZoned(t, cluster.ThreeZones(trip), func(t *testing.T, s zoned) {
		const warning = "its loss would leave shards without a majority"
		s.must("cluster level steady")
		first, last := s.Addr(s.ReplicasIn("c")[0]), s.Addr(s.ReplicasIn("c")[1])
		require.NotContains(t, s.must("node drain %s", first), "last node")
		require.Contains(t, s.must("node drain %s --wait", last), "last node of zone c")
		require.Contains(t, s.doctor(), warning)
		require.Regexp(t, `arion_meta_zone_majority_shards{zone="[ab]"} [1-8]`, s.metrics())
		s.must("node resume %s", last)
		s.await(time.Minute, "the spread is restored", func() bool { return !strings.Contains(s.doctor(), warning) })
	})
}

func TestLostZoneIsNoCutLink(t *testing.T) {
	skip.IfShort(t)
	runZoned(t, cluster.ThreeZones(trip), func(t *testing.T, s zoned) {
		s.must("cluster level steady")
		s.Net().CutZones("a", "c")
		s.Net().CutZones("b", "c")
		time.Sleep(10 * time.Second)
		require.NoError(t, s.write("a", "b"))
		before := s.leaders("t")
		require.NotContains(t, s.doctor(), "is cut")
		s.Net().Heal()
		time.Sleep(15 * time.Second)
		require.Equal(t, before, s.leaders("t"))
	})
}

// These are the steps of docs/operating/zones.md.
func TestRunbookForTwoLostZones(t *testing.T) {
	skip.IfShort(t)
	runZoned(t, cluster.ThreeZones(trip), func(t *testing.T, s zoned) {
		const survivor = "meta3"
		time.Sleep(time.Second) // c has all writes
		lost := slices.Concat(s.ReplicasIn("a"), s.ReplicasIn("b"))
		s.PowerOff(append([]string{"meta1", "meta2"}, lost...)...)
		time.Sleep(10 * time.Second)
		said := s.doctor()
		require.Contains(t, said, "were not checked")
		require.Contains(t, said, "arion meta recover")

		s.Stop(survivor)
		_, err := meta.Recover(t.Context(), s.Config(survivor), meta.Deps{Log: logrus.NewEntry(s.Log()), Env: env.Env{Network: s.Host(survivor)}}, true)
		require.NoError(t, err)
		s.Restart(survivor)
		require.Equal(t, shards, strings.Count(s.must("shard recover all --dry-run"), "would be rebuilt"))
		require.Equal(t, shards, strings.Count(s.must("shard recover all"), "is being rebuilt"))
		for i := range keys {
			s.Eventually("the record is read", func() error {
				_, err := s.tables["c"].Get(t.Context(), fmt.Append(nil, "key", i), nil)
				return err
			})
		}
		for _, name := range lost {
			s.must("node forget %s", s.Addr(name))
		}
		s.Restart(s.AddReplica())
		s.Restart(s.AddReplica())
		s.await(time.Minute, "all shards are whole and spread", func() bool { return strings.Contains(s.must("cluster status"), "every shard has all") })
		require.NoError(t, s.write("c"))
	})
}
