package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/kv"
)

// memberCache is the membership as the leader last saw it. Making sure that it is current costs a
// quorum round trip, so that is done when the leader or the members have changed.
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
// replica is damaged or its node cannot write. It also gets bulk loads out of the log.
func (p *Shard) watch() {
	var again <-chan time.Time // to lead no more
	var truncate <-chan time.Time
	for {
		select {
		case <-p.closing:
			return
		case <-p.members.wake:
		case <-again:
			again = p.yield()
			continue
		case <-p.machine.loaded:
			truncate = p.truncateLoad()
			continue
		case <-truncate:
			truncate = p.truncateLoad()
			continue
		}
		if p.leadership.get().mine && p.members.stale.Load() {
			p.refreshMembers()
		}
		p.leaveIndexZero()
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
	if err := p.group.Barrier(ctx); err != nil {
		return nil, err
	}
	m := p.group.Members()
	out := &membership{configIndex: m.Index}
	add := func(ids map[uint64]raft.Target, voting bool) {
		for id, target := range ids {
			node, _ := target.NodeID()
			out.members = append(out.members, &arion.ReplicaMember{ReplicaID: int64(id), NodeID: node, Voting: voting})
		}
	}
	add(m.Voting, true)
	add(m.NonVoting, false)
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
	p.stall.lookAtFollowers(p.group)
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
	case p.group.LogShort():
		r.State, r.Error = arion.ReplicaState_LOST, ErrLogLost.Error()+
			": the leader expects entries beyond the end of the log"
	case p.Damage() != nil:
		r.Error = p.Damage().Error()
		if !mine {
			r.State = arion.ReplicaState_FAILED
		}
	}
	return r
}

// Progress tells how the replica gets on with its log and, if it leads, how its followers do. It does no I/O.
func (p *Shard) Progress() raft.Progress { return p.group.Progress() }

// ChangeMember changes the group. Only the leader does. configIndex is that of
// the report the plan was made from; if the membership has changed since, the
// answer is kv.ErrOutdated. 0 means whatever it is now. A change that has
// been made already succeeds.
//
// After kv.ErrTimeout the change may or may not take effect, and the call can safely be repeated. A
// leader refuses to remove itself, and to promote a member that has received nothing.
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
		if !p.hasReplicatedTo(replicaID) {
			return fmt.Errorf("%w: replica %d of %v has not received any data yet", kv.ErrBusy, replicaID, p.id)
		}
	}
	p.log.WithField("operation", op.String()).WithField("member", replicaID).Info("membership change proposed")
	change := raft.Change{Kind: changeKinds[op], ReplicaID: uint64(replicaID), After: uint64(configIndex)}
	if op != arion.MemberOp_REMOVE {
		change.Target = raft.NodeTarget(nodeID)
	}
	return p.changeError(p.group.ChangeMembers(ctx, change))
}

// hasReplicatedTo reports whether a member has acknowledged a log entry or a snapshot from this leader. The meta
// servers cannot always tell: they compare applied indexes, and in a new raft group, a leader with all the shard's
// data starts at index 0, just like an empty member.
func (p *Shard) hasReplicatedTo(replicaID int64) bool {
	return slices.ContainsFunc(p.Progress().Followers, func(f raft.Follower) bool {
		return int64(f.ReplicaID) == replicaID && f.Match > 0
	})
}

var changeKinds = map[arion.MemberOp]proto.ChangeKind{
	arion.MemberOp_ADD_NONVOTING: raft.AddNonVoter, arion.MemberOp_PROMOTE: raft.Promote, arion.MemberOp_REMOVE: raft.Remove,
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
			return false, fmt.Errorf("%w: replica %d is the leader; transfer leadership first", kv.ErrInvalid, replicaID)
		}
		return m == nil, nil
	}
	return false, fmt.Errorf("%w: unknown member operation %d", kv.ErrInvalid, op)
}

// changeError translates raft's answer to a change of members.
func (p *Shard) changeError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrRejected):
		return fmt.Errorf("%w: the membership of %v has changed concurrently", kv.ErrOutdated, p.id)
	case errors.Is(err, raft.ErrBusy):
		return fmt.Errorf("%w: another membership change is in progress", kv.ErrBusy)
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrStopped):
		return kv.ErrNotLeader
	}
	return fmt.Errorf("%w: membership change of %v is not confirmed", kv.ErrTimeout, p.id)
}

// TransferLeader hands leadership to another voting member and waits until it
// is gone. The lease ends before; should the transfer fail, reads of this term
// are confirmed by a quorum each.
//
// A nil result means that the leader or the term has changed. It does not prove that replicaID won
// the election.
func (p *Shard) TransferLeader(ctx context.Context, replicaID int64) error {
	if !p.leadership.get().mine {
		return kv.ErrNotLeader
	}
	if uint64(replicaID) == p.replicaID {
		return nil
	}
	switch err := p.group.TransferAndWait(ctx, uint64(replicaID)); {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrBusy):
		return fmt.Errorf("%w: the node of replica %d cannot write", kv.ErrBusy, replicaID)
	case errors.Is(err, raft.ErrRejected):
		return fmt.Errorf("%w: replica %d is not a voting member", kv.ErrOutdated, replicaID)
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrStopped):
		return kv.ErrNotLeader
	}
	return fmt.Errorf("%w: replica %d did not take over as leader", kv.ErrTimeout, replicaID)
}

// handOver transfers leadership before closing. If that fails the others elect a
// leader by themselves.
func (p *Shard) handOver() {
	best := int64(p.group.Successor())
	if best == 0 || !p.leadership.get().mine {
		return
	}
	if err := p.TransferLeader(context.Background(), best); err != nil {
		p.log.WithError(err).Debug("leadership was not handed over")
	}
}

// RemoveLog deletes the raft log of a replica that has been closed and is no
// member of its group any more. Under its old id it can never be opened again.
func RemoveLog(ctx context.Context, host *raft.Host, group, replicaID int64) error {
	if err := host.RemoveData(ctx, uint64(group), uint64(replicaID)); err != nil {
		return fmt.Errorf("remove log of replica %d of group %x: %w", replicaID, group, err)
	}
	return nil
}

// leaveIndexZero has the leader of a rooted shard apply an entry if it has none yet. Until then its applied
// index is that of a new member without any data, which the meta servers would take to have caught up.
func (p *Shard) leaveIndexZero() {
	if !p.machine.dataDir.id.Rooted || p.AppliedIndex() > 0 || !p.leadership.get().mine {
		return
	}
	p.PushClock(func(err error) {
		if err != nil {
			time.AfterFunc(memberRetry, func() { notify(p.members.wake) })
		}
	})
}
