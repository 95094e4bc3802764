package service

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/events"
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
		v.SetString([]string{"", "a", "a", "daily", localProvider, "1:1", "default_ttl", "\xff/.."}[r.IntN(8)])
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

// handlers are those of the admin protocol.
var handlers = []any{
	(*Service).queryConfig, (*Service).createTable, (*Service).dropTable, (*Service).recallTable, (*Service).renameTable,
	(*Service).listTables, (*Service).updateEnvs, (*Service).startCompaction, (*Service).queryCompaction,
	(*Service).getReplicaCount, (*Service).setReplicaCount, (*Service).getIdempotent, (*Service).setIdempotent,
	(*Service).listNodes, (*Service).clusterInfo, (*Service).controlMeta, (*Service).propose, (*Service).diagnose,
	(*Service).startSplit, (*Service).controlSplit, (*Service).querySplit, (*Service).startBackup, (*Service).queryBackup,
	(*Service).addPolicy, (*Service).queryPolicies, (*Service).modifyPolicy, (*Service).startRestore, (*Service).queryRestore,
	(*Service).addDuplication, (*Service).queryDuplication, (*Service).modifyDuplication, (*Service).listDuplications,
	(*Service).startBulkLoad, (*Service).controlBulkLoad, (*Service).queryBulkLoad, (*Service).clearBulkLoad,
}

// Whatever is asked, there is an answer that can be sent, the catalog can be read again, and a deposed leader says no "OK".
func TestNoRequestBreaksAHandler(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for _, h := range handlers {
		l, handler := withPolicy(t), reflect.ValueOf(h)
		for i := range 150 {
			l.leads = i%10 != 0
			q := reflect.New(handler.Type().In(2).Elem())
			scramble(q.Elem(), r)
			require.NotPanics(t, func() {
				out := handler.Call([]reflect.Value{reflect.ValueOf(l.Service), reflect.ValueOf(l.ctx), q})
				if out[1].IsNil() {
					frame.AppendMessage(nil, out[0].Interface().(frame.Message))
					require.True(t, l.leads || out[0].Interface().(interface{ GetErr() *base.ErrorCode }).GetErr().Code() != code.OK, "%v", q)
				}
			}, "%v", q)
		}
		_, err := catalog.Restore(l.state.Snapshot())
		require.NoError(t, err)
	}
}

func TestNoSyncBreaksTheLeader(t *testing.T) {
	l, r, taken := newLeader(t, 3), rand.New(rand.NewPCG(1, 1)), 0
	table := l.create("a", 1, 2, 3)
	for range 300 {
		q := new(arion.SyncRequest)
		scramble(reflect.ValueOf(q).Elem(), r)
		if q.Node != nil && r.IntN(4) > 0 { // else hardly any would get past the first checks
			q.Node.Role, q.ClusterName, q.Obeyed, q.SinceReport = arion.NodeRole_REPLICA, "c", nil, 0
			for _, report := range q.Replicas {
				report.TableID, report.TableNumber, report.Group = table.ID, table.Number, table.Shards[0].Group
			}
		}
		l.resolver.dns = func(context.Context, string, string) ([]netip.Addr, error) { return nil, nil }
		require.NotPanics(t, func() {
			answer := l.sync(l.ctx, q, l.now, "")
			if answer.Err.Code() == code.OK {
				taken++
			}
			require.Empty(t, answer.Gone)
			frame.AppendMessage(nil, answer)
			frame.AppendMessage(nil, l.config(l.state, l.state.Table(table.ID), &admin.QueryCfgRequest{}))
			for _, command := range []string{"node.list", "node.refused", "repair.status", "balance.plan", "shard.list", "clock.list"} {
				l.says(command)
			}
		}, "%v", q)
	}
	require.Greater(t, taken, 30)
}

// listen serves the RPCs of l on loopback.
func (l *leader) listen() string {
	l.o.Guard = cmp.Or(l.o.Guard, auth.NewGuard(false, func() *auth.Rules { return new(auth.Rules) }))
	mux := rpc.NewMux()
	l.Register(mux)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(l.t, err)
	port := rpc.NewPort(rpc.Options{Mux: mux, Log: l.log, Guard: l.o.Guard})
	var served sync.WaitGroup
	served.Go(func() { _ = port.Serve(listener) })
	l.t.Cleanup(func() {
		require.NoError(l.t, port.Close(context.Background()))
		served.Wait()
	})
	return listener.Addr().String()
}

