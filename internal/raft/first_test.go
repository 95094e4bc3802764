package raft

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/ports"
)

// TestNewGroupElectsAtOnce: nobody waits for a leader that there cannot be.
func TestNewGroupElectsAtOnce(t *testing.T) {
	o := testOptions(t, t.TempDir(), ports.Address(t))
	o.Tick, o.ElectionTicks = 20*time.Millisecond, 3000 // a minute
	h, err := Open(o)
	require.NoError(t, err)
	defer func() { require.NoError(t, h.Close()) }()
	require.NoError(t, h.StartInMemory(t.Context(), Group{ShardID: 1, ReplicaID: 1, Members: map[uint64]string{1: string(h.Self())}},
		func(uint64, uint64) statemachine.IStateMachine { return &sum{} }))
	require.Eventually(t, func() bool {
		_, _, known, err := h.NodeHost().GetLeaderID(1)
		return err == nil && known
	}, 30*time.Second, time.Millisecond)
}

// TestEager: the first member asks until it hears of an election, and then no more.
func TestEager(t *testing.T) {
	asked := 0
	hear := eager(7, func(m raftpb.Message) error {
		if m.Type == raftpb.Election {
			require.EqualValues(t, 7, m.From)
			asked++
		}
		return nil
	})
	ask, answer := localMessage(1, 7, localCampaign), raftpb.Message{Type: raftpb.RequestPreVoteResp}
	for _, m := range []raftpb.Message{ask, ask, answer, ask} {
		require.NoError(t, hear(m))
	}
	require.Equal(t, 2, asked)
}

// Campaigning against an election that is under way, or against a leader, would only disturb it.
func TestWhatEndsTheEarlyCampaign(t *testing.T) {
	for kind, ends := range map[raftpb.MessageType]bool{
		raftpb.RequestVote: true, raftpb.Heartbeat: true, raftpb.Replicate: true, raftpb.InstallSnapshot: true,
		raftpb.LocalTick: false, raftpb.Unreachable: false, raftpb.RequestPreVote: false,
	} {
		var last raftpb.MessageType
		hear := eager(7, func(m raftpb.Message) error { last = m.Type; return nil })
		require.NoError(t, hear(raftpb.Message{Type: kind, From: 2}))
		require.NoError(t, hear(localMessage(1, 7, localCampaign)))
		require.Equal(t, ends, last != raftpb.Election, kind)
	}
}

// Thousands of new groups may wait for an absent peer, and Close waits for all their campaigns.
func TestEarlyCampaignSlowsDownAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked []time.Time
		h := &Host{o: Options{Tick: time.Second, ElectionTicks: 10}, closing: make(chan struct{})}
		h.transport = &transport{pacer: &pacer{handle: func(raftpb.MessageBatch) { asked = append(asked, time.Now()) }}}
		h.campaign(Group{})
		require.Equal(t, firstPause, asked[1].Sub(asked[0]))
		require.Less(t, len(asked), 40)
		require.Less(t, asked[len(asked)-1].Sub(asked[0]), h.ElectionTimeout())

		close(h.closing)
		start := time.Now()
		h.campaign(Group{})
		require.Zero(t, time.Since(start))
	})
}
