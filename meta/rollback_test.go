package meta

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	pegasus "github.com/arionkv/arion/front/pegasus/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/skip"
)

// putBack replaces the directory of a stopped meta server.
func (c *cluster) putBack(i int, copied string) {
	c.t.Helper()
	require.NoError(c.t, os.RemoveAll(c.confs[i].Node.Dir))
	require.NoError(c.t, os.CopyFS(c.confs[i].Node.Dir, os.DirFS(copied)))
}

// copyMeta stops a meta server, copies its directory and starts it again. Then something happens to the catalog.
func (c *cluster) copyMeta(i int) (copied string) {
	c.t.Helper()
	copied = filepath.Join(c.t.TempDir(), "copy")
	c.stop(i, c.metas[i])
	require.NoError(c.t, os.CopyFS(copied, os.DirFS(c.confs[i].Node.Dir)))
	c.start(i)
	c.leader()
	created, _ := c.create(i, "later", 1, 1, true)
	require.Equal(c.t, code.OK, created)
	require.Eventually(c.t, func() bool { return c.metas[i].group.State().TableNamed("later") != nil }, patience, 10*time.Millisecond)
	return copied
}

// TestOlderMeta: the directory of a meta server is put back from a copy, while the others run.
func TestOlderMeta(t *testing.T) {
	skip.IfShort(t)
	withCluster(t, 3, 1, func(t *testing.T, c *cluster) {
		copied := c.copyMeta(2)
		c.stop(2, c.metas[2])
		c.metas[2] = nil
		latest := filepath.Join(t.TempDir(), "latest")
		require.NoError(t, os.CopyFS(latest, os.DirFS(c.confs[2].Node.Dir)))
		c.putBack(2, copied)
		for range 2 {
			_, err := Open(context.Background(), c.confs[2], c.deps(), pegasus.Serve)
			require.ErrorContains(t, err, "older copy")
			require.ErrorContains(t, err, "remove_meta")
		}
		c.putBack(2, latest)
		c.start(2)
		require.Eventually(t, func() bool { return c.metas[2].Ready() == nil }, patience, 10*time.Millisecond)
	})
}

// TestEmptyMajority: two of three directories are lost, and those servers start first. They must not form a group of their own
// and give the third one an empty catalog.
func TestEmptyMajority(t *testing.T) {
	skip.IfShort(t)
	withCluster(t, 3, 1, func(t *testing.T, c *cluster) {
		c.leader()
		created, _ := c.create(0, "kept", 1, 1, true)
		require.Equal(t, code.OK, created)
		require.Eventually(t, func() bool { return c.metas[2].group.State().TableNamed("kept") != nil }, patience, 10*time.Millisecond)
		for i, s := range c.metas {
			c.stop(i, s)
		}
		for i := range 2 {
			require.NoError(t, os.RemoveAll(c.confs[i].Node.Dir))
			c.start(i)
		}
		require.Never(t, func() bool { return c.metas[0].Leading() || c.metas[1].Leading() }, 3*time.Second, 10*time.Millisecond)
		require.ErrorContains(t, c.metas[0].Ready(), "every server in meta.servers")
		c.start(2)
		for i := range 2 {
			require.Eventually(t, func() bool { return c.metas[i].refusal.Load() != nil }, patience, 10*time.Millisecond)
		}
		require.Eventually(t, func() bool { return c.metas[2].group.State().TableNamed("kept") != nil }, patience, 10*time.Millisecond, "its log is replayed")
	})
}

