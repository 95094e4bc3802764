package duplicate

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

func (s *site) setDuplication(to setting.Duplication) {
	s.run("envs set %s %s --table %s", setting.DuplicateTo, setting.DuplicationsText([]setting.Duplication{to}), table)
}

// forgetDeletes lets enough time pass for tombstones and wipes to expire.
func forgetDeletes(sites ...*site) {
	for _, s := range sites {
		s.awaitSweeps()
	}
	pass(day+8*time.Hour, sites...)
}

func (s *site) remove(sortKey string) {
	require.NoError(s.t, s.client.Table(table).Del(s.t.Context(), []byte(sortKey), []byte(sortKey)))
}

// Pegasus's add_dup stores the same setting.
func TestSenderChecksEarlierWipesThatNoCommandHasChecked(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 2, 4)
		live, wiped := sites[0], sites[1]
		live.put(table, "a")
		live.duplicateTo(wiped, "") // only a table with tombstones remembers its wipes for a day
		live.awaitDelivery()
		live.run("dup rm %s", table)
		time.Sleep(3 * time.Second) // for the senders to stop
		wiped.run("clear_data --table %s", table)
		for i, s := range sites {
			s.setDuplication(setting.Duplication{ID: 1, Metas: sites[1-i].Metas(), Table: table})
			s.awaitOutput("dup ls -o json", "was wiped or truncated earlier")
			s.run("dup rm %s", table)
			time.Sleep(3 * time.Second) // for the senders to stop
			live.awaitRecords(table, "a")
		}

		// A wipe that applies to no record of the other table is no obstacle.
		live.put(table, "a")
		wiped.put(table, "b")
		wiped.setDuplication(setting.Duplication{ID: 2, Metas: live.Metas(), Table: table})
		wiped.awaitDelivery()
		live.awaitRecords(table, "a", "b")
	})
}

func TestForgottenWipeOfTheSenderSparesTheReceiver(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 2)
		a, b := sites[0], sites[1]
		a.put(table, "a")
		a.put(table, "deleted")
		b.put(table, "own")
		a.duplicateTo(b, "")
		b.awaitRecords(table, "a", "deleted", "own")

		// A recent delete has a tombstone, and the receiver's own record was never here.
		a.run("dup rm %s", table)
		time.Sleep(3 * time.Second) // for the sender to stop
		a.remove("deleted")
		a.duplicateTo(b, "")
		a.awaitDelivery()
		b.awaitRecords(table, "a", "own")

		a.run("dup rm %s", table)
		time.Sleep(3 * time.Second)
		a.run("clear_data --table %s", table)
		forgetDeletes(a, b)
		a.awaitNoRules()
		a.duplicateTo(b, "")
		a.awaitOutput("dup ls -o json", "before the duplication was added")
		b.awaitRecords(table, "a", "own")

		b.duplicateTo(a, "")
		a.awaitDelivery()
		a.awaitRecords(table, "a", "own")
		b.awaitRecords(table, "a", "own")
	})
}

func TestFilterRemovedThroughTheSettingStillWithholdsEarlierWrites(t *testing.T) {
	withFilter(t, above(2), func(t *testing.T, a, b *site) {
		a.awaitDelivery()
		a.pause()
		a.putInSet(table, "pending", 1)
		time.Sleep(time.Second)
		d, err := admin.New(a.client).FindDuplication(t.Context(), table, nil, "")
		require.NoError(t, err)
		d.To.Filter = nil
		a.setDuplication(d.To)
		time.Sleep(time.Second)
		a.putInSet(table, "later", 1)
		d.To.Paused = false
		a.setDuplication(d.To) // omits the removed filter again
		a.awaitDelivery()
		b.awaitSets(table, "later")
	})
}

