package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/track"
)

// confirmTimeout is the timeout for a direct status call, which confirms that a node is dead or still holds a
// replica.
const confirmTimeout = 2 * time.Second

// Recovery describes what RecoverShards has done, or would do, to one shard.
type Recovery struct {
	Table *catalog.Table
	Shard int32
	Text  string // empty after an error
	// Err explains why the shard was not recovered. If Allowed is set, the recovery passed all checks, but the
	// attempt failed.
	Err     error
	Allowed bool
}

// RecoverShards recovers the matching shards that have lost their quorum. Each is restarted as a new raft group
// from one surviving replica. Acknowledged writes that this replica lacks are lost, so the call is a dry run
// unless the "really" argument is true.
//
// It skips a shard if waiting could still save all data, that is, if the shard has a leader or a majority, or if
// the node of a missing replica responds. Shards with a leader are omitted from the result.
func (s *Service) RecoverShards(ctx context.Context, state *catalog.State, match func(*catalog.Table, int32) bool, really bool) (all []Recovery, err error) {
	if s.Tracker.Young() {
		return nil, ErrYoung
	}
	answering := s.answering(ctx, state)
	for _, t := range state.Tables() {
		for i := range int32(len(t.Shards)) {
			v := s.Tracker.Shard(t, i)
			if !t.Made() || !match(t, i) || v.LeaderUp {
				continue
			}
			r := Recovery{Table: t, Shard: i, Allowed: true}
			if entry, why := v.Stopped(); entry != 0 {
				r.Text, r.Err = s.skipLogEntry(ctx, t, i, entry, why, really)
			} else if best, copies, err := s.survivor(state, v, answering); err != nil {
				r.Err, r.Allowed = fault.Wrap(fault.WrongState, err), false
			} else {
				r.Text, r.Err = s.reform(ctx, state, t, i, best, copies, really)
				if r.Err == nil {
					r.Text += damageWarning(state, v, best)
				}
			}
			all = append(all, r)
		}
	}
	return all, nil
}

// answering finds the nodes that are still running although the tracker considers them dead. A node counts as
// running if it responds to a direct call or other nodes can reach it. The result is true for the id of each
// such node. The replicas on these nodes must not be removed.
func (s *Service) answering(ctx context.Context, state *catalog.State) map[int64]bool {
	dead := slices.DeleteFunc(s.Servers(state), func(n Server) bool { return n.Alive })
	out, cutOff := map[int64]bool{}, s.Tracker.Network(state).CutOff
	for i, answers := range peer.Each(ctx, confirmTimeout, dead, func(ctx context.Context, n Server) bool {
		return peer.StatusOf(ctx, s.Caller, n.RPCAddress, n.ID, false) != nil
	}) {
		out[dead[i].ID] = answers || cutOff[dead[i].ID]
	}
	return out
}

// skipLogEntry instructs the replicas of a shard to skip a log entry that none of them can read. The raft group
// and all other entries are kept.
func (s *Service) skipLogEntry(ctx context.Context, t *catalog.Table, index int32, entry int64, why string,
	really bool) (string, error) {
	if !really {
		return fmt.Sprintf("would skip log entry %d, losing its writes, and keep all other entries: %s", entry, why), nil
	}
	if err := s.apply(ctx, &catalog.SkipEntry{TableID: t.ID, Shard: index, Index: entry}); err != nil {
		return "", err
	}
	s.Log.WithFields(logrus.Fields{"table": t.ID, "shard": index, "entry": entry, "reason": why}).
		Error("skipping a log entry, as requested by shard recover")
	return fmt.Sprintf("skips log entry %d", entry), nil
}

