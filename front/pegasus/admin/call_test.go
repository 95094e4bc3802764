package admin

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/test/metatest"
)

// A request is carried out by the leader, once: it is passed on to it, and repeated only if that cannot do harm.
func TestForwarding(t *testing.T) {
	lost, busy := rpc.ErrConnectionLost, code.Errorf(code.Busy, "")
	type outcome struct {
		code code.Code
		err  error
	}
	for _, tc := range []struct {
		name       string
		leads      bool
		leader     uint64
		writes     bool
		replies    []outcome // of the leader, one after the other; the last one again and again
		want       code.Code
		times      int  // that the leader was asked, 0 = not
		timeIsOver bool // which takes as long as it may
	}{
		{name: "it leads itself", leads: true, want: code.OK},
		{name: "the leader answers", leader: 2, replies: []outcome{{code: code.AppExist}}, want: code.AppExist, times: 1},
		{name: "a question is asked again", leader: 2, replies: []outcome{{err: lost}, {code: code.OK}}, want: code.OK, times: 2},
		{name: "a change is not", leader: 2, writes: true, replies: []outcome{{err: lost}, {code: code.OK}}, want: code.Timeout, times: 1},
		{name: "unless it was refused", leader: 2, writes: true, replies: []outcome{{err: busy}, {err: busy}, {code: code.OK}}, want: code.OK, times: 3},
		{name: "or never sent", leader: 2, writes: true, replies: []outcome{{err: rpc.ErrUnreachable}, {code: code.OK}}, want: code.OK, times: 2},
		{name: "nobody leads", want: code.ServiceNotActive, timeIsOver: true},
		{name: "the leader cannot be reached", leader: 2, replies: []outcome{{err: rpc.ErrUnreachable}}, want: code.ForwardToOthers, times: 1, timeIsOver: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l := newLeader(t, 0)
			l.Leads, l.Elsewhere = tc.leads, tc.leader
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			if tc.timeIsOver {
				cancel()
			}
			l.Answer = func(addr, name string, _, result frame.Message) error {
				require.Equal(t, "10.0.1.2:9000", addr)
				require.Equal(t, "RPC_X"+dispatch.Forwarded, name)
				r := tc.replies[min(len(l.Calls), len(tc.replies))-1]
				result.(*admin.ConfigurationDropAppResponse).Err = base.ErrorCodeOf(r.code)
				l.Signal.Fire() // or it waits a moment before it asks again
				return r.err
			}
			require.Equal(t, tc.want, l.askLeader(ctx, methodThat(tc.writes, func() error { return nil }), &metatest.Nothing{}).GetErr().Code())
			require.Len(t, l.Calls, tc.times)
		})
	}
}

// What goes wrong on the leader is told as what it means to the one who asked.
func TestFailure(t *testing.T) {
	for err, want := range map[error]code.Code{
		fault.Errorf(fault.TableExists, "there"): code.AppExist,
		context.DeadlineExceeded:                 code.Timeout,
		context.Canceled:                         code.ServiceNotActive,
		errors.New("raft says no"):               code.Timeout, // it may have been committed
	} {
		require.Equal(t, want, newLeader(t, 0).askLeader(t.Context(), methodThat(false, func() error { return err }), &metatest.Nothing{}).GetErr().Code(), err)
	}
}

// A leader that finds out in the middle that it is none any more looks for the new one.
func TestDeposedWhileServing(t *testing.T) {
	l := newLeader(t, 0)
	m := methodThat(true, func() error {
		l.Leads, l.Elsewhere = false, 3
		l.Signal.Fire()
		return raft.ErrNotLeader
	})
	l.Answer = func(_, _ string, _, result frame.Message) error {
		result.(*admin.ConfigurationDropAppResponse).Err = base.ErrorCodeOf(code.AppNotExist)
		return nil
	}
	require.Equal(t, code.AppNotExist, l.askLeader(t.Context(), m, &metatest.Nothing{}).GetErr().Code())
	require.Equal(t, []string{"10.0.1.3:9000 RPC_X" + dispatch.Forwarded}, l.Calls)
}

// Routes name the leader, the others at work, and nobody else.
func TestQueryConfig(t *testing.T) {
	l, ctx := newLeader(t, 4), context.Background()
	table := l.Create("a", 3, 1, 2)
	l.Time = l.Time.Add(10 * time.Second)
	l.Report(2) // is dead
	ask := func(name string, partitions ...int32) *admin.QueryCfgResponse {
		r, err := handle(ctx, l, l.queryConfig, &admin.QueryCfgRequest{AppName: name, PartitionIndices: partitions})
		require.NoError(t, err)
		return r
	}
	r := ask("a")
	require.Equal(t, code.OK, r.Err.Code())
	require.Equal(t, table.ID, r.AppID)
	require.Len(t, r.Partitions, 4)
	for i, p := range r.Partitions {
		require.EqualValues(t, i, p.Pid.PartitionIndex)
		require.Equal(t, at(3), p.Primary)
		require.Equal(t, []*base.RPCAddress{at(1)}, p.Secondaries)
		require.EqualValues(t, 2, p.Ballot)
		require.Equal(t, "10.0.0.3", p.HpPrimary.Host)
	}
	var indices []int32
	for _, p := range ask("a", 3, 9, 1, 3, -1).Partitions {
		indices = append(indices, p.Pid.PartitionIndex)
	}
	require.Equal(t, []int32{3, 1}, indices)

	stripHostPorts(r) // which old clients cannot read
	for _, p := range r.Partitions {
		require.Nil(t, p.HpPrimary)
		require.Nil(t, p.HpSecondaries)
	}

	require.Equal(t, code.ObjectNotFound, ask("b").Err.Code())
	l.Must(&catalog.DropTable{Name: "a", NowUnixSec: 1, ReserveSec: 9})
	require.NotEqual(t, code.OK, ask("a").Err.Code())

	l.Leads, l.Elsewhere = false, 2
	referral := l.referral()
	require.Equal(t, "10.0.1.2:9000", referral.Partitions[0].Primary.String())
}

