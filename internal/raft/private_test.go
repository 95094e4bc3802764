package raft

import (
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/ports"
)

// Whatever a replica hears can be intercepted, and its term is known.
func TestIntercept(t *testing.T) {
	h, err := Open(testOptions(t, t.TempDir(), ports.Address(t)))
	require.NoError(t, err)
	defer func() { require.NoError(t, h.Close()) }()
	require.NoError(t, h.StartInMemory(t.Context(), Group{ShardID: 1, ReplicaID: 1, Members: map[uint64]string{1: string(h.Self())}},
		func(uint64, uint64) statemachine.IStateMachine { return &sum{} }))
	var heard atomic.Int64
	count := func(_ coreState, core handler) handler {
		return func(m raftpb.Message) error {
			heard.Add(1)
			return core(m)
		}
	}
	_, err = intercept(h.NodeHost(), 1, count)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		leader, term, known, err := h.NodeHost().GetLeaderID(1)
		if err != nil || !known || leader != 1 {
			return false
		}
		found, err := intercept(h.NodeHost(), 1, count)
		return err == nil && found == term && heard.Load() > 0
	}, 20*time.Second, time.Millisecond)
}

func TestStockSizes(t *testing.T) {
	require.EqualValues(t, [...]uint64{512, 96, 64 << 20, 64, 64 << 20, 16, 2048, 1024, 200}, stock,
		"dragonboat no longer has one of these variables, or sets it otherwise")
	require.EqualValues(t, inMemEntries, entrySliceSize)
	require.EqualValues(t, inMemFree, minEntrySliceSize)
	require.EqualValues(t, applyBytes, maxEntriesToApplySize)
	require.EqualValues(t, applySteps, taskQueueBusyCap)
	require.EqualValues(t, sendBytes, maxEntrySize)
	require.EqualValues(t, proposalTables, pendingProposalShards)
	require.EqualValues(t, queueLength, incomingProposalsMaxLen)
	require.EqualValues(t, queueLength, receiveQueueLen)
}

// The queue of a step worker is never left empty, which would mean all groups.
func TestStepQueueHoldsAGroup(t *testing.T) {
	h, err := Open(testOptions(t, t.TempDir(), ports.Address(t)))
	require.NoError(t, err)
	defer func() { require.NoError(t, h.Close()) }()
	require.NoError(t, h.StartInMemory(t.Context(), Group{ShardID: 1, ReplicaID: 1, Members: map[uint64]string{1: string(h.Self())}},
		func(uint64, uint64) statemachine.IStateMachine { return &sum{} }))
	require.Len(t, h.workers.apply, applyWorkers)
	require.Eventually(t, func() bool {
		q := h.workers.step[0]
		q.mu.Lock()
		defer q.mu.Unlock()
		_, ok := (*q.groups)[0]
		return ok
	}, 20*time.Second, time.Millisecond)
}

func TestFieldOfAnotherTypeIsRefused(t *testing.T) {
	core := reflect.ValueOf(&struct{ term uint32 }{7}).Elem()
	require.EqualValues(t, 7, *field[uint32](core, "term"))
	require.Panics(t, func() { field[uint64](core, "term") })
	require.Panics(t, func() { field[func()](core, "term") })
	require.Panics(t, func() { field[uint32](core, "commit") })
}
