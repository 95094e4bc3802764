package raft

import (
	"context"
	"errors"
	"fmt"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/wal"
)

// Start starts a replica. If a previous replica of the same group is still loaded, Start waits until it is
// unloaded or ctx is done. Events may fire before Start returns. If Start fails, the caller must close the
// machine.
func (h *Host) Start(ctx context.Context, spec Spec, machine Machine) (*Group, error) {
	g := &Group{
		host: h, id: proto.ID{ShardID: spec.ShardID, ReplicaID: spec.ReplicaID}, table: spec.Table, events: spec.Events, machine: machine,
		hasRoom:  spec.HasRoom,
		mustSync: spec.MustSync,
		log:      h.log.WithFields(logrus.Fields{"group": fmt.Sprintf("%x", spec.ShardID), "replica": spec.ReplicaID}),
		stopping: make(chan struct{}), done: make(chan struct{}),
	}
	g.applier = g.applyQueued
	if err := h.load(ctx, g); err != nil {
		return nil, err
	}
	c, err := g.recover(spec)
	replayed := make(chan struct{})
	if err == nil {
		err = g.begin(c, replayed)
	}
	if err != nil {
		h.unload(g)
		return nil, err
	}
	if spec.AwaitReplay {
		select {
		case <-replayed:
		case <-g.stopping:
		}
	}
	return g, nil
}

// load registers g as the host's replica of its group, after waiting for any previous replica to be unloaded.
func (h *Host) load(ctx context.Context, g *Group) error {
	for {
		h.mu.Lock()
		former, closed := h.groups[g.id.ShardID], h.groups == nil
		if former == nil && !closed {
			h.groups[g.id.ShardID] = g
		}
		h.mu.Unlock()
		switch {
		case closed:
			return ErrStopped
		case former == nil:
			return nil
		}
		if err := former.awaitUnload(ctx); err != nil {
			return err
		}
	}
}

func (g *Group) awaitUnload(ctx context.Context) error {
	select {
	case <-g.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("replica %d of group %x is still loaded: %w", g.id.ReplicaID, g.id.ShardID, ctx.Err())
	}
}

func (h *Host) unload(g *Group) {
	h.mu.Lock()
	delete(h.groups, g.id.ShardID)
	h.mu.Unlock()
	close(g.done)
}

// group returns the local replica with this id, or nil.
func (h *Host) group(shardID, replicaID uint64) *Group {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if g := h.groups[shardID]; g != nil && g.id.ReplicaID == replicaID {
		return g
	}
	return nil
}

// recover reconciles the state machine with the log, and creates a core from the result.
func (g *Group) recover(spec Spec) (c *core.Core, err error) {
	defer recoverAs(&err)
	h := g.host
	stored, isNew, err := h.bootstrap(g.id, spec)
	if err != nil {
		return nil, err
	}
	g.machine.Open(g.stopping)
	if err := g.finishInstall(stored.Snapshot); err != nil {
		return nil, err
	}
	return core.New(core.Config{
		ShardID: spec.ShardID, ReplicaID: spec.ReplicaID, Rooted: spec.Rooted, Check: spec.Check, Seed: h.o.Env.Uint64(),
		Tick: h.o.Tick, ElectionTicks: h.o.ElectionTicks, HeartbeatTicks: h.o.HeartbeatTicks, MaxLease: h.maxLease,
		MaxUnapplied: h.o.MaxInMemLogBytes, SnapshotEntries: spec.SnapshotEntries, KeepEntries: spec.KeepEntries,
		Delivering: h.links.delivering, AgeStep: h.o.LogRetention / retentionSteps, TimeOf: spec.TimeOf,
	}, core.Stored{
		Log: replicaLog{h.wal, g.id}, State: stored.State, Snapshot: stored.Snapshot, Compacted: stored.Compacted, Last: stored.Last,
		DataIndex: g.machine.Applied(), New: isNew, Promised: h.promised,
	}, g.conditions())
}

