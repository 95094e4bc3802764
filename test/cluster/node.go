package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"

	wiring "github.com/arionkv/arion/cmd/arion/meta"
	"github.com/arionkv/arion/cmd/arion/replica"
	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/engine/mem"
)

const (
	roleMeta    = "meta"
	roleReplica = "replica"
)

// node is one server of a Cluster, running or not.
type node struct {
	role    string
	addr    string
	cfg     *config.Config
	machine *machine // nil outside a World

	changing wait.Mutex // held while the server starts or ends

	mu      sync.Mutex
	srv     server.Server // nil while it does not run
	ghost   server.Server // has crashed and is not closed yet
	crashed bool          // until the next start
}

func (n *node) server() server.Server {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.srv
}

// Running reports whether a server runs.
func (c *Cluster) Running(name string) bool { return c.node(name).server() != nil }

// Ready returns nil if a server runs and says that it can serve.
func (c *Cluster) Ready(name string) error {
	srv := c.node(name).server()
	if srv == nil {
		return fmt.Errorf("%s does not run", name)
	}
	return srv.Ready()
}

func (c *Cluster) startAll() {
	names := c.Names()
	errs := make([]error, len(names))
	var wg sync.WaitGroup
	for i, name := range names {
		wg.Go(func() { errs[i] = c.TryRestart(name) })
	}
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			c.t.Fatalf("start %s: %v", names[i], err)
		}
	}
}

// Restart starts a stopped server on its data.
func (c *Cluster) Restart(name string) {
	c.t.Helper()
	if err := c.TryRestart(name); err != nil {
		c.t.Fatalf("restart %s: %v", name, err)
	}
}

// TryRestart is Restart for a server that may refuse to start.
func (c *Cluster) TryRestart(name string) error {
	n := c.node(name)
	n.changing.Lock()
	defer n.changing.Unlock()
	if !n.boot() {
		return fmt.Errorf("%s is running", name)
	}
	srv, err := c.open(context.Background(), name, n)
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.crashed && err == nil:
		n.ghost = srv
		return ErrCrashed
	case n.crashed:
		return ErrCrashed
	case err == nil:
		n.srv = srv
	}
	return err
}

// open is server.OpenMeta or server.OpenReplica in the node's environment.
func (c *Cluster) open(ctx context.Context, name string, n *node) (server.Server, error) {
	if n.role == roleMeta && c.world == nil {
		options := wiring.Options{DistinctTableIDs: CurrentSetup() == Container}
		return server.OpenMetaWith(ctx, n.cfg, c.log, server.Onebox{Meta: options})
	}
	if c.world == nil && CurrentSetup() == Named {
		if err := moveToNewAddress(n.cfg); err != nil {
			return nil, err
		}
		c.net.name(n.cfg.RaftAddress(), name)
	}
	var deps replica.Deps
	deps.Env, deps.Log, deps.Registry = n.machine.env(), c.log.WithField("node", n.cfg.Node.Name), obs.NewRegistry()
	if c.world != nil {
		deps.Log = deps.Log.WithField("cluster", c.o.Name)
	}
	if n.role == roleMeta {
		return wiring.Open(ctx, n.cfg, deps.Deps)
	}
	deps.Fault = func(to string) bool { return c.net.pass(name, to) }
	switch {
	case c.o.Opener != nil:
		deps.Opener = c.o.Opener(name)
	case c.world != nil:
		deps.Opener = mem.Opener{}
	}
	if c.o.Deps != nil {
		c.o.Deps(name, &deps)
	}
	if deps.Opener == nil {
		return server.OpenReplicaWith(ctx, n.cfg, deps)
	}
	return replica.Open(ctx, n.cfg, deps)
}

// Stop closes a server cleanly.
func (c *Cluster) Stop(name string) {
	c.t.Helper()
	if err := c.TryStop(name); err != nil {
		c.t.Errorf("stop %s: %v", name, err)
	}
}

// TryStop is Stop for a server that may fail to close.
func (c *Cluster) TryStop(name string) error {
	n := c.node(name)
	n.changing.Lock()
	defer n.changing.Unlock()
	n.mu.Lock()
	n.closeGhostAndRelock()
	srv := n.srv
	n.srv = nil
	n.mu.Unlock()
	if srv == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	err := srv.Close(ctx)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.crashed {
		return nil
	}
	return err
}

func (c *Cluster) stopAll() {
	for _, name := range slices.Backward(c.Names()) { // replica servers first: they report to the metas
		c.Stop(name)
	}
}
