package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// Server describes a replica server as recorded in the catalog.
type Server struct {
	Addr  string
	ID    string // in hexadecimal
	Alive bool
	// State is active, draining, relieved (its leaders were moved away) or replaced (by another server at the
	// same address).
	State             string
	Zone              string
	Replicas, Leaders int
}

// Servers lists the replica servers with their zones and their numbers of replicas and leaders.
func (a *Admin) Servers(ctx context.Context) ([]Server, error) {
	reply, err := Call(ctx, a, metacmd.NodeList)
	return converted(reply, func(n ops.NodeEntry) Server {
		return Server{n.Addr, n.ID, n.Alive, n.State, n.Zone, n.Replicas, n.Leaders}
	}), err
}

// Zones returns a map from the address of each replica server to its zone. Servers without a zone are
// omitted.
func (a *Admin) Zones(ctx context.Context) (map[string]string, error) {
	servers, err := a.Servers(ctx)
	zones := map[string]string{}
	for _, s := range servers {
		if s.State != "replaced" && s.Zone != "" {
			zones[s.Addr] = s.Zone
		}
	}
	return zones, err
}

// DrainNode takes a node out of service until ResumeNode is called. It does not wait for anything to move. If
// leadersOnly is set, the node keeps its replicas and only gives up leadership, which is sufficient before a
// restart.
func (a *Admin) DrainNode(ctx context.Context, node string, leadersOnly bool) (report string, err error) {
	if leadersOnly {
		return Call(ctx, a, metacmd.NodeDrain, node, "leaders")
	}
	return Call(ctx, a, metacmd.NodeDrain, node)
}

// ResumeNode returns a drained node to service.
func (a *Admin) ResumeNode(ctx context.Context, node string) (report string, err error) {
	return Call(ctx, a, metacmd.NodeResume, node)
}

// ReplaceNode declares that the data of a server that restarted with an empty disk is permanently lost. Its
// replicas are then rebuilt immediately instead of after the repair delay.
func (a *Admin) ReplaceNode(ctx context.Context, node string) (report string, err error) {
	return Call(ctx, a, metacmd.NodeReplace, node)
}

// ForgetNode removes a node from the catalog. The node must be dead and have no replicas.
func (a *Admin) ForgetNode(ctx context.Context, node string) (report string, err error) {
	return Call(ctx, a, metacmd.NodeForget, node)
}

// Drains lists the nodes that are out of service. The state of each job is one of:
//
//	moving    leaders or replicas are still being moved, or a shard still needs the node for its quorum
//	stuck     no other node can take the remaining leaders or replicas
//	relieved  the node leads no shards, as requested, and can be restarted
//	drained   the node has no replicas
func (a *Admin) Drains(ctx context.Context) ([]Job, error) {
	drains, err := Call(ctx, a, metacmd.NodeDrainStatus)
	return drains.Jobs(), err
}

// stuckAfter is how long a drain must remain stuck before that is reported as an error. The delay is needed
// because a node that has just restarted starts receiving replicas only a moment later.
const stuckAfter = 5 * time.Second

var errDrainCancelled = failure(ErrJobFailed, "the drain was cancelled: the node is back in service")

// WaitDrained waits until a drain has finished, and returns its final status. If no other node can take the
// remaining replicas, it returns the status and ErrStuck. It fails with ErrNoJob if the node is not being
// drained.
func (a *Admin) WaitDrained(ctx context.Context, node string) (status string, err error) {
	for moving, said := time.Now(), ""; ; {
		drains, err := Call(ctx, a, metacmd.NodeDrainStatus, node)
		if err != nil {
			return "", err
		}
		status = drains.Text()
		switch jobs := drains.Jobs(); {
		case len(jobs) == 0 && said == "":
			return "", failure(ErrNoJob, "%s is not being drained", node)
		case len(jobs) == 0:
			return "", errDrainCancelled
		case jobs[0].State == "moving", jobs[0].State == "relieved" && a.stillNeeded(ctx, node):
			moving = time.Now()
		case jobs[0].State != "stuck":
			return status, nil
		case time.Since(moving) > stuckAfter:
			return status, fmt.Errorf("%w: %s", ErrStuck, jobs[0].Left)
		}
		if status != said {
			said = status
			a.say("%s", strings.TrimSpace(status))
			a.sayNeed(ctx, node, drains)
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return "", err
		}
	}
}

