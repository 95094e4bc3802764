// Package duplicate runs two clusters that send their changes to each other, and compares them.
package duplicate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/ops/metrics"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// patience is generous: no test decides by time.
const patience = 2 * time.Minute

const table = "t"

// side is one of the clusters.
type side struct {
	*cluster.Cluster
	t     *testing.T
	admin *admin.Admin
	table *client.Table
}

func start(t *testing.T, replicas, shards int) *side {
	return startModel(t, "records", replicas, shards)
}

func startModel(t *testing.T, model string, replicas, shards int) *side {
	return newSide(t, cluster.Start(t, cluster.Options{Replicas: replicas}), model, shards)
}

// startIn is start in virtual time.
func startIn(t *testing.T, w *cluster.World, name string, replicas, shards int) *side {
	return newSide(t, w.Start(cluster.Options{Name: name, Replicas: replicas}), "records", shards)
}

// newSide creates the table, with a replica on every server.
func newSide(t *testing.T, servers *cluster.Cluster, model string, shards int) *side {
	s, replicas := &side{Cluster: servers, t: t}, len(servers.Replicas())
	c := s.Connect()
	s.admin, s.table = admin.New(c), c.Table(table)
	_, err := s.admin.CreateTable(t.Context(), table, admin.CreateOptions{
		Partitions: 16, Replicas: replicas, Envs: map[string]string{setting.Shards: fmt.Sprint(shards), setting.ModelName: model},
	})
	require.NoError(t, err)
	require.NoError(t, s.admin.WaitReady(t.Context(), table))
	return s
}

// sendTo makes all changes of the table go to another cluster; the ids count from 1.
func (s *side) sendTo(id uint64, to ...*side) {
	var all []setting.Duplication
	for _, o := range to {
		all = append(all, setting.Duplication{ID: id, Metas: o.Metas(), Table: table})
		id++
	}
	require.NoError(s.t, s.admin.SetEnvs(s.t.Context(), table, map[string]string{setting.DuplicateTo: setting.DuplicationsText(all)}))
}

// record is all that clients can see, but for the version.
type record struct {
	value   string
	expires time.Time
}

func (s *side) records(ctx context.Context) (map[string]record, error) {
	all := map[string]record{}
	scanners, err := s.table.UnorderedScanners(ctx, 1, client.ScanOptions{Expiry: true})
	if err != nil {
		return nil, err
	}
	for _, scan := range scanners {
		for r, err := range scan.Rows(ctx) {
			if err != nil {
				return nil, err
			}
			all[fmt.Sprintf("%q %q", r.HashKey, r.SortKey)] = record{string(r.Value), r.Expires}
		}
		if err := scan.Close(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

var errDifferent = errors.New("the tables differ")

// equal waits until both have the same records, and gives them.
func equal(t *testing.T, a, b *side) (all map[string]record) {
	t.Helper()
	cluster.Eventually(t, patience, "the same records on both sides", func() error {
		var other map[string]record
		var err error
		if all, err = a.records(t.Context()); err != nil {
			return err
		}
		if other, err = b.records(t.Context()); err != nil {
			return err
		}
		if !maps.Equal(all, other) {
			return fmt.Errorf("%w: %s", errDifferent, difference(all, other))
		}
		return nil
	})
	return all
}

// difference names a record that is not the same, for people.
func difference(a, b map[string]record) string {
	both := maps.Clone(a)
	maps.Copy(both, b)
	for k := range both {
		if a[k] != b[k] {
			return fmt.Sprintf("%d and %d records, %s is %+v and %+v", len(a), len(b), k, a[k], b[k])
		}
	}
	return fmt.Sprintf("%d and %d records", len(a), len(b))
}

func (s *side) set(hashKey, sortKey, value string, ttl time.Duration) {
	s.t.Helper()
	require.NoError(s.t, s.table.SetTTL(s.t.Context(), []byte(hashKey), []byte(sortKey), []byte(value), ttl))
}

func TestOneWay(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		a, b := startIn(t, w, "a", 1, 2), startIn(t, w, "b", 1, 1)
		for i := range 300 {
			a.set("before", fmt.Sprint(i), "old", time.Duration(i%2)*time.Hour)
		}
		a.sendTo(1, b)
		require.Len(t, equal(t, a, b), 300)
		for i := range 100 {
			a.set("before", fmt.Sprint(i), "new", 0)
			a.set(fmt.Sprint("later", i), "", "new", time.Hour)
			require.NoError(t, a.table.Del(t.Context(), []byte("before"), fmt.Append(nil, 100+i)))
		}
		_, err := a.table.Incr(t.Context(), []byte("n"), nil, 5)
		require.NoError(t, err)
		require.Len(t, equal(t, a, b), 301)
	})
}

// write changes few records again and again until ctx ends, so that both sides often write the same.
// What is refused while servers come and go does not matter: the sides are compared with each other.
func (s *side) write(ctx context.Context, who string) (written int) {
	for i := 0; ctx.Err() == nil; i++ {
		time.Sleep(2 * time.Millisecond)
		hashKey, sortKey, value := fmt.Appendf(nil, "h%d", rand.IntN(30)), fmt.Append(nil, rand.IntN(10)), fmt.Append(nil, who, i)
		var err error
		switch rand.IntN(8) {
		case 0, 1:
			err = s.table.Del(ctx, hashKey, sortKey)
		case 2:
			err = s.table.SetTTL(ctx, hashKey, sortKey, value, time.Duration(1+rand.IntN(3))*time.Second)
		case 3:
			_, err = s.table.Txn(hashKey).Then(client.DeleteRangeMutation(sortKey, nil), client.PutMutation(sortKey, value, 0),
				client.PutMutation([]byte("9"), value, 0)).Commit(ctx)
		case 4:
			if rand.IntN(50) == 0 {
				err = s.table.Wipe(ctx, client.Wipe{SortKey: sortKey})
			}
		default:
			err = s.table.Set(ctx, hashKey, sortKey, value)
		}
		if err == nil {
			written++
		}
	}
	return written
}

func (s *side) shards() []ops.Shard {
	shards, err := admin.Call(s.t.Context(), s.admin, metacmd.ShardList, table)
	require.NoError(s.t, err)
	return shards
}

// split divides the first shard and waits until that is done.
func (s *side) split() {
	before := s.shards()
	cluster.Eventually(s.t, patience, "order to split", func() error {
		text, err := s.admin.RemoteCommand(s.t.Context(), s.Metas()[0], "shard.split", before[0].Name)
		if err == nil && strings.HasPrefix(text, "error: ") && len(s.shards()) == len(before) {
			err = errors.New(text)
		}
		return err
	})
	cluster.Eventually(s.t, patience, "the split", func() error {
		if now := s.shards(); len(now) <= len(before) || now[0].Splitting() {
			return fmt.Errorf("%d shards", len(now))
		}
		return nil
	})
}

// TestBothWays: two sides that write the same records end equal, whatever happens meanwhile.
func TestBothWays(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		a, b := startIn(t, w, "a", 3, 1), startIn(t, w, "b", 1, 2)
		a.sendTo(1, b)
		b.sendTo(1, a)
		ctx, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		written := make([]int, 2)
		writers.Go(func() { written[0] = a.write(ctx, "a") })
		writers.Go(func() { written[1] = b.write(ctx, "b") })
		a.split()
		for _, name := range a.Replicas() { // each leader is lost once
			a.Stop(name)
			a.Restart(name)
		}
		b.split()
		b.Stop(b.Replicas()[0])
		b.Restart(b.Replicas()[0])
		stop()
		writers.Wait()
		require.Greater(t, min(written[0], written[1]), 100)
		cluster.Eventually(t, patience, "everything is sent", func() error { return errors.Join(a.sent(), b.sent()) })
		require.NotEmpty(t, equal(t, a, b))
	})
}

