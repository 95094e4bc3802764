package commands_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func TestRestoredTableIsCutAsItsBackup(t *testing.T) {
	l := newLeader(t, 3)
	tables := metatest.SavedTable("a", 7)
	tables[0].Envs = map[string]string{"default_ttl": "9", setting.DuplicateTo: "elsewhere", setting.BulkLoadName: "running"}
	id := l.Save(backup.Manifest{Plan: "p", Tables: tables})
	require.True(t, metatest.FromJSON[plan.Preview](t, l.Says("backup.check file:./ "+id+" a b until=- replicas=-")).Duplicated)
	for name, replicas := range map[string]int{"-": 2, "3": 3} {
		l.Says(fmt.Sprintf("backup.restore file:./ %s a %s until=- replicas=%[2]s", id, name))
		table := l.Catalog.TableNamed(name)
		require.Len(t, table.Shards, 2)
		for i, p := range table.Shards {
			require.Equal(t, tables[0].Shards[i].Slots, p.Slots)
			require.Len(t, p.Replicas, replicas)
		}
		from := setting.Source{URL: metatest.Here, Backup: id, Table: "a", Whole: true}
		require.Equal(t, map[string]string{"default_ttl": "9", setting.RestoredFrom: from.String()}, table.Envs, "it sends and loads nothing")
	}
}

func TestCheckFailsAsRestoreWould(t *testing.T) {
	l := newLeader(t, 2)
	l.Create("taken", 1)
	holed := metatest.SavedTable("holed", 2)
	holed[0].Shards[1].Files = []backup.File{{Name: "000007.sst", SHA256: strings.Repeat("ab", 32)}}
	source := " file:./ " + l.Save(backup.Manifest{Plan: "p", Tables: append(holed, metatest.SavedTable("a", 1)...)})
	for args, why := range map[string]string{
		" b new until=- replicas=-":     `no table "b"`,
		"x a new until=- replicas=-":    "-px",
		" holed new until=- replicas=-": "000007.sst",
		" a new until=- replicas=3":     "not enough nodes",
		" a new until=5999 replicas=-":  "choose an older backup",
		" a new until=7000 replicas=-":  "archived",
		" a new until=noon replicas=-":  "until=N",
	} {
		l.Refuses("backup.check"+source+args, why)
		l.Refuses("backup.restore"+source+args, why)
	}
	for _, advice := range []string{"-r 2", "`table replicas`", "`node replace`"} {
		l.Refuses("backup.check"+source+" a new until=- replicas=3", advice) // the shell checks before it restores
	}
	l.Refuses("backup.restore"+source+" a taken until=- replicas=-", "exists")
	for name, taken := range map[string]bool{"taken": true, "new": false} {
		require.Equal(t, taken, metatest.FromJSON[plan.Preview](t, l.Says("backup.check"+source+" a "+name+" until=- replicas=-")).NameTaken)
	}
	require.Len(t, l.Catalog.Tables(), 1)
}

func TestRestoreUnderWay(t *testing.T) {
	l := newLeader(t, 2)
	l.Stalled = true
	command := "backup.restore file:./ " + l.Save(backup.Manifest{Plan: "p", Tables: metatest.SavedTable("a", 7)}) + " a b until=- replicas=-"
	require.Equal(t, l.Says(command), l.Says(command), "a command that is sent again makes no second table")
	l.Create("ordinary", 1)
	r, _ := l.Catalog.Shard(1, 1).On(2)
	l.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: 2}, Replicas: []*arion.ReplicaReport{
		{TableID: 1, Shard: 1, ReplicaID: r.ID, State: arion.ReplicaState_FAILED, Error: backup.ErrDamaged.Error()},
	}})
	list := metatest.FromJSON[[]plan.Restore](t, l.Says("backup.restores"))
	require.Len(t, list, 1)
	require.Equal(t, []int{2, 4}, []int{list[0].Opened, list[0].Replicas})
	require.Contains(t, list[0].Damage, "shard 1 on "+metatest.Address(2))

	l.Refuses("backup.abandon ordinary", "not being restored")
	l.Says("backup.abandon b")
	require.Nil(t, l.Catalog.TableNamed("b"))
	l.Stalled = false
	l.Says(command)
	l.Refuses("backup.abandon b", "not being restored") // it may have taken writes
}

func TestRestoreAddsOnlyMissingModules(t *testing.T) {
	l := newLeader(t, 2)
	tables := append(metatest.SavedTable("bins", 1), metatest.SavedTable("records", 2)...)
	tables[0].Envs[setting.ModelName] = "bins"
	id := l.Save(backup.Manifest{Plan: "p", Tables: tables, Modules: map[string]string{"a.lua": "old", "b.lua": "old"}})
	l.Says("udf.put a.lua new")
	l.Says("backup.restore file:./ " + id + " records records until=- replicas=-")
	require.Len(t, l.Catalog.Modules(), 1)
	l.Says("backup.restore file:./ " + id + " bins bins until=- replicas=-")
	require.Equal(t, map[string]string{"a.lua": "new", "b.lua": "old"}, l.Catalog.Modules())
}

