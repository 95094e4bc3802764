package service

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

func TestRestoredTableIsCutAsItsBackup(t *testing.T) {
	l := newLeader(t, 3)
	tables := savedTable("a", 7)
	tables[0].Envs = map[string]string{"default_ttl": "9", setting.DuplicateTo: "elsewhere", setting.BulkLoadName: "running"}
	id := l.save(backup.Manifest{Plan: "p", Tables: tables})
	require.True(t, fromJSON[plan.Preview](t, l.says("backup.check file:./ "+id+" a b until=- replicas=-")).Duplicated)
	for name, replicas := range map[string]int{"-": 2, "3": 3} {
		l.says(fmt.Sprintf("backup.restore file:./ %s a %s until=- replicas=%[2]s", id, name))
		table := l.state.TableNamed(name)
		require.Len(t, table.Shards, 2)
		for i, p := range table.Shards {
			require.Equal(t, tables[0].Shards[i].Slots, p.Slots)
			require.Len(t, p.Replicas, replicas)
		}
		from := setting.Source{URL: here, Backup: id, Table: "a"}
		require.Equal(t, map[string]string{"default_ttl": "9", setting.RestoredFrom: from.String()}, table.Envs, "it sends and loads nothing")
	}
}

func TestCheckFailsAsRestoreWould(t *testing.T) {
	l := newLeader(t, 2)
	l.create("taken", 1)
	holed := savedTable("holed", 2)
	holed[0].Shards[1].Files = []backup.File{{Name: "000007.sst", SHA256: strings.Repeat("ab", 32)}}
	source := " file:./ " + l.save(backup.Manifest{Plan: "p", Tables: append(holed, savedTable("a", 1)...)})
	for args, why := range map[string]string{
		" b new until=- replicas=-":     `no table "b"`,
		"x a new until=- replicas=-":    "-px",
		" holed new until=- replicas=-": "000007.sst",
		" a new until=- replicas=3":     "not enough nodes",
		" a new until=5999 replicas=-":  "choose an older one",
		" a new until=7000 replicas=-":  "archived",
		" a new until=noon replicas=-":  "until=N",
	} {
		l.refuses("backup.check"+source+args, why)
		l.refuses("backup.restore"+source+args, why)
	}
	l.refuses("backup.restore"+source+" a taken until=- replicas=-", "exists")
	for name, taken := range map[string]bool{"taken": true, "new": false} {
		require.Equal(t, taken, fromJSON[plan.Preview](t, l.says("backup.check"+source+" a "+name+" until=- replicas=-")).NameTaken)
	}
	require.Len(t, l.state.Tables(), 1)
}

func TestRestoreUnderWay(t *testing.T) {
	l := newLeader(t, 2)
	l.stalled = true
	command := "backup.restore file:./ " + l.save(backup.Manifest{Plan: "p", Tables: savedTable("a", 7)}) + " a b until=- replicas=-"
	require.Equal(t, l.says(command), l.says(command), "a command that is sent again makes no second table")
	l.create("ordinary", 1)
	r, _ := l.state.Shard(1, 1).On(2)
	l.o.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: 2}, Replicas: []*arion.ReplicaReport{
		{TableID: 1, Shard: 1, ReplicaID: r.ID, State: arion.ReplicaState_FAILED, Error: backup.ErrDamaged.Error()},
	}})
	list := fromJSON[[]plan.Restore](t, l.says("backup.restores"))
	require.Len(t, list, 1)
	require.Equal(t, []int{2, 4}, []int{list[0].Opened, list[0].Replicas})
	require.Contains(t, list[0].Damage, "shard 1 on "+address(2))

	l.refuses("backup.abandon ordinary", "not being restored")
	l.says("backup.abandon b")
	require.Nil(t, l.state.TableNamed("b"))
	l.stalled = false
	l.says(command)
	l.refuses("backup.abandon b", "not being restored") // it may have taken writes
}

