// Package cluster runs whole clusters for tests, in three ways. Simulate runs real servers in
// virtual time, on simulated machines that can fail. Start runs them in this process with real
// sockets, directories and RocksDB. StartProcesses and StartNetworked run the program itself.
package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/cmd/arion/replica"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/ports"
)

// readyTimeout bounds the start of a cluster. Generous: the race detector and a
// busy machine slow elections down, and no test decides by time.
const readyTimeout = 90 * time.Second

// callTimeout bounds a client's call in real time. On a busy machine, a few syncs can outlast the client's default.
const callTimeout = 30 * time.Second

// Options of a cluster. Zero values: one meta, three replica servers.
type Options struct {
	// Name is that of the cluster; "" = "test".
	Name            string
	Metas, Replicas int
	// Zones are given to the servers of each role in turn. In a World they are RoundTrip apart.
	Zones     []string
	RoundTrip time.Duration
	// Change edits the settings of a server before it starts.
	Change func(name string, cfg *config.Config)
	// Opener is what a replica server stores with, instead of RocksDB or, in a World, the mem engine.
	Opener func(name string) engine.Opener
	// Deps edits what a replica server is opened with, at each start. If it leaves Opener nil, the
	// server stores with RocksDB.
	Deps func(name string, deps *replica.Deps)
	// Log receives the logs of the servers; nil = standard error.
	Log io.Writer
	// RealFiles keeps the directories of a World's servers in the real file system.
	RealFiles bool
	// Stopped leaves the first start of each server to Restart.
	Stopped bool
}

// Cluster is a set of servers.
type Cluster struct {
	t       testing.TB
	o       Options
	world   *World // nil: real time and sockets
	dir     string
	backups string
	log     *logrus.Logger
	net     *network

	mu       sync.Mutex
	nodes    map[string]*node
	metas    []string // names
	replicas []string
}

// Start runs a cluster and waits until every server is ready. The test's end
// stops it.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	return start(t, o, nil)
}

func start(t testing.TB, o Options, w *World) *Cluster {
	t.Helper()
	o.Name, o.Metas, o.Replicas = cmp.Or(o.Name, "test"), cmp.Or(o.Metas, 1), cmp.Or(o.Replicas, 3)
	c := &Cluster{t: t, o: o, world: w, dir: t.TempDir(), nodes: map[string]*node{}, log: testLog(o.Log), net: newNetwork()}
	if c.backups = filepath.Join(c.dir, "backups"); w != nil {
		c.backups = w.backups
		w.separateZones(o)
	}
	for range o.Metas {
		c.add(roleMeta)
	}
	for range o.Replicas {
		c.add(roleReplica)
	}
	for _, name := range c.Names() {
		c.configure(name)
	}
	t.Cleanup(c.stopAll)
	if !o.Stopped {
		c.startAll()
		c.WaitReady()
	}
	return c
}

func testLog(out io.Writer) *logrus.Logger {
	if out == nil {
		out = os.Stderr
	}
	level := "error"
	if v := os.Getenv("ARION_TEST_LOG"); v != "" {
		level = v
	}
	log := obs.NewLogger(level, "text", out)
	return log
}

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// add gives a new server its name, address and directory.
func (c *Cluster) add(role string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := &c.replicas
	if role == roleMeta {
		names = &c.metas
	}
	name := fmt.Sprintf("%s%d", role, len(*names)+1)
	*names = append(*names, name)
	cfg := config.Default()
	cfg.Node.Dir, cfg.Node.Name, cfg.Node.Cluster = filepath.Join(c.dir, name), name, c.o.Name
	cfg.Replica.BlockCache, cfg.Replica.WriteBuffer = 64*config.MB, 32*config.MB
	cfg.Replica.DiskLowWater = 1 * config.MB
	cfg.Backup.Dir = c.backups
	if zones := c.o.Zones; len(zones) > 0 {
		cfg.Node.Zone = zones[(len(*names)-1)%len(zones)]
	}
	n := &node{role: role, cfg: cfg}
	if c.world != nil {
		n.machine = c.world.newMachine(c.o.Name + "/" + name)
		n.machine.host.SetZone(cfg.Node.Zone)
		n.addr = netip.AddrPortFrom(n.machine.host.Addr(), simulatedPort).String()
		if !c.o.RealFiles {
			c.addDisk(n, cfg.Node.Dir)
		}
	} else {
		n.addr = address(ports.Reserve(c.t, 1))
		if CurrentSetup() == IPv6 {
			n.addr, cfg.RPC.ThftHostPorts = strings.Replace(n.addr, "127.0.0.1", "[::1]", 1), true
		}
	}
	cfg.RPC.Listen = n.addr
	c.nodes[name] = n
	return name
}

