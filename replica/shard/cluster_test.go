package shard

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/memdisk"
	"github.com/arionkv/arion/test/memnet"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

func quiet() *logrus.Entry {
	l := logrus.New()
	l.SetOutput(io.Discard)
	if os.Getenv("ARION_TEST_LOG") != "" {
		l.SetOutput(os.Stderr)
		l.SetLevel(logrus.DebugLevel)
	}
	return logrus.NewEntry(l)
}

const (
	testTick = 40 * time.Millisecond
	// testLatency lets virtual time pass while writers keep a cluster busy.
	testLatency = 100 * time.Microsecond
	patience    = 30 * time.Second
	table       = 7
)

// cluster is some hosts in this process, joined by a network in memory.
type cluster struct {
	t      testing.TB
	opener engine.Opener
	nodes  []*node
	net    *memnet.Network
	tune   func(*Options)

	mu  sync.Mutex
	cut map[[2]int]bool // messages from, to are lost
}

type node struct {
	c       *cluster
	number  int
	dir     string
	addr    string
	machine *memnet.Host
	host    *raft.Host

	mu     sync.Mutex
	shards map[int32]*Shard
}

func (n *node) id() int64 { return int64(1000 + n.number) }

func newCluster(t testing.TB, opener engine.Opener, size int) *cluster {
	c := &cluster{t: t, opener: opener, cut: map[[2]int]bool{}, net: new(memnet.Network), tune: func(*Options) {}}
	if _, test := t.(*testing.T); test {
		c.net.SetLatency(testLatency)
	}
	for i := range size {
		c.addNode(i)
	}
	t.Cleanup(func() {
		for _, n := range c.nodes {
			n.stop()
		}
	})
	return c
}

func (c *cluster) addNode(i int) *node {
	n := &node{c: c, number: i, dir: filepath.Join(c.t.TempDir(), strconv.Itoa(i)), shards: map[int32]*Shard{}}
	n.machine = c.net.Host(netip.AddrFrom4([4]byte{127, 0, 0, byte(1 + i)}))
	n.addr = netip.AddrPortFrom(n.machine.Addr(), 7000).String()
	c.mu.Lock()
	c.nodes = append(c.nodes, n)
	c.mu.Unlock()
	n.start()
	return n
}

// virtual runs a test on a simulated clock, on which waiting costs nothing. RocksDB needs the real one.
func virtual(t *testing.T, test func(*testing.T)) {
	memnet.Run(t, func(t *testing.T, _ *memnet.Network) { test(t) })
}

// inMemory keeps the test's temporary directories in memory, where syncs cost nothing.
func inMemory(t *testing.T) {
	root := filepath.Dir(t.TempDir())
	t.Cleanup(fsys.Mount(root, memdisk.New(root, 1)))
}

// delay makes all that a node sends arrive so much later.
func (c *cluster) delay(from *node, d time.Duration) {
	for _, to := range c.nodes {
		c.net.SetLink(from.machine, to.machine, memnet.Link{Delay: d})
	}
}

// fault loses what node from sends over a cut link.
func (c *cluster) fault(from int) raft.Fault {
	return func(to string) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, n := range c.nodes {
			if n.addr == to {
				return !c.cut[[2]int{from, n.number}]
			}
		}
		return true
	}
}

// isolate cuts a node off, or heals it, in both directions.
func (c *cluster) isolate(n *node, on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, o := range c.nodes {
		c.cut[[2]int{n.number, o.number}] = on
		c.cut[[2]int{o.number, n.number}] = on
	}
}

func (n *node) start() {
	host, err := raft.Open(raft.Options{
		Dir: filepath.Join(n.dir, "raft"), Cluster: "test", NodeID: n.id(), Address: n.addr,
		Tick: testTick, Env: env.Env{Network: n.machine}, Log: quiet(), Fault: n.c.fault(n.number),
		ElectionTicks: 5, HeartbeatTicks: 1, MaxInMemLogBytes: 64 << 20,
	})
	require.NoError(n.c.t, err)
	n.host = host
	for _, a := range n.c.nodes {
		for _, b := range n.c.nodes {
			if a.host != nil && b.host != nil {
				require.NoError(n.c.t, a.host.SetAddresses(map[int64]string{b.id(): b.addr}))
			}
		}
	}
}

// stop closes the node in order.
func (n *node) stop() {
	n.mu.Lock()
	open := n.shards
	n.shards = map[int32]*Shard{}
	n.mu.Unlock()
	var wg sync.WaitGroup
	for _, p := range open {
		wg.Add(1)
		go func() {
			defer wg.Done()
			if err := p.Close(); err != nil {
				n.c.t.Error(err)
			}
		}()
	}
	wg.Wait()
	n.kill()
}