func TestLateCopyDeliversARelayedDelete(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 1, 2)
		origin, relay := sites[0], sites[1]
		last := sites[2]
		origin.duplicateTo(relay, "")
		relay.duplicateTo(last, "")
		origin.put(table, "deleted")
		origin.put(table, "kept")
		last.put(table, "own")
		last.awaitRecords(table, "deleted", "kept", "own")
		lateCopyAfter := func(change func()) {
			time.Sleep(10 * time.Second) // for the sender to store its progress
			relay.pause()
			change()
			time.Sleep(time.Second)
			forgetDeletes(sites...)
			relay.run("dup resume %s", table)
		}
		lateCopyAfter(func() { origin.put(table, "new") })
		relay.awaitDelivery()
		last.awaitRecords(table, "deleted", "kept", "new", "own")

		lateCopyAfter(func() { origin.remove("deleted") })
		relay.awaitDelivery()
		last.awaitRecords(table, "kept", "new", "own")
	})
}

func TestPauseJustAfterTheFirstRelayedWriteMissesNoDelete(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 1, 1)
		origin, relay := sites[0], sites[1]
		last := sites[2]
		origin.duplicateTo(relay, "")
		relay.duplicateTo(last, "")
		relay.awaitDelivery()
		pass(time.Hour, sites...) // the sender stores its progress now, and not again before the pause
		origin.put(table, "deleted")
		last.awaitRecords(table, "deleted")
		relay.pause()
		relay.remove("deleted")
		forgetDeletes(sites...)
		relay.run("dup resume %s", table)
		last.awaitRecords(table)
	})
}

func TestStandbyThatReturnsAfterDaysBringsNoDeletedRecordBack(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 2, 1)
		standby, live := sites[0], sites[1]
		standby.put(table, "deleted")
		standby.put(table, "kept")
		standby.duplicateTo(live, "")
		standby.run("dup switch %s", table)
		live.awaitDelivery()
		server := standby.Replicas()[0]
		standby.Stop(server)
		live.remove("deleted")
		live.put(table, "new")
		pass(2*day, sites...)
		standby.Restart(server)
		for _, s := range sites {
			s.awaitDelivery()
		}
		for _, s := range sites {
			s.awaitRecords(table, "kept", "new")
		}
	})
}

// splitAndMove splits the table's first shard, and moves all shards to a new server by snapshots.
func (s *site) splitAndMove() {
	s.run("shard split %s.0", table)
	s.run("job wait split:%s.0", table)
	former := s.Replicas()[len(s.Replicas())-1]
	added := s.AddReplica()
	require.NoError(s.t, s.SetClock(added, s.passed))
	s.Restart(added)
	s.WaitReady()
	s.run("node drain %s --wait", s.Addr(former))
	s.Stop(former)
}

func TestStateOfADuplicationSurvivesSplitsAndSnapshots(t *testing.T) {
	withFilter(t, above(2), func(t *testing.T, a, b *site) {
		sets := func(prefix string) (all []string) {
			for i := range 8 {
				all = append(all, fmt.Sprint(prefix, i))
			}
			return all
		}
		a.awaitDelivery()
		a.pause()
		for _, set := range sets("withheld") {
			a.putInSet(table, set, 1)
		}
		a.setFilter("null")
		for _, set := range sets("later") {
			a.putInSet(table, set, 1)
		}
		a.splitAndMove()
		b.splitAndMove()
		a.run("dup resume %s", table)
		a.awaitDelivery()
		b.awaitSets(table, sets("later")...)

		// A restored table inherits no duplication, and a new one does not use the cursors in the backup.
		a.run("backup create file:saved %s --wait", table)
		a.run("backup restore file:saved %s --as restored --wait", table)
		require.NotContains(t, a.run("dup ls -o json"), "restored")
		a.run("dup add restored --to %s", b.MetaList())
		b.awaitSets("restored", append(sets("later"), sets("withheld")...)...)

		// The time from which deletes are owed has moved with the shards.
		a.pause()
		for _, set := range sets("later") {
			a.removeFromSet(set)
		}
		a.run("shard split %s.0", table)
		a.run("job wait split:%s.0", table)
		pass(2*day, a, b)
		a.run("dup resume %s", table)
		a.awaitOutput("dup ls -o json", "a filter has withheld records")
	})
}
