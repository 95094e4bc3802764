//go:build invariants

package raft

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/ports"
)

// ledger is a state machine that adds up numbers of eight bytes, which is what
// checkNumber lets in. Anything else would stop the process.
type ledger struct {
	fail func(error) // see Host.Fail

	mu      sync.Mutex
	applied uint64
	sum     uint64
}

var errNoNumber = errors.New("no number")

func checkNumber(cmd []byte) error {
	if len(cmd) != 8 {
		return errNoNumber
	}
	return nil
}

func (l *ledger) Open(<-chan struct{}) (uint64, error) { return l.applied, nil }

func (l *ledger) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range entries {
		if err := checkNumber(e.Cmd); err != nil {
			return nil, err
		}
		l.sum += binary.BigEndian.Uint64(e.Cmd)
		l.applied = e.Index
	}
	return entries, nil
}

func (l *ledger) total() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sum
}

func (l *ledger) Lookup(any) (any, error)       { return l.total(), nil }
func (l *ledger) Sync() error                   { return nil }
func (l *ledger) PrepareSnapshot() (any, error) { return [2]uint64{l.applied, l.sum}, nil }
func (l *ledger) SaveSnapshot(state any, w io.Writer, _ <-chan struct{}) error {
	return binary.Write(w, binary.BigEndian, state)
}

func (l *ledger) RecoverFromSnapshot(r io.Reader, _ <-chan struct{}) error {
	var state [2]uint64
	if err := binary.Read(r, binary.BigEndian, &state); err != nil {
		l.fail(err)
		return statemachine.ErrSnapshotStopped
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.applied, l.sum = state[0], state[1]
	return nil
}
func (l *ledger) Close() error { return nil }

const forgedShard = 1

// trio is three hosts with a replica each of one group, and a forger who records
// what they say to each other.
type trio struct {
	t       testing.TB
	o       [3]Options
	ledgers [3]ledger // outlive their hosts, as a disk does

	failures atomic.Int64

	mu    sync.Mutex
	hosts [3]*Host
	seen  []raftpb.Message
}

func newTrio(t testing.TB, dir string, adjust ...func(*Options)) *trio {
	c := &trio{t: t}
	for i := range c.o {
		c.o[i] = Options{
			Dir: filepath.Join(dir, fmt.Sprint(i)), Cluster: "test", NodeID: int64(i + 1), Address: ports.Address(t),
			Tick: 20 * time.Millisecond, ElectionTicks: 5, HeartbeatTicks: 1, Workers: 1, MaxInMemLogBytes: 64 << 20,
			Log: silent(), Fault: c.record, Sleep: true,
		}
		for _, f := range adjust {
			f(&c.o[i])
		}
	}
	for i := range c.o {
		c.start(i)
	}
	t.Cleanup(func() {
		for _, h := range c.hosts {
			if err := h.Close(); err != nil {
				t.Error(err)
			}
		}
	})
	return c
}

func (c *trio) start(i int) { require.NoError(c.t, c.tryStart(i)) }

func (c *trio) tryStart(i int) error {
	h, err := Open(c.o[i])
	require.NoError(c.t, err)
	members := map[uint64]string{}
	for j, o := range c.o {
		members[uint64(j+1)] = fmt.Sprintf("n%x", o.NodeID)
		require.NoError(c.t, h.SetAddresses(map[int64]string{o.NodeID: o.Address}))
	}
	c.mu.Lock()
	c.hosts[i] = h
	c.mu.Unlock()
	c.ledgers[i].fail = func(err error) { h.Fail(forgedShard, uint64(i+1), err) }
	h.Subscribe(forgedShard, uint64(i+1), Events{Failed: func(err error) {
		c.failures.Add(1)
		c.t.Logf("replica %d: %v", i+1, err)
	}})
	return h.StartOnDisk(context.Background(), Group{
		ShardID: forgedShard, ReplicaID: uint64(i + 1), Members: members, Check: checkNumber, SnapshotEntries: 200, CompactionOverhead: 50,
	}, func(uint64, uint64) statemachine.IOnDiskStateMachine { return &c.ledgers[i] })
}

const maxSeen = 4096

func (c *trio) record(_ string, m *raftpb.Message) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	copied := *m
	copied.Entries = append([]raftpb.Entry(nil), m.Entries...)
	if len(c.seen) < maxSeen {
		c.seen = append(c.seen, copied)
	} else {
		c.seen[rand.IntN(maxSeen)] = copied
	}
	return true
}

