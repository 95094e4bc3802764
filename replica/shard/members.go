package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sort"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
)

// memberCache is the membership as the leader last saw it. Asking raft costs a
// quorum round trip, so it is asked when something changed.
type memberCache struct {
	// stale is set while known may be out of date. Report then leaves the members out.
	stale atomic.Bool
	// wake triggers a round of watch. Besides membership changes it signals new leaders, splits,
	// damage and failures.
	wake  chan struct{}
	known atomic.Pointer[membership]
}

// membership is an immutable list of the group's members, sorted by replica id. configIndex
// identifies the configuration change that produced it.
type membership struct {
	configIndex uint64
	members     []*arion.ReplicaMember
}

const (
	// memberTimeout bounds one question to raft or one change.
	memberTimeout = 3 * time.Second
	// memberRetry is the pause after a failed question.
	memberRetry = 100 * time.Millisecond
)

// watch is the goroutine that does the blocking work which raft's event handlers must not do. It
// refreshes a leader's membership cache, calls Options.Changed, and hands leadership over if the
// replica is damaged or its node cannot write.
func (p *Shard) watch() {
	var again <-chan time.Time // to lead no more
	for {
		select {
		case <-p.closing:
			return
		case <-p.members.wake:
		case <-again:
		}
		if p.leadership.get().mine {
			p.refreshMembers()
		}
		if p.o.Changed != nil {
			p.o.Changed(p)
		}
		again = p.yield()
	}
}

// refreshMembers reloads the membership cache and schedules a retry on failure. It clears stale
// before it asks, so that a change during the request marks the cache stale again.
func (p *Shard) refreshMembers() {
	ctx, cancel := context.WithTimeout(context.Background(), memberTimeout)
	defer cancel()
	p.members.stale.Store(false)
	m, err := p.askMembers(ctx)
	if err == nil {
		p.members.known.Store(m)
		return
	}
	p.members.stale.Store(true)
	time.AfterFunc(memberRetry, func() { notify(p.members.wake) })
}

// askMembers reads the current membership from raft, which takes a round trip to a quorum.
func (p *Shard) askMembers(ctx context.Context) (*membership, error) {
	m, err := p.nodeHost.SyncGetShardMembership(ctx, p.shardID)
	if err != nil {
		return nil, err
	}
	out := &membership{configIndex: m.ConfigChangeID}
	add := func(ids map[uint64]string, voting bool) {
		for id, target := range ids {
			node, _ := raft.Target(target).NodeID()
			out.members = append(out.members, &arion.ReplicaMember{ReplicaID: int64(id), NodeID: node, Voting: voting})
		}
	}
	add(m.Nodes, true)
	add(m.NonVotings, false)
	sort.Slice(out.members, func(i, j int) bool { return out.members[i].ReplicaID < out.members[j].ReplicaID })
	return out, nil
}

func (m *membership) find(replicaID int64) *arion.ReplicaMember {
	for _, r := range m.members {
		if r.ReplicaID == replicaID {
			return r
		}
	}
	return nil
}

// Report describes the replica for the meta servers. It does no I/O, but for index blocks of new files.
func (p *Shard) Report() *arion.ReplicaReport {
	// Before the leader: whoever applied a split and leads later has no lease from
	// before it. The metas let the other half begin on the strength of that.
	owned := p.machine.owned.Load()
	leader, term, mine := p.Leader()
	r := &arion.ReplicaReport{
		TableID: p.id.TableID, TableNumber: p.o.Assignment.TableNumber,
		Shard: p.id.Shard, Group: p.Group(), ReplicaID: int64(p.replicaID),
		State: arion.ReplicaState_SERVING, Term: int64(term), LeaderReplicaID: leader,
		AppliedIndex: int64(p.AppliedIndex()), LeaseValid: p.LeaseValid(),
		FirstSlot: int32(owned.slots.From), EndSlot: int32(owned.slots.To), SplitAttempt: owned.attempt, BaseReady: owned.base,
	}
	r.SizeBytes = p.figures.size(p, owned.slots)
	r.EstimatedRecords = int64(p.Storage().EstimatedRecords)
	p.reportComparison(r)
	if m := p.members.known.Load(); mine && m != nil && !p.members.stale.Load() {
		r.Members, r.ConfigIndex = m.members, int64(m.configIndex)
	}
	switch {
	case p.removed.Load():
		r.State, r.Error = arion.ReplicaState_CLOSING, "removed from its group"
	case isClosed(p.closing):
		r.State = arion.ReplicaState_CLOSING
	case p.Failure() != nil:
		r.State, r.Error = arion.ReplicaState_FAILED, p.Failure().Error()
		r.StuckIndex = StuckIndex(p.Failure())
	case p.o.Raft.LogShort(p.shardID, p.replicaID):
		r.State, r.Error = arion.ReplicaState_LOST, ErrLogLost.Error()+": the leader counts on entries beyond its end"
	case p.Damage() != nil:
		r.Error = p.Damage().Error()
		if !mine {
			r.State = arion.ReplicaState_FAILED
		}
	}
	return r
}

