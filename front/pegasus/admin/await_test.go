package admin

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/test/metatest"
)

func TestChangeWaitsForTheLivingNodesOfItsTable(t *testing.T) {
	for name, tc := range map[string]struct {
		behind           int64
		dead             bool
		hearsAfter, want time.Duration
	}{
		"until it knows":     {behind: 2, hearsAfter: time.Second, want: time.Second},
		"not for ever":       {behind: 2, hearsAfter: time.Hour, want: 2 * time.Second},
		"not for a dead one": {behind: 2, dead: true, hearsAfter: time.Hour},
		"not for others":     {behind: 3, hearsAfter: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLeader(t, 3)
			l.Create("a", 1, 2)
			knows := func(version uint64) {
				l.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: tc.behind}, KnownVersion: int64(version)})
			}
			if knows(l.Catalog.Version); tc.dead {
				l.Silence(tc.behind)
			}
			next, began := l.Catalog.Index+1, time.Now()
			defer time.AfterFunc(tc.hearsAfter, func() { knows(next) }).Stop()
			require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.renameTable, &admin.ConfigurationRenameAppRequest{OldAppName: "a", NewAppName_: "b"})))
			require.Equal(t, tc.want, time.Since(began), name)
		})
	}
}

func TestCreateAnswersWhatBecomesOfTheTable(t *testing.T) {
	for end, want := range map[catalog.Command]code.Code{&catalog.TableReady{TableID: 1}: code.OK, &catalog.AbandonTable{TableID: 1}: code.Timeout} {
		synctest.Test(t, func(t *testing.T) {
			l, answers := newLeader(t, 1), make(chan code.Code, 2)
			l.Stalled = true
			for range 2 { // the client asks another meta server meanwhile
				go func() {
					answers <- codeOf(handle(l.Context(), l, l.createTable, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, false)}))
				}()
				synctest.Wait()
			}
			require.Empty(t, answers)
			require.Len(t, l.Proposed, 1)
			require.Equal(t, code.BusyCreating, codeOf(handle(l.Context(), l, l.queryConfig, &admin.QueryCfgRequest{AppName: "a"})))
			l.Must(end)
			require.Equal(t, []code.Code{want, want}, []code.Code{<-answers, <-answers})
		})
	}
}

func TestDropIsSharedWithARepetitionButNotWithALaterDrop(t *testing.T) {
	for recalled, drops := range map[bool]int{false: 0, true: 1} {
		synctest.Test(t, func(t *testing.T) {
			l, first := newLeader(t, 1), make(chan code.Code, 1)
			l.Create("a", 1)
			l.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: 1}, KnownVersion: 1}) // and stays there
			drop := func() code.Code {
				return codeOf(handle(l.Context(), l, l.dropTable, &admin.ConfigurationDropAppRequest{AppName: "a"}))
			}
			go func() { first <- drop() }()
			if synctest.Wait(); recalled {
				l.Must(&catalog.RecallTable{TableID: 1})
			}
			l.Proposed = nil
			require.Equal(t, []code.Code{code.OK, code.OK}, []code.Code{drop(), <-first})
			require.Len(t, l.Proposed, drops)
			require.Nil(t, l.Catalog.TableNamed("a"))
		})
	}
}

// tableChanges are requests that each succeed on the table a, with one replica in a cluster of two.
var tableChanges = map[string]func(*leader) (any, error){
	"drop": func(l *leader) (any, error) {
		return handle(l.Context(), l, l.dropTable, &admin.ConfigurationDropAppRequest{AppName: "a"})
	},
	"set a setting": func(l *leader) (any, error) {
		return handle(l.Context(), l, l.updateEnvs, &admin.ConfigurationUpdateAppEnvRequest{
			AppName: "a", Op: admin.AppEnvOperation_APP_ENV_OP_SET, Keys: []string{"default_ttl"}, Values: []string{"1"},
		})
	},
	"compact": func(l *leader) (any, error) {
		return handle(l.Context(), l, l.startCompaction, &admin.StartAppManualCompactRequest{AppName: "a"})
	},
	"double the partitions": func(l *leader) (any, error) {
		return handle(l.Context(), l, l.startSplit, &admin.StartPartitionSplitRequest{AppName: "a", NewPartitionCount_: 8})
	},
	"raise the replica count": func(l *leader) (any, error) {
		return handle(l.Context(), l, l.setReplicaCount, &admin.ConfigurationSetMaxReplicaCountRequest{AppName: "a", MaxReplicaCount: 2})
	},
	"duplicate": func(l *leader) (any, error) {
		return handle(l.Context(), l, l.addDuplication, &admin.DuplicationAddRequest{AppName: "a", RemoteClusterName: "x:1"})
	},
	"load": func(l *leader) (any, error) {
		l.PutFile(loadInfo, `{"app_id":1,"partition_count":4}`)
		return handle(l.Context(), l, l.startBulkLoad, &admin.StartBulkLoadRequest{AppName: "a", ClusterName: "c", FileProviderType: localProvider, RemoteRootPath: "root"})
	},
}

// forEachTableChange runs a test in virtual time for each of tableChanges. The node of the table
// hears of no further change.
func forEachTableChange(t *testing.T, test func(t *testing.T, l *leader, change func() (code.Code, error))) {
	for name, request := range tableChanges {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLeader(t, 2)
				l.Create("a", 1)
				l.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: 1}, KnownVersion: int64(l.Catalog.Version)})
				test(t, l, func() (code.Code, error) {
					r, err := request(l)
					return codeOf(r.(interface{ GetErr() *base.ErrorCode }), err), err
				})
			})
		})
	}
}

// Scripts write right after they have changed a table, and expect the change to be in force.
func TestEveryChangeOfATableWaitsForItsNodes(t *testing.T) {
	forEachTableChange(t, func(t *testing.T, _ *leader, change func() (code.Code, error)) {
		began := time.Now()
		got, _ := change()
		require.Equal(t, code.OK, got, "the change stands though the node never hears of it")
		require.Equal(t, 2*time.Second, time.Since(began))
	})
}

// A handler validates against one state and its command is applied to a later one. The answer must
// be that of the later one, and a refusal is not worth a wait.
func TestEveryChangeOfATableNoticesThatItWasRenamedMeanwhile(t *testing.T) {
	forEachTableChange(t, func(t *testing.T, l *leader, change func() (code.Code, error)) {
		began := time.Now()
		l.BeforeNextProposal(func() { l.Must(&catalog.RenameTable{OldName: "a", NewName: "b"}) })
		got, _ := change()
		require.Equal(t, code.AppNotExist, got)
		require.Zero(t, time.Since(began))
	})
}

// The Result that comes with an error is zero, which reads as success. The error must reach run
// intact, which decides by it whether to try again.
func TestEveryChangeOfATablePassesOnTheErrorOfRaft(t *testing.T) {
	forEachTableChange(t, func(t *testing.T, l *leader, change func() (code.Code, error)) {
		for _, why := range []error{context.DeadlineExceeded, raft.ErrNotLeader} {
			l.Group = metatest.Undecided{Fake: l.Fake, Why: why}
			_, err := change()
			require.ErrorIs(t, err, why)
		}
	})
}
