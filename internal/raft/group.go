package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/statemachine"
)

// Group describes the local replica of a raft group.
type Group struct {
	ShardID, ReplicaID uint64
	// Members are all initial members of a new group, written as for
	// Host.Targets. Ignored when the replica has been started here before.
	Members map[uint64]string
	// Join: the replica was added to a group that existed already, always as a
	// non-voting one. It must be the same at every start of the replica; that
	// it has been promoted meanwhile it learns from the log.
	Join bool
	// Rooted: the group began with data that is not in its log. A replica with an
	// empty log is then not given the log from its start, only a snapshot.
	Rooted bool
	// SyncsBeside: the Sync of the state machine may run beside Update, and is called only before
	// snapshots. What RecoverFromSnapshot and Open leave must be durable without it.
	SyncsBeside bool
	// Check validates the commands that peers send before they enter the log, where an unreadable
	// one would fail again at every restart. The leader resends what is refused, so this replica
	// stays behind until it can read it. Check is called concurrently; nil accepts everything.
	Check Check
	// SnapshotEntries is the number of entries between truncations of the log,
	// CompactionOverhead how many of them stay for slow followers.
	SnapshotEntries, CompactionOverhead uint64
}

// Config returns dragonboat's settings of a replica. Leases and recovery depend
// on CheckQuorum, PreVote, and OrderedConfigChange. dragonboat's quiescence stays off: a
// group in it does not notice that its leader has died. See sleep.go for ours.
func (h *Host) Config(g Group) config.Config {
	return config.Config{
		ShardID:             g.ShardID,
		ReplicaID:           g.ReplicaID,
		CheckQuorum:         true,
		PreVote:             true,
		OrderedConfigChange: true,
		ElectionRTT:         uint64(h.o.ElectionTicks),
		HeartbeatRTT:        uint64(h.o.HeartbeatTicks),
		SnapshotEntries:     g.SnapshotEntries,
		CompactionOverhead:  g.CompactionOverhead,
		MaxInMemLogSize:     h.o.MaxInMemLogBytes,
		IsNonVoting:         g.Join,
		WaitReady:           true,
	}
}

// StartOnDisk starts a replica and returns when it is ready, or stopped. It
// waits, bounded by ctx, for a former replica of the shard to be unloaded.
func (h *Host) StartOnDisk(ctx context.Context, g Group, create statemachine.CreateOnDiskStateMachineFunc) error {
	watched := func(shardID, replicaID uint64) statemachine.IOnDiskStateMachine {
		m := create(shardID, replicaID)
		if g.SyncsBeside {
			m = h.syncs.add(shardID, replicaID, m)
		}
		return watchedMachine{m, h.workers, shardID}
	}
	return h.startReplica(ctx, g, func(members map[uint64]string, join bool) error {
		return h.NodeHost().StartOnDiskReplica(members, join, watched, h.Config(g))
	})
}

// watchedMachine tells workers when entries are applied.
type watchedMachine struct {
	statemachine.IOnDiskStateMachine
	workers *workers
	shardID uint64
}

func (m watchedMachine) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	m.workers.applied(m.shardID)
	return m.IOnDiskStateMachine.Update(entries)
}

// StartInMemory is StartOnDisk for a state that is replayed from the log.
func (h *Host) StartInMemory(ctx context.Context, g Group, create statemachine.CreateStateMachineFunc) error {
	return h.startReplica(ctx, g, func(members map[uint64]string, join bool) error {
		return h.NodeHost().StartReplica(members, join, create, h.Config(g))
	})
}

// startReplica calls start until the shard's previous replica has been unloaded, then admits the
// new one. isFirst has to be evaluated beforehand, because starting creates the bootstrap record
// whose absence it tests.
func (h *Host) startReplica(ctx context.Context, g Group, start func(members map[uint64]string, join bool) error) error {
	members, join, err := h.bootstrap(g)
	if err != nil {
		return err
	}
	if g.Rooted {
		h.guard.root(g.ShardID, g.ReplicaID)
	}
	h.failed.remove(g.ShardID, g.ReplicaID)
	first := h.isFirst(g)
	defer h.urge(g.ShardID)()
	for {
		err := guarded(func() error { return start(members, join) })
		if err == nil {
			return h.admit(g, first)
		}
		if !errors.Is(err, dragonboat.ErrShardAlreadyExist) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("a replica of shard %x is still loaded: %w", g.ShardID, ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// urgePause is how long the start of a replica may lie unnoticed.
const urgePause = 10 * time.Millisecond

// urge wakes the apply worker for a starting replica every urgePause, until stop is called.
func (h *Host) urge(shardID uint64) (stop func()) {
	done := make(chan struct{})
	go func() {
		for {
			select {
			case <-time.After(urgePause):
				h.workers.lookAt(shardID)
			case <-done:
				return
			}
		}
	}()
	return func() { close(done) }
}

// admit lets messages and ticks through to a replica that has been started.
//
// The handlers are installed before the validator admits messages for the replica, so that none
// reaches the core unprotected.
func (h *Host) admit(g Group, first bool) error {
	s := &sleeper{shardID: g.ShardID, replicaID: g.ReplicaID, ticked: func() { h.workers.lookAt(g.ShardID) }}
	term, err := intercept(h.NodeHost(), g.ShardID, func(state coreState, core handler) handler {
		return s.watch(state, h.o.idleTicks(), eager(g.ReplicaID, h.recovering(g.ShardID, g.ReplicaID, core)))
	})
	if err != nil {
		return fmt.Errorf("replica %d of shard %x stopped while it was started: %w", g.ReplicaID, g.ShardID, err)
	}
	h.validator.enter(g.ShardID, g.ReplicaID, term, g.Check)
	h.sleepers.add(s)
	if first {
		h.background.Go(func() { h.campaign(g) })
	}
	return nil
}

// bootstrap returns the members and the join flag to start a replica with. Only a founding member's
// first start passes members, and only a joining replica's first start sets the flag.
func (h *Host) bootstrap(g Group) (map[uint64]string, bool, error) {
	members, err := h.Targets(g.Members)
	if err != nil {
		return nil, false, err
	}
	switch {
	case h.HasReplica(g.ShardID, g.ReplicaID):
		return nil, false, nil
	case g.Join:
		return nil, true, nil
	case members[g.ReplicaID] != string(h.self):
		return nil, false, fmt.Errorf("replica %d of shard %x belongs to %q, this is %s",
			g.ReplicaID, g.ShardID, g.Members[g.ReplicaID], h.self)
	}
	return members, false, nil
}

// Stop stops a replica without waiting for it to be unloaded, which its state machine's Close
// signals. A replica that is not running is no error.
func (h *Host) Stop(shardID, replicaID uint64) error {
	h.validator.leave(shardID, replicaID)
	h.sleepers.remove(shardID, replicaID)
	err := h.NodeHost().StopReplica(shardID, replicaID)
	if errors.Is(err, dragonboat.ErrShardNotFound) || errors.Is(err, dragonboat.ErrClosed) {
		return nil
	}
	return err
}

// RemoveData deletes the log of a stopped replica that has left its group. It waits, bounded by
// ctx, for the replica to be unloaded. The replica's votes are forgotten with the log, so its id
// must never be used again.
func (h *Host) RemoveData(ctx context.Context, shardID, replicaID uint64) error {
	if !h.HasReplica(shardID, replicaID) {
		return nil
	}
	for {
		// The variant that waits panics if it has to wait for too long.
		err := h.NodeHost().RemoveData(shardID, replicaID)
		if !errors.Is(err, dragonboat.ErrShardNotStopped) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(20 * time.Millisecond):
		}
	}
}
