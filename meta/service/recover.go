package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/track"
)

// confirmTimeout bounds the question to a node that is believed dead.
const confirmTimeout = 2 * time.Second

// failed begins the text about a shard that could not be recovered, though nothing spoke against it.
const failed = "failed: "

var errYoung = errors.New("this meta server has just begun to lead and does not know all nodes yet: try again in some seconds")

// recover serves shard.recover, which restarts a shard that has lost its quorum as a new raft group
// based on one surviving replica. Acknowledged writes that this replica lacks are lost, so without
// `yes` it is a dry run.
//
// It leaves a shard alone if waiting could still save all data: if the shard has a leader or a
// majority, or if the node of a missing replica answers.
func (s *Service) recover(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) < 1 || len(args) > 2 || len(args) == 2 && args[1] != "yes" {
		return "", errArguments
	}
	if s.o.Tracker.Young() {
		return "", errYoung
	}
	match, err := shardsNamed(state, args[0])
	if err != nil {
		return "", err
	}
	return s.recoverMatching(ctx, state, match, len(args) == 2)
}

// recoverMatching handles each matching shard without a leader on its own, and returns a line for
// each. With really set, it fails only if none of them could be recovered.
func (s *Service) recoverMatching(ctx context.Context, state *catalog.State, match func(*catalog.Table, int32) bool, really bool) (string, error) {
	answering := s.answering(ctx, state)
	var rows [][]string
	possible := false
	for _, t := range state.Tables() {
		for i := range t.Shards {
			v := s.o.Tracker.Shard(t, int32(i))
			if !t.Made() || !match(t, int32(i)) || v.LeaderUp {
				continue
			}
			text, err := s.recoverOne(ctx, state, t, int32(i), v, answering, really)
			if err != nil {
				text = "refused: " + err.Error()
			} else if !strings.HasPrefix(text, failed) {
				possible = true
			}
			if !t.Live() {
				text = fmt.Sprintf("of the dropped table %q: %s", t.Name, text)
			}
			rows = append(rows, []string{fmt.Sprintf("%d.%d", t.ID, i), text})
		}
	}
	if len(rows) == 0 {
		return "no shard of these is without a leader", nil
	}
	if really && !possible {
		return "", errors.New(strings.TrimSpace(lines(rows)))
	}
	if possible && !really {
		rows = append(rows, []string{"nothing was changed; add `yes` (in the shell, --yes) to do it"})
	}
	return lines(rows), nil
}

// shardsNamed parses "all", TABLE or TABLE.SHARD into a predicate on shards. Table names may
// contain dots, so the whole text is tried as a table first.
func shardsNamed(state *catalog.State, name string) (func(*catalog.Table, int32) bool, error) {
	if name == "all" {
		return func(*catalog.Table, int32) bool { return true }, nil
	}
	if t := tableByText(state, name); t != nil {
		return func(o *catalog.Table, _ int32) bool { return o.ID == t.ID }, nil
	}
	if t, i, err := shardNamed(state, name); err == nil {
		return func(o *catalog.Table, j int32) bool { return o.ID == t.ID && j == i }, nil
	}
	return nil, fmt.Errorf("%q is neither a table nor a shard", name)
}

// tableByText finds the table that an operator means, or returns nil. It tries the names of live
// tables, then ids, then the names of dropped tables, of which the one created last wins.
func tableByText(state *catalog.State, text string) *catalog.Table {
	if t := state.TableNamed(text); t != nil {
		return t
	}
	if id, err := strconv.ParseInt(text, 10, 32); err == nil {
		return state.Table(ownID(state, int32(id)))
	}
	for _, t := range slices.Backward(state.Tables()) {
		if t.Name == text {
			return t
		}
	}
	return nil
}

// answering returns the nodes that the tracker considers dead but that answer a direct call. Their
// replicas must not be given up.
func (s *Service) answering(ctx context.Context, state *catalog.State) map[int64]bool {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	var mu sync.Mutex
	var asked sync.WaitGroup
	out := map[int64]bool{}
	for _, n := range state.Nodes() {
		if n.State == catalog.NodeReplaced || s.o.Tracker.Alive(n.ID) {
			continue
		}
		asked.Go(func() {
			if s.ask(ctx, n) != nil {
				mu.Lock()
				out[n.ID] = true
				mu.Unlock()
			}
		})
	}
	asked.Wait()
	return out
}

// passOver orders the replicas of a shard to skip a log entry that none of them can read. The raft
// group and all other entries are kept.
func (s *Service) passOver(ctx context.Context, t *catalog.Table, index int32, entry int64, why string, really bool) (string, error) {
	if !really {
		return fmt.Sprintf("would go on behind entry %d, which then counts for nothing; all others stay: %s", entry, why), nil
	}
	if _, err := s.commit(ctx, &catalog.SkipEntry{TableID: t.ID, Shard: index, Index: entry}); err != nil {
		return failed + err.Error(), nil
	}
	s.log.WithFields(logrus.Fields{"table": t.ID, "shard": index, "entry": entry, "reason": why}).
		Error("log entry is passed over by order of an operator")
	return fmt.Sprintf("goes on behind entry %d", entry), nil
}

// ask returns what a node says, or nil if it does not answer under its id.
func (s *Service) ask(ctx context.Context, n *catalog.Node) *arion.StatusResponse {
	r := arion.NewStatusResponse()
	err := s.o.Caller.Call(ctx, n.RPCAddress, frame.RPCArionStatus, arion.NewStatusRequest(), r)
	if err != nil || r.Node == nil || r.Node.NodeID != n.ID {
		return nil
	}
	return r
}