// ChangeMember changes the group. Only the leader does. configIndex is that of
// the report the plan was made from; if the membership has changed since, the
// answer is kv.ErrOutdated. 0 means whatever it is now. A change that has
// been made already succeeds.
//
// After kv.ErrTimeout the change may or may not take effect, and the call can safely be repeated. A
// leader refuses to remove itself.
func (p *Shard) ChangeMember(ctx context.Context, op arion.MemberOp, replicaID, nodeID, configIndex int64) error {
	if !p.leadership.get().mine {
		return kv.ErrNotLeader
	}
	if op == arion.MemberOp_TRANSFER_LEADER {
		return p.TransferLeader(ctx, replicaID)
	}
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	now, err := p.askMembers(ctx)
	if err != nil {
		return fmt.Errorf("%w: membership of %v: %v", kv.ErrTimeout, p.id, err)
	}
	done, err := checkChange(now, op, replicaID, nodeID, int64(p.replicaID))
	if done || err != nil {
		return err
	}
	configIndex = cmp.Or(configIndex, int64(now.configIndex))
	if op == arion.MemberOp_PROMOTE { // raft insists on the node that the member was added with
		nodeID = cmp.Or(nodeID, now.find(replicaID).NodeID)
	}
	// Evidence for a lease counts members as they are now.
	p.lease.revoke()
	state, err := p.requestChange(op, uint64(replicaID), nodeID, uint64(configIndex))
	if err != nil {
		return changeError(err)
	}
	p.log.WithField("operation", op.String()).WithField("member", replicaID).Info("membership change proposed")
	return p.awaitChange(ctx, state)
}

// checkChange validates a change against the current membership. done reports that it is already in
// effect, which makes ChangeMember idempotent.
func checkChange(now *membership, op arion.MemberOp, replicaID, nodeID, self int64) (done bool, err error) {
	m := now.find(replicaID)
	switch op {
	case arion.MemberOp_ADD_NONVOTING:
		if m != nil && m.NodeID != nodeID {
			return false, fmt.Errorf("%w: replica %d is on node %x", kv.ErrInvalid, replicaID, m.NodeID)
		}
		return m != nil, nil
	case arion.MemberOp_PROMOTE:
		if m == nil {
			return false, fmt.Errorf("%w: no member %d to promote", kv.ErrUnknown, replicaID)
		}
		return m.Voting, nil
	case arion.MemberOp_REMOVE:
		if replicaID == self {
			return false, fmt.Errorf("%w: replica %d leads, transfer leadership first", kv.ErrInvalid, replicaID)
		}
		return m == nil, nil
	}
	return false, fmt.Errorf("%w: member operation %d", kv.ErrInvalid, op)
}

// requestChange proposes a change. Raft has no call for a promotion: adding a non-voting member
// again as a voter is one.
func (p *Shard) requestChange(op arion.MemberOp, replicaID uint64, nodeID int64, configIndex uint64) (*dragonboat.RequestState, error) {
	switch op {
	case arion.MemberOp_ADD_NONVOTING:
		return p.nodeHost.RequestAddNonVoting(p.shardID, replicaID, string(raft.NodeTarget(nodeID)), configIndex, memberTimeout)
	case arion.MemberOp_PROMOTE:
		return p.nodeHost.RequestAddReplica(p.shardID, replicaID, string(raft.NodeTarget(nodeID)), configIndex, memberTimeout)
	case arion.MemberOp_REMOVE:
		return p.nodeHost.RequestDeleteReplica(p.shardID, replicaID, configIndex, memberTimeout)
	}
	return nil, fmt.Errorf("member operation %d", op)
}

