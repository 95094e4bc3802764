package raft

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/test/memdisk"
	"github.com/arionkv/arion/test/memnet"
)

const (
	testTick     = 50 * time.Millisecond
	testElection = 10 * testTick
	// waitTimeout is how long a test waits for anything, in virtual time.
	waitTimeout = 20 * time.Second
)

// cluster is some hosts on a network and on disks in memory, in virtual time. When the test ends, it
// closes them, and synctest fails the test if a goroutine is left.
type cluster struct {
	t     *testing.T
	net   *memnet.Network
	nodes []*node
	gates []*gate
	// padding is that of all ledgers.
	padding int
	// started has every replica that has ever run.
	started []*member
}

// node is one server. Its replicas have its id.
type node struct {
	*Host   // nil while it is down
	c       *cluster
	id      uint64
	options Options
	link    *memnet.Host
	disk    *memdisk.Disk
	// hooks, by group, outlast the restarts of replicas.
	hooks map[uint64]*hooks
}

// member is one life of a replica, with what its events have told.
type member struct {
	*Group
	node    *node
	spec    Spec
	ledger  *ledger
	machine *hookedMachine

	leader, term, changes atomic.Uint64
	removed               atomic.Bool
	mu                    sync.Mutex
	failures              []error
}

func withCluster(t *testing.T, size int, test func(*testing.T, *cluster), adjust ...func(*Options)) {
	t.Helper()
	memnet.Run(t, func(t *testing.T, network *memnet.Network) {
		c := &cluster{t: t, net: network}
		for id := uint64(1); id <= uint64(size); id++ {
			dir := fmt.Sprintf("/memory/%d", id)
			n := &node{
				c: c, id: id, link: network.Host(netip.AddrFrom4([4]byte{10, 0, 0, byte(id)})), disk: memdisk.New(dir, id),
				hooks: map[uint64]*hooks{},
			}
			defer fsys.Mount(dir, n.disk)()
			n.options = testOptions(t, dir+"/raft", n.link.Addr().String()+":7000")
			n.options.NodeID, n.options.Env = int64(id), env.Env{Network: n.link}
			n.options.Tick, n.options.ElectionTicks = testTick, int(testElection/testTick)
			for _, f := range adjust {
				f(&n.options)
			}
			c.nodes = append(c.nodes, n)
		}
		defer c.close()
		for _, n := range c.nodes {
			n.open()
		}
		test(t, c)
	})
}

func (c *cluster) close() {
	for _, g := range c.gates {
		g.open()
	}
	for _, n := range c.nodes {
		n.close()
	}
	for _, m := range c.started {
		require.EqualValues(c.t, 1, m.machine.closes.Load(), "calls of Close")
		require.Zero(c.t, m.machine.checkpoints.Load(), "checkpoints that were not released")
	}
}

func (c *cluster) gate() *gate {
	c.gates = append(c.gates, &gate{opened: make(chan struct{})})
	return c.gates[len(c.gates)-1]
}

// await returns how long it took for a condition to hold.
func (c *cluster) await(what string, holds func() bool) time.Duration {
	c.t.Helper()
	began := time.Now()
	for synctest.Wait(); !holds(); synctest.Wait() {
		require.Less(c.t, time.Since(began), waitTimeout, "waited in vain until %s", what)
		time.Sleep(testTick / 10)
	}
	return time.Since(began)
}

// found starts a new group on some nodes, and returns its replicas once the first one leads.
func (c *cluster) found(spec Spec, nodes ...*node) (members []*member) {
	c.t.Helper()
	spec.Members = map[uint64]string{}
	for _, n := range nodes {
		spec.Members[n.id] = string(n.Self())
	}
	for _, n := range nodes {
		members = append(members, n.start(spec))
	}
	require.Same(c.t, members[0], c.leaderAmong(members...))
	return members
}

// trio founds a group on the first three nodes. The first result leads.
func (c *cluster) trio(shard uint64) (_, _, _ *member) {
	c.t.Helper()
	members := c.found(Spec{ShardID: shard}, c.nodes[:3]...)
	return members[0], members[1], members[2]
}