// termOf asks a replica's node for its current term and adds the shard's TermBase. The terms of the
// new group continue from this value, so it is fetched directly instead of being trusted from a
// report.
func (s *Service) termOf(ctx context.Context, state *catalog.State, table, index int32, replica catalog.Replica) (int64, error) {
	n := state.Node(replica.NodeID)
	if n == nil {
		return 0, errors.New("its node is unknown")
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	if status := s.ask(ctx, n); status != nil {
		for _, r := range reconcile.Ours(state, status.Replicas) {
			if r.TableID == table && r.Shard == index && r.ReplicaID == replica.ID {
				return r.Term + state.Shard(table, index).TermBase, nil
			}
		}
	}
	return 0, fmt.Errorf("%s does not confirm that it holds replica %d", n.RPCAddress, replica.ID)
}

// recoverOne recovers one shard, or describes the recovery if really is false. An error means that
// recovery is not allowed. An attempt that was allowed but went wrong returns a nil error and a
// text with the prefix failed.
func (s *Service) recoverOne(ctx context.Context, state *catalog.State, t *catalog.Table, index int32, v track.View, answering map[int64]bool, really bool) (string, error) {
	if entry, why := v.Stopped(); entry != 0 {
		return s.passOver(ctx, t, index, entry, why, really)
	}
	best, copies, err := s.survivor(state, v, answering)
	if err != nil {
		return "", err
	}
	from := fmt.Sprintf("replica %d on %s (index %d)", best.ID, addressOf(state, best.NodeID), best.Applied)
	if !really {
		text := fmt.Sprintf("would be formed anew from %s; the other %d replicas are given up, and with them every write that is not in the log of this one", from, len(v.Replicas)-1)
		if len(copies) > 0 {
			text += "; in older copies of their nodes' directories, as they were put back: " + strings.Join(copies, ", ")
		}
		return text, nil
	}
	term, err := s.termOf(ctx, state, t.ID, index, best.Replica)
	if err == nil {
		_, err = s.commit(ctx, &catalog.ReformShard{TableID: t.ID, Shard: index, ReplicaID: best.ID, Term: term, Number: catalog.DrawNumber()})
	}
	if err != nil {
		return failed + err.Error(), nil
	}
	s.log.WithField("table", t.ID).WithField("shard", index).WithField("from", addressOf(state, best.NodeID)).
		WithField("index", best.Applied).Error("shard is formed anew by order of an operator, writes may be lost")
	return "is formed anew from " + from, nil
}

// survivor chooses the most advanced replica to re-form a shard from. Replicas in directories
// restored from an old copy are candidates too, but do not count towards a majority; copies
// describes them for the operator. An error explains why the shard must not be re-formed now.
func (s *Service) survivor(state *catalog.State, v track.View, answering map[int64]bool) (best track.Replica, copies []string, err error) {
	there, voters := 0, 0
	for _, r := range v.Replicas {
		if r.Voting {
			voters++
		}
		switch {
		case answering[r.NodeID]:
			return best, nil, fmt.Errorf("the node of replica %d, %s, answers but does not report to the metas", r.ID, addressOf(state, r.NodeID))
		case r.NodeUp && r.Outdated && r.Applied > 0:
			copies = append(copies, s.describeCopy(state, r))
		case unusable(r):
			continue
		case r.State != arion.ReplicaState_SERVING:
			return best, nil, fmt.Errorf("replica %d on %s is %s, wait for it", r.ID, addressOf(state, r.NodeID), strings.ToLower(r.State.String()))
		case r.Voting:
			there++
		}
		if best.ID == 0 || goesFurther(r, best) {
			best = r
		}
	}
	switch {
	case best.ID == 0:
		return best, nil, errors.New("no replica is at work; bring back one of the nodes that hold it")
	case 2*there > voters:
		return best, nil, errors.New("a majority is at work, a leader will be elected")
	}
	return best, copies, nil
}

// unusable reports whether r is out of reach, cannot be opened, or is a new replica that has
// received nothing yet. Forming a group from that last kind would give an empty shard.
func unusable(r track.Replica) bool {
	empty := !r.Voting && r.State == arion.ReplicaState_SERVING && r.Applied == 0
	return empty || !r.NodeUp || r.Outdated || r.State == arion.ReplicaState_LOST || r.State == arion.ReplicaState_FAILED
}

// goesFurther reports whether a is a better base for recovery than b. Two outdated copies are
// compared like logs in a raft election, by last term and then by length. Otherwise the higher
// index wins, and a tie goes to the replica that is not outdated.
func goesFurther(a, b track.Replica) bool {
	if a.Outdated && b.Outdated && a.LogTerm != b.LogTerm {
		return a.LogTerm > b.LogTerm
	}
	return a.Applied > b.Applied || a.Applied == b.Applied && b.Outdated && !a.Outdated
}

// describeCopy tells how old an older copy of a replica is.
func (s *Service) describeCopy(state *catalog.State, r track.Replica) string {
	written := "never written"
	switch {
	case r.Applied == 1: // no group has so short a log
		return fmt.Sprintf("replica %d on %s (its log is lost, so nobody knows how old its data is)", r.ID, addressOf(state, r.NodeID))
	case r.WrittenUnixMS > 0:
		at := time.UnixMilli(r.WrittenUnixMS)
		written = fmt.Sprintf("written until %s, %s ago", at.UTC().Format(time.DateTime+" UTC"), s.o.Now().Sub(at).Round(time.Second))
	}
	return fmt.Sprintf("replica %d on %s (index %d, %s)", r.ID, addressOf(state, r.NodeID), r.Applied, written)
}
