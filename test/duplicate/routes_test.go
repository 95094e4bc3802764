package duplicate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// These tests send late copies among three tables, where a record or its delete can take more than one route.

// A link is a duplication, given as the indexes of its sender and its receiver.
type link [2]int

var (
	mesh = []link{{0, 1}, {1, 0}, {0, 2}, {2, 0}, {1, 2}, {2, 1}}
	ring = []link{{0, 1}, {1, 2}, {2, 0}}
)

func withLinks(t *testing.T, links []link, test func(t *testing.T, a, b, c *site)) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 2, 1)
		for _, l := range links {
			sites[l[0]].duplicateTo(sites[l[1]], "")
		}
		time.Sleep(30 * time.Second) // for the first copies
		pass(time.Hour, sites...)
		test(t, sites[0], sites[1], sites[2])
	})
}

// outage stops the site's server, and starts it again two days after meanwhile has run.
func (s *site) outage(meanwhile func(), others ...*site) {
	s.Stop(s.Replicas()[0])
	meanwhile()
	time.Sleep(10 * time.Second) // for the others to exchange their changes
	for range 8 {                // in steps after which the others' duplications need no copy
		pass(6*time.Hour, append(others, s)...)
		time.Sleep(requestTime)
	}
	s.Restart(s.Replicas()[0])
	time.Sleep(2 * time.Minute) // for the late copies
}

func (s *site) requireAbsent(keys []string) {
	s.t.Helper()
	for _, k := range keys {
		_, err := s.client.Table(table).Get(s.t.Context(), []byte(k), []byte(k))
		require.ErrorIs(s.t, err, client.ErrNotFound, k)
	}
}

func (s *site) pauseTo(other *site) {
	s.run("dup pause %s --to %s", table, other.MetaList())
	time.Sleep(3 * time.Second) // for the sender to stop
}

// relayAndDelete lets records of a reach c only through b, and deletes them on c during an outage of a.
func relayAndDelete(t *testing.T, links []link, beforeOutage func(a, b, c *site)) {
	withLinks(t, links, func(_ *testing.T, a, b, c *site) {
		keys := spreadKeys("relayed")
		a.pauseTo(c)
		a.putAll(keys)
		c.awaitRecords(table, keys...)
		beforeOutage(a, b, c)
		a.outage(func() { c.removeAll(keys) }, b, c)
		a.run("dup resume %s --to %s", table, c.MetaList())
		time.Sleep(time.Minute)
		c.requireAbsent(keys)
		a.awaitOutput("dup ls", "through a third table")
	})
}

func TestLateCopyStopsAtARecordThatMayHaveTakenAnotherRoute(t *testing.T) {
	skip.IfShort(t)
	t.Run("mesh", func(t *testing.T) {
		relayAndDelete(t, mesh, func(a, b, _ *site) { b.pauseTo(a) }) // or its copy might delete the records in time
	})
	t.Run("one-way detour", func(t *testing.T) {
		relayAndDelete(t, []link{{0, 2}, {2, 0}, {0, 1}, {1, 2}}, func(_, _, _ *site) {})
	})
	t.Run("removed detour", func(t *testing.T) {
		relayAndDelete(t, mesh, func(a, b, c *site) {
			for _, s := range []*site{a, c} {
				s.run("dup rm %s --to %s", table, b.MetaList())
				b.run("dup rm %s --to %s", table, s.MetaList())
			}
		})
	})
}

func TestLateCopyStopsAtARecordThatItsOriginInARingMayHaveDeleted(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, ring, func(_ *testing.T, a, b, c *site) {
		keys := spreadKeys("relayed")
		a.pause()
		c.putAll(keys)
		a.awaitRecords(table, keys...)
		c.pause()
		a.outage(func() { c.removeAll(keys) }, b, c)
		a.run("dup resume %s", table)
		a.awaitOutput("dup ls", "through a third table")
		c.requireAbsent(keys)
	})
}

// The copy continues once the record that has stopped it is gone. By then, later records can be as old.
func TestCopyThatHasWaitedForDaysStopsAtLaterRecordsToo(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, []link{{0, 1}, {0, 2}, {1, 2}}, func(_ *testing.T, a, b, c *site) {
		a.pauseTo(c)
		a.put(table, "first")
		c.awaitRecords(table, "first")
		a.outage(func() {}, b, c)
		a.run("dup resume %s --to %s", table, c.MetaList())
		a.awaitOutput("dup ls", "through a third table")

		keys := spreadKeys("later")
		a.putAll(keys)
		c.awaitRecords(table, append([]string{"first"}, keys...)...)
		a.outage(func() { b.removeAll(keys) }, b, c)
		a.remove("first")
		time.Sleep(time.Minute)
		c.awaitRecords(table)
		a.awaitOutput("dup ls", "through a third table")
	})
}

