package duplicate

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/cluster"
)

const day = 24 * time.Hour

// site is a simulated cluster with one replica server by default, for tests in which days pass.
type site struct {
	*cluster.Cluster
	t      *testing.T
	client *client.Client
	passed time.Duration // the total of the calls to pass
}

func startSite(t *testing.T, w *cluster.World, o cluster.Options) *site {
	o.Replicas, o.Log = max(o.Replicas, 1), io.Discard
	c := w.Start(o)
	return &site{Cluster: c, t: t, client: c.Connect()}
}

// try runs a command of the shell, and returns its output.
func (s *site) try(format string, args ...any) (output string, status int) {
	out, errs, status := s.Shell(s.t.Context(), strings.Fields(fmt.Sprintf(format, args...))...)
	return out + errs, status
}

func (s *site) run(format string, args ...any) string {
	s.t.Helper()
	output, status := s.try(format, args...)
	require.Zero(s.t, status, "%s: %s", fmt.Sprintf(format, args...), output)
	return output
}

func (s *site) create(table, model string, shards int) {
	s.run("table create %s -r 1 --partitions 16 --shards %d --model %s", table, shards, model)
}

// pass lets time pass at all sites. Its steps are short enough for a duplication to continue without a full copy, and
// the pause after each is long enough for a sender to notice.
func pass(d time.Duration, sites ...*site) {
	const step = 8 * time.Hour
	for ; d > 0; d -= step {
		for _, s := range sites {
			s.Skip(min(d, step))
			s.passed += min(d, step)
		}
		time.Sleep(600 * time.Millisecond)
	}
}

func (s *site) put(table, sortKey string) {
	s.t.Helper()
	require.NoError(s.t, s.client.Table(table).Set(s.t.Context(), []byte(sortKey), []byte(sortKey), []byte(`{"n":1}`)))
}

func (s *site) wipe(table, prefix string) error {
	return s.client.Table(table).Wipe(s.t.Context(), client.Wipe{Prefix: []byte(prefix)})
}

// awaitRecords waits until a table has exactly the given sort keys, in ascending order.
func (s *site) awaitRecords(table string, want ...string) {
	s.t.Helper()
	s.Eventually(fmt.Sprint("the records ", want), func() error {
		page, err := s.client.Table(table).Query(s.t.Context(), client.Query{Scan: true})
		var found []string
		for _, r := range page.Records {
			found = append(found, string(r.SortKey))
		}
		return errors.Join(err, differ(found, want))
	})
}

func differ(found, want []string) error {
	slices.Sort(found)
	if !slices.Equal(found, want) {
		return fmt.Errorf("%w: %v", errDifferent, found)
	}
	return nil
}

func (s *site) withBins(table string, use func(*client.Bins) error) error {
	b, err := s.client.Table(table).Bins(s.t.Context())
	if err != nil {
		return err
	}
	return errors.Join(use(b), b.Close())
}

// putInSet writes a record whose bin n has the given value.
func (s *site) putInSet(table, set string, n byte) {
	s.t.Helper()
	ops := []bins.Op{{Code: bins.OpWrite, Particle: bins.ParticleInteger, Name: "n", Value: append(make([]byte, 7), n)}}
	require.NoError(s.t, s.withBins(table, func(b *client.Bins) error {
		_, err := b.Operate(s.t.Context(), client.BinName(set, "k"), ops, client.BinWrite{})
		return err
	}))
}

func (s *site) truncate(table, set string) error {
	return s.withBins(table, func(b *client.Bins) error { return b.Truncate(s.t.Context(), set, time.Time{}) })
}

// awaitSets waits until a table has one record in each of the given sets, in ascending order, and no others.
func (s *site) awaitSets(table string, want ...string) {
	s.t.Helper()
	s.Eventually(fmt.Sprint("the sets ", want), func() error {
		var found []string
		err := s.withBins(table, func(b *client.Bins) error {
			return b.Scan(s.t.Context(), "", 0, func(r *client.BinRecord) error {
				found = append(found, r.Set)
				return nil
			})
		})
		return errors.Join(err, differ(found, want))
	})
}

// ruleUsage adds up how full the site's shards are of wipes and truncations.
func (s *site) ruleUsage(labels ...string) float64 {
	snapshot, err := admin.New(s.client).Snapshot(s.t.Context(), admin.Detail{Metrics: true})
	require.NoError(s.t, err)
	require.NoError(s.t, snapshot.Nodes[0].Err)
	return snapshot.Nodes[0].Metrics.Sum("arion_replica_shard_wipe_rules_usage_ratio", labels...)
}

// awaitNoRules waits until the site has no wipes or truncations, or none with the given labels of their metric.
func (s *site) awaitNoRules(labels ...string) {
	s.t.Helper()
	s.Eventually(fmt.Sprint("no rules ", labels), func() error {
		if usage := s.ruleUsage(labels...); usage > 0 {
			time.Sleep(time.Second)
			return fmt.Errorf("%g of the limit is used", usage)
		}
		return nil
	})
}

func (s *site) awaitSweeps() { s.awaitNoRules("stage", "pending") }
