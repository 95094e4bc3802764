package duplicate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
)

func startSites(t *testing.T, w *cluster.World, model string, shards ...int) (sites []*site) {
	for i, n := range shards {
		s := startSite(t, w, cluster.Options{Name: fmt.Sprint("site", i)})
		s.create(table, model, n)
		sites = append(sites, s)
	}
	return sites
}

func (s *site) duplicateTo(other *site, flags string) {
	s.run("dup add %s --to %s %s", table, other.MetaList(), flags)
}

func (s *site) awaitOutput(command, want string) {
	s.t.Helper()
	s.Eventually(command+" shows "+want, func() error {
		if output, _ := s.try("%s", command); !strings.Contains(output, want) {
			time.Sleep(time.Second)
			return fmt.Errorf("%w: %s", errDifferent, output)
		}
		return nil
	})
}

// awaitDelivery waits until every shard has sent all that was written before the call.
func (s *site) awaitDelivery() {
	s.t.Helper()
	began := time.Now()
	s.Eventually("the duplication has caught up", func() error {
		time.Sleep(time.Second)
		all, err := admin.New(s.client).Duplications(s.t.Context(), table)
		if err == nil && (all[0].State != "follows" || all[0].Behind >= time.Since(began)) {
			return fmt.Errorf("%w: %+v", errDifferent, all[0])
		}
		return err
	})
}

const attemptsPerWriter = 200

// outrunSweeps runs enough writers at once that their rules pile up faster than a shard sweeps them. It returns the
// first error.
func outrunSweeps(write func(prefix string) error) error {
	var writers errgroup.Group
	for i := range 64 {
		writers.Go(func() error { return write(fmt.Sprintf("%02d/", i)) })
	}
	return writers.Wait()
}

func TestRefusalsNameTheLimit(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 1)
		a, b := sites[0], sites[1]
		a.duplicateTo(b, "")
		a.create("sets", "bins", 1)
		a.run("dup add sets --to %s", b.MetaList())
		a.putInSet("sets", "kept", 1)
		b.awaitSets("sets", "kept")
		noRetries := a.Connect(client.WithRetry(client.RetryPolicy{MaxAttempts: 1})).Table(table)
		err := outrunSweeps(func(prefix string) (err error) {
			for i := 0; i < attemptsPerWriter && err == nil; i++ {
				err = noRetries.Wipe(t.Context(), client.Wipe{Prefix: fmt.Appendf(nil, "%s%04d", prefix, i)})
			}
			return err
		})
		require.ErrorIs(t, err, client.ErrBusy)
		require.ErrorContains(t, err, "limit on pending wipes")
		require.ErrorContains(t, outrunSweeps(func(prefix string) error {
			return a.withBins("sets", func(b *client.Bins) (err error) {
				for i := 0; i < attemptsPerWriter && err == nil; i++ {
					err = b.Truncate(t.Context(), fmt.Sprint(prefix, i), time.Time{})
				}
				return err
			})
		}), "limit on pending wipes or truncations")

		a.awaitSweeps()
		require.NoError(t, a.wipe(table, "one more"))
		require.NoError(t, a.truncate("sets", "one more"))
	})
}

// A copy keeps the receiver's own records, so after a long pause only the rule can truncate them.
func TestTruncationOutlastsAPauseOfThreeDays(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "bins", 1, 2)
		a, b := sites[0], sites[1]
		a.duplicateTo(b, "")
		a.putInSet(table, "kept", 1)
		b.putInSet(table, "early", 1)
		b.putInSet(table, "late", 1)
		b.awaitSets(table, "early", "kept", "late")
		a.run("dup pause %s", table)
		a.awaitOutput("dup ls", "paused")
		time.Sleep(2 * time.Second) // for the sender to stop
		require.NoError(t, a.truncate(table, "early"))
		pass(2*day, sites...)
		require.NoError(t, a.truncate(table, "late"))
		a.awaitSweeps()
		a.run("shard split %s.0", table)
		a.awaitOutput("shard list "+table, "8000-ffff")
		pass(day, sites...)
		b.awaitSets(table, "early", "kept", "late")

		a.run("dup resume %s", table)
		a.awaitDelivery()
		b.awaitSets(table, "kept")
		b.awaitSweeps()
		pass(day+time.Hour, sites...)
		a.awaitNoRules()
		b.awaitNoRules()
	})
}

func TestWipeReachesThreeClustersAndIsThenForgotten(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 4, 1, 2)
		for _, l := range chain {
			sites[l[0]].duplicateTo(sites[l[1]], "")
		}
		a, b := sites[0], sites[1]
		c := sites[2]
		a.put(table, "kept")
		c.put(table, "wiped/own") // a full copy alone would leave a record that was written here
		a.put(table, "wiped/sent")
		c.awaitRecords(table, "kept", "wiped/own", "wiped/sent")
		b.run("dup pause %s", table)
		b.awaitOutput("dup ls", "paused")
		time.Sleep(2 * time.Second) // for the sender to stop
		before := time.Now()
		require.NoError(t, a.wipe(table, "wiped/"))
		b.awaitRecords(table, "kept")
		b.awaitSweeps()

		pass(23*time.Hour, sites...)
		b.receiveOldWrite("wiped/late", before)
		b.awaitRecords(table, "kept")

		pass(2*day, sites...)
		a.awaitNoRules()
		require.Positive(t, b.ruleUsage(), "the third cluster has yet to get the wipe")
		b.run("dup resume %s", table)
		for _, s := range sites {
			s.awaitRecords(table, "kept")
		}
		c.awaitSweeps()
		pass(day+time.Hour, sites...)
		for _, s := range sites {
			s.awaitNoRules()
			s.awaitRecords(table, "kept")
		}
	})
}

// receiveOldWrite delivers a put from another table to a site that has one shard.
func (s *site) receiveOldWrite(sortKey string, written time.Time) {
	put := feed.Change{Kind: feed.Put, Key: key.AppendStored(nil, []byte("h"), []byte(sortKey)), Value: []byte("v")}
	put.TimeMS = uint64(written.UnixMilli())
	page := &kv.Duplicate{Table: 9, Slots: key.AllSlots, Page: put.AppendTo(nil, 1)}
	_, err := toolapi.Of(s.client.Table(table)).Duplicate(s.t.Context(), 0, page.Table, page)
	require.NoError(s.t, err)
}
