package duplicate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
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

func TestLateCopyStopsAtARecordThatMayHaveTakenAnotherRoute(t *testing.T) {
	withLinks(t, mesh, func(t *testing.T, a, b, c *site) {
		keys := spreadKeys("relayed")
		a.run("dup pause %s --to %s", table, c.MetaList())
		time.Sleep(3 * time.Second) // for the sender to stop
		a.putAll(keys)
		c.awaitRecords(table, keys...)
		b.run("dup pause %s --to %s", table, a.MetaList()) // its copy would delete the records in time, or not
		a.outage(func() { c.removeAll(keys) }, b, c)
		a.run("dup resume %s --to %s", table, c.MetaList())
		time.Sleep(time.Minute)
		c.requireAbsent(keys)
		a.awaitOutput("dup ls", "through a third table")

		// The copy must not continue while the operator removes the duplications one by one.
		a.run("dup rm %s --to %s", table, b.MetaList())
		c.run("dup rm %s --to %s", table, b.MetaList())
		a.Stop(a.Replicas()[0])
		a.Restart(a.Replicas()[0])
		time.Sleep(time.Minute)
		a.awaitOutput("dup ls", "through a third table")
		c.requireAbsent(keys)
	})
}

func TestClusterThatHadDeliveredEverythingReturnsToAMesh(t *testing.T) {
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
	for name, links := range map[string][]link{
		"chain":       {{0, 1}, {1, 2}},
		"ring":        ring,
		"two copies":  {{0, 1}, {0, 2}},
		"hub":         {{0, 1}, {1, 0}, {0, 2}, {2, 0}},
		"edge of hub": {{0, 1}, {1, 0}, {1, 2}, {2, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			withLinks(t, links, func(_ *testing.T, a, b, c *site) {
				a.run("dup pause %s --to %s", table, b.MetaList())
				time.Sleep(3 * time.Second) // for the sender to stop
				a.put(table, "waiting")
				a.outage(func() {}, b, c)
				a.run("dup resume %s --to %s", table, b.MetaList())
				b.awaitRecords(table, "waiting")
				c.awaitRecords(table, "waiting")
			})
		})
	}
}
