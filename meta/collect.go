package meta

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/ops/metacmd"
)

// Recovery (recover.go) runs in a command-line process, not in a server. The functions here find
// the replica servers for it and fetch their holdings: the replicas on their disks and, on some, a
// copy of the catalog. Package rebuild turns these into a catalog.

const (
	// Replica servers ask the metas every second, each of them in turn, and wait two seconds for one that is cut off.
	// hearQuiet without a new one means that all have asked; hearFor bounds the wait for the first.
	hearQuiet = 3 * time.Second
	hearFor   = 10 * time.Second
	// holdingsTimeout bounds the question what a server holds. It reads its raft logs for it.
	holdingsTimeout = 2 * time.Minute
)

// hear discovers replica servers when no catalog is left to list them. It listens on the meta
// server's port, notes the address in every SYNC request, and answers as a non-leader would.
func hear(ctx context.Context, cfg *config.Config, trust node.Trust, deps Deps) ([]string, error) {
	l, err := deps.Env.Listen(cfg.RPC.Listen)
	if err != nil {
		return nil, fmt.Errorf("listen for replica servers on this meta server's address: %w", err)
	}
	heard := make(chan string, 1)
	mux := rpc.NewMux()
	mux.Handle(frame.RPCArionSync, func(req *rpc.Request) {
		q := arion.NewSyncRequest()
		if !req.DecodeOrFail(q) {
			return
		}
		if q.Node != nil {
			select {
			case heard <- q.Node.RPCAddress:
			default: // it asks again
			}
		}
		r := arion.NewSyncResponse()
		r.Err = base.ErrorCodeOf(code.ForwardToOthers)
		req.Reply(r)
	})
	s := rpc.NewPort(rpc.Options{Mux: mux, TLS: trust.Listener(), Log: deps.Log})
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	found := gather(ctx, heard)
	closing, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	err = s.Close(closing)
	<-served
	return found, err
}

// gather returns the distinct addresses from heard, sorted, once no new one has arrived for
// hearQuiet, or none at all for hearFor.
func gather(ctx context.Context, heard <-chan string) []string {
	found := map[string]bool{}
	quiet := time.NewTimer(hearFor)
	defer quiet.Stop()
	for {
		select {
		case addr := <-heard:
			if !found[addr] {
				found[addr] = true
				quiet.Reset(hearQuiet)
			}
		case <-quiet.C:
			return slices.Sorted(maps.Keys(found))
		case <-ctx.Done():
			return slices.Sorted(maps.Keys(found))
		}
	}
}

// collect asks the replica servers at addrs what they hold, then the servers named in their
// answers, and so on. It returns one answer per node, ordered by id. Servers that fail to answer
// are left out without an error.
func collect(ctx context.Context, trust node.Trust, addrs []string) []*arion.HoldingsResponse {
	asked := map[string]bool{}
	byNode := map[int64]*arion.HoldingsResponse{}
	for len(addrs) > 0 && ctx.Err() == nil {
		answers := askHoldings(ctx, dialer{trust}, addrs)
		for _, addr := range addrs {
			asked[addr] = true
		}
		addrs = nil
		for _, h := range answers {
			byNode[h.Node.NodeID] = h
			for _, addr := range knownTo(h) {
				if !asked[addr] && !slices.Contains(addrs, addr) {
					addrs = append(addrs, addr)
				}
			}
		}
	}
	return slices.SortedFunc(maps.Values(byNode), func(a, b *arion.HoldingsResponse) int { return cmp.Compare(a.Node.NodeID, b.Node.NodeID) })
}

// askHoldings returns the usable answers of the replica servers at addrs.
func askHoldings(ctx context.Context, c peer.Caller, addrs []string) []*arion.HoldingsResponse {
	answers := askAll[arion.HoldingsResponse](ctx, c, holdingsTimeout, addrs, frame.RPCArionHoldings, arion.NewHoldingsRequest())
	return slices.DeleteFunc(answers, func(h *arion.HoldingsResponse) bool {
		return h == nil || h.Node == nil || h.Obeyed == nil || h.Err.Code() != code.OK
	})
}

// knownTo returns the addresses of the replica servers that h mentions, directly or in its copy of
// the catalog. There may be duplicates.
func knownTo(h *arion.HoldingsResponse) []string {
	var out []string
	for _, n := range h.Nodes {
		out = append(out, n.RPCAddress)
	}
	if c, err := catalog.Restore(h.Catalog); err == nil {
		out = append(out, nodesOf(c)...)
	}
	return out
}

func nodesOf(s *catalog.State) []string {
	var out []string
	for _, n := range s.Nodes() {
		if n.State != catalog.NodeReplaced {
			out = append(out, n.RPCAddress)
		}
	}
	return out
}

// Running returns the address of a meta server that answers, preferably the leader, or "" if none
// does.
func Running(ctx context.Context, cfg *config.Config, trust node.Trust) string {
	return running(ctx, dialer{trust}, cfg.Meta.Servers)
}

func running(ctx context.Context, c peer.Caller, addrs []string) (addr string) {
	for i, r := range catalogReports(ctx, c, addrs...) {
		if r.ReplicaID != 0 && r.ReplicaID == r.LeaderReplicaID {
			return addrs[i]
		}
		if r.State != arion.ReplicaState_UNKNOWN {
			addr = cmp.Or(addr, addrs[i])
		}
	}
	return addr
}

// Merge runs catalog.merge on the meta server at running, which adds what the replica servers in
// from know to the catalog in use. It returns a description of the changes. Without confirm it is a
// dry run.
func Merge(ctx context.Context, trust node.Trust, running string, from []string, confirm bool) (string, error) {
	if confirm {
		from = append(slices.Clone(from), "yes")
	}
	var text base.String
	ctx, cancel := context.WithTimeout(ctx, holdingsTimeout)
	defer cancel()
	err := dialer{trust}.Call(ctx, running, frame.RPCCLICall, &admin.Command{Cmd: metacmd.CatalogMerge.Name, Arguments: from}, &text)
	if failure, failed := strings.CutPrefix(text.V, "error: "); failed {
		return "", fmt.Errorf("meta server %s: %s", running, failure)
	}
	return text.V, err
}
