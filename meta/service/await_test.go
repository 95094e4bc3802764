package service

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
)

func TestChangeWaitsForTheLivingNodesOfItsTable(t *testing.T) {
	for name, tc := range map[string]struct {
		behind           int64
		dead             bool
		hearsAfter, want time.Duration
	}{
		"until it knows":     {behind: 2, hearsAfter: time.Second, want: time.Second},
		"not for ever":       {behind: 2, hearsAfter: time.Hour, want: notifyTimeout},
		"not for a dead one": {behind: 2, dead: true, hearsAfter: time.Hour},
		"not for others":     {behind: 3, hearsAfter: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLeader(t, 3)
			l.create("a", 1, 2)
			knows := func(version uint64) {
				l.o.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: tc.behind}, KnownVersion: int64(version)})
			}
			if knows(l.state.Version); tc.dead {
				l.silence(tc.behind)
			}
			next, began := l.state.Index+1, time.Now()
			defer time.AfterFunc(tc.hearsAfter, func() { knows(next) }).Stop()
			require.Equal(t, code.OK, codeOf(l.renameTable(l.ctx, &admin.ConfigurationRenameAppRequest{OldAppName: "a", NewAppName_: "b"})))
			require.Equal(t, tc.want, time.Since(began), name)
		})
	}
}

func TestCreateAnswersWhatBecomesOfTheTable(t *testing.T) {
	for end, want := range map[catalog.Command]code.Code{&catalog.TableReady{TableID: 1}: code.OK, &catalog.AbandonTable{TableID: 1}: code.Timeout} {
		synctest.Test(t, func(t *testing.T) {
			l, answers := newLeader(t, 1), make(chan code.Code, 2)
			l.stalled = true
			for range 2 { // the client asks another meta server meanwhile
				go func() {
					answers <- codeOf(l.createTable(l.ctx, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, false)}))
				}()
				synctest.Wait()
			}
			require.Empty(t, answers)
			require.Len(t, l.proposed, 1)
			require.Equal(t, code.BusyCreating, codeOf(l.queryConfig(l.ctx, &admin.QueryCfgRequest{AppName: "a"})))
			l.must(end)
			require.Equal(t, []code.Code{want, want}, []code.Code{<-answers, <-answers})
		})
	}
}

func TestDropIsSharedWithARepetitionButNotWithALaterDrop(t *testing.T) {
	for recalled, drops := range map[bool]int{false: 0, true: 1} {
		synctest.Test(t, func(t *testing.T) {
			l, first := newLeader(t, 1), make(chan code.Code, 1)
			l.create("a", 1)
			l.o.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: 1}, KnownVersion: 1}) // and stays there
			drop := func() code.Code { return codeOf(l.dropTable(l.ctx, &admin.ConfigurationDropAppRequest{AppName: "a"})) }
			go func() { first <- drop() }()
			if synctest.Wait(); recalled {
				l.must(&catalog.RecallTable{TableID: 1})
			}
			l.proposed = nil
			require.Equal(t, []code.Code{code.OK, code.OK}, []code.Code{drop(), <-first})
			require.Len(t, l.proposed, drops)
			require.Nil(t, l.state.TableNamed("a"))
		})
	}
}
