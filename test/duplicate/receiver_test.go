package duplicate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
)

func (s *site) refuses(why, format string, args ...any) {
	s.t.Helper()
	output, status := s.try(format, args...)
	require.NotZero(s.t, status, output)
	require.Contains(s.t, output, why)
}

func TestSwappedInTableIsNotOverwritten(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 2, 1)
		a, b := sites[0], sites[1]
		a.duplicateTo(b, "")
		a.put(table, "good")
		b.awaitRecords(table, "good")
		b.run("backup create file:saved %s --wait", table)
		b.run("backup restore file:saved %s --as restored --wait", table)
		b.create("filled", "records", 2)
		b.put("filled", "good")
		for _, name := range []string{"restored", "filled"} {
			b.run("table swap %s %s", table, name)
			a.put(table, "after "+name) // before the sender has noticed
			a.awaitOutput("dup ls -o json", "passed to another table")
			a.run("dup move %s %s", table, b.MetaList())
			time.Sleep(20 * time.Second)
			b.awaitRecords(table, "good")
			b.run("table swap %s %s", table, name)
			a.awaitDelivery()
		}
		b.awaitRecords(table, "after filled", "after restored", "good")
	})
}

func TestRecreatedTableIsFilled(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "bins", 4, 1)
		a, b := sites[0], sites[1]
		a.duplicateTo(b, "")
		sets := []string{"a", "b", "c", "d", "e", "f", "g", "h"}
		for _, set := range sets {
			a.putInSet(table, set, 1)
		}
		b.awaitSets(table, sets...)
		b.run("table drop %s", table)
		b.create(table, "bins", 2)
		b.awaitSets(table, sets...)

		b.create("own", "bins", 1)
		b.putInSet("own", "own", 1)
		b.run("table swap %s own", table)
		a.awaitOutput("dup ls -o json", "passed to another table")
		time.Sleep(20 * time.Second)
		b.awaitSets(table, "own")
	})
}

func TestEarlierWipeDeletesAndHidesNothing(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 2, 4)
		live, standby := sites[0], sites[1]
		const why = "was wiped or truncated earlier"
		live.put(table, "a")
		live.put(table, "b")
		live.duplicateTo(standby, "")
		standby.awaitRecords(table, "a", "b")
		standby.run("clear_data --table %s", table)
		live.refuses(why, "dup switch %s --keep_later_writes", table)
		live.put(table, "c")
		standby.refuses(why, "dup add %s --to %s", table, live.MetaList())
		live.run("dup rm %s", table)
		standby.awaitSweeps()
		live.refuses(why, "dup add %s --to %s", table, standby.MetaList())
		live.awaitRecords(table, "a", "b", "c")

		// Wipes that apply to none of the other table's records are no obstacle.
		standby.run("table drop %s", table)
		standby.create(table, "records", 4)
		standby.put(table, "own")
		require.NoError(t, standby.wipe(table, "other"))
		require.NoError(t, live.wipe(table, "c"))
		time.Sleep(time.Second)
		live.put(table, "other")
		live.duplicateTo(standby, "")
		standby.awaitRecords(table, "a", "b", "other", "own")
		standby.duplicateTo(live, "")
		live.awaitRecords(table, "a", "b", "other", "own")
	})
}

func TestEarlierTruncationIsCheckedBySet(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "bins", 1, 2)
		a, b := sites[0], sites[1]
		a.putInSet(table, "kept", 1)
		time.Sleep(time.Second)
		require.NoError(t, b.truncate(table, "other"))
		a.duplicateTo(b, "")
		b.awaitSets(table, "kept")
		a.run("dup rm %s", table)
		time.Sleep(3 * time.Second) // for the sender to stop
		require.NoError(t, b.truncate(table, "kept"))
		a.refuses("was wiped or truncated earlier", "dup add %s --to %s", table, b.MetaList())
	})
}

func TestForgottenWipeOfTheStandbySparesTheLiveTable(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 1)
		live, standby := sites[0], sites[1]
		live.put(table, "a")
		live.duplicateTo(standby, "")
		standby.awaitRecords(table, "a")
		standby.run("clear_data --table %s", table)
		standby.awaitSweeps()
		pass(day+time.Hour, sites...)
		standby.awaitNoRules()
		standby.duplicateTo(live, "")
		standby.awaitOutput("dup ls -o json", "before the duplication was added")
		live.awaitRecords(table, "a")
	})
}

// The sender reconnects before the new replica server has joined a cluster, and the new table has the old one's id.
func TestReinstalledReceiverGetsNothing(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 1)
		a, b := sites[0], sites[1]
		a.duplicateTo(b, "")
		a.awaitDelivery()
		for _, name := range b.Names() {
			b.Stop(name)
			b.Wipe(name)
		}
		b.Restart(b.Replicas()[0])
		a.put(table, "private")
		time.Sleep(2 * time.Second)
		b.Restart(b.Names()[0])
		b.WaitReady()
		b.client = b.Connect()
		b.create(table, "records", 1)
		a.awaitOutput("dup ls -o json", "now points to cluster")
		b.awaitRecords(table)
	})
}