// awaitChange waits until raft has applied a proposed change or given it up. Raft compares the
// configuration index only when it applies the entry, so a rejection arrives here too.
func (p *Shard) awaitChange(ctx context.Context, state *dragonboat.RequestState) error {
	select {
	case res := <-state.AppliedC():
		switch {
		case res.Completed():
			return nil
		case res.Rejected():
			return fmt.Errorf("%w: the membership of %v has changed meanwhile", kv.ErrOutdated, p.id)
		case res.Dropped():
			return kv.ErrNotLeader
		}
	case <-ctx.Done():
	case <-p.closing:
		return errClosing
	}
	return fmt.Errorf("%w: membership change of %v is not confirmed", kv.ErrTimeout, p.id)
}

func changeError(err error) error {
	switch {
	case errors.Is(err, dragonboat.ErrSystemBusy):
		return fmt.Errorf("%w: another membership change is under way", kv.ErrBusy)
	case errors.Is(err, dragonboat.ErrRejected):
		return fmt.Errorf("%w: no such member", kv.ErrOutdated)
	}
	return fmt.Errorf("membership change: %w", err)
}

// TransferLeader hands leadership to another voting member and waits until it
// is gone. The lease ends before; should the transfer fail, reads of this term
// are confirmed by a quorum each.
//
// A nil result means that the leader or the term has changed. It does not prove that replicaID won
// the election.
func (p *Shard) TransferLeader(ctx context.Context, replicaID int64) error {
	led := p.leadership.get()
	if !led.mine {
		return kv.ErrNotLeader
	}
	if uint64(replicaID) == p.replicaID {
		return nil
	}
	if _, fit := p.o.Raft.Silence(p.shardID, uint64(replicaID)); !fit {
		// It would not take over, and until that is clear no write goes through.
		return fmt.Errorf("%w: the node of replica %d cannot write", kv.ErrBusy, replicaID)
	}
	p.lease.bar(led.term)
	if err := p.nodeHost.RequestLeaderTransfer(p.shardID, uint64(replicaID)); err != nil {
		return changeError(err)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*p.o.Raft.ElectionTimeout())
	defer cancel()
	select {
	case <-led.over:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: replica %d did not take over", kv.ErrTimeout, replicaID)
	}
}

// handOver transfers leadership before closing. If that fails the others elect a
// leader by themselves.
func (p *Shard) handOver() {
	best := p.successor()
	if best == 0 || !p.leadership.get().mine {
		return
	}
	if err := p.TransferLeader(context.Background(), best); err != nil {
		p.log.WithError(err).Debug("leadership was not handed over")
	}
}

// successor picks the voter to hand leadership to: the one heard from most recently, within an
// election timeout, whose node can write. It returns 0 if there is none.
func (p *Shard) successor() int64 {
	m := p.members.known.Load()
	if m == nil {
		return 0
	}
	best, silence := int64(0), p.o.Raft.ElectionTimeout()
	for _, r := range m.members {
		if !r.Voting || r.ReplicaID == int64(p.replicaID) {
			continue
		}
		if s, fit := p.o.Raft.Silence(p.shardID, uint64(r.ReplicaID)); fit && s < silence {
			best, silence = r.ReplicaID, s
		}
	}
	return best
}

// RemoveLog deletes the raft log of a replica that has been closed and is no
// member of its group any more. Under its old id it can never be opened again.
func RemoveLog(ctx context.Context, host *raft.Host, group, replicaID int64) error {
	if err := host.RemoveData(ctx, uint64(group), uint64(replicaID)); err != nil {
		return fmt.Errorf("remove log of replica %d of group %x: %w", replicaID, group, err)
	}
	return nil
}