func TestRestoreGivesNoRightsBackToExistingUsers(t *testing.T) {
	l := newLeader(t, 0)
	l.Must(&catalog.ChangeAccess{Change: acl.Change{Do: acl.DoGrant, User: "ann", Role: "reader", Tables: "now"}})
	id := l.Save(backup.Manifest{Plan: "p", Rules: `{"users":{"ann":{"grants":[{"tables":"revoked","role":"owner"}]},"bob":{"grants":[{"tables":"his","role":"owner"}]}}}`})
	looked := l.Says("backup.users file:./ " + id + " look")
	require.NotContains(t, l.Says("access.show"), "bob")
	require.Equal(t, looked, l.Says("backup.users file:./ "+id+" add"))
	require.Contains(t, l.Says("access.show"), "bob")
	require.NotContains(t, l.Says("access.show"), "revoked")
}

func TestPartitionsOfPegasusAreRoundedUpToAPowerOfTwo(t *testing.T) {
	for theirs, ours := range map[int32]int32{1: 2, 2: 2, 3: 4, 8: 8, 4095: 4096} {
		l := newLeader(t, 1)
		l.SavePegasus("c/17", theirs)
		l.Says("backup.restore file:./ c/17 a b until=- replicas=-")
		require.Equal(t, ours, l.Catalog.TableNamed("b").PartitionCount)
	}
}

func TestPartitionCountOfPegasusIsBounded(t *testing.T) {
	l := newLeader(t, 1)
	for _, count := range []int32{catalog.MaxPartitions + 1, math.MaxInt32} {
		l.SavePegasus("c/17", count)
		l.Refuses("backup.check file:./ c/17 a b until=- replicas=-", "at most 4096")
	}
}

func TestCheckKnowsWhatTheCatalogWouldRefuse(t *testing.T) {
	l := newLeader(t, 2)
	check := "backup.check file:./ " + l.Save(backup.Manifest{Plan: "p", Tables: metatest.SavedTable("a", 1)}) + " a %s until=- replicas=-"
	l.Refuses(fmt.Sprintf(check, strings.Repeat("x", 256)), "not a valid table name")
	l.Must(&catalog.SetLevel{Level: catalog.LevelFreezed})
	l.Refuses(fmt.Sprintf(check, "b"), "freezed")
}

func TestRestoreSaysThatTheTableExistsIfAModuleIsRefused(t *testing.T) {
	l, tables := newLeader(t, 2), metatest.SavedTable("a", 1)
	tables[0].Envs[setting.ModelName] = "bins"
	id := l.Save(backup.Manifest{Plan: "p", Tables: tables, Modules: map[string]string{"bad\nname": "x"}})
	_, err := l.Run("backup.restore", metatest.Here, id, "a", "a", "until=-", "replicas=-")
	require.ErrorContains(t, err, "the table is being restored, but the Lua module")
	require.NotNil(t, l.Catalog.TableNamed("a"))
}

func TestUsersOfABackupAreCheckedLikeAnyOthers(t *testing.T) {
	l := newLeader(t, 0)
	for rules, why := range map[string]string{"{": "users of backup", `{"users":{"root":{"grants":[{"tables":"a","role":"reader"}]}}}`: "root"} {
		l.Silence()
		l.Refuses("backup.users file:./ "+l.Save(backup.Manifest{Plan: "p", Rules: rules})+" add", why)
	}
}

// Replica servers find the backup through a setting of the new table. Whatever directory a backup
// can be made in must survive the trip through that setting.
func TestRestoreFromADirectoryWithABlank(t *testing.T) {
	for _, dir := range []string{"old backups", "old%20backups"} {
		l := newLeader(t, 1)
		want := setting.Source{URL: metatest.Here + dir, Backup: "my cluster/17", Table: "a"}
		l.SavePegasus(dir+"/"+want.Backup, 4)

		_, err := l.Run("backup.restore", want.URL, want.Backup, "a", "b", "until=-", "replicas=-")
		require.NoError(t, err)

		got, problems := setting.Parse(l.Catalog.TableNamed("b").Envs)
		require.Empty(t, problems)
		require.Equal(t, want, got.Source)
	}
}

// A restore can be asked for again after a lost answer, but not with another source: the operator
// would wait for one backup and get the other.
func TestNameOfARunningRestoreIsNotGivenToAnother(t *testing.T) {
	l := newLeader(t, 2)
	l.Stalled = true
	from := func(planName string) string {
		return " file:./ " + l.Save(backup.Manifest{Plan: planName, Tables: metatest.SavedTable("a", 1)}) + " a b until=- replicas=-"
	}
	first := from("first")
	l.Says("backup.restore" + first)
	require.False(t, metatest.FromJSON[plan.Preview](t, l.Says("backup.check"+first)).NameTaken)
	l.Refuses("backup.restore"+from("second"), "is being created")
}

// Abandoning purges at once. A table that has just begun to serve may have taken writes.
func TestAbandonSparesARestoreThatHasJustFinished(t *testing.T) {
	l := newLeader(t, 2)
	l.Stalled = true
	l.Says("backup.restore file:./ " + l.Save(backup.Manifest{Plan: "p", Tables: metatest.SavedTable("a", 1)}) + " a b until=- replicas=-")
	l.BeforeNextProposal(func() { l.Must(&catalog.TableReady{TableID: 1}) })

	_, err := l.Run("backup.abandon", "b")
	require.ErrorContains(t, err, "not being created")
	require.NotNil(t, l.Catalog.TableNamed("b"))
	require.Equal(t, "[]", l.Says("backup.restores"))
}
