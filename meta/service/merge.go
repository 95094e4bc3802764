package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/rebuild"
)

const foreignAdvice = "If these meta servers were started with empty directories after the others were lost: stop all of them, " +
	"move their directories away, and run `arion meta rebuild --config FILE`"

const (
	youngPoll = 100 * time.Millisecond
	// mergeTimeout bounds a merge: servers read their raft logs for it.
	mergeTimeout = 2 * time.Minute
	// mergeTries bounds the attempts to commit a merge. An attempt fails if the catalog changes
	// meanwhile, which in an idle cluster happens at most every few seconds.
	mergeTries = 5
)

// merge takes what replica servers know into the catalog in use, which has lost it: they were not there when it was rebuilt.
//
// args are addresses of replica servers; without a final "yes" it is a dry run. It ignores the
// request's context, since reading the servers' logs can outlast a command's timeout.
func (s *Service) merge(_ context.Context, state *catalog.State, args []string) (string, error) {
	ctx, cancel := context.WithTimeout(s.ctx, mergeTimeout)
	defer cancel()
	really := len(args) > 0 && args[len(args)-1] == "yes"
	if really {
		args = args[:len(args)-1]
	}
	if err := s.awaitWarmUp(ctx); err != nil {
		return "", err
	}
	if len(args) == 0 {
		args = s.forgotten()
	}
	if len(args) == 0 {
		return "no replica server holds tables that this catalog may have lost: there is nothing to take in", nil
	}
	var from []*arion.HoldingsResponse
	for _, addr := range args {
		h, err := s.holdings(ctx, state, addr)
		if err != nil {
			return "", fmt.Errorf("%s: %w", addr, err)
		}
		from = append(from, h)
	}
	for range mergeTries {
		text, done, err := s.mergeOnce(ctx, from, really)
		if done || err != nil {
			return text, err
		}
	}
	return "", errors.New("the catalog changes all the time: try again")
}

// mergeAsked serves catalog.merge. After a committed merge it resets the tracker, whose reports
// were evaluated against the old catalog and would mislead an operator who checks the result.
func (s *Service) mergeAsked(ctx context.Context, state *catalog.State, args []string) (string, error) {
	text, err := s.merge(ctx, state, args)
	if err == nil && len(args) > 0 && args[len(args)-1] == "yes" {
		s.o.Tracker.Lead()
	}
	return text, err
}

// takeIn starts a background merge for a server that was missing when the catalog was rebuilt. No
// confirmation is needed, since the operator ordered the rebuild. Only one such merge runs at a
// time; a server that is skipped triggers it again with its next SYNC.
func (s *Service) takeIn(state *catalog.State, e *arion.NodeEndpoint) {
	if n := state.Node(e.NodeID); n == nil || !n.Missing || !s.merging.CompareAndSwap(false, true) {
		return
	}
	if !s.begin() {
		s.merging.Store(false)
		return
	}
	go func() {
		defer s.end()
		defer s.merging.Store(false)
		text, err := s.merge(s.ctx, state, []string{e.RPCAddress, "yes"})
		if err != nil {
			s.log.WithError(err).WithField("node", e.RPCAddress).Warn("server that comes late is not taken in yet")
			return
		}
		s.log.WithField("node", e.RPCAddress).Info("server that was missing when the catalog was rebuilt is taken in: " + text)
	}()
}

// awaitWarmUp waits until this leader has had time to hear from the nodes.
func (s *Service) awaitWarmUp(ctx context.Context) error {
	for s.o.Tracker.Young() { // nobody tells of the end of that
		if wait.Sleep(ctx, youngPoll); ctx.Err() != nil {
			return errYoung
		}
	}
	return nil
}

// forgotten returns the addresses of the servers that are refused because they know more than the
// catalog. Those refused for belonging to another cluster have nothing to merge.
func (s *Service) forgotten() []string {
	var out []string
	for _, r := range s.o.Tracker.Refusals() {
		if r.Blocks {
			out = append(out, r.Node.RPCAddress)
		}
	}
	return out
}