func TestRestoreAddsOnlyMissingModules(t *testing.T) {
	l := newLeader(t, 2)
	tables := append(savedTable("bins", 1), savedTable("records", 2)...)
	tables[0].Envs[setting.ModelName] = "bins"
	id := l.save(backup.Manifest{Plan: "p", Tables: tables, Modules: map[string]string{"a.lua": "old", "b.lua": "old"}})
	l.says("udf.put a.lua new")
	l.says("backup.restore file:./ " + id + " records records until=- replicas=-")
	require.Len(t, l.state.Modules(), 1)
	l.says("backup.restore file:./ " + id + " bins bins until=- replicas=-")
	require.Equal(t, map[string]string{"a.lua": "new", "b.lua": "old"}, l.state.Modules())
}

func TestRestoreGivesNoRightsBackToExistingUsers(t *testing.T) {
	l := newLeader(t, 0)
	l.must(&catalog.ChangeAccess{Change: auth.Change{Do: auth.DoGrant, User: "ann", Role: "reader", Tables: "now"}})
	id := l.save(backup.Manifest{Plan: "p", Rules: `{"users":{"ann":{"grants":[{"tables":"revoked","role":"owner"}]},"bob":{"grants":[{"tables":"his","role":"owner"}]}}}`})
	looked := l.says("backup.users file:./ " + id + " look")
	require.NotContains(t, l.says("access.show"), "bob")
	require.Equal(t, looked, l.says("backup.users file:./ "+id+" add"))
	require.Contains(t, l.says("access.show"), "bob")
	require.NotContains(t, l.says("access.show"), "revoked")
}

// savePegasus writes the metadata of a backup that Apache Pegasus has made of its table a.
func (l *leader) savePegasus(dir string, partitions int32) {
	l.putFile(dir+"/backup_info", `{"end_time_ms":1}`)
	l.putFile(dir+"/a_7/meta/app_metadata", fmt.Sprintf(`{"app_id":7,"app_name":"a","partition_count":%d,"max_replica_count":1}`, partitions))
}

func TestPartitionsOfPegasusAreRoundedUpToAPowerOfTwo(t *testing.T) {
	for theirs, ours := range map[int32]int32{1: 2, 2: 2, 3: 4, 8: 8, 4095: 4096} {
		l := newLeader(t, 1)
		l.savePegasus("c/17", theirs)
		l.says("backup.restore file:./ c/17 a b until=- replicas=-")
		require.Equal(t, ours, l.state.TableNamed("b").PartitionCount)
	}
}

func TestToolsRestoreFromTheFolderOfPegasus(t *testing.T) {
	for policy, dir := range map[string]string{"": "c/17", "daily": "c/daily/17"} {
		l := newLeader(t, 1)
		q := &admin.ConfigurationRestoreRequest{
			BackupProviderName: localProvider, ClusterName: "c", PolicyName: policy, TimeStamp: 17, AppName: "a", AppID: 7, NewAppName_: "b", SkipBadPartition: true,
		}
		l.savePegasus(dir, 0)
		require.Equal(t, code.Corruption, codeOf(l.startRestore(l.ctx, q)))
		l.savePegasus(dir, 4)
		l.refuses("backup.restore file:./ "+dir+" a b until=5 replicas=-", "no changes to go on with")
		require.Equal(t, dir, fromJSON[[]plan.Summary](t, l.says("backup.list file:./"))[0].ID)
		require.Equal(t, code.OK, codeOf(l.startRestore(l.ctx, q)))
		require.Equal(t, setting.Source{URL: here, Backup: dir, Table: "a", SkipBad: true}.String(), l.state.TableNamed("b").Envs[setting.RestoredFrom])
	}
}

func TestPartitionCountOfPegasusIsBounded(t *testing.T) {
	l := newLeader(t, 1)
	for _, count := range []int32{catalog.MaxPartitions + 1, math.MaxInt32} {
		l.savePegasus("c/17", count)
		l.refuses("backup.check file:./ c/17 a b until=- replicas=-", "at most 4096")
	}
}

