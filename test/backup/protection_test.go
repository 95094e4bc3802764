package backup_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/ops/metrics"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

func (f *fixture) metricsOf(server string) metrics.Set {
	resp, err := f.admin.Client().HTTPGet(f.ctx, f.c.Addr(server), "/metrics")
	require.NoError(f, err)
	defer resp.Body.Close()
	set, err := metrics.Parse(time.Now(), resp.Body)
	require.NoError(f, err)
	return set
}

// shownProtection returns a table's protection from the shell, after checking that the metrics agree, and also the
// overview from which the console takes it.
func (f *fixture) shownProtection(table string) plan.Protection {
	f.Helper()
	var shown struct {
		Rows []struct{ Protection plan.Protection }
	}
	out, _, _ := f.c.Shell(f.ctx, "table", "show", table, "-o", "json")
	require.NoError(f, json.Unmarshal([]byte(out), &shown), out)
	p := shown.Rows[0].Protection
	// The three are asked one after another, and each may use a result that is some seconds old.
	const skew = 20
	onPage := f.admin.Overview(f.ctx).Coverage.Of(p.TableID)
	require.Equal(f, p.State, onPage.State)
	set := f.metricsOf("meta1")
	require.EqualValues(f, 1, set.Sum("arion_meta_table_protection", "table", table, "state", string(p.State)))
	if p.State == plan.Protected {
		require.InDelta(f, *p.AtRiskSeconds, *onPage.AtRiskSeconds, skew)
		require.InDelta(f, *p.AtRiskSeconds, set.Sum("arion_meta_table_at_risk_seconds", "table", table), skew)
	}
	return p
}

// findings returns doctor's findings as "CODE SUBJECT".
func (f *fixture) findings() (all []string) {
	found, _, err := f.admin.Doctor(f.ctx, 0)
	require.NoError(f, err)
	for _, one := range found {
		all = append(all, one.Code+" "+one.Subject)
	}
	return all
}

// withArchives runs a test on three nodes, with the tables users and orders archived to s3://a and s3://b. The test can
// make the steps of s3://a fail whose names it stores in failing.
func withArchives(t *testing.T, test func(f *fixture, failing *atomic.Value)) {
	skip.IfShort(t)
	a, failing := newBucket(), new(atomic.Value)
	failing.Store("")
	a.step = func(ctx context.Context, step, name string) error {
		if strings.Contains(failing.Load().(string), step) && strings.HasPrefix(name, "changes/") {
			return errors.New("permission denied")
		}
		return ctx.Err()
	}
	serveBuckets(t, map[string]store.Store{"a": a, "b": newBucket()})
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		f := fixtureOf(t, w.Start(cluster.Options{Log: io.Discard}))
		for table, url := range map[string]string{"users": "s3://a", "orders": "s3://b"} {
			f.must("create " + table + " -e storage.shards=1,changes.archive=" + url)
			f.must("backup create " + url + " " + table + " --wait")
			f.must("set early sort value --table " + table)
		}
		time.Sleep(10 * time.Minute)
		test(f, failing)
	})
}

func TestStalledArchiveKeepsItsLagWhoeverLeads(t *testing.T) {
	withArchives(t, func(f *fixture, failing *atomic.Value) {
		require.Less(f, *f.shownProtection("users").AtRiskSeconds, int64(15))
		failing.Store("put")
		stalled := time.Now()
		f.must("set late sort value --table users")
		time.Sleep(3 * time.Minute)
		isStalled := func() {
			f.Helper()
			p := f.shownProtection("users")
			require.Equal(f, plan.ByArchive, p.Copies[0].Kind)
			require.InDelta(f, time.Since(stalled).Seconds(), *p.AtRiskSeconds, 20)
			require.Contains(f, f.findings(), "archive-lagging table users")
		}
		leader := func() string {
			shards, err := f.admin.Shards(f.ctx, "users")
			require.NoError(f, err)
			return f.c.NameAt(shards[0].Leader)
		}
		isStalled()

		former := leader()
		f.c.Stop(former)
		f.c.Restart(former)
		time.Sleep(5 * time.Second)
		isStalled()
		require.Greater(f, f.metricsOf(leader()).Sum("arion_replica_archive_behind_seconds"), 180.0)
		require.Less(f, *f.shownProtection("orders").AtRiskSeconds, int64(20), "each table has its own figure")
		require.NotContains(f, f.findings(), "archive-lagging table orders")

		f.must("backup restore s3://a users --as then --until latest --wait")
		f.must("get early sort --table then")
		_, err := f.admin.Client().Table("then").Get(f.ctx, []byte("late"), []byte("sort"))
		require.ErrorIs(f, err, client.ErrNotFound)

		f.c.Kill("replica1", "replica2")
		time.Sleep(30 * time.Second)
		isStalled()

		f.c.Restart("replica1")
		failing.Store("")
		time.Sleep(time.Minute)
		require.Less(f, *f.shownProtection("users").AtRiskSeconds, int64(15))
	})
}