// sent is nil once all shards have sent what was written before the call.
func (s *side) sent() error {
	var all []ops.Duplication
	for _, name := range s.Replicas() {
		text, err := s.admin.RemoteCommand(s.t.Context(), s.Addr(name), "replica.duplications")
		var some []ops.Duplication
		if err = errors.Join(err, json.Unmarshal([]byte(text), &some)); err != nil {
			return err
		}
		all = append(all, some...)
	}
	for id, sum := range ops.SumDuplications(all) {
		if !sum.Whole || sum.State != ops.DuplicationFollows || sum.BehindMS > 2000 || sum.Error != "" {
			return fmt.Errorf("duplication %d: %+v", id, sum)
		}
	}
	return nil
}

// TestAwayForLong: who was away for longer than changes are kept has the same records afterwards, also
// where they were deleted meanwhile.
func TestAwayForLong(t *testing.T) {
	skip.IfShort(t)
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		a, b := startIn(t, w, "a", 1, 1), startIn(t, w, "b", 1, 1)
		require.NoError(t, a.admin.SetEnvs(t.Context(), table, map[string]string{"changes.max_bytes": "1048576"}))
		a.sendTo(1, b)
		for i := range 20 {
			a.set("gone", fmt.Sprint(i), "1", 0)
			a.set("stays", fmt.Sprint(i), "1", 0)
		}
		require.Len(t, equal(t, a, b), 40)
		b.Stop(b.Replicas()[0])
		require.NoError(t, a.table.Wipe(t.Context(), client.Wipe{SortKey: []byte("0")}))
		for i := range 20 {
			require.NoError(t, a.table.Del(t.Context(), []byte("gone"), fmt.Append(nil, i)))
		}
		large := strings.Repeat("x", 100<<10)
		for i := range 60 {
			a.set("large", fmt.Sprint(i%3), large, 0)
		}
		cluster.Eventually(t, patience, "changes are forgotten", func() error {
			text, err := a.metric("arion_replica_changes_cut_short")
			if err == nil && text != "1" {
				err = errors.New(text + " shards have forgotten changes")
			}
			return err
		})
		b.Restart(b.Replicas()[0])
		require.Len(t, equal(t, a, b), 22)
	})
}

func (s *side) metric(name string) (string, error) {
	resp, err := s.table.Client().HTTPGet(s.t.Context(), s.Addr(s.Replicas()[0]), "/metrics")
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	set, err := metrics.Parse(time.Now(), resp.Body)
	return fmt.Sprint(set.Sum(name)), err
}
