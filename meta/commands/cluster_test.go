package commands_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func TestClockListNamesServersOfBothRoles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 1)
		l.Must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: "meta:1"})
		l.ReadClock(100, -time.Minute)
		l.ReadClock(1, 2400*time.Microsecond)
		require.Contains(t, l.Says("clock.list"), "only 2 clocks")

		l.ReadClock(0xabc, 0) // a node that has been forgotten
		require.Equal(t, "address ahead\n0000000000000abc 0s\n10.0.0.1:9001 2ms\nmeta:1 -1m0s\n", l.Says("clock.list"))
	})
}

func TestConsoleLearnsWhetherToHideContents(t *testing.T) {
	l := newLeader(t, 0)
	l.Says("setting hide_contents on")
	require.Equal(t, "true", l.Says("console.hides-contents"))
	l.Says("setting hide_contents default")
	require.Equal(t, "false", l.Says("console.hides-contents"))
}

func TestRestoreThatIsRefusedAddsNoModules(t *testing.T) {
	l, tables := newLeader(t, 2), metatest.SavedTable("a", 1)
	tables[0].Envs[setting.ModelName] = "bins"
	id := l.Save(backup.Manifest{Plan: "p", Tables: tables, Modules: map[string]string{"a.lua": "x"}})
	l.Create("taken", 1)
	l.Refuses("backup.restore file:./ "+id+" a taken until=- replicas=-", "exists")
	require.Empty(t, l.Catalog.Modules())
}

// `cluster finalize` locks out every server that runs an older build. So each one that may still take part
// has to answer, whether raft or only the catalog knows of it.
func TestWhoHoldsAnUpgradeUp(t *testing.T) {
	t.Run("a founder that the catalog has not recorded", func(t *testing.T) {
		l := metatest.Upgraded(t)
		l.Group = founders{l}
		l.Refuses("upgrade.finalize", l.Address(3)+" does not respond")
	})
	t.Run("a meta server until it is removed", func(t *testing.T) {
		l := metatest.Upgraded(t)
		l.Says("meta.add " + l.Address(2))
		l.Refuses("upgrade.finalize", l.Address(2)+" does not respond")
		l.Says("meta.remove 2")
		l.Refuses("upgrade.finalize", l.Address(2)+" does not respond")
		l.Must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
		require.Contains(t, l.Says("upgrade.finalize"), "is now 1")
	})
	t.Run("not a node whose disk was replaced", func(t *testing.T) {
		l := metatest.Upgraded(t)
		l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 9, RPCAddress: metatest.Address(1), ReleaseLevel: 1}})
		l.Silence(1)
		require.Contains(t, l.Says("upgrade.finalize"), "is now 1")
	})
	t.Run("a node that goes back after it was checked", func(t *testing.T) {
		l := metatest.Upgraded(t)
		l.BeforeNextProposal(func() {
			l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: metatest.Address(1), Version: "old"}})
		})
		_, err := l.Run("upgrade.finalize")
		require.ErrorContains(t, err, "runs old")
		require.Zero(t, l.Catalog.Settings.ReleaseLevel)
	})
}