func TestUnreadableArchiveHasAnUnknownLag(t *testing.T) {
	withArchives(t, func(f *fixture, failing *atomic.Value) {
		failing.Store("put get")
		for _, name := range f.c.Replicas() {
			f.c.Stop(name)
			f.c.Restart(name)
			time.Sleep(10 * time.Second)
		}
		p := f.shownProtection("users")
		require.Equal(f, plan.ByBackup, p.Copies[0].Kind)
		require.Greater(f, *p.AtRiskSeconds, int64(600))
		require.Nil(f, p.Copies[1].AgeSeconds)
		require.Contains(f, p.Unknown, "permission denied")
		require.Contains(f, f.findings(), "protection-unknown table users")
		var lag float64
		for _, name := range f.c.Replicas() {
			lag += f.metricsOf(name).Sum("arion_replica_archive_behind_seconds")
		}
		require.True(f, math.IsInf(lag, 1), lag)
	})
}

func TestEachTableIsProtectedWhereItsBackupIs(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, _ bucket) {
		require.Equal(f, "everything", f.shownProtection("users").Loss)
		f.must("backup create s3://a users --wait")
		time.Sleep(time.Minute)
		f.must("backup create s3://b orders --wait")
		time.Sleep(10 * time.Second)
		for table, url := range map[string]string{"users": "s3://a", "orders": "s3://b"} {
			p := f.shownProtection(table)
			require.Len(f, p.Copies, 1)
			require.Equal(f, url, p.Copies[0].To)
			require.Equal(f, table == "users", *p.AtRiskSeconds > 60)
		}
	})
}

func TestCopyBesideItsOriginalHasNoArchiveOrGroups(t *testing.T) {
	withArchives(t, func(f *fixture, _ *atomic.Value) {
		archiveOf := func(table string) string {
			t, err := f.admin.GetTable(f.ctx, table)
			require.NoError(f, err)
			return t.Envs["changes.archive"]
		}
		groupsOf := func(table string) (names []string) {
			time.Sleep(3 * time.Second) // for the nodes to learn of a new name
			groups, err := f.admin.Client().Table(table).Groups(f.ctx)
			require.NoError(f, err)
			for _, g := range groups {
				names = append(names, g.Name)
			}
			return names
		}
		f.must("group create mailer --table users")
		f.must("backup create s3://a users --wait")
		before := f.findings()
		require.Contains(f, f.must("backup restore s3://a users --as fin --wait"), "a copy beside its original")
		require.Empty(f, archiveOf("fin"))
		require.Empty(f, groupsOf("fin"))
		require.Equal(f, before, f.findings())

		// The copy can have groups of its own, also with an inherited name.
		f.must("group create mailer --table fin")
		require.Equal(f, []string{"mailer"}, groupsOf("fin"))
		require.Equal(f, before, f.findings())

		// A rollback as in the manual.
		f.must("backup restore s3://a users --as users_then --wait")
		f.must("table swap users users_then --yes")
		require.Equal(f, "s3://a", archiveOf("users"))
		require.Equal(f, []string{"mailer"}, groupsOf("users"))
		f.must("group reset mailer --to copy --table users --yes")
		f.must("backup create s3://a users --wait")

		// The original is still in service under another name.
		f.must("table rename orders sales --yes")
		f.must("backup restore s3://b sales --as report --wait")
		require.Empty(f, archiveOf("report"))

		// A table that takes the place of its original keeps the archive.
		f.must("backup restore s3://b sales --as orders --wait")
		require.Equal(f, "s3://b", archiveOf("orders"))
		f.must("drop users --yes")
		f.must("backup restore s3://a users --as people --wait")
		require.Equal(f, "s3://a", archiveOf("people"))
	})
}