// mergeOnce merges from into the current catalog and, if really is set, commits the result. done is
// false with a nil error if another command got in between; the caller should try again.
func (s *Service) mergeOnce(ctx context.Context, from []*arion.HoldingsResponse, really bool) (text string, done bool, err error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return "", false, err
	}
	led := func(t *catalog.Table, index int32) bool { return s.o.Tracker.Shard(t, index).LeaderUp }
	r := rebuild.Merge(state, from, rebuild.Options{Led: led, NowUnixSec: s.o.Now().Unix(), ReserveSec: int64(s.o.Reserve.Seconds())})
	text = strings.Join(slices.Concat(tablesBack(state, r.State), replicasBack(state, r.State, from), rebuild.Texts(r.Notes)), "\n")
	if !really {
		return text + "\nnothing was changed; with yes it is done", true, nil
	}
	result, err := s.submit(ctx, &catalog.ReplaceCatalog{Index: state.Index, Catalog: string(r.State.Snapshot())})
	switch {
	case err != nil:
		return "", false, err
	case result.Code == code.InvalidVersion:
		return "", false, nil
	case result.Code != code.OK:
		return "", false, fmt.Errorf("%s: %s", result.Code, result.Hint)
	}
	return text + "\ndone", true, nil
}

// holdings asks the replica server at addr what it has on disk. It fails if the server belongs to
// another cluster, by name or by id.
func (s *Service) holdings(ctx context.Context, state *catalog.State, addr string) (*arion.HoldingsResponse, error) {
	h := arion.NewHoldingsResponse()
	if err := s.o.Caller.Call(ctx, addr, frame.RPCArionHoldings, arion.NewHoldingsRequest(), h); err != nil {
		return nil, err
	}
	switch {
	case h.Node == nil || h.Obeyed == nil:
		return nil, errors.New("this is no replica server")
	case h.Err.Code() != code.OK:
		return nil, fmt.Errorf("it cannot tell what it holds: %s", h.Err.Code())
	case h.ClusterName != state.Settings.ClusterName || h.Obeyed.ClusterID != 0 && h.Obeyed.ClusterID != state.Settings.ClusterID:
		return nil, fmt.Errorf("it belongs to cluster %q with id %016x, this is %q with id %016x, %d tables. %s",
			h.ClusterName, h.Obeyed.ClusterID, state.Settings.ClusterName, state.Settings.ClusterID, len(state.Tables()), foreignAdvice)
	}
	return h, nil
}

// replicasBack returns a line for each server, with how many of its replicas the catalog knows
// before and after the merge.
func replicasBack(old, merged *catalog.State, from []*arion.HoldingsResponse) []string {
	var out []string
	for _, h := range from {
		before, after := 0, 0
		for _, r := range h.Held {
			if knows(old, r) {
				before++
			}
			if knows(merged, r) {
				after++
			}
		}
		out = append(out, fmt.Sprintf("server %s holds %d replicas: the catalog knew %d of them, now %d", h.Node.RPCAddress, len(h.Held), before, after))
	}
	return out
}

// knows reports whether s has r as a member of the same raft group.
func knows(s *catalog.State, r *arion.HeldReplica) bool {
	p := s.Shard(r.TableID, r.Shard)
	if p == nil || p.Group != r.Group {
		return false
	}
	_, there := p.Find(r.ReplicaID)
	return there
}

// tablesBack returns a line for each table that the merge adds, renames, drops, recalls or gives
// more partitions. Changed settings are not listed.
func tablesBack(old, merged *catalog.State) []string {
	var out []string
	for _, t := range merged.Tables() {
		before := old.Table(t.ID)
		switch {
		case before == nil:
			out = append(out, fmt.Sprintf("table %d %s comes back, %d partitions, %s", t.ID, t.Name, t.PartitionCount, rebuild.Status(t)))
		case before.Name != t.Name || before.Live() != t.Live() || before.PartitionCount != t.PartitionCount:
			out = append(out, fmt.Sprintf("table %d %s becomes %s, %d partitions, %s", t.ID, before.Name, t.Name, t.PartitionCount, rebuild.Status(t)))
		}
	}
	return out
}