// While the leader takes long, any meta server tells what it knows; that a table is missing only the leader can say.
func TestHearsay(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.Leads = false
	require.Equal(t, at(1), l.localRoutes(&admin.QueryCfgRequest{AppName: "a"}).Partitions[0].Primary)
	require.Nil(t, l.localRoutes(&admin.QueryCfgRequest{AppName: "b"}))
}

// expelled is a meta server that was taken out of the group.
type expelled struct{ *metatest.Fake }

func (expelled) Removed() bool { return true }

// A removed server never hears of a change again. Clients that still have its address must be sent
// on at once, and not be given its ever older routes.
func TestRemovedServerSendsClientsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newLeader(t, 1), time.Now()
		q := &admin.QueryCfgRequest{AppName: l.Create("a", 1).Name}
		l.Leads, l.Group = false, expelled{l.Fake}

		require.Equal(t, code.ServiceNotActive, l.routes(l.Context(), q).Err.Code())
		require.Zero(t, time.Since(began))
		require.Nil(t, l.localRoutes(q))
	})
}

// Local knowledge is only a fallback. Here the leader knows that the table has been dropped.
func TestAnswerOfTheLeaderGoesBeforeLocalRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 1)
		l.Create("a", 1)
		l.Leads, l.Elsewhere = false, 2
		l.Answer = func(_, _ string, _, result frame.Message) error {
			time.Sleep(routeTimeout - time.Millisecond)
			result.(*admin.QueryCfgResponse).Err = base.ErrorCodeOf(code.ObjectNotFound)
			return nil
		}

		require.Equal(t, code.ObjectNotFound, l.routes(l.Context(), &admin.QueryCfgRequest{AppName: "a"}).Err.Code())
	})
}

// Thousands of requests may be waiting for a dead leader. None of them may spin.
func TestAttemptsToReachTheLeaderAreSpaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 0)
		l.Leads, l.Elsewhere = false, 2
		ctx, cancel := context.WithTimeout(l.Context(), 10*api.RetryPause-time.Millisecond)
		defer cancel()

		r := l.askLeader(ctx, methodOf("", kind{}, l.listTables), &admin.ConfigurationListAppsRequest{}).(*admin.ConfigurationListAppsResponse)
		require.Len(t, l.Calls, 10)
		require.Contains(t, r.GetHintMessage(), l.Address(2))
	})
}

func methodThat(writes bool, serve func() error) *method {
	return methodOf("RPC_X", kind{writes: writes}, func(context.Context, *catalog.State, *metatest.Nothing, *admin.ConfigurationDropAppResponse) error {
		return serve()
	})
}

// Only the server that the client has called may fall back to local knowledge.
func TestForwardedQueryIsAnsweredByALeaderOrNotAtAll(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.Leads, l.Elsewhere = false, 2
	err := l.Dial()(frame.RPCQueryConfig+dispatch.Forwarded, &admin.QueryCfgRequest{AppName: "a"}, admin.NewQueryCfgResponse())
	require.Equal(t, code.Busy, code.Of(err))
	require.Empty(t, l.Calls, "it goes no further")
}

func TestStopInTheMiddleOfAChange(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.Group = metatest.Undecided{Fake: l.Fake, Why: context.Canceled}
	q := &admin.ConfigurationRenameAppRequest{OldAppName: "a", NewAppName_: "b"}
	r := l.askLeader(t.Context(), methodOf("", kind{writes: true}, l.renameTable), q)
	require.Equal(t, code.ClassUnknownOutcome, r.GetErr().Code().Class())
}

// The server closes raft after the service, so Close must leave no request running. It must not sit
// out a creation's timeout either, and must not tell its client that nothing was done.
func TestCloseAnswersARequestThatWaitsForItsTable(t *testing.T) {
	l, r := newLeader(t, 1), admin.NewConfigurationCreateAppResponse()
	l.Stalled = true
	call, committed, answered := l.Dial(), l.Changed(), make(chan error, 1)
	go func() {
		answered <- call(frame.RPCCreateApp, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, false)}, r)
	}()
	<-committed

	l.Close()
	require.Zero(t, l.Running())
	require.NoError(t, <-answered)
	require.Equal(t, code.Timeout, r.Err.Code())
	require.Contains(t, r.GetHintMessage(), "unknown")
}