// termOf returns a replica's current term plus the shard's TermBase. The terms of the new group continue from
// this value, so it is fetched directly from the node instead of from a possibly stale report.
func (s *Service) termOf(ctx context.Context, state *catalog.State, table, index int32, replica catalog.Replica) (int64, error) {
	n := state.Node(replica.NodeID)
	if n == nil {
		return 0, errors.New("its node is unknown")
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	if status := peer.StatusOf(ctx, s.Caller, n.RPCAddress, n.ID, false); status != nil {
		for _, r := range reconcile.Ours(state, status.Replicas) {
			if r.TableID == table && r.Shard == index && r.ReplicaID == replica.ID {
				return r.Term + state.Shard(table, index).TermBase, nil
			}
		}
	}
	return 0, fmt.Errorf("%s did not confirm that it holds replica %d", n.RPCAddress, replica.ID)
}

// reform creates a new raft group for a shard from the given surviving replica. If the "really" argument is
// false, it only describes what it would do.
func (s *Service) reform(ctx context.Context, state *catalog.State, t *catalog.Table, index int32, best track.Replica, copies []string, really bool) (string, error) {
	from := fmt.Sprintf("replica %d on %s (index %d)", best.ID, state.AddressOf(best.NodeID), best.Applied)
	if !really {
		text := fmt.Sprintf("would be rebuilt from %s; the other %d replicas would be removed, and every write that is "+
			"not in this replica's log would be lost", from, len(t.Shards[index].Replicas)-1)
		if len(copies) > 0 {
			text += "; replicas in directories that were restored from older copies: " + strings.Join(copies, ", ")
		}
		return text, nil
	}
	term, err := s.termOf(ctx, state, t.ID, index, best.Replica)
	if err == nil {
		err = s.apply(ctx, &catalog.ReformShard{TableID: t.ID, Shard: index, ReplicaID: best.ID, Term: term, Number: catalog.DrawNumber()})
	}
	if err != nil {
		return "", err
	}
	s.Log.WithField("table", t.ID).WithField("shard", index).WithField("from", state.AddressOf(best.NodeID)).
		WithField("index", best.Applied).Error("rebuilding the shard at an operator's request; writes may be lost")
	return "is being rebuilt from " + from, nil
}

// survivor chooses the most up-to-date replica from which to rebuild a shard. It returns an error if the shard
// must not be rebuilt now.
//
// An outdated replica, whose directory was restored from an old copy, may be chosen but does not count towards a
// majority. The second result describes each outdated replica for the operator. A replica that is damaged but
// still running is chosen only as a last resort.
func (s *Service) survivor(state *catalog.State, v track.View, answering map[int64]bool) (best track.Replica, copies []string, err error) {
	there, voters := 0, 0
	for _, r := range v.Replicas {
		if r.Voting {
			voters++
		}
		switch {
		case answering[r.NodeID]:
			return best, nil, fmt.Errorf("the node of replica %d, %s, responds but is not reporting to the meta servers", r.ID,
				state.AddressOf(r.NodeID))
		case r.NodeUp && r.Outdated && r.Applied > 0:
			copies = append(copies, s.describeCopy(state, r))
		case unusable(r):
			continue
		case r.State != arion.ReplicaState_SERVING:
			return best, nil, fmt.Errorf("replica %d on %s is %s; wait for it", r.ID, state.AddressOf(r.NodeID),
				strings.ToLower(r.State.String()))
		case r.Voting:
			there++
		}
		if best.ID == 0 || moreUpToDate(r, best) {
			best = r
		}
	}
	if best.ID == 0 {
		best, there = bestDamaged(v)
	}
	switch {
	case best.ID == 0:
		return best, nil, errors.New("no replica is running; bring back one of the nodes that hold this shard")
	case 2*there > voters:
		return best, nil, errors.New("a majority of the shard's replicas is running, so a leader will be elected")
	}
	return best, copies, nil
}

// bestDamaged returns the most up-to-date of the damaged replicas that are still running, and the number of
// voters among them.
func bestDamaged(v track.View) (best track.Replica, voters int) {
	for _, r := range v.Replicas {
		if !r.RunsDamaged() {
			continue
		}
		if r.Voting {
			voters++
		}
		if best.ID == 0 || moreUpToDate(r, best) {
			best = r
		}
	}
	return best, voters
}

// damageWarning returns a warning about damaged replicas for an operator who is about to recover a shard from
// the given replica. It returns "" if no warning is needed.
func damageWarning(state *catalog.State, v track.View, best track.Replica) string {
	if best.RunsDamaged() {
		return fmt.Sprintf("; warning: this replica is damaged (%s), so some of its records will remain unreadable, and "+
			"replicas copied from it inherit the damage; see docs/operating/recovery.md", best.Error)
	}
	if damaged, _ := bestDamaged(v); damaged.Applied > best.Applied {
		return fmt.Sprintf("; warning: the damaged replica %d on %s has later writes (index %d); "+
			"see docs/operating/recovery.md", damaged.ID, state.AddressOf(damaged.NodeID), damaged.Applied)
	}
	return ""
}

// unusable reports whether r is unreachable, cannot be opened, or is a new replica that has not received any
// data yet. Rebuilding a shard from such a new replica would produce an empty shard.
func unusable(r track.Replica) bool {
	empty := !r.Voting && r.State == arion.ReplicaState_SERVING && r.Applied == 0
	return empty || !r.NodeUp || r.Outdated || r.State == arion.ReplicaState_LOST || r.State == arion.ReplicaState_FAILED
}

// moreUpToDate reports whether a is a better base for recovery than b. Two outdated copies are
// compared like logs in a raft election, by last term and then by length. Otherwise the higher
// index wins, and a tie goes to the replica that is not outdated.
func moreUpToDate(a, b track.Replica) bool {
	if a.Outdated && b.Outdated && a.LogTerm != b.LogTerm {
		return a.LogTerm > b.LogTerm
	}
	return a.Applied > b.Applied || a.Applied == b.Applied && b.Outdated && !a.Outdated
}

// describeCopy describes the age of a replica whose directory was restored from an older copy.
func (s *Service) describeCopy(state *catalog.State, r track.Replica) string {
	written := "never written"
	switch {
	case r.Applied == 1: // a real group's log is never this short
		return fmt.Sprintf("replica %d on %s (its log is lost, so the age of its data is unknown)", r.ID,
			state.AddressOf(r.NodeID))
	case r.WrittenUnixMS > 0:
		at := time.UnixMilli(r.WrittenUnixMS)
		written = fmt.Sprintf("last written at %s, %s ago", at.UTC().Format(time.DateTime+" UTC"),
			s.Now().Sub(at).Round(time.Second))
	}
	return fmt.Sprintf("replica %d on %s (index %d, %s)", r.ID, state.AddressOf(r.NodeID), r.Applied, written)
}
