package raft

import (
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
)

const testIdleTicks, testElectionTicks = 20, 5

// fakeCore counts what reaches a replica.
type fakeCore struct {
	term, leader, commit uint64
	unsettled            bool
	ticks                int
	sinceLeader          int // ticks since a heartbeat: raft campaigns by these

	host   *sleepers
	handle handler
	mute   bool // its pulses are lost
	unfit  bool
}

func (c *fakeCore) position() (term, leader, commit uint64) { return c.term, c.leader, c.commit }
func (c *fakeCore) settled() ([]uint64, bool)               { return []uint64{2, 3}, !c.unsettled }

func (c *fakeCore) take(m raftpb.Message) error {
	switch m.Type {
	case raftpb.LocalTick:
		c.ticks++
		c.sinceLeader++
	case raftpb.Heartbeat:
		c.sinceLeader = 0
	}
	return nil
}

// fakeGroup is replicas 1 to 3 on a host each, led by the first, in steps of a tick.
type fakeGroup [3]*fakeCore

func newFakeGroup() (g fakeGroup) {
	for i := range g {
		c := &fakeCore{term: 2, leader: 1, commit: 9, host: newSleepers(2, testElectionTicks)}
		s := &sleeper{shardID: 7, replicaID: uint64(i + 1), ticked: func() {}}
		c.handle = s.watch(c, testIdleTicks, c.take)
		c.host.add(s)
		g[i] = c
	}
	return g
}

func (g fakeGroup) run(ticks int) {
	for range ticks {
		for _, c := range g {
			for _, m := range c.host.tick(nil, !c.unfit, func(b beat, _ *pulseRoute) {
				if !c.mute {
					_ = g[b.to-1].host.hear(b.appendTo(nil))
				}
			}) {
				_ = c.handle(m)
			}
		}
	}
}

func (g fakeGroup) asleep() (each [3]int) {
	for i, c := range g {
		each[i] = c.host.count()
	}
	return each
}

func sleepingGroup(t *testing.T) fakeGroup {
	g := newFakeGroup()
	g.run(testIdleTicks)
	require.Zero(t, g.asleep(), "too early")
	g.run(10)
	require.Equal(t, [3]int{1, 1, 1}, g.asleep())
	return g
}

func TestSleepersGetNoTicks(t *testing.T) {
	g := sleepingGroup(t)
	for _, c := range g {
		c.ticks = 0
		require.NoError(t, c.handle(raftpb.Message{Type: raftpb.LocalTick}))
	}
	g.run(1000)
	for _, c := range g {
		require.Zero(t, c.ticks)
	}
}

func TestWhatKeepsALeaderAwake(t *testing.T) {
	for name, spoil := range map[string]func(fakeGroup){
		"work under way":             func(g fakeGroup) { g[0].unsettled = true },
		"follower behind":            func(g fakeGroup) { g[1].commit-- },
		"follower in another term":   func(g fakeGroup) { g[1].term++ },
		"follower without a leader":  func(g fakeGroup) { g[1].leader = 0 },
		"follower of another leader": func(g fakeGroup) { g[1].leader = 3 },
		"follower silent":            func(g fakeGroup) { g[2].mute = true },
		"follower stopped":           func(g fakeGroup) { g[2].host.remove(7, 3) },
	} {
		g := newFakeGroup()
		spoil(g)
		g.run(100)
		require.Equal(t, 100, g[0].ticks, name)
	}
}

func TestWorkWakes(t *testing.T) {
	for _, work := range []raftpb.MessageType{raftpb.Propose, raftpb.ReadIndex, raftpb.LeaderTransfer} {
		g := sleepingGroup(t)
		require.NoError(t, g[0].handle(raftpb.Message{Type: work}))
		for range testIdleTicks / 2 {
			require.NoError(t, g[1].handle(*message(raftpb.Heartbeat, 1, 2, 2)))
			g.run(2)
			require.Zero(t, g.asleep()[0], work)
			require.LessOrEqual(t, g[1].sinceLeader, 2, "ticks from before a heartbeat do not count")
		}
		require.Zero(t, g.asleep())
	}
}

// Failover takes no longer for a sleep: a follower is where it would be had it been awake.
func TestSilenceCountsFromTheLastPulse(t *testing.T) {
	g := sleepingGroup(t) // ends with a pulse and the tick behind it
	g[0].mute = true
	g.run(testElectionTicks - 1)
	require.Equal(t, testElectionTicks, g[1].sinceLeader)

	g[0].mute = false
	g.run(10)
	require.Equal(t, [3]int{1, 1, 1}, g.asleep())
	require.Zero(t, g[1].sinceLeader, "silences do not add up")
}

