package host

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/test/skip"
)

const (
	testNode     = 7
	testPatience = 30 * time.Second
	testWrites   = 20
)

// TestSurvivorAppliesItsLog: a replica that was killed, with its writes in the raft log
// only, has them in its engine before the new one begins with that.
func TestSurvivorAppliesItsLog(t *testing.T) {
	skip.IfShort(t)
	dir := t.TempDir()
	nodeHost := openRaft(t, dir)
	opener, err := rocks.NewOpener(rocks.DefaultConfig())
	require.NoError(t, err)
	defer func() { require.NoError(t, opener.Close()) }()

	metrics, err := shard.NewMetrics(nil)
	require.NoError(t, err)
	opened := 0
	h := &Host{log: logrus.NewEntry(logrus.New()), Set: storage.Set{Dir: dir}, ctx: context.Background()}
	h.o.CommitAll = func(group, replica int64) error { return nodeHost.CommitAll(uint64(group), uint64(replica)) }
	h.o.LogEnd = func(group, replica int64) (shard.LogEnd, error) { return shard.EndOfLog(nodeHost, group, replica) }
	h.log.Logger.SetOutput(obs.Discard().Logger.Out)
	h.o.Open = func(a *arion.ReplicaAssignment, dir string, _ shard.Replay, hooks Hooks) (*shard.Shard, error) {
		opened++
		return shard.Open(context.Background(), shard.Options{Assignment: a, Dir: dir, Raft: nodeHost, Opener: opener,
			Metrics: metrics, Log: obs.Discard(),
			Changed: hooks.Changed, Configure: hooks.Configure})
	}
	member := []*arion.ReplicaMember{{ReplicaID: 3, NodeID: testNode, Voting: true}}
	old := &arion.ReplicaAssignment{TableID: 1, Group: 1<<62 | 1<<12, ReplicaID: 3, MadeEnd: key.SlotCount, InitialMembers: member}
	p, err := h.o.Open(old, h.DirOf(old), nil, Hooks{})
	require.NoError(t, err)
	for i := range testWrites {
		require.Eventually(t, func() bool { return put(p, byte(i)) == nil }, testPatience, time.Millisecond)
	}
	// What is on the disk now is what a kill would leave.
	killed := filepath.Join(t.TempDir(), "killed")
	require.NoError(t, os.CopyFS(killed, os.DirFS(h.DirOf(old))))
	applied := p.AppliedIndex()
	require.NoError(t, p.Close())
	require.NoError(t, os.RemoveAll(h.DirOf(old)))
	require.NoError(t, os.CopyFS(h.DirOf(old), os.DirFS(killed)))
	require.Less(t, engineIndex(t, opener, h.DirOf(old)), applied, "the engine must lack something, or this shows nothing")
	end, err := h.o.LogEnd(old.Group, old.ReplicaID)
	require.NoError(t, err)
	require.Equal(t, applied, end.CommandIndex)

	formed := arion.ReplicaAssignment{TableID: 1, Group: 1<<62 | 2<<12, ReplicaID: 4, MadeEnd: key.SlotCount, FormedFrom: 3, FormedFromGroup: old.Group, InitialMembers: member}
	opened = 0
	for name, change := range map[string]func(*arion.ReplicaAssignment){
		"not formed anew": func(a *arion.ReplicaAssignment) { a.FormedFrom = 0 }, "joins": func(a *arion.ReplicaAssignment) { a.Join = true },
		"of one that is not here": func(a *arion.ReplicaAssignment) { a.FormedFrom = 2 },
	} {
		a := formed
		change(&a)
		h.prepareSource(&a)
		require.Zero(t, opened, name)
	}
	h.prepareSource(&formed)
	require.Equal(t, 1, opened)
	require.GreaterOrEqual(t, engineIndex(t, opener, h.DirOf(old)), applied)

	// One that has begun is not touched again.
	require.NoError(t, os.MkdirAll(h.DirOf(&formed), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(h.DirOf(&formed), "CURRENT"), []byte("db-000001\n"), 0o644))
	h.prepareSource(&formed)
	require.Equal(t, 1, opened)
}

func put(p *shard.Shard, i byte) error {
	done := make(chan error, 1)
	p.Write(&kv.Put{Key: key.AppendStored(nil, []byte{i}, nil), Value: []byte("v")}, func(_ kv.Outcome, err error) { done <- err })
	return <-done
}

// engineIndex is the applied index that the engine of a closed replica holds.
func engineIndex(t *testing.T, opener engine.Opener, dir string) uint64 {
	i, err := shard.Inspect(dir)
	require.NoError(t, err)
	db, err := opener.Open(i.Engine, engine.Options{})
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	state, err := apply.Load(db, key.AllSlots)
	require.NoError(t, err)
	return state.AppliedIndex
}

// The new replica would take the engine away from under the rest of the log, which has acknowledged writes.
func TestGroupIsNotFormedAnewWhileTheServerStops(t *testing.T) {
	h, all := returned(t)
	h.ctx, h.cancel = context.WithCancel(t.Context())
	var opened []int64
	h.o.Open = func(a *arion.ReplicaAssignment, _ string, _ shard.Replay, _ Hooks) (*shard.Shard, error) {
		opened = append(opened, a.Group)
		h.cancel()
		return nil, os.ErrClosed
	}
	h.open(newSlot(&arion.ReplicaAssignment{TableID: 2, Shard: 3, Group: 303, ReplicaID: 5, FormedFrom: 2, FormedFromGroup: 203}))
	require.Equal(t, []int64{all["survivor"].Group}, opened)
}

// survivor applies entries at a steady pace, up to the last.
type survivor struct {
	began   time.Time
	pace    time.Duration
	last    uint64
	failure error
}

func (s survivor) AppliedIndex() uint64 { return min(uint64(time.Since(s.began)/s.pace), s.last) }
func (s survivor) Failure() error       { return s.failure }

// What the survivor has not applied when the wait ends is lost for good. Yet the shard is down
// meanwhile, so the wait must end if nothing more is to be had.
func TestReplayIsAwaitedWhileItMakesProgress(t *testing.T) {
	for _, tc := range []struct {
		name   string
		p      survivor
		logged uint64
		want   time.Duration
	}{
		{"long log", survivor{pace: time.Second / 2, last: 600}, 600, 5 * time.Minute},
		{"slow entries", survivor{pace: 10 * time.Second, last: 3}, 3, 30*time.Second + quietFor},
		{"unknown end", survivor{pace: time.Second / 2, last: 10}, 0, 5*time.Second + quietFor},
		{"stands still", survivor{pace: time.Second, last: 2}, 9, 2*time.Second + settleTimeout},
		{"fed by others", survivor{pace: time.Second / 2, last: 9999}, 9, settleTimeout},
		{"failed", survivor{pace: time.Second, failure: shard.ErrNotStaged}, 9, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := &Host{ctx: t.Context()}
			tc.p.began = time.Now()
			h.awaitReplay(tc.p, tc.logged)
			require.Equal(t, tc.want, time.Since(tc.p.began), tc.name)
		})
	}
}