// configure completes the settings of a server, once the meta servers have their addresses.
func (c *Cluster) configure(name string) string {
	cfg := c.Config(name)
	cfg.Meta.Servers = c.Metas()
	if c.o.Change != nil {
		c.o.Change(name, cfg)
	}
	c.net.name(cfg.RaftAddress(), name)
	return name
}

// AddReplica prepares a further replica server and returns its name. Restart starts it.
func (c *Cluster) AddReplica() string { return c.configure(c.add(roleReplica)) }

// AddMeta prepares a further meta server and returns its name. Its settings list all meta servers.
// Restart starts it.
func (c *Cluster) AddMeta() string { return c.configure(c.add(roleMeta)) }

func (c *Cluster) node(name string) *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[name] == nil {
		panic("cluster: no server is named " + name)
	}
	return c.nodes[name]
}

// Config returns the settings of a server, which may be edited while it is stopped.
func (c *Cluster) Config(name string) *config.Config { return c.node(name).cfg }

// MetaList is the comma-separated list that clients are given.
func (c *Cluster) MetaList() string { return strings.Join(c.Metas(), ",") }

// Metas are the addresses of the meta servers.
func (c *Cluster) Metas() []string {
	addrs := c.MetaNames()
	for i, name := range addrs {
		addrs[i] = c.node(name).addr
	}
	return addrs
}

// Addr is the rpc address of a server, running or not.
func (c *Cluster) Addr(name string) string {
	n := c.node(name)
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cfg.RPC.Listen
}

// Dir is the directory of a server.
func (c *Cluster) Dir(name string) string { return c.Config(name).Node.Dir }

// Names lists the servers, metas first.
func (c *Cluster) Names() []string { return append(c.MetaNames(), c.Replicas()...) }

// MetaNames lists the meta servers.
func (c *Cluster) MetaNames() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.metas)
}

// Replicas lists the replica servers.
func (c *Cluster) Replicas() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.replicas)
}

// WaitReady waits until every running server says that it can serve.
func (c *Cluster) WaitReady() {
	c.t.Helper()
	c.Eventually("servers are ready", func() error {
		for _, name := range c.Names() {
			srv := c.node(name).server()
			if srv == nil {
				continue
			}
			if err := srv.Ready(); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		return nil
	})
}

// Eventually repeats check until it is nil, and fails the test when it never is.
func (c *Cluster) Eventually(what string, check func() error) {
	c.t.Helper()
	Eventually(c.t, readyTimeout, what, check)
}

// Eventually repeats check until it is nil, and fails the test when that takes longer than patience.
func Eventually(t testing.TB, patience time.Duration, what string, check func() error) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("not reached within %v: %s: %v", patience, what, err)
		}
		time.Sleep(20 * time.Millisecond) // between looks at a condition
	}
}

// Connect opens a client that the test's end closes. In real time its calls may take callTimeout, unless an option
// or a context says otherwise. In virtual time it has the defaults that users have.
func Connect(t testing.TB, metas []string, o ...client.Option) *client.Client {
	t.Helper()
	if !memnet.Running() {
		timeouts := client.Timeouts{Read: callTimeout, Write: callTimeout, Scan: callTimeout, Meta: callTimeout}
		o = append([]client.Option{client.WithTimeouts(timeouts)}, o...)
	}
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	c, err := client.Open(ctx, metas, o...)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// BackupDir is where file: targets of backups lie.
func (c *Cluster) BackupDir() string { return c.backups }

// Log is what all servers write to.
func (c *Cluster) Log() *logrus.Logger { return c.log }