// TestOlderMetaAtAColdStart: nobody can warn the one that starts first. It waits with its vote, and leaves when they can.
func TestOlderMetaAtAColdStart(t *testing.T) {
	skip.IfShort(t)
	withCluster(t, 3, 1, func(t *testing.T, c *cluster) {
		copied := c.copyMeta(0)
		for i, s := range c.metas {
			c.stop(i, s)
		}
		c.putBack(0, copied)
		c.start(0)
		for i := 1; i < 3; i++ {
			c.start(i)
		}
		require.Eventually(t, func() bool {
			err := c.metas[0].Ready()
			return err != nil && c.metas[0].refusal.Load() != nil
		}, patience, 10*time.Millisecond)
		require.ErrorContains(t, c.metas[0].Ready(), "older copy")
		require.Eventually(t, func() bool { return c.metas[1].Leading() || c.metas[2].Leading() }, patience, 10*time.Millisecond)
		require.NotNil(t, c.metas[1].group.State().TableNamed("later"))
		require.NoError(t, noneAnswers(context.Background(), dialer{c.trust()}, []string{c.confs[0].RPC.Listen}), "it does not count")
		r := admin.NewConfigurationListAppsResponse()
		require.NoError(t, c.call(0, "RPC_CM_LIST_APPS", admin.NewConfigurationListAppsRequest(), r))
		require.Contains(t, r.GetHintMessage(), "no longer takes part in the group", "clients ask the others at once")
	})
}

// lifeOf is what meta server 2 says of itself; life i began at position 100*i of its log.
func lifeOf(log int64, lives ...int64) *arion.MetaLifeRequest {
	q := &arion.MetaLifeRequest{ReplicaID: 2, Log: log, Node: &arion.NodeEndpoint{NodeID: 2, RPCAddress: "two", Life: lives[len(lives)-1]}}
	for _, l := range lives {
		q.Lives = append(q.Lives, &arion.NodeLife{Number: l, Log: 100 * l})
	}
	return q
}

func checkIn(t *testing.T, dir string) *rollbackCheck {
	w, err := openRollbackCheck(dir)
	require.NoError(t, err)
	w.self = &arion.NodeEndpoint{RPCAddress: "one"}
	return w
}

func refusalOf(t *testing.T, w *rollbackCheck, q *arion.MetaLifeRequest) string {
	refusal, err := w.hear(q)
	require.NoError(t, err)
	return refusal
}

func TestRollbackCheckRemembersOverARestart(t *testing.T) {
	dir := t.TempDir()
	w := checkIn(t, dir)
	require.Empty(t, refusalOf(t, w, lifeOf(210, 1, 2)))
	require.Empty(t, refusalOf(t, w, lifeOf(290, 1, 2)))
	require.NoError(t, w.close())

	w = checkIn(t, dir)
	require.Contains(t, refusalOf(t, w, lifeOf(250, 1, 2)), "an older copy")
	require.Contains(t, refusalOf(t, w, lifeOf(999, 1, 3)), "an older copy")
	require.Contains(t, refusalOf(t, w, lifeOf(999, 4)), "is new")
	require.Empty(t, refusalOf(t, w, lifeOf(300, 1, 2, 3)), "those that were refused have changed nothing")

	require.NoError(t, os.Truncate(filepath.Join(dir, rollbackFile), 5))
	_, err := openRollbackCheck(dir)
	require.ErrorContains(t, err, rollbackFile)
}

func TestRollbackCheckAcceptsALifeOnlyOnceItIsOnDisk(t *testing.T) {
	dir := t.TempDir()
	w := checkIn(t, dir)
	require.Empty(t, refusalOf(t, w, lifeOf(150, 1)))
	w.dir = filepath.Join(dir, "missing")
	_, err := w.hear(lifeOf(200, 1, 2))
	require.Error(t, err)
	w.dir = dir
	require.Empty(t, refusalOf(t, w, lifeOf(200, 1, 2)))
	require.NotEmpty(t, refusalOf(t, checkIn(t, dir), lifeOf(300, 1, 3)), "after a crash")
}

func TestWhenAStartingServerMayVote(t *testing.T) {
	for servers := 1; servers <= 6; servers++ {
		for agree := range servers {
			restarted, founder := &Server{}, &Server{forms: true}
			require.Equal(t, agree+1 >= servers/2+1, restarted.enough(agree, servers-1, objectWithin), "%d of %d", agree, servers)
			require.True(t, restarted.enough(agree, servers-1, objectWithin+1))
			require.Equal(t, agree+1 == servers, founder.enough(agree, servers-1, time.Hour), "the silent one may have the catalog")
		}
	}
}

