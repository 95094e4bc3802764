package service

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/backups"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/notify"
	"github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/track"
)

const startUnixSec = 1_800_000_000

// leader is a meta server that leads, by itself, in a cluster in thought: what is proposed is applied at once, nodes report
// when report is called, and answer what the test gives them to say.
type leader struct {
	*Service
	t     *testing.T
	state *catalog.State
	now   time.Time

	leads     bool   // else another has the lead,
	elsewhere uint64 // with this replica id, 0 = nobody
	changed   notify.Signal
	proposed  []catalog.Command
	stalled   bool // new tables do not come up

	answer func(addr, name string, arg, result frame.Message) error
	mu     sync.Mutex
	calls  []string // "address name" of each
}

// newLeader makes a leader with so many living nodes. Node i has the address 10.0.0.i:9001.
func newLeader(t *testing.T, nodes int64) *leader {
	l := &leader{t: t, state: catalog.New(), now: time.Unix(startUnixSec, 0), leads: true}
	log := logrus.New()
	log.SetOutput(io.Discard)
	clockOf := func() time.Time { return l.now }
	tracker, stores := track.New(4*time.Second, clockOf), store.Options{Dir: t.TempDir()}
	l.Service = New(Options{
		Group: l, Tracker: tracker, Clocks: clock.NewBoard(), Caller: l, Cluster: "c", Reserve: time.Hour,
		Address:  func(id uint64) string { return fmt.Sprintf("10.0.1.%d:9000", id) },
		Self:     &arion.NodeEndpoint{NodeID: 100, RPCAddress: "10.0.1.1:9000"},
		Commands: remotecmd.New(), Knobs: reconcile.DefaultKnobs(time.Minute), Log: logrus.NewEntry(log), Now: clockOf,
		Backups: backups.New(backups.Options{Group: l, Tracker: tracker, Caller: l, Stores: stores, Cluster: "c", Log: logrus.NewEntry(log), Now: clockOf}),
		Stores:  stores,
	})
	t.Cleanup(l.Close)
	l.must(catalog.NewEra())
	l.must(&catalog.NameCluster{Name: "c"})
	for id := int64(1); id <= nodes; id++ {
		l.must(&catalog.RegisterNode{Node: catalog.Node{ID: id, Boot: 1, RPCAddress: address(id)}})
	}
	l.now = l.now.Add(time.Minute) // it has led for a while
	l.report()
	l.proposed = nil
	return l
}

func address(node int64) string { return fmt.Sprintf("10.0.0.%d:9001", node) }

func (l *leader) must(c catalog.Command) catalog.Result {
	l.t.Helper()
	r, err := l.Propose(context.Background(), c)
	require.NoError(l.t, err)
	require.Equal(l.t, code.OK, r.Code, r.Hint)
	return r
}

// create makes a table of one shard with its replicas on nodes, and has it reported.
func (l *leader) create(name string, nodes ...int64) *catalog.Table {
	l.t.Helper()
	r := l.must(&catalog.CreateTable{Name: name, Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: int32(len(nodes)), NowUnixSec: 1, Placement: [][]int64{nodes}})
	l.report()
	l.proposed = nil
	return l.state.Table(r.TableID)
}

// report has all nodes but the silent ones sync: each replica serves and follows the first one of its shard.
func (l *leader) report(silent ...int64) {
	for _, n := range l.state.Nodes() {
		if slices.Contains(silent, n.ID) {
			continue
		}
		q := &arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: n.ID, Boot: 1, RPCAddress: n.RPCAddress}, KnownVersion: 1 << 40}
		for _, t := range l.state.Tables() {
			for i := range t.Shards {
				if r, ok := t.Shards[i].On(n.ID); ok {
					q.Replicas = append(q.Replicas, &arion.ReplicaReport{TableID: t.ID, Shard: int32(i), ReplicaID: r.ID, Group: t.Shards[i].Group,
						State: arion.ReplicaState_SERVING, Term: 2, LeaderReplicaID: 1, AppliedIndex: 10 * r.ID})
				}
			}
		}
		l.o.Tracker.Synced(q)
	}
}

// run carries out a command of an operator.
func (l *leader) run(name string, args ...string) (string, error) {
	c, known := l.leaderCommands[name]
	require.True(l.t, known, name)
	return l.onLeader(l.ctx, c, args)
}

// says runs a command that must succeed; its words are apart by blanks, and so are those of each line of the answer.
func (l *leader) says(command string) string {
	l.t.Helper()
	words := strings.Fields(command)
	text, err := l.run(words[0], words[1:]...)
	require.NoError(l.t, err, command)
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' }), " ")
}