// bootstrap returns the log's stored state for a replica. At the replica's first start, it initialises that
// state. Initialisation takes a single sync, because requests wait for it during a shard split.
func (h *Host) bootstrap(id proto.ID, spec Spec) (_ wal.Stored, isNew bool, _ error) {
	members, err := h.Targets(spec.Members)
	if err != nil {
		return wal.Stored{}, false, err
	}
	stored, known := h.wal.Describe(id.ShardID, id.ReplicaID)
	switch {
	case known && (stored.State != proto.State{} || stored.Bootstrap == nil || stored.Bootstrap.Join):
		return stored, false, nil
	case known: // an earlier release crashed before writing the initial entries
		members = stored.Bootstrap.Members
	case h.wasRemoved(id):
		return stored, false, fmt.Errorf(
			"replica %d of group %x has been removed from this server and cannot restart, because its votes were deleted",
			id.ReplicaID, id.ShardID)
	case spec.Join:
		return stored, true, h.wal.SaveBootstrapInfo(id.ShardID, id.ReplicaID, proto.Bootstrap{Join: true})
	case members[id.ReplicaID] != h.self:
		return stored, false, fmt.Errorf("replica %d of shard %x belongs to %q, but this server is %s", id.ReplicaID,
			id.ShardID, spec.Members[id.ReplicaID], h.self)
	}
	entries := proto.FoundingEntries(members)
	stored.Last = uint64(len(entries))
	stored.State = proto.State{Term: 1, Commit: stored.Last}
	return stored, true, h.wal.SaveRaftState([]proto.Update{{ShardID: id.ShardID, ReplicaID: id.ReplicaID, State: stored.State, EntriesToSave: entries}})
}

// finishInstall completes the installation of a received snapshot, in case a crash interrupted it.
func (g *Group) finishInstall(s proto.Snapshot) error {
	if s.Received {
		if err := g.machine.Install(s.Index); err != nil {
			return err
		}
	}
	if s.Index > 0 {
		if err := g.host.installFormer(g.id, s, g.machine); err != nil {
			return err
		}
	}
	if applied := g.machine.Applied(); applied < s.DataIndex {
		return fmt.Errorf("%w: the log starts after entry %d, but the data ends at entry %d", ErrDataLost, s.DataIndex,
			applied)
	}
	g.machine.Discard()
	return nil
}

// begin starts delivering events to core c. The given channel is closed once the state machine has applied all
// entries that were committed at the time of the call.
func (g *Group) begin(c *core.Core, replayed chan struct{}) error {
	g.mu.Lock()
	stopped := g.stopped
	if !stopped {
		g.core, g.replayed, g.replayTo = c, replayed, c.Committed()
	}
	g.mu.Unlock()
	if stopped {
		return ErrStopped
	}
	g.do(func(*core.Core) {})
	return nil
}

// replicaLog is one replica's view of the shared log.
type replicaLog struct {
	wal *wal.Store
	id  proto.ID
}

func (l replicaLog) Entries(low, high, maxBytes uint64) ([]proto.Entry, error) {
	return l.wal.Entries(l.id.ShardID, l.id.ReplicaID, low, high, maxBytes)
}

func (l replicaLog) Scan(from uint64, visit func(*proto.Entry) error) error {
	return l.wal.Scan(l.id.ShardID, l.id.ReplicaID, from, visit)
}

// Fail calls Group.Fail on a replica if it is running, and does nothing otherwise.
func (h *Host) Fail(shardID, replicaID uint64, reason error) {
	if g := h.group(shardID, replicaID); g != nil {
		g.Fail(reason)
	}
}

// RemoveData deletes the log of a stopped replica that has left its group. It first waits until the replica
// is unloaded or ctx is done. The replica's votes are deleted with the log, so its id can never be started on
// this host again.
func (h *Host) RemoveData(ctx context.Context, shardID, replicaID uint64) error {
	if !h.HasReplica(shardID, replicaID) {
		return nil
	}
	if g := h.group(shardID, replicaID); g != nil {
		if err := g.awaitUnload(ctx); err != nil {
			return err
		}
	}
	if err := h.removeFiles(proto.ID{ShardID: shardID, ReplicaID: replicaID}); err != nil {
		return err
	}
	return h.wal.RemoveNodeData(shardID, replicaID)
}

var errPanic = errors.New("panic in raft")

// recoverAs turns a panic into an error in *err. It must be deferred directly.
func recoverAs(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("%w: %v", errPanic, r)
	}
}
