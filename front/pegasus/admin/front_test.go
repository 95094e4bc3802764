package admin

import (
	"context"
	"math"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/events"
	"github.com/arionkv/arion/test/metatest"
)

// scramble fills a request with what a careless or hostile client may send. Any field may be missing; an element of a list
// cannot.
func scramble(v reflect.Value, r *rand.Rand) {
	switch {
	case v.Type() == reflect.TypeFor[base.RPCAddress]():
		v.Set(reflect.ValueOf(*at(r.Int64N(5))))
	case v.CanInt():
		v.SetInt([]int64{0, 1, 1, 1, 2, 3, 8, -1, 86400, math.MaxInt32}[r.IntN(10)])
	case v.Kind() == reflect.Bool:
		v.SetBool(r.IntN(2) == 0)
	case v.Kind() == reflect.String:
		v.SetString([]string{"", "a", "a", "daily", "local_service", "1:1", "default_ttl", "\xff/.."}[r.IntN(8)])
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		scramble(v.Elem(), r)
	case v.Kind() == reflect.Slice:
		n := r.IntN(3)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			scramble(v.Index(i), r)
		}
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() && r.IntN(5) > 0 {
				scramble(field, r)
			}
		}
	}
}

// Whatever is asked, there is an answer that can be sent, the catalog can be read again, and a deposed leader says no "OK".
func TestNoRequestBreaksAHandler(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for i := range newLeader(t, 0).methods() {
		l := withPolicy(t)
		m := l.methods()[i]
		for round := range 150 {
			l.Leads = round%10 != 0
			q, answer := m.newRequest(), m.newReply()
			scramble(reflect.ValueOf(q).Elem(), r)
			require.NotPanics(t, func() {
				err := l.Here(l.Context(), func(ctx context.Context, state *catalog.State) error { return m.serve(ctx, state, q, answer) })
				frame.AppendMessage(nil, l.finish(m, answer, err))
				require.True(t, l.Leads || answer.GetErr().Code() != code.OK, "%v", q)
			}, "%s %v", m.name, q)
		}
		_, err := catalog.Restore(l.Catalog.Snapshot())
		require.NoError(t, err)
	}
}

func TestNoSyncBreaksTheLeader(t *testing.T) {
	l, r, taken := newLeader(t, 3), rand.New(rand.NewPCG(1, 1)), 0
	table := l.Create("a", 1, 2, 3)
	for range 300 {
		q := new(arion.SyncRequest)
		scramble(reflect.ValueOf(q).Elem(), r)
		if q.Node != nil && r.IntN(4) > 0 { // else hardly any would get past the first checks
			q.Node.Role, q.ClusterName, q.Obeyed, q.SinceReport = arion.NodeRole_REPLICA, "c", nil, 0
			for _, report := range q.Replicas {
				report.TableID, report.TableNumber, report.Group = table.ID, table.Number, table.Shards[0].Group
			}
		}
		l.Resolver.DNS = func(context.Context, string, string) ([]netip.Addr, error) { return nil, nil }
		require.NotPanics(t, func() {
			answer := l.nodes.Sync(l.Context(), q, l.Time, "")
			if answer.Err.Code() == code.OK {
				taken++
			}
			require.Empty(t, answer.Gone)
			frame.AppendMessage(nil, answer)
			frame.AppendMessage(nil, l.config(l.Catalog, l.Catalog.Table(table.ID), &admin.QueryCfgRequest{}))
			for _, command := range []string{"node.list", "node.refused", "repair.status", "balance.plan", "shard.list", "clock.list"} {
				l.Says(command)
			}
		}, "%v", q)
	}
	require.Greater(t, taken, 30)
}

// attributing is a group that tells in whose name each command is proposed, and applies none.
type attributing struct {
	*metatest.Fake
	actors chan string
}

func (g attributing) Propose(ctx context.Context, _ catalog.Command) (catalog.Result, error) {
	g.actors <- events.Actor(ctx)
	return catalog.Result{}, nil
}