// leaderAmong waits until one of the replicas leads and has confirmed a read.
func (c *cluster) leaderAmong(members ...*member) (leader *member) {
	c.t.Helper()
	c.await("there is a leader", func() bool {
		at := slices.IndexFunc(members, func(m *member) bool { return m.leads() && m.barrier() == nil })
		if at >= 0 {
			leader = members[at]
		}
		return at >= 0
	})
	return leader
}

// awaitTotal waits until the ledgers of all the replicas show total.
func (c *cluster) awaitTotal(total uint64, members ...*member) {
	c.t.Helper()
	c.await(fmt.Sprintf("the total is %d", total), func() bool {
		return !slices.ContainsFunc(members, func(m *member) bool { return m.total() != total })
	})
}

// awaitSleep waits until the one group of the cluster sleeps. Its leader then knows that the others have
// its whole log.
func (c *cluster) awaitSleep() {
	c.t.Helper()
	c.await("the group sleeps", func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *node) bool { return n.Asleep() != 1 })
	})
}

// isolate cuts a node off from all others, until the network is healed.
func (c *cluster) isolate(n *node) {
	for _, other := range c.nodes {
		if other != n {
			c.net.Partition([]*memnet.Host{n.link}, []*memnet.Host{other.link})
		}
	}
}

// open starts the host, with what a power failure has left, if there was one.
func (n *node) open() {
	n.c.t.Helper()
	n.disk.Resume()
	n.link.Boot()
	n.options.Registerer = prometheus.NewRegistry()
	var err error
	n.Host, err = Open(n.options)
	require.NoError(n.c.t, err)
	addresses := map[int64]string{}
	for _, other := range n.c.nodes {
		addresses[int64(other.id)] = other.options.Address
	}
	require.NoError(n.c.t, n.SetAddresses(addresses))
}

func (n *node) close() {
	n.c.t.Helper()
	if n.Host != nil {
		require.NoError(n.c.t, n.Close())
		n.Host = nil
	}
}

// powerOff may be called from any goroutine. The host has to be closed before it is opened again.
func (n *node) powerOff() {
	n.link.PowerOff()
	n.disk.PowerOff()
}

// powerOffAtChange cuts the power just before the disk is changed or synced for the count-th time from now.
func (n *node) powerOffAtChange(count int) (happened func() bool) {
	var changes atomic.Int64
	n.disk.Watch(func(string, error) {
		if changes.Add(1) == int64(count) {
			n.powerOff()
		}
	})
	return func() bool { return changes.Load() >= int64(count) }
}

// holdFiles holds up all writes and syncs of the files whose path contains part.
func (n *node) holdFiles(part string) *gate {
	g := n.c.gate()
	n.disk.Watch(func(path string, _ error) {
		if strings.Contains(path, part) {
			_ = g.pass()
		}
	})
	return g
}

func (n *node) holdLog() *gate { return n.holdFiles("/" + LogDir + "/") }

func (n *node) hooksOf(shard uint64) *hooks {
	if n.hooks[shard] == nil {
		n.hooks[shard] = new(hooks)
	}
	return n.hooks[shard]
}

func (n *node) counted(name string) int {
	synctest.Wait()
	return counted(n.c.t, n.Host, name)
}

// counted returns the value of the counter arion_raft_<name>_total.
func counted(t *testing.T, h *Host, name string) int {
	families, err := h.o.Registerer.(*prometheus.Registry).Gather()
	require.NoError(t, err)
	for _, f := range families {
		if f.GetName() == "arion_raft_"+name+"_total" {
			return int(f.Metric[0].Counter.GetValue())
		}
	}
	return -1
}

func (n *node) start(spec Spec) *member {
	n.c.t.Helper()
	m, err := n.tryStart(n.c.t.Context(), spec)
	require.NoError(n.c.t, err)
	return m
}

// rootTotal is what the founders of a rooted group begin with.
const rootTotal = 1000

