// Package metatest runs the request side of a meta server on a catalog in memory, without raft or nodes.
package metatest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/backups"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/commands"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/notify"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/track"
)

// Fake is a meta server that leads, by itself, in an imagined cluster: what is proposed is applied at once, nodes
// report when Report is called, and answer what the test gives them to say.
type Fake struct {
	*dispatch.Dispatcher
	T        *testing.T
	Catalog  *catalog.State
	Time     time.Time
	Commands *remotecmd.Registry
	Text     *commands.Server
	Register func(*rpc.Mux) // adds further RPCs for Listen; may be nil

	Leads     bool   // else another has the lead,
	Elsewhere uint64 // with this replica id, 0 = nobody
	Signal    notify.Signal
	Proposed  []catalog.Command
	Stalled   bool // new tables do not come up

	Answer func(addr, name string, arg, result frame.Message) error
	Mu     sync.Mutex
	Calls  []string // "address name" of each
}

// New makes a leader with so many living nodes. Node i has the address 10.0.0.i:9001.
func New(t *testing.T, nodes int64) *Fake {
	l := &Fake{T: t, Catalog: catalog.New(), Time: time.Unix(StartUnixSec, 0), Leads: true, Commands: remotecmd.New()}
	clockOf := func() time.Time { return l.Time }
	tracker, stores := track.New(4*time.Second, clockOf), store.Options{Dir: t.TempDir()}
	l.Dispatcher = dispatch.New(api.New(api.Options{
		Group: l, Tracker: tracker, Clocks: clock.NewBoard(), Caller: l, Reserve: time.Hour, Stores: stores,
		Address: func(id uint64) string { return fmt.Sprintf("10.0.1.%d:9000", id) },
		Knobs:   reconcile.DefaultKnobs(time.Minute), Log: obs.Discard(), Now: clockOf,
		Backups: backups.New(backups.Options{Group: l, Tracker: tracker, Caller: l, Stores: stores, Cluster: "c", Log: obs.Discard(), Now: clockOf}),
	}), auth.NewGuard(false, func() *acl.Rules { return new(acl.Rules) }))
	l.Text = commands.New(l.Dispatcher, l.Commands)
	t.Cleanup(l.Close)
	l.Must(catalog.NewEra())
	l.Must(&catalog.NameCluster{Name: "c"})
	for id := int64(1); id <= nodes; id++ {
		l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: id, Boot: 1, RPCAddress: Address(id)}})
	}
	l.Time = l.Time.Add(time.Minute) // it has led for a while
	l.Report()
	l.Proposed = nil
	return l
}

// StartUnixSec is the time at which every Fake begins.
const StartUnixSec = 1_800_000_000

// Address is that of a node.
func Address(node int64) string { return fmt.Sprintf("10.0.0.%d:9001", node) }

// Must applies a command, which the catalog has to accept.
func (l *Fake) Must(c catalog.Command) catalog.Result {
	l.T.Helper()
	r, err := l.Propose(context.Background(), c)
	require.NoError(l.T, err)
	require.Equal(l.T, fault.OK, r.Code, r.Hint)
	return r
}

// Create makes a table of one shard with its replicas on nodes, and has it reported.
func (l *Fake) Create(name string, nodes ...int64) *catalog.Table {
	l.T.Helper()
	r := l.Must(&catalog.CreateTable{Name: name, Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: int32(len(nodes)), NowUnixSec: 1, Placement: [][]int64{nodes}})
	l.Report()
	l.Proposed = nil
	return l.Catalog.Table(r.TableID)
}

// Report has all nodes but the silent ones sync: each replica serves and follows the first one of its shard.
func (l *Fake) Report(silent ...int64) {
	for _, n := range l.Catalog.Nodes() {
		if slices.Contains(silent, n.ID) {
			continue
		}
		q := &arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: n.ID, Boot: 1, RPCAddress: n.RPCAddress}, KnownVersion: 1 << 40}
		for _, t := range l.Catalog.Tables() {
			for i := range t.Shards {
				if r, ok := t.Shards[i].On(n.ID); ok {
					q.Replicas = append(q.Replicas, &arion.ReplicaReport{TableID: t.ID, Shard: int32(i), ReplicaID: r.ID, Group: t.Shards[i].Group,
						State: arion.ReplicaState_SERVING, Term: 2, LeaderReplicaID: 1, AppliedIndex: 10 * r.ID})
				}
			}
		}
		l.Tracker.Synced(q)
	}
}

// Run carries out a command of an operator.
func (l *Fake) Run(name string, args ...string) (string, error) {
	answer := l.Commands.Call(name, args)
	require.NotContains(l.T, answer, "unknown command")
	return remotecmd.Unwrap(answer)
}

// Says runs a command that must succeed; its words are apart by blanks, and so are those of each line of the answer.
func (l *Fake) Says(command string) string {
	l.T.Helper()
	words := strings.Fields(command)
	text, err := l.Run(words[0], words[1:]...)
	require.NoError(l.T, err, command)
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' }), " ")
}

// Refuses runs a command that must fail for a reason, and change nothing.
func (l *Fake) Refuses(command, why string) {
	l.T.Helper()
	words, before := strings.Fields(command), l.Catalog.Edited
	_, err := l.Run(words[0], words[1:]...)
	require.ErrorContains(l.T, err, why, command)
	require.Equal(l.T, before, l.Catalog.Edited, command)
}

// Silence lets so much time pass that these nodes, which do not sync, are dead.
func (l *Fake) Silence(nodes ...int64) {
	l.Time = l.Time.Add(10 * time.Second)
	l.Report(nodes...)
}

// FromJSON decodes the answer of a command.
func FromJSON[T any](t *testing.T, text string) (v T) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &v))
	return v
}

// StatusOf has the server at one address say that it is a node, in a life of it; 0 has it say nothing.
func StatusOf(addr string, node, life int64, replicas ...*arion.ReplicaReport) func(string, string, frame.Message, frame.Message) error {
	return func(to, name string, _, result frame.Message) error {
		if to != addr || name != frame.RPCArionStatus || life == 0 {
			return rpc.ErrUnreachable
		}
		*result.(*arion.StatusResponse) = arion.StatusResponse{Err: base.ErrorCodeOf(code.OK), Node: &arion.NodeEndpoint{NodeID: node, Life: life}, Replicas: replicas}
		return nil
	}
}

// Overtaken is a group in which something happens between a handler's decision and its proposal.
type Overtaken struct {
	*Fake
	by func()
}

// Propose is part of api.Group.
func (g Overtaken) Propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	g.Group = g.Fake
	g.by()
	return g.Fake.Propose(ctx, c)
}

// BeforeNextProposal runs f between a handler's decision and its next proposal.
func (l *Fake) BeforeNextProposal(f func()) { l.Group = Overtaken{l, f} }

// CreateShards makes the table a, of four partitions, with the nodes of each shard as given. Unlike
// create, it has nothing reported.
func (l *Fake) CreateShards(placement ...[]int64) *catalog.Table {
	l.T.Helper()
	r := l.Must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: int32(len(placement[0])), Placement: placement})
	l.Proposed = nil
	return l.Catalog.Table(r.TableID)
}

// Hanging is a network on which every call takes as long as its caller allows.
type Hanging struct{}

// Call is part of api.Group.
func (Hanging) Call(ctx context.Context, _, _ string, _, _ frame.Message) error {
	<-ctx.Done()
	return ctx.Err()
}
