package duplicate

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

// These tests lose a sender or some of its replicas, while the receiver has changes of its own.

func TestReturningSenderKeepsWhatThePromotedReceiverHasChanged(t *testing.T) {
	for _, away := range []time.Duration{16 * time.Hour, 3 * day} {
		cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
			sites := startSites(t, w, "records", 2, 1)
			a, b := sites[0], sites[1]
			copied, followed := spreadKeys("copied"), spreadKeys("followed")
			a.putAll(slices.Concat(copied, []string{"kept", "wiped"}))
			a.duplicateTo(b, "")
			a.awaitDelivery()
			a.putAll(followed)
			a.awaitDelivery()
			b.removeAll(copied) // so long before the outage that even a short one outlasts the tombstones
			pass(16*time.Hour, a, b)

			a.Net().SetLink(a.Host(a.Replicas()[0]), b.Host(b.Replicas()[0]), memnet.Link{Cut: true})
			a.put(table, "unsent")
			a.put(table, "overwritten")
			a.Stop(a.Replicas()[0])
			time.Sleep(requestTime)
			b.removeAll(followed)
			require.NoError(t, b.wipe(table, "wiped"))
			later := []byte("overwritten")
			require.NoError(t, b.client.Table(table).Set(t.Context(), later, later, later))
			b.awaitSweeps()
			pass(away, a, b)
			a.Net().Heal()
			a.Restart(a.Replicas()[0])

			a.awaitDelivery()
			b.awaitRecords(table, "kept", "overwritten", "unsent")
			value, err := b.client.Table(table).Get(t.Context(), later, later)
			require.NoError(t, err)
			require.Equal(t, later, value)
		})
	}
}

// The manual's steps make the former sender the standby, although it has records whose deletes are forgotten.
func TestReturningSenderBecomesTheStandby(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, oneWay, func(_ *testing.T, a, b, c *site) {
		a.putAll([]string{"deleted", "kept"})
		a.awaitDelivery()
		a.outage(func() { b.remove("deleted") }, b, c)
		a.run("dup switch %s --keep_later_writes", table)
		b.awaitStop(a, "before the duplication was added")
		b.copyAfresh(a)
		a.awaitRecords(table, "kept")
		b.awaitRecords(table, "kept")
	})
}

func TestAdviceNamesARenamedTableAndCanKeepTheDestination(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, chain, func(t *testing.T, a, b, c *site) {
		a.put(table, "deleted")
		a.awaitDelivery()
		a.outage(func() { b.remove("deleted") }, b, c)
		a.awaitStop(b, thirdTable)
		a.run("table rename %s renamed", table)
		a.awaitOutput("dup ls -o json", "`table drop renamed` here")
		a.run("table rename renamed %s", table)
		a.awaitOutput("dup ls -o json", "`table drop "+table+"` here")

		_, _, _, drop := a.advice(b)
		a.run("%s", drop)
		b.put(table, "new")
		b.duplicateTo(a, "")
		a.awaitRecords(table, "new")
	})
}

// The filtered direction is 16 hours behind, and the delete is older than a day.
func TestFilteredCopyRepeatsNoRecord(t *testing.T) {
	withFilter(t, above(2), func(_ *testing.T, a, b *site) {
		b.duplicateTo(a, "")
		a.putInSet(table, "deleted", 5)
		b.awaitSets(table, "deleted")
		b.awaitDelivery()
		b.pause()
		b.removeFromSet("deleted")
		pass(32*time.Hour, a, b)
		a.pause()
		a.putInSet(table, "waiting", 5)
		pass(16*time.Hour, a, b)
		a.run("dup resume %s", table)
		a.awaitDelivery()
		b.awaitSets(table, "waiting")
		b.run("dup resume %s", table)
		b.awaitStop(a, "a filter has withheld records")
	})
}

// withReplicated runs a test on sites with the given duplications. One site has three replicas, and lose makes it lose
// two of them, and recover. The survivor lacks what meanwhile writes.
func withReplicated(t *testing.T, links []link, which int, test func(sites []*site, lose func(meanwhile func()))) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		var sites []*site
		for i := range 3 {
			o := cluster.Options{Name: fmt.Sprint("site", i), Replicas: 1}
			if i == which {
				o.Replicas = 3
			}
			sites = append(sites, startSite(t, w, o))
			sites[i].run("table create %s -r %d --partitions 4 --shards 1", table, o.Replicas)
		}
		for _, l := range links {
			sites[l[0]].duplicateTo(sites[l[1]], "")
		}
		time.Sleep(30 * time.Second) // for the first copies
		s := sites[which]
		test(sites, func(meanwhile func()) {
			servers := s.Replicas()
			time.Sleep(time.Minute) // for the senders to store their progress
			s.Stop(servers[0])
			meanwhile()
			s.Kill(servers[1:]...)
			s.Restart(servers[0])
			time.Sleep(time.Minute)
			s.run("shard recover %s.0 --yes", table)
			time.Sleep(time.Minute)
		})
	})
}

func TestRecoveredSenderRepeatsNoRecord(t *testing.T) {
	skip.IfShort(t)
	withReplicated(t, chain, 0, func(sites []*site, lose func(func())) {
		a, b := sites[0], sites[1]
		a.putAll([]string{"deleted", "kept"})
		a.awaitDelivery()
		b.remove("deleted")
		pass(32*time.Hour, sites...)
		lose(func() {
			a.put(table, "lost")
			b.awaitRecords(table, "kept", "lost")
		})
		a.put(table, "new")
		for _, s := range sites[1:] {
			s.awaitRecords(table, "kept", "lost", "new")
		}

		a.pause()
		a.put(table, "waiting")
		pass(2*day, sites...)
		a.run("dup resume %s", table)
		a.awaitStop(b, "shard recover")
		b.awaitRecords(table, "kept", "lost", "new")
	})
}

func TestRecoveredReceiverGetsOnlyWhatItHasLost(t *testing.T) {
	skip.IfShort(t)
	for _, links := range [][]link{oneWay, pair} {
		withReplicated(t, links, 1, func(sites []*site, lose func(func())) {
			a, b := sites[0], sites[1]
			a.putAll([]string{"deleted here", "deleted there", "kept"})
			a.awaitDelivery()
			b.remove("deleted there") // a recovered shard forgets its tombstones at once
			lose(func() {
				a.put(table, "lost")
				a.remove("deleted here")
				b.awaitRecords(table, "kept", "lost")
			})
			a.awaitDelivery()
			b.awaitRecords(table, "kept", "lost")
		})
	}
}

func TestRecoveredTableGetsItsLostWritesBackFromItsPair(t *testing.T) {
	skip.IfShort(t)
	withReplicated(t, pair, 0, func(sites []*site, lose func(func())) {
		a, b := sites[0], sites[1]
		b.put(table, "kept")
		lose(func() {
			a.put(table, "lost")
			b.awaitRecords(table, "kept", "lost")
		})
		awaitAgreement(a, b, "kept", "lost")
	})
}