// kill ends the raft host under its shards, without any handing over.
func (n *node) kill() {
	if n.host != nil {
		if err := n.host.Close(); err != nil {
			n.c.t.Error(err)
		}
		n.host = nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for index, p := range n.shards {
		_ = p.Close()
		delete(n.shards, index)
	}
}

func (c *cluster) members() []*arion.ReplicaMember {
	var members []*arion.ReplicaMember
	for _, n := range c.nodes[:min(3, len(c.nodes))] {
		members = append(members, &arion.ReplicaMember{ReplicaID: int64(n.number + 1), NodeID: n.id(), Voting: true})
	}
	return members
}

func groupOf(index int32) int64 { return 1<<62 | 7<<12 | int64(index) }

// open opens the node's replica of a shard.
func (n *node) open(index int32) *Shard {
	p, err := n.tryOpen(index, false)
	require.NoError(n.c.t, err)
	return p
}

func (n *node) tryOpen(index int32, join bool) (*Shard, error) {
	a := &arion.ReplicaAssignment{TableID: table, Shard: index, Group: groupOf(index), ReplicaID: int64(n.number + 1), Join: join, MadeEnd: key.SlotCount}
	if !join {
		a.InitialMembers = n.c.members()
	}
	metrics, err := NewMetrics(nil)
	require.NoError(n.c.t, err)
	o := Options{
		Assignment: a, Dir: DirOf(filepath.Join(n.dir, "shards"), table, index, a.ReplicaID, a.Group),
		Raft: n.host, Opener: n.c.opener, Metrics: metrics, Log: quiet(),
	}
	if n.c.realClock() {
		o.queueWait = patience // or one slow sync would have writes refused
	}
	n.c.tune(&o)
	p, err := Open(context.Background(), o)
	if err == nil {
		n.mu.Lock()
		n.shards[index] = p
		n.mu.Unlock()
	}
	return p, err
}

func (n *node) shard(index int32) *Shard {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.shards[index]
}

func (c *cluster) openAll(index int32) {
	var wg sync.WaitGroup
	for _, n := range c.nodes {
		wg.Add(1)
		go func() { defer wg.Done(); n.open(index) }()
	}
	wg.Wait()
}

// leader waits for one replica that leads.
func (c *cluster) leader(index int32) (*node, *Shard) {
	var found *node
	eventually(c.t, "a leader", func() bool {
		for _, n := range c.nodes {
			if p := n.shard(index); p != nil {
				if _, _, leads := p.Leader(); leads {
					found = n
					return true
				}
			}
		}
		return false
	})
	return found, found.shard(index)
}

func eventually(t testing.TB, what string, cond func() bool) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for !cond() {
		if time.Now().After(deadline) {
			t.Fatalf("no %s within %v", what, patience)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func (p *Shard) truncated() bool { return p.group.FirstIndex() > 1 }

func recordKey(name string) []byte { return key.AppendStored(nil, []byte(name), nil) }

func putOf(name, value string) kv.Write { return &kv.Put{Key: recordKey(name), Value: []byte(value)} }

func incrOf(name string) kv.Write { return &kv.Add{Key: recordKey(name), Delta: 1, KeepExpire: true} }

// do writes and waits.
func do(p *Shard, w kv.Write) (out kv.Outcome, err error) {
	done := make(chan struct{}, 2)
	p.Write(w, func(o kv.Outcome, e error) { out, err = o, e; done <- struct{}{} })
	<-done
	return out, err
}

// put writes through whoever leads, until it succeeds.
func (c *cluster) put(index int32, name, value string) {
	c.t.Helper()
	eventually(c.t, "write of "+name, func() bool {
		_, p := c.leader(index)
		_, err := do(p, putOf(name, value))
		return err == nil
	})
}

// realClock reports whether the cluster's engines keep it from running in virtual time.
func (c *cluster) realClock() bool {
	_, ok := c.opener.(*rocks.Opener)
	return ok
}

// deposed reports whether err comes from an election that the test has not caused. That happens only with
// RocksDB: on the real clock, a machine that stalls for five ticks makes a leader step down. A new leader
// also refuses writes until its proposer has run.
func (c *cluster) deposed(err error) bool {
	return c.realClock() && (errors.Is(err, kv.ErrNotLeader) || errors.Is(err, kv.ErrTimeout))
}

// atLeader makes a call at the leader, and repeats it at the next one if that leader is deposed.
func (c *cluster) atLeader(index int32, call func(*Shard) error) (err error) {
	eventually(c.t, "answer of a leader", func() bool {
		_, p := c.leader(index)
		err = call(p)
		return !c.deposed(err)
	})
	return err
}

// get reads through whoever leads.
func (c *cluster) get(index int32, name string) (value string, err error) {
	err = c.atLeader(index, func(p *Shard) error {
		value, err = get(p, name)
		return err
	})
	return value, err
}

var errAbsent = errors.New("absent")

// get reads after a barrier.
func get(p *Shard, name string) (string, error) {
	done := make(chan error, 2)
	p.ReadBarrier(func(err error) { done <- err })
	if err := <-done; err != nil {
		return "", err
	}
	return peek(p, name)
}

// peek reads without a barrier.
func peek(p *Shard, name string) (string, error) {
	h, err := p.Acquire()
	if err != nil {
		return "", err
	}
	defer h.Release()
	stored, found, err := h.Get(key.AppendStored(nil, []byte(name), nil), nil)
	if err != nil || !found {
		return "", errAbsent
	}
	_, value, err := record.Decode(stored)
	return string(value), err
}

// crashing opens engines whose Close forgets what was not flushed.
type crashing struct{ on *atomic.Bool }

type crashEngine struct {
	*mem.Engine
	on *atomic.Bool
}

func (c crashing) Open(dir string, o engine.Options) (engine.Engine, error) {
	e, err := mem.Opener{}.Open(dir, o)
	if err != nil {
		return nil, err
	}
	return &crashEngine{e.(*mem.Engine), c.on}, nil
}

func (e *crashEngine) Close() error {
	if e.on.Load() {
		e.Crash()
		return nil
	}
	return e.Engine.Close()
}