// attributing is a group that tells in whose name each command is proposed, and applies none.
type attributing struct {
	*leader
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
	l.o.Group = attributing{l, actors}
	addr := l.listen()
	follower.leads, follower.elsewhere, follower.o.Caller, follower.o.Address = false, 2, pool, func(uint64) string { return addr }
	for _, asked := range []string{addr, follower.listen()} {
		for name, call := range map[string][2]frame.Message{
			frame.RPCDropApp: {&admin.ConfigurationDropAppRequest{AppName: "a", Options: &admin.DropAppOptions{}}, admin.NewConfigurationDropAppResponse()},
			remoteCommand:    {&admin.Command{Cmd: "node.drain", Arguments: []string{address(1)}}, &base.String{}},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			require.NoError(t, pool.Call(ctx, asked, name, &attributed{call[0], "somebody else"}, call[1]))
			cancel()
			require.Len(t, actors, 1, call[1])
			require.Regexp(t, "@127.0.0.1$", <-actors)
		}
	}
}

// client returns a function that calls l over loopback. The frame of each reply must be without error.
func (l *leader) client() func(name string, arg, result frame.Message) {
	call := l.dial()
	return func(name string, arg, result frame.Message) { require.NoError(l.t, call(name, arg, result), name) }
}

// nothing stands for any request with no field set, and for a reply that is not looked at.
type nothing = admin.ConfigurationClusterInfoRequest

func TestNoChangeIsForwardedTwice(t *testing.T) {
	l, sent := newLeader(t, 0), new(atomic.Int64)
	l.leads, l.elsewhere = false, 2
	l.answer = func(string, string, frame.Message, frame.Message) error {
		sent.Add(1)
		return rpc.ErrConnectionLost
	}
	call := l.client()
	for _, name := range []string{
		frame.RPCCreateApp, frame.RPCDropApp, frame.RPCRecallApp, frame.RPCRenameApp, frame.RPCUpdateAppEnv, frame.RPCStartManualCompact,
		frame.RPCSetMaxReplicaCount, frame.RPCControlMeta, frame.RPCProposeBalancer, frame.RPCStartPartitionSplit, frame.RPCStartBackupApp,
		frame.RPCAddBackupPolicy, frame.RPCModifyBackupPolicy, frame.RPCStartRestore, frame.RPCAddDuplication, frame.RPCModifyDuplication,
		frame.RPCStartBulkLoad, frame.RPCControlBulkLoad, frame.RPCClearBulkLoad,
	} {
		call(name, &nothing{}, &nothing{})
		require.EqualValues(t, 1, sent.Swap(0), name)
	}
}

// Some clients wait for ever after an error in the frame.
func TestClosedServiceSaysBusyInTheReply(t *testing.T) {
	l, r := newLeader(t, 0), admin.NewConfigurationListAppsResponse()
	l.Close()
	l.client()(frame.RPCListApps, &nothing{}, r)
	require.Equal(t, code.Busy, r.Err.Code())
}

// dial is client for calls whose frame may carry an error.
func (l *leader) dial() func(name string, arg, result frame.Message) error {
	addr, pool := l.listen(), rpc.NewPool(rpc.PoolOptions{})
	l.t.Cleanup(pool.Close)
	return func(name string, arg, result frame.Message) error {
		ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
		defer cancel()
		return pool.Call(ctx, addr, name, arg, result)
	}
}

// A leader that dies with a question in hand must not cost the client its answer.
func TestEveryQuestionIsForwardedAgain(t *testing.T) {
	l, sent := newLeader(t, 0), new(atomic.Int64)
	l.leads, l.elsewhere = false, 2
	l.answer = func(_, _ string, _, result frame.Message) error {
		l.changed.Fire() // spares the pause between attempts
		if sent.Add(1) == 1 {
			return rpc.ErrConnectionLost
		}
		reflect.ValueOf(result).Elem().FieldByName("Err").Set(reflect.ValueOf(base.ErrorCodeOf(code.OK)))
		return nil
	}
	call := l.client()
	for _, name := range []string{
		frame.RPCQueryConfig, frame.RPCListApps, frame.RPCListNodes, frame.RPCClusterInfo, frame.RPCDDDDiagnose,
		frame.RPCQueryManualCompactStatus, frame.RPCGetMaxReplicaCount, frame.RPCGetAtomicIdempotent, frame.RPCQueryPartitionSplit,
		frame.RPCQueryBackupStatus, frame.RPCQueryBackupPolicy, frame.RPCQueryRestoreStatus,
		frame.RPCQueryDuplication, frame.RPCListDuplication, frame.RPCQueryBulkLoadStatus,
	} {
		call(name, &nothing{}, &nothing{})
		require.Greater(t, sent.Swap(0), int64(1), name)
	}
}
