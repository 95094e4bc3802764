package raft

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/memnet"
)

// member is one meta server's part of the group.
type member struct {
	*Group
	t     *testing.T
	id    uint64
	dir   string
	addrs map[uint64]string
	env   env.Env
}

// virtual runs a test on a simulated clock.
func virtual(t *testing.T, test func(*testing.T)) {
	memnet.Run(t, func(t *testing.T, _ *memnet.Network) { test(t) })
}

func startMembers(t *testing.T, n uint64) (all []*member) {
	addrs, network := map[uint64]string{}, new(memnet.Network)
	for id := uint64(1); id <= n; id++ {
		machine := network.Host(netip.AddrFrom4([4]byte{127, 0, 0, byte(id)}))
		addrs[id] = netip.AddrPortFrom(machine.Addr(), 7000).String()
		all = append(all, &member{t: t, id: id, dir: t.TempDir(), addrs: addrs, env: env.Env{Network: machine}})
	}
	for _, m := range all {
		m.start()
		t.Cleanup(m.stop)
	}
	return all
}

func (m *member) start() {
	host, err := raft.Open(raft.Options{
		Dir: m.dir, Cluster: "test", Address: m.addrs[m.id], Log: obs.Discard(), Env: m.env,
		Tick: 20 * time.Millisecond, ElectionTicks: 10, HeartbeatTicks: 1, MaxInMemLogBytes: 64 << 20,
	})
	require.NoError(m.t, err)
	m.Group, err = Open(Options{Host: host, ReplicaID: m.id, Members: m.addrs, ReleaseLevel: release.Latest})
	require.NoError(m.t, err)
}

func (m *member) stop() {
	if m.Group != nil {
		require.NoError(m.t, errors.Join(m.Close(), m.host.Close()))
		m.Group = nil
	}
}

// onLeader tries the running members until one does it.
func onLeader(t *testing.T, all []*member, do func(*member) error) (leader *member) {
	require.Eventually(t, func() bool {
		return slices.ContainsFunc(all, func(m *member) bool {
			leader = m
			return m.Group != nil && do(m) == nil
		})
	}, time.Minute, 5*time.Millisecond)
	return leader
}

func commit(t *testing.T, all []*member, c catalog.Command) (leader *member, r catalog.Result) {
	leader = onLeader(t, all, func(m *member) (err error) {
		r, err = m.Propose(t.Context(), c)
		return err
	})
	return leader, r
}

func current(t *testing.T, all []*member) (s *catalog.State) {
	onLeader(t, all, func(m *member) (err error) {
		s, err = m.Barrier(t.Context())
		return err
	})
	return s
}

func TestSuccessorKnowsAllAndBeginsAnEra(t *testing.T) {
	virtual(t, func(t *testing.T) {
		all := startMembers(t, 3)
		first, _ := commit(t, all, &catalog.NameCluster{Name: "one"})
		before := first.State()
		first.stop()

		after := current(t, all)
		require.Equal(t, "one", after.Settings.ClusterName)
		require.Equal(t, before.Settings.ClusterID, after.Settings.ClusterID)
		require.NotEqual(t, before.Position().Era, after.Position().Era)
		require.Equal(t, catalog.Followed, after.Judge(before.Position()))

		_, r := commit(t, all, &catalog.NameCluster{Name: "two"})
		require.Equal(t, fault.WrongState, r.Code, "a refusal is a result")
	})
}

func TestLeaderWithoutQuorumAnswersNothing(t *testing.T) {
	virtual(t, func(t *testing.T) {
		all := startMembers(t, 2)
		leader, _ := commit(t, all, &catalog.NameCluster{Name: "one"})
		all[2-leader.id].stop()
		_, err := leader.Barrier(t.Context())
		require.ErrorIs(t, err, ErrNotLeader, "a read does not outlast the leadership")
		require.Eventually(t, func() bool { return !leader.IsLeader() }, time.Minute, 5*time.Millisecond)
		_, err = leader.Propose(t.Context(), &catalog.SetLevel{Level: catalog.LevelLively})
		require.ErrorIs(t, err, ErrNotLeader)
	})
}