// refuses runs a command that must fail for a reason, and change nothing.
func (l *leader) refuses(command, why string) {
	l.t.Helper()
	words, before := strings.Fields(command), l.state.Edited
	_, err := l.run(words[0], words[1:]...)
	require.ErrorContains(l.t, err, why, command)
	require.Equal(l.t, before, l.state.Edited, command)
}

// silence lets so much time pass that these nodes, which do not sync, are dead.
func (l *leader) silence(nodes ...int64) {
	l.now = l.now.Add(10 * time.Second)
	l.report(nodes...)
}

// codeOf is the code that a client gets for what a handler returns.
func codeOf[R interface{ GetErr() *base.ErrorCode }](r R, err error) code.Code {
	if err != nil {
		return code.Of(err)
	}
	return r.GetErr().Code()
}

func fromJSON[T any](t *testing.T, text string) (v T) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &v))
	return v
}

// The Group.

func (l *leader) State() *catalog.State    { return l.state }
func (l *leader) Changed() <-chan struct{} { return l.changed.Wait() }
func (l *leader) IsLeader() bool           { return l.leads }
func (l *leader) Members() []uint64        { return []uint64{1} }
func (l *leader) Removed() bool            { return false }

func (l *leader) Leader() (replicaID, term uint64) {
	if l.leads {
		return 1, 1
	}
	return l.elsewhere, 1
}

func (l *leader) Barrier(context.Context) (*catalog.State, error) {
	if !l.leads {
		return nil, raft.ErrNotLeader
	}
	return l.state, nil
}

// Propose applies a command, and what the reconciler would do next: tables that begin serve at once.
func (l *leader) Propose(_ context.Context, c catalog.Command) (catalog.Result, error) {
	if !l.leads {
		return catalog.Result{}, raft.ErrNotLeader
	}
	l.proposed = append(l.proposed, c)
	var r catalog.Result
	l.state, r = l.state.Apply(l.state.Index+1, c)
	if t := l.state.Table(r.TableID); t != nil && !l.stalled && (t.Status == catalog.StatusCreating || t.Status == catalog.StatusRecalling) {
		l.state, _ = l.state.Apply(l.state.Index+1, &catalog.TableReady{TableID: t.ID})
	}
	l.changed.Fire()
	return r, nil
}

// Call is the Caller: a server that the test does not speak for cannot be reached.
func (l *leader) Call(_ context.Context, addr, name string, arg, result frame.Message) error {
	l.mu.Lock()
	l.calls = append(l.calls, addr+" "+name)
	l.mu.Unlock()
	if l.answer == nil {
		return rpc.ErrUnreachable
	}
	return l.answer(addr, name, arg, result)
}

// at is the packed form of a node's address.
func at(node int64) *base.RPCAddress {
	a, _ := base.ParseRPCAddress(address(node))
	return &a
}

// statusOf has the server at one address say that it is a node, in a life of it; 0 has it say nothing.
func statusOf(addr string, node, life int64, replicas ...*arion.ReplicaReport) func(string, string, frame.Message, frame.Message) error {
	return func(to, name string, _, result frame.Message) error {
		if to != addr || name != frame.RPCArionStatus || life == 0 {
			return rpc.ErrUnreachable
		}
		*result.(*arion.StatusResponse) = arion.StatusResponse{Err: base.ErrorCodeOf(code.OK), Node: &arion.NodeEndpoint{NodeID: node, Life: life}, Replicas: replicas}
		return nil
	}
}

// overtaken is a group in which something happens between a handler's decision and its proposal.
type overtaken struct {
	*leader
	by func()
}

func (g overtaken) Propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	g.o.Group = g.leader
	g.by()
	return g.leader.Propose(ctx, c)
}

func (l *leader) beforeNextProposal(f func()) { l.o.Group = overtaken{l, f} }

// createShards makes the table a, of four partitions, with the nodes of each shard as given. Unlike
// create, it has nothing reported.
func (l *leader) createShards(placement ...[]int64) *catalog.Table {
	l.t.Helper()
	r := l.must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: int32(len(placement[0])), Placement: placement})
	l.proposed = nil
	return l.state.Table(r.TableID)
}

// hanging is a network on which every call takes as long as its caller allows.
type hanging struct{}

func (hanging) Call(ctx context.Context, _, _ string, _, _ frame.Message) error {
	<-ctx.Done()
	return ctx.Err()
}
