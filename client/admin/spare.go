package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// Need records that a shard, or the meta servers' group, cannot commit writes without a particular server.
type Need = ops.Need

// CheckStop lists the raft groups that would lose their quorum of up-to-date replicas if the replica server or
// meta server at addr were stopped now. If addr is empty, it checks each running server individually. An empty
// list means that the server can be stopped without an outage.
//
// An entry whose Always field is set cannot be resolved by waiting. Such entries are listed last. At most 200
// shards are listed.
func (a *Admin) CheckStop(ctx context.Context, addr string) (needs []Need, err error) {
	metas := a.VotingMetas(ctx)
	if addr == "" || slices.Contains(metas, addr) {
		if needs, err = a.metaNeeds(ctx, metas); err != nil {
			return nil, err
		}
	}
	if !slices.Contains(metas, addr) {
		shards, err := a.shardNeeds(ctx, addr)
		if err != nil {
			return nil, err
		}
		needs = append(needs, shards...)
	} else {
		needs = slices.DeleteFunc(needs, func(n Need) bool { return n.Node != addr })
	}
	lasting := slices.DeleteFunc(slices.Clone(needs), func(n Need) bool { return !n.Always })
	return append(slices.DeleteFunc(needs, func(n Need) bool { return n.Always }), lasting...), nil
}

// unresponsiveTimeout is how long WaitCanStop keeps retrying while the meta servers do not respond. It covers
// an election and the few seconds in which a new leader collects reports.
const unresponsiveTimeout = 20 * time.Second

// WaitCanStop waits until no raft group temporarily depends on the server at addr for its quorum; see CheckStop.
// It returns the remaining entries of CheckStop, which waiting cannot resolve. If ctx is done first, the error
// describes what still prevents the server from stopping.
func (a *Admin) WaitCanStop(ctx context.Context, addr string) (lasting []Need, err error) {
	return a.waitUntilSpared(ctx, addr, a.CheckStop)
}

// WaitStopPermit is WaitCanStop for a caller that stops the server at addr immediately afterwards. For the next 20
// seconds, or until the server has restarted, the meta leader counts the server as stopped. Several callers that
// wait at the same time therefore cannot stop a majority. It requires the control right.
func (a *Admin) WaitStopPermit(ctx context.Context, addr string) (lasting []Need, err error) {
	return a.waitUntilSpared(ctx, addr, a.requestPermit)
}

// requestPermit starts with CheckStop, which notices some things before the meta leader does: a node that has just
// stopped, and a meta server that has not caught up.
func (a *Admin) requestPermit(ctx context.Context, addr string) ([]Need, error) {
	needs, err := a.CheckStop(ctx, addr)
	if err != nil || ops.Blocking(needs) != nil {
		return needs, err
	}
	return Call(ctx, a, metacmd.NodeStopPermit, addr)
}

// waitUntilSpared repeats a check until it returns no need that waiting could resolve.
func (a *Admin) waitUntilSpared(
	ctx context.Context, addr string, check func(context.Context, string) ([]Need, error),
) (lasting []Need, err error) {
	var waitsFor string
	for answered := time.Now(); ; {
		err = a.step(ctx, func(ctx context.Context) (err error) {
			lasting, err = check(ctx, addr)
			return err
		})
		switch need := ops.Blocking(lasting); {
		case err == nil && need == nil:
			return lasting, nil
		case err == nil:
			if answered = time.Now(); need.String() != waitsFor {
				waitsFor = need.String()
				a.say("%s", waitsFor)
			}
		case errors.Is(err, client.ErrNotFound), errors.Is(err, client.ErrDenied), time.Since(answered) > unresponsiveTimeout:
			return nil, err
		case waitsFor == "":
			waitsFor = err.Error()
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return nil, timeouts.Expose(fmt.Errorf("%s: %w", waitsFor, err))
		}
	}
}

// metaNeeds returns the needs of the meta servers' group. It queries each meta server directly, so it also
// works while they have no leader.
func (a *Admin) metaNeeds(ctx context.Context, metas []string) ([]Need, error) {
	return probeNeeds(ctx, []ops.Table{{Replicas: len(metas)}}, func() ([]*ops.Node, error) {
		nodes := inParallel(metas, func(addr string) *ops.Node { return a.queryNode(ctx, Node{Addr: addr, Alive: true}, Detail{}) })
		if len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n *ops.Node) bool { return n.Err == nil }) {
			return nil, nodes[0].Err
		}
		return nodes, nil
	})
}

// shardNeeds returns the shards that need the server at addr. It normally asks the meta leader. It queries
// the nodes instead if a node stopped so recently that the leader may still consider it alive.
func (a *Admin) shardNeeds(ctx context.Context, addr string) ([]Need, error) {
	var args []string
	if addr != "" {
		args = append(args, addr)
	}
	needs, err := Call(ctx, a, metacmd.NodeNeeded, args...)
	if err != nil || ops.Blocking(needs) != nil || !a.nodeHasEnded(ctx) {
		return needs, err
	}
	if addr != "" {
		found, err := a.FindNode(ctx, addr)
		if err != nil {
			return nil, err
		}
		addr = found.Name
	}
	listed := new(Snapshot)
	if err := a.findTables(ctx, listed); err != nil {
		return nil, err
	}
	needs, err = probeNeeds(ctx, listed.Tables, func() ([]*ops.Node, error) {
		nodes, err := a.NodeReports(ctx, Detail{})
		known := slices.ContainsFunc(nodes, func(n *ops.Node) bool { return n.Advertised() == addr })
		if err == nil && addr != "" && !known {
			err = failure(client.ErrNotFound, "no server has the address %q", addr)
		}
		return nodes, err
	})
	return slices.DeleteFunc(needs, func(n Need) bool { return addr != "" && n.Node != addr }), err
}

// nodeHasEnded reports whether any node that is considered alive refuses connections. A timeout does not
// count, because the caller may simply be unable to reach the nodes.
func (a *Admin) nodeHasEnded(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	nodes, _ := a.NodeReports(ctx, Detail{}) // if the nodes cannot be listed, trust the meta leader
	return slices.ContainsFunc(nodes, func(n *ops.Node) bool { return errors.Is(n.Err, syscall.ECONNREFUSED) })
}

// probeNeeds determines which servers the tables' shards need for their quorums. The callback fetches the node
// reports on which the result is based.
//
// Under load, a follower always lags slightly. If the first round of reports shows that a server is needed,
// probeNeeds therefore waits for pollInterval and checks again. This time it compares each follower with the
// position that its leader had in the first round.
func probeNeeds(ctx context.Context, tables []ops.Table, ask func() ([]*ops.Node, error)) ([]Need, error) {
	before, err := ask()
	if err != nil {
		return nil, err
	}
	judge := func(now []*ops.Node) (needs []Need) {
		for _, t := range tables {
			for _, g := range ops.GroupsOf(t, before, now) {
				needs = append(needs, g.Needs()...)
			}
		}
		return needs
	}
	if needs := judge(before); ops.Blocking(needs) == nil {
		return needs, nil
	}
	if err := sleep(ctx, pollInterval); err != nil {
		return nil, err
	}
	now, err := ask()
	if err != nil {
		return nil, err
	}
	return judge(now), nil
}
