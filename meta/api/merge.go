package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/meta/rebuild"
)

const foreignAdvice = "If these meta servers were started with empty directories after the others were lost: stop all of them, " +
	"move their directories away, and run `arion meta rebuild --config FILE`"

const (
	youngPoll = 100 * time.Millisecond
	// mergeTimeout is the timeout for a merge. It is long because the replica servers have to read their raft
	// logs.
	mergeTimeout = 2 * time.Minute
	// mergeTries bounds the attempts to commit a merge. An attempt fails if the catalog changes
	// meanwhile, which in an idle cluster happens at most every few seconds.
	mergeTries = 5
)

// MergeCatalog restores catalog entries that were lost because some replica servers were offline when the
// catalog was rebuilt. It reads the entries from the replica servers at the given addresses. If no address is
// given, it reads from every server that the meta servers currently reject for holding data that is unknown to
// the catalog. The call is a dry run unless the "really" argument is true.
//
// The result has one line per change, and is empty only if there is no server to read from. Reading the servers'
// logs can take as long as mergeTimeout, so do not pass the context of a request.
func (s *Service) MergeCatalog(ctx context.Context, state *catalog.State, addrs []string, really bool) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, mergeTimeout)
	defer cancel()
	if err := s.awaitWarmUp(ctx); err != nil {
		return nil, err
	}
	if len(addrs) == 0 {
		addrs = s.serversToMerge()
	}
	if len(addrs) == 0 {
		return nil, nil
	}
	var from []*arion.HoldingsResponse
	for _, addr := range addrs {
		h, err := s.holdings(ctx, state, addr)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", addr, err)
		}
		from = append(from, h)
	}
	for range mergeTries {
		if report, err := s.mergeOnce(ctx, from, really); fault.Of(err) != fault.CatalogChanged {
			return report, err
		}
	}
	return nil, fault.Errorf(fault.TryAgain, "the catalog kept changing during the merge: try again")
}

// awaitWarmUp waits until this leader has been in office long enough to have received the nodes' reports.
func (s *Service) awaitWarmUp(ctx context.Context) error {
	for s.Tracker.Young() { // poll, since there is no notification
		if wait.Sleep(ctx, youngPoll); ctx.Err() != nil {
			return ErrYoung
		}
	}
	return nil
}

// serversToMerge returns the addresses of the servers that are refused because they hold state that is missing
// from the catalog. Servers that are refused because they belong to another cluster have nothing to merge and
// are skipped.
func (s *Service) serversToMerge() []string {
	var out []string
	for _, r := range s.Tracker.Refusals() {
		if r.Blocks {
			out = append(out, r.Node.RPCAddress)
		}
	}
	return out
}

// mergeOnce makes one attempt to merge the replica servers' reports of their stored data into the current
// catalog. It commits the result only if the "really" argument is true. The error is fault.CatalogChanged if
// another command was committed in the meantime.
func (s *Service) mergeOnce(ctx context.Context, from []*arion.HoldingsResponse, really bool) (report []string, err error) {
	state, err := s.State(ctx)
	if err != nil {
		return nil, err
	}
	led := func(t *catalog.Table, index int32) bool { return s.Tracker.Shard(t, index).LeaderUp }
	r := rebuild.Merge(state, from, rebuild.Options{Led: led, NowUnixSec: s.Now().Unix(), ReserveSec: int64(s.Reserve.Seconds())})
	report = slices.Concat(tablesBack(state, r.State), replicasBack(state, r.State, from), rebuild.Texts(r.Notes))
	if really {
		err = s.apply(ctx, &catalog.ReplaceCatalog{Index: state.Index, Catalog: string(r.State.Snapshot())})
	}
	return report, err
}

// holdings queries the replica server at addr for the replicas on its disks. It fails if the server's cluster
// name or cluster id differs from the catalog's.
func (s *Service) holdings(ctx context.Context, state *catalog.State, addr string) (*arion.HoldingsResponse, error) {
	h, err := peer.Holdings(ctx, s.Caller, addr)
	if err == nil && (h.ClusterName != state.Settings.ClusterName || h.Obeyed.ClusterID != 0 && h.Obeyed.ClusterID != state.Settings.ClusterID) {
		return nil, fault.Errorf(fault.Inconsistent,
			"the server belongs to cluster %q with id %016x, but this is cluster %q with id %016x and %d tables. %s",
			h.ClusterName, h.Obeyed.ClusterID, state.Settings.ClusterName, state.Settings.ClusterID, len(state.Tables()), foreignAdvice)
	}
	return h, fault.Wrap(fault.TryAgain, err)
}

// replicasBack returns one line per server, stating how many of its replicas are in the catalog before and
// after the merge.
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
		out = append(out, fmt.Sprintf("server %s holds %d replicas: %d were in the catalog before the merge, %d after it",
			h.Node.RPCAddress, len(h.Held), before, after))
	}
	return out
}

// knows reports whether s lists r as a member of the same raft group.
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
			out = append(out,
				fmt.Sprintf("table %d %s is restored, %d partitions, %s", t.ID, t.Name, t.PartitionCount, rebuild.Status(t)))
		case before.Name != t.Name || before.Live() != t.Live() || before.PartitionCount != t.PartitionCount:
			out = append(out, fmt.Sprintf("table %d %s becomes %s, %d partitions, %s", t.ID, before.Name, t.Name, t.PartitionCount, rebuild.Status(t)))
		}
	}
	return out
}