func TestCheckKnowsWhatTheCatalogWouldRefuse(t *testing.T) {
	l := newLeader(t, 2)
	check := "backup.check file:./ " + l.save(backup.Manifest{Plan: "p", Tables: savedTable("a", 1)}) + " a %s until=- replicas=-"
	l.refuses(fmt.Sprintf(check, strings.Repeat("x", 256)), "no name for a table")
	l.must(&catalog.SetLevel{Level: catalog.LevelFreezed})
	l.refuses(fmt.Sprintf(check, "b"), "freezed")
}

func TestRestoreSaysThatTheTableExistsIfAModuleIsRefused(t *testing.T) {
	l, tables := newLeader(t, 2), savedTable("a", 1)
	tables[0].Envs[setting.ModelName] = "bins"
	id := l.save(backup.Manifest{Plan: "p", Tables: tables, Modules: map[string]string{"bad\nname": "x"}})
	_, err := l.run("backup.restore", here, id, "a", "a", "until=-", "replicas=-")
	require.ErrorContains(t, err, "the table is being restored, but not the Lua module")
	require.NotNil(t, l.state.TableNamed("a"))
}

func TestUsersOfABackupAreCheckedLikeAnyOthers(t *testing.T) {
	l := newLeader(t, 0)
	for rules, why := range map[string]string{"{": "users of backup", `{"users":{"root":{"grants":[{"tables":"a","role":"reader"}]}}}`: "root"} {
		l.silence()
		l.refuses("backup.users file:./ "+l.save(backup.Manifest{Plan: "p", Rules: rules})+" add", why)
	}
}

// Replica servers find the backup through a setting of the new table. Whatever directory a backup
// can be made in must survive the trip through that setting.
func TestRestoreFromADirectoryWithABlank(t *testing.T) {
	for _, dir := range []string{"old backups", "old%20backups"} {
		l := newLeader(t, 1)
		want := setting.Source{URL: here + dir, Backup: "my cluster/17", Table: "a"}
		l.savePegasus(dir+"/"+want.Backup, 4)

		_, err := l.run("backup.restore", want.URL, want.Backup, "a", "b", "until=-", "replicas=-")
		require.NoError(t, err)

		got, problems := setting.Parse(l.state.TableNamed("b").Envs)
		require.Empty(t, problems)
		require.Equal(t, want, got.Source)
	}
}

// Pegasus and its tools write plain files. A cluster that encrypts its own backups must still be
// able to take their data over.
func TestFilesOfPegasusAreReadWithoutTheKey(t *testing.T) {
	l, load := withLoadFiles(t)
	l.o.Stores.Key = make([]byte, 32)
	l.savePegasus("c/17", 4)

	require.Contains(t, l.says("backup.list file:./"), `"c/17"`)
	l.says("backup.restore file:./ c/17 a b until=- replicas=-")
	require.Equal(t, code.OK, codeOf(l.startBulkLoad(l.ctx, load)))
}

// A restore can be asked for again after a lost answer, but not with another source: the operator
// would wait for one backup and get the other.
func TestNameOfARunningRestoreIsNotGivenToAnother(t *testing.T) {
	l := newLeader(t, 2)
	l.stalled = true
	from := func(planName string) string {
		return " file:./ " + l.save(backup.Manifest{Plan: planName, Tables: savedTable("a", 1)}) + " a b until=- replicas=-"
	}
	first := from("first")
	l.says("backup.restore" + first)
	require.False(t, fromJSON[plan.Preview](t, l.says("backup.check"+first)).NameTaken)
	l.refuses("backup.restore"+from("second"), "is being created")
}

// Abandoning purges at once. A table that has just begun to serve may have taken writes.
func TestAbandonSparesARestoreThatHasJustFinished(t *testing.T) {
	l := newLeader(t, 2)
	l.stalled = true
	l.says("backup.restore file:./ " + l.save(backup.Manifest{Plan: "p", Tables: savedTable("a", 1)}) + " a b until=- replicas=-")
	l.beforeNextProposal(func() { l.must(&catalog.TableReady{TableID: 1}) })

	_, err := l.run("backup.abandon", "b")
	require.ErrorContains(t, err, "not being created")
	require.NotNil(t, l.state.TableNamed("b"))
	require.Equal(t, "[]", l.says("backup.restores"))
}