// stillNeeded reports whether a shard needs the given node for its quorum because another node has just stopped.
// This can happen even after all leaders have been moved off the given node.
func (a *Admin) stillNeeded(ctx context.Context, node string) bool {
	if !a.nodeHasEnded(ctx) {
		return false
	}
	needs, err := a.shardNeeds(ctx, node)
	return err == nil && ops.Blocking(needs) != nil
}

func isNeeded(d ops.Drain) bool { return d.Needed > 0 }

// sayNeed reports, through Options.Progress, which shards still need the node, if the drain's status shows
// that there are any.
func (a *Admin) sayNeed(ctx context.Context, node string, drains ops.DrainList) {
	if !slices.ContainsFunc(drains, isNeeded) {
		return
	}
	if needs, _ := a.shardNeeds(ctx, node); ops.Blocking(needs) != nil { // on error, keep waiting without an explanation
		a.say("%s", ops.Blocking(needs))
	}
}

// RestartNode coordinates the restart of one node, as one step of a rolling restart. It waits until all
// replicas of all shards have caught up, moves the leaders off the node, and calls restart, which must
// restart the server or ask an operator to do so. It returns once the node is back and every shard is healthy
// again.
//
// The restart is detected through the node's boot counter, so it is noticed even if no poll finds the node
// down.
func (a *Admin) RestartNode(ctx context.Context, node string, restart func() error) error {
	if restart == nil {
		return misuse("the restart function is nil", "")
	}
	if err := a.WaitHealthy(ctx); err != nil {
		return err
	}
	found, err := a.FindNode(ctx, node)
	if err != nil {
		return err
	}
	node = found.Name // the node's IP address may change when it restarts
	var before NodeState
	if err := a.step(ctx, func(ctx context.Context) (err error) {
		before, err = a.NodeState(ctx, node)
		return err
	}); err != nil {
		return err
	}
	await := func(what string, done func(NodeState) bool) error {
		return a.until(ctx, what, func(ctx context.Context) (bool, error) {
			now, err := a.NodeState(ctx, node)
			return err == nil && done(now), err
		})
	}
	resume, err := a.relieve(ctx, node)
	defer resume() // even after an error, because the drain may have started
	if err == nil {
		err = await("moving leaders off "+node, func(now NodeState) bool { return ops.Leaders(now.Replicas) == 0 })
	}
	if err == nil {
		err = a.until(ctx, "waiting until every shard has a quorum without "+node, func(ctx context.Context) (bool, error) {
			drains, err := Call(ctx, a, metacmd.NodeDrainStatus, node)
			return !slices.ContainsFunc(drains, isNeeded), err
		})
	}
	if err == nil {
		err = restart()
	}
	if err == nil {
		err = await("waiting for the restart", func(now NodeState) bool { return now.Boot > before.Boot })
	}
	if err != nil {
		return err
	}
	return a.WaitHealthy(ctx)
}

// relieve starts moving the leaders off a node, and returns a function that puts the node back in service. The
// function is never nil, and works even after ctx is cancelled. If an operator has already taken the node out of
// service, neither relieve nor the returned function changes anything.
func (a *Admin) relieve(ctx context.Context, node string) (resume func(), err error) {
	drains, err := Call(ctx, a, metacmd.NodeDrainStatus, node)
	if err != nil || jobOf(drains.Jobs(), node) != nil {
		return func() {}, err
	}
	_, err = a.DrainNode(ctx, node, true)
	return func() {
		if _, err := a.ResumeNode(context.WithoutCancel(ctx), node); err != nil {
			a.say("%s may still be out of service: run node resume %s", node, node)
		}
	}, err
}

// WaitHealthy waits for up to 30 minutes until all replicas of every shard of every table have caught up.
func (a *Admin) WaitHealthy(ctx context.Context) error {
	told := false
	return a.until(ctx, "waiting until every shard is healthy", func(ctx context.Context) (bool, error) {
		tables, err := a.ListTables(ctx, StatusAvailable)
		if err != nil && !told {
			a.say("the meta servers are not responding: %v", err)
			told = true
		}
		return err == nil && !slices.ContainsFunc(tables, func(t Table) bool {
			r, err := a.QueryServing(ctx, t.Name)
			return err != nil || !r.Healthy()
		}), err
	})
}