// The follower that notices first must not make the other one begin to count anew.
func TestPreVoteDoesNotEndASilence(t *testing.T) {
	g := sleepingGroup(t)
	g[0].mute = true
	g.run(testElectionTicks - 2)
	require.NoError(t, g[1].handle(*message(raftpb.RequestPreVote, 3, 2, 3)))
	g.run(1)
	require.Equal(t, testElectionTicks, g[1].sinceLeader)
}

func TestLeaderWithoutPulsesWakesAtOnce(t *testing.T) {
	g := sleepingGroup(t)
	g[0].unfit, g[0].ticks = true, 0
	g.run(testElectionTicks)
	require.Equal(t, testElectionTicks, g[0].ticks)
}

// A leader that is handed over right after a sleep must know who is there.
func TestBeatsCountAsAnswers(t *testing.T) {
	g := newFakeGroup()
	_, ever := g[0].host.silence(7, 2)
	require.False(t, ever)

	g = sleepingGroup(t)
	g[2].mute = true
	g.run(10)
	require.NoError(t, g[0].handle(raftpb.Message{Type: raftpb.LeaderTransfer}))
	g.run(1)
	for follower, want := range map[uint64]uint64{2: 1, 3: 11} {
		ticks, ever := g[0].host.silence(7, follower)
		require.True(t, ever)
		require.Equal(t, want, ticks)
	}
}

func FuzzPulse(f *testing.F) {
	f.Add(beat{7, 1, 2, 2, 9}.appendTo(nil))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, pulse []byte) {
		g, again := sleepingGroup(t), []byte{}
		if g[1].host.hear(pulse) == nil {
			require.NoError(t, eachBeat(pulse, func(b beat) { again = b.appendTo(again) }))
			require.Equal(t, string(pulse), string(again))
		}
	})
}

// Only ticks make the apply worker look at a snapshot and the entries behind it.
func TestSnapshotWakesASleepingGroup(t *testing.T) {
	g := sleepingGroup(t)
	g[1].ticks = 0
	g[1].commit += 100
	require.NoError(t, g[1].handle(*message(raftpb.InstallSnapshot, 1, 2, 2)))
	g.run(1)
	require.Equal(t, 1, g[1].ticks, "at once, and none for the time asleep")
	g.run(testElectionTicks)
	require.Equal(t, [3]int{0, 0, 1}, g.asleep(), "the leader misses its confirmation")

	for _, report := range []raftpb.MessageType{raftpb.SnapshotStatus, raftpb.SnapshotReceived, raftpb.Unreachable} {
		g = sleepingGroup(t)
		require.NoError(t, g[0].handle(raftpb.Message{Type: report, From: 2}))
		g.run(testIdleTicks - 1)
		require.Zero(t, g.asleep(), report)
		g.run(10)
		require.Equal(t, [3]int{1, 1, 1}, g.asleep(), report)
	}
}

// A heartbeat is routine, unless it changes the replica.
func TestHeartbeatWithNewsWakes(t *testing.T) {
	for news, change := range map[string]func(*fakeCore){
		"":       func(*fakeCore) {},
		"commit": func(c *fakeCore) { c.commit++ },
		"term":   func(c *fakeCore) { c.term++ },
		"leader": func(c *fakeCore) { c.leader = 3 },
	} {
		g := sleepingGroup(t)
		change(g[1])
		require.NoError(t, g[1].handle(*message(raftpb.Heartbeat, 1, 2, 2)))
		g.run(1)
		require.Equal(t, news == "", g.asleep()[1] == 1, news)
	}
}

func TestLateStopOfAFormerReplicaLeavesItsSuccessorTicking(t *testing.T) {
	g := newFakeGroup()
	g[0].host.remove(7, 9)
	g.run(3)
	require.Equal(t, 3, g[0].ticks)
}

// A follower that slept on the word of anybody but its leader would never notice that leader's death.
func TestOnlyTheLeadersOwnBeatKeepsAFollowerAsleep(t *testing.T) {
	for name, tc := range map[string]struct {
		beat
		asleep int
	}{
		"the leader's":         {beat{shardID: 7, from: 1, to: 2, term: 2, commit: 9}, 1},
		"another follower's":   {beat{shardID: 7, from: 3, to: 2, term: 2, commit: 9}, 0},
		"for a former replica": {beat{shardID: 7, from: 1, to: 4, term: 2, commit: 9}, 0},
		"for another group":    {beat{shardID: 8, from: 1, to: 2, term: 2, commit: 9}, 0},
	} {
		g := sleepingGroup(t)
		g[0].mute = true
		for range 2 * testElectionTicks {
			require.NoError(t, g[1].host.hear(tc.appendTo(nil)))
			g.run(1)
		}
		require.Equal(t, tc.asleep, g.asleep()[1], name)
	}
}