func TestUnreadableCommandStaysOutOfTheLog(t *testing.T) {
	virtual(t, func(t *testing.T) {
		all := startMembers(t, 1)
		m, _ := commit(t, all, &catalog.NameCluster{Name: "one"})
		_, err := m.Propose(t.Context(), &catalog.AddReplica{Why: 200})
		require.Equal(t, fault.Invalid, fault.Of(err))
		m.stop()
		m.start()
		require.Equal(t, "one", current(t, all).Settings.ClusterName)
	})
}

func TestUnreadableEntryEndsOnlyTheMember(t *testing.T) {
	virtual(t, func(t *testing.T) {
		all := startMembers(t, 1)
		m, _ := commit(t, all, &catalog.NameCluster{Name: "one"})
		require.NoError(t, m.group.Propose([]byte{200, 1}, func(any, error) {}))
		<-m.group.Done()
		require.ErrorIs(t, m.Failure(), catalog.ErrMalformed)
		require.ErrorContains(t, m.Failure(), fmt.Sprint("entry ", m.State().Index+1))
		require.Empty(t, m.Members())
		require.False(t, m.IsLeader())
		require.Equal(t, "one", m.State().Settings.ClusterName)
	})
}

func TestOpenReturnsWithTheLogReplayed(t *testing.T) {
	virtual(t, func(t *testing.T) {
		all := startMembers(t, 2)
		m, _ := commit(t, all, &catalog.NameCluster{Name: "one"})
		for _, each := range all {
			each.stop()
		}
		m.start()
		require.Equal(t, "one", m.State().Settings.ClusterName)
		require.ElementsMatch(t, []uint64{1, 2}, m.Members())
	})
}

func TestMemberBehindTheLogGetsASnapshotAndKeepsIt(t *testing.T) {
	virtual(t, func(t *testing.T) {
		all := startMembers(t, 3)
		all[2].stop()
		leader, _ := commit(t, all, &catalog.NameCluster{Name: "one"})
		leader.group.Truncate()
		require.Eventually(t, func() bool { return leader.group.FirstIndex() > leader.State().Index }, time.Minute, 5*time.Millisecond)
		all[2].start()
		require.Eventually(t, func() bool { return all[2].State().Settings.ClusterName == "one" }, time.Minute, 5*time.Millisecond)
		for _, m := range all {
			m.stop()
		}
		all[2].start()
		require.Equal(t, "one", all[2].State().Settings.ClusterName)
	})
}

func TestSnapshotReplacesTheState(t *testing.T) {
	var from, to Group
	state, _ := catalog.New().Apply(7, &catalog.NameCluster{Name: "one"})
	from.state.Store(state)
	changed := to.Changed()
	require.NoError(t, machine{&to}.Restore(machine{&from}.Snapshot()))
	require.Equal(t, state, to.State())
	select {
	case <-changed:
	default:
		t.Fatal("who waits for a change was not told")
	}
}

func TestElectedIsNotLeadingYet(t *testing.T) {
	g := Group{self: 1}
	g.leader.Store(&leadership{replica: 1, term: 2})
	g.onLeader(1, 2)
	require.True(t, g.IsLeader(), "the same term, heard again")
	g.onLeader(1, 3)
	require.False(t, g.IsLeader(), "it has not begun the era of this term")
	_, err := g.Propose(t.Context(), &catalog.NameCluster{Name: "one"})
	require.ErrorIs(t, err, ErrNotLeader)
}

func TestBarrierOfAnElectedServerWaitsUntilItIsDeposed(t *testing.T) {
	for name, depose := range map[string]func(*Group){
		"another leads": func(g *Group) { g.onLeader(2, 3) }, "removed": (*Group).NoteRemoved, "failed": func(g *Group) { g.onFailed(io.EOF) },
	} {
		synctest.Test(t, func(t *testing.T) {
			g, began := &Group{self: 1}, time.Now()
			g.leader.Store(&leadership{term: 2, elected: true})
			time.AfterFunc(time.Second, func() { depose(g) })
			_, err := g.Barrier(t.Context())
			require.ErrorIs(t, err, ErrNotLeader, name)
			require.Equal(t, time.Second, time.Since(began), name)
		})
	}
}