func TestLateCopyKeepsTheDeletesOfAnotherSender(t *testing.T) {
	withLinks(t, []link{{0, 1}, {0, 2}, {1, 2}}, func(_ *testing.T, a, b, c *site) {
		keys := spreadKeys("deleted")
		a.putAll(keys)
		time.Sleep(10 * time.Second)
		a.outage(func() { b.removeAll(keys) }, b, c)
		a.put(table, "new")
		b.awaitRecords(table, "new")
		c.awaitRecords(table, "new")
	})
}

func TestClusterThatHadDeliveredEverythingReturnsToAMesh(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, mesh, func(t *testing.T, a, b, c *site) {
		deleted := spreadKeys("deleted")
		a.putAll(deleted)
		a.put(table, "kept")
		time.Sleep(10 * time.Second)
		a.outage(func() { c.removeAll(deleted) }, b, c)
		b.put(table, "new")
		for _, s := range []*site{a, b, c} {
			s.awaitRecords(table, "kept", "new")
			require.NotContains(t, s.run("dup ls"), "stopped")
		}
	})
}

func TestLateCopyInARingRestoresNoDeletedRecord(t *testing.T) {
	withLinks(t, ring, func(t *testing.T, a, b, c *site) {
		keys := spreadKeys("deleted")
		a.putAll(keys)
		c.awaitRecords(table, keys...)
		a.outage(func() { b.removeAll(keys) }, b, c)
		b.requireAbsent(keys)
		c.requireAbsent(keys)
		c.awaitOutput("dup ls", "may lack deletes")
	})
}

func TestLateCopyDeliversOldWritesThatHaveOnlyOneRoute(t *testing.T) {
	skip.IfShort(t)
	for name, links := range map[string][]link{
		"chain":       {{0, 1}, {1, 2}},
		"ring":        ring,
		"two copies":  {{0, 1}, {0, 2}},
		"hub":         {{0, 1}, {1, 0}, {0, 2}, {2, 0}},
		"edge of hub": {{0, 1}, {1, 0}, {1, 2}, {2, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			withLinks(t, links, func(_ *testing.T, a, b, c *site) {
				a.pauseTo(b)
				a.put(table, "waiting")
				a.outage(func() {}, b, c)
				a.run("dup resume %s --to %s", table, b.MetaList())
				b.awaitRecords(table, "waiting")
				c.awaitRecords(table, "waiting")
			})
		})
	}
}

func TestReceiverThatWasAwayGetsRelayedWritesThatHaveOnlyOneRoute(t *testing.T) {
	skip.IfShort(t)
	for name, links := range map[string][]link{
		"chain":    {{2, 0}, {0, 1}},
		"fed pair": {{2, 0}, {0, 1}, {1, 0}},
		"hub":      {{2, 0}, {0, 2}, {0, 1}, {1, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			withLinks(t, links, func(t *testing.T, a, b, c *site) {
				c.put(table, "early")
				time.Sleep(10 * time.Second)
				b.outage(func() {
					a.put(table, "own")
					c.put(table, "relayed")
				}, a, c)
				b.awaitRecords(table, "early", "own", "relayed")
				require.NotContains(t, a.run("dup ls")+b.run("dup ls"), "stopped")
			})
		})
	}
}

// The records that the dropped table wrote keep it as their origin, but it is no route any more.
func TestTableThatWasCopiedAfreshIsNoThirdTable(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, []link{{0, 1}}, func(_ *testing.T, a, b, c *site) {
		a.put(table, "early")
		a.run("dup switch %s", table)
		a.run("dup rm %s", table)
		b.run("dup rm %s", table)
		a.run("table drop %s", table)
		b.duplicateTo(a, "")
		b.awaitDelivery()
		b.run("dup switch %s", table)
		a.duplicateTo(c, "")
		time.Sleep(30 * time.Second)
		pass(time.Hour, a, b, c)
		b.outage(func() { a.put(table, "waiting") }, a, c)
		b.awaitRecords(table, "early", "waiting")
	})
}