func (n *node) tryStart(ctx context.Context, spec Spec) (*member, error) {
	m := &member{node: n, spec: spec, ledger: &ledger{padding: n.c.padding}}
	if spec.Rooted && !spec.Join {
		m.ledger.total.Store(rootTotal)
	}
	spec.ReplicaID, spec.Check = n.id, checkNumber
	spec.Events = Events{
		Leader:  func(leader, term uint64) { m.leader.Store(leader); m.term.Store(term) },
		Members: func() { m.changes.Add(1) },
		Removed: func() { m.removed.Store(true) },
		Failed: func(err error) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.failures = append(m.failures, err)
		},
	}
	machine, err := n.InMemory(spec.ShardID, n.id, m.ledger)
	if err != nil {
		return nil, err
	}
	m.machine = &hookedMachine{Machine: machine, hooks: n.hooksOf(spec.ShardID)}
	if m.Group, err = n.Start(ctx, spec, m.machine); err != nil {
		require.Zero(n.c.t, m.machine.closes.Load(), "the machine of a failed start is the caller's")
		return nil, err
	}
	n.c.started = append(n.c.started, m)
	return m, nil
}

// restart stops the replica, and returns its next life.
func (m *member) restart() *member {
	m.node.c.t.Helper()
	m.stop()
	return m.node.start(m.spec)
}

// reboot is restart for the whole host.
func (m *member) reboot() *member {
	m.node.c.t.Helper()
	m.node.close()
	m.node.open()
	return m.node.start(m.spec)
}

func (m *member) stop() {
	m.node.c.t.Helper()
	m.Stop()
	m.node.c.await("the replica is unloaded", m.unloaded)
}

func (m *member) unloaded() bool {
	select {
	case <-m.Done():
		return true
	default:
		return false
	}
}

func (m *member) leads() bool { return m.leader.Load() == m.node.id }

func (m *member) total() uint64 { return m.ledger.total.Load() }

func (m *member) failed() []error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.failures)
}

func (m *member) logEnd() uint64 {
	end, _ := m.node.LogEnd(m.spec.ShardID, m.node.id)
	return end
}

// hold stops the machine at a step, in this life or a later one.
func (m *member) hold(step machineStep) *gate {
	g := m.node.c.gate()
	m.machine.hooks.set(step, g.pass)
	return g
}

func (m *member) barrier() error {
	ctx, cancel := context.WithTimeout(m.node.c.t.Context(), testElection)
	defer cancel()
	return m.Barrier(ctx)
}

// outcome is the answer to a request.
type outcome struct {
	result any
	err    error
}

// pending has room for an answer too many, so that a test can notice it.
type pending chan outcome

func (m *member) propose(cmd []byte) pending {
	m.node.c.t.Helper()
	p := make(pending, 2)
	require.NoError(m.node.c.t, m.Propose(cmd, func(result any, err error) { p <- outcome{result, err} }))
	return p
}

func (m *member) read() pending {
	p := make(pending, 2)
	m.ReadIndex(func(err error) { p <- outcome{err: err} })
	return p
}

// answer waits for the one answer to a request.
func (c *cluster) answer(p pending) outcome {
	c.t.Helper()
	c.await("a request is answered", func() bool { return len(p) > 0 })
	require.Len(c.t, p, 1)
	return <-p
}

// add writes n, and returns the total that the machine has reported.
func (m *member) add(n uint64) uint64 {
	m.node.c.t.Helper()
	o := m.node.c.answer(m.propose(number(n)))
	require.NoError(m.node.c.t, o.err)
	return o.result.(uint64)
}

// change adds, promotes or removes the replica on a node.
func (m *member) change(kind proto.ChangeKind, n *node) error {
	ctx, cancel := context.WithTimeout(m.node.c.t.Context(), waitTimeout)
	defer cancel()
	return m.ChangeMembers(ctx, Change{Kind: kind, ReplicaID: n.id, Target: NodeTarget(int64(n.id)), After: m.Members().Index})
}

// truncate drops the whole log.
func (m *member) truncate() {
	m.node.c.t.Helper()
	m.Truncate()
	m.node.c.await("the log is truncated", func() bool { return m.FirstIndex() == m.logEnd()+1 })
}