// propose tries a write on each host and reports whether one was acknowledged.
func (c *trio) propose() bool {
	for i := range c.hosts {
		h := c.host(i)
		ctx, cancel := context.WithTimeout(context.Background(), 150*time.Millisecond)
		_, err := h.NodeHost().SyncPropose(ctx, h.NodeHost().GetNoOPSession(forgedShard), binary.BigEndian.AppendUint64(nil, 1))
		cancel()
		if err == nil {
			return true
		}
	}
	time.Sleep(time.Millisecond)
	return false
}

// write proposes until one write has been acknowledged.
func (c *trio) write() {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); !c.propose(); {
		require.True(c.t, time.Now().Before(end), "the group does not write any more")
	}
}

func (c *trio) host(i int) *Host {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hosts[i]
}

// recorded is one of the messages that were sent.
func (c *trio) recorded(r *rand.Rand) raftpb.Message {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen[r.IntN(len(c.seen))]
}

// forger is one who knows how the group is now.
func (c *trio) forger() Forger {
	f := Forger{Cluster: c.o[0].Cluster, Shard: forgedShard, Members: []uint64{1, 2, 3}}
	for i, h := range c.hosts {
		leader, term, known, err := h.NodeHost().GetLeaderID(forgedShard)
		if err == nil && known && term >= f.Term {
			f.Leader, f.Term = leader, term
		}
		end, _ := h.LogEnd(forgedShard, uint64(i+1))
		f.Last = max(f.Last, end)
	}
	return f
}

// Whatever a stranger says to a raft port, no process ends, and the group goes on.
// Also after a restart.
func TestForgedMessages(t *testing.T) {
	c := newTrio(t, t.TempDir())
	for name := range (Forger{}).lies() {
		t.Run(name, func(t *testing.T) {
			c.write()
			f := c.forger()
			for i, o := range c.o {
				for _, from := range f.Members {
					require.NoError(t, f.tell(o.Address, f.sign(from, uint64(i+1), f.lies()[name])...))
				}
			}
			c.write()
		})
	}
	for i := range c.hosts {
		require.NoError(t, c.hosts[i].Close())
		c.start(i)
	}
	c.write()
}

// What was true when a message arrived need not be when it is handled: the entries
// that it speaks of are cut off by the message before it.
func TestForgedCut(t *testing.T) {
	c := newTrio(t, t.TempDir())
	for range 5 {
		c.write()
	}
	f := c.forger()
	to := int(f.Leader) % len(c.hosts) // a follower
	replicate := func(term uint64, entries int) raftpb.Message {
		m := raftpb.Message{Type: raftpb.Replicate, Term: term, LogIndex: f.Last, LogTerm: f.Term}
		for i := range uint64(entries) {
			m.Entries = append(m.Entries, proposal(f.Last+1+i, term, make([]byte, 8)))
		}
		return m
	}
	tell := func(messages ...raftpb.Message) {
		require.NoError(t, f.tell(c.o[to].Address, f.sign(f.Leader, uint64(to+1), messages)...))
	}
	tell(replicate(f.Term+1, 3))
	require.Eventually(t, func() bool {
		end, _ := c.hosts[to].LogEnd(forgedShard, uint64(to+1))
		return end >= f.Last+3
	}, time.Minute, time.Millisecond)
	tell(replicate(f.Term+2, 1), raftpb.Message{Type: raftpb.Heartbeat, Term: f.Term + 2, Commit: f.Last + 3})
	c.write()
}

var (
	forgeGames  = flag.Int("forge", 1, "groups that are tormented by random forgery")
	forgeRounds = flag.Int("forge.rounds", 60, "rounds of it for each")
)

// Random changes of what the hosts really say to each other, while they work: no
// process ends, nor does it when it starts again, and once the lies end the group
// works.
func TestRandomForgery(t *testing.T) {
	for range *forgeGames {
		seed := uint64(time.Now().UnixNano())
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) { forgeAtRandom(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func forgeAtRandom(t *testing.T, r *rand.Rand) {
	c := newTrio(t, t.TempDir())
	c.write()
	written := 0
	for round := range *forgeRounds {
		for to, o := range c.o {
			f := c.forger()
			var batch []raftpb.Message
			for range 1 + r.IntN(3) {
				m := f.mutate(r, c.recorded(r))
				m.ShardID, m.To = forgedShard, uint64(to+1)
				batch = append(batch, m)
			}
			require.NoError(t, f.tell(o.Address, batch...))
		}
		if c.propose() {
			written++
		}
		if round%50 == 49 {
			i := r.IntN(len(c.hosts))
			require.NoError(t, c.hosts[i].Close())
			c.start(i)
		}
	}
	c.write()
	t.Logf("%d writes meanwhile, %d replicas failed", written, c.failures.Load())
}