func TestSlowRequestDoesNotTakeThePositionBack(t *testing.T) {
	w := checkIn(t, t.TempDir())
	require.Empty(t, refusalOf(t, w, lifeOf(110, 1)))
	read := w.heard[2]
	require.Empty(t, refusalOf(t, w, lifeOf(190, 1)))
	require.NoError(t, w.note(2, heardOf{Life: 1, Log: 120, Address: "two"}, read))
	require.Contains(t, refusalOf(t, w, lifeOf(150, 1)), "an older copy")
}

func TestRollbackCheckWritesProgressOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := checkIn(t, t.TempDir())
		for i, onDisk := range []uint64{100, 100, 102, 102, 104} {
			require.Empty(t, refusalOf(t, w, lifeOf(int64(100+i), 1)))
			require.Equal(t, onDisk, checkIn(t, w.dir).heard[2].Log)
			time.Sleep(30 * time.Second)
		}
	})
}

func TestPeerIsToldEachPositionUntilItHasAcceptedIt(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.peer(3).life.Err = base.ErrorCodeOf(code.TryAgain) // its disk is full
		for _, c.log = range []uint64{0, 0, 5, 5} {
			known, refusal := c.s.rollback.tell(t.Context(), 1, c.s.cfg.Meta.Servers)
			require.NoError(t, refusal)
			require.Equal(t, 1, known)
		}
		require.Equal(t, [][]int64{nil, {0, 5}, {0, 0, 5, 5}}, [][]int64{c.peer(1).told, c.peer(2).told, c.peer(3).told})

		known, _ := c.s.rollback.tell(t.Context(), 1, []string{metaAt(3)})
		require.Zero(t, known, "the consent of a former member does not count")
	})
}

func TestFounderVotesWhenTheLastPeerHasAnswered(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.state, c.s.forms = catalog.New(), true
		c.stop(3)
		accepted := filepath.Join(c.s.cfg.Node.Dir, identity.FileName)
		go c.s.announce(t.Context())
		c.pass(2 * objectWithin)
		require.False(t, c.votes)
		require.NoFileExists(t, accepted, "after a restart it must still wait for all")

		c.start(3)
		c.pass(formPoll)
		require.True(t, c.votes)
		require.FileExists(t, accepted)
	})
}

func TestLateObjectionEndsAMemberThatAlreadyVotes(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		late := c.peer(3)
		late.life.Refusal = "its directory is an older copy"
		c.stop(3)
		go c.s.announce(t.Context())
		c.pass(time.Minute)
		require.True(t, c.votes)
		require.NoError(t, c.s.Ready())

		c.set(func() { c.peers[metaAt(3)] = late })
		c.pass(memberInterval)
		require.True(t, c.closed && c.removed)
		require.ErrorContains(t, c.s.Ready(), "older copy")
	})
}

func TestObjectionCountsBeforeAMajorityOfConsents(t *testing.T) {
	withMetas(t, 5, func(t *testing.T, c *scene) {
		c.peer(3).life.Refusal = "its directory is new"
		c.s.announce(t.Context())
		require.False(t, c.votes)
	})
}

func TestRemovedServerIsNotAskedThoughTheSettingsNameIt(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.must(leave(2), gone(2), &catalog.AddMeta{Address: metaAt(4)})
		require.ElementsMatch(t, []string{metaAt(3), metaAt(4)}, c.s.otherMetas())
	})
}

func TestDirectoryMayMoveButNotRunTwice(t *testing.T) {
	for name, tc := range map[string]struct {
		atOldAddress *otherMeta
		refused      bool
	}{
		"the original":                      {&otherMeta{node: arion.NodeEndpoint{NodeID: 2, Life: 1}}, true},
		"nobody":                            {},
		"another node":                      {&otherMeta{node: arion.NodeEndpoint{NodeID: 9, Life: 1}}, false},
		"the same process, by another name": {&otherMeta{node: arion.NodeEndpoint{NodeID: 2, Life: 2}}, false},
	} {
		withMetas(t, 1, func(t *testing.T, c *scene) {
			c.peers["two"], c.s.rollback.heard[2] = tc.atOldAddress, heardOf{Life: 1, Log: 150, Address: "two"}
			moved := lifeOf(200, 1, 2)
			moved.Node.RPCAddress = "elsewhere"
			require.Equal(t, tc.refused, strings.Contains(refusalOf(t, c.s.rollback, moved), "was copied from two"), name)
		})
	}
}