// The timeline names who asked, whichever meta server was asked. A client cannot name somebody else.
func TestActorSurvivesForwarding(t *testing.T) {
	pool := rpc.NewPool(rpc.PoolOptions{})
	defer pool.Close()
	l, follower, actors := newLeader(t, 1), newLeader(t, 0), make(chan string, 1)
	drop := &admin.ConfigurationDropAppRequest{AppName: "a", Options: &admin.DropAppOptions{SuccessIfNotExist: true}}
	l.Group = attributing{l.Fake, actors}
	addr := l.Listen()
	follower.Leads, follower.Elsewhere, follower.Caller, follower.Address = false, 2, pool, func(uint64) string { return addr }
	for _, asked := range []string{addr, follower.Listen()} {
		for name, call := range map[string][2]frame.Message{
			frame.RPCDropApp: {drop, admin.NewConfigurationDropAppResponse()},
			frame.RPCCLICall: {&admin.Command{Cmd: "node.drain", Arguments: []string{metatest.Address(1)}}, &base.String{}},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			require.NoError(t, pool.Call(ctx, asked, name, &dispatch.Envelope{Request: call[0], Actor: "somebody else"}, call[1]))
			cancel()
			require.Len(t, actors, 1, call[1])
			require.Regexp(t, "@127.0.0.1$", <-actors)
		}
	}
}

func TestNoChangeIsForwardedTwice(t *testing.T) {
	l, sent := newLeader(t, 0), new(atomic.Int64)
	l.Leads, l.Elsewhere = false, 2
	l.Answer = func(string, string, frame.Message, frame.Message) error {
		sent.Add(1)
		return rpc.ErrConnectionLost
	}
	call := l.Client()
	for _, name := range []string{
		frame.RPCCreateApp, frame.RPCDropApp, frame.RPCRecallApp, frame.RPCRenameApp, frame.RPCUpdateAppEnv, frame.RPCStartManualCompact,
		frame.RPCSetMaxReplicaCount, frame.RPCControlMeta, frame.RPCProposeBalancer, frame.RPCStartPartitionSplit, frame.RPCStartBackupApp,
		frame.RPCAddBackupPolicy, frame.RPCModifyBackupPolicy, frame.RPCStartRestore, frame.RPCAddDuplication, frame.RPCModifyDuplication,
		frame.RPCStartBulkLoad, frame.RPCControlBulkLoad, frame.RPCClearBulkLoad,
	} {
		call(name, &metatest.Nothing{}, &metatest.Nothing{})
		require.EqualValues(t, 1, sent.Swap(0), name)
	}
}

// Some clients wait for ever after an error in the frame.
func TestClosedServiceSaysBusyInTheReply(t *testing.T) {
	l, r := newLeader(t, 0), admin.NewConfigurationListAppsResponse()
	l.Close()
	l.Client()(frame.RPCListApps, &metatest.Nothing{}, r)
	require.Equal(t, code.Busy, r.Err.Code())
}

// A leader that dies with a question in hand must not cost the client its answer.
func TestEveryQuestionIsForwardedAgain(t *testing.T) {
	l, sent := newLeader(t, 0), new(atomic.Int64)
	l.Leads, l.Elsewhere = false, 2
	l.Answer = func(_, _ string, _, result frame.Message) error {
		l.Signal.Fire() // spares the pause between attempts
		if sent.Add(1) == 1 {
			return rpc.ErrConnectionLost
		}
		reflect.ValueOf(result).Elem().FieldByName("Err").Set(reflect.ValueOf(base.ErrorCodeOf(code.OK)))
		return nil
	}
	call := l.Client()
	for _, name := range []string{
		frame.RPCQueryConfig, frame.RPCListApps, frame.RPCListNodes, frame.RPCClusterInfo, frame.RPCDDDDiagnose,
		frame.RPCQueryManualCompactStatus, frame.RPCGetMaxReplicaCount, frame.RPCGetAtomicIdempotent, frame.RPCQueryPartitionSplit,
		frame.RPCQueryBackupStatus, frame.RPCQueryBackupPolicy, frame.RPCQueryRestoreStatus,
		frame.RPCQueryDuplication, frame.RPCListDuplication, frame.RPCQueryBulkLoadStatus,
	} {
		call(name, &metatest.Nothing{}, &metatest.Nothing{})
		require.Greater(t, sent.Swap(0), int64(1), name)
	}
}
