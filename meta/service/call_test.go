package service

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/raft"
)

// A request is carried out by the leader, once: it is passed on to it, never further, and repeated only if that cannot do harm.
func TestForwarding(t *testing.T) {
	lost, busy := rpc.ErrConnectionLost, code.Errorf(code.Busy, "")
	type reply struct {
		code code.Code
		err  error
	}
	for _, tc := range []struct {
		name       string
		leads      bool
		leader     uint64
		passedOn   bool // another meta server has passed the request on
		writes     bool
		replies    []reply // of the leader, one after the other; the last one again and again
		want       code.Code
		times      int  // that the leader was asked, 0 = not
		timeIsOver bool // which takes as long as it may
	}{
		{name: "it leads itself", leads: true, want: code.OK},
		{name: "the leader answers", leader: 2, replies: []reply{{code: code.AppExist}}, want: code.AppExist, times: 1},
		{name: "passed on to one that does not lead", leader: 2, passedOn: true, want: code.ForwardToOthers},
		{name: "a question is asked again", leader: 2, replies: []reply{{err: lost}, {code: code.OK}}, want: code.OK, times: 2},
		{name: "a change is not", leader: 2, writes: true, replies: []reply{{err: lost}, {code: code.OK}}, want: code.Timeout, times: 1},
		{name: "unless it was refused", leader: 2, writes: true, replies: []reply{{err: busy}, {code: code.ForwardToOthers}, {code: code.OK}}, want: code.OK, times: 3},
		{name: "or never sent", leader: 2, writes: true, replies: []reply{{err: rpc.ErrUnreachable}, {code: code.OK}}, want: code.OK, times: 2},
		{name: "nobody leads", want: code.ServiceNotActive, timeIsOver: true},
		{name: "the leader cannot be reached", leader: 2, replies: []reply{{err: rpc.ErrUnreachable}}, want: code.ForwardToOthers, times: 1, timeIsOver: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l := newLeader(t, 0)
			l.leads, l.elsewhere = tc.leads, tc.leader
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			if tc.timeIsOver {
				cancel()
			}
			l.answer = func(addr, name string, _, result frame.Message) error {
				require.Equal(t, "10.0.1.2:9000", addr)
				require.Equal(t, "RPC_X"+forwarded, name)
				r := tc.replies[min(len(l.calls), len(tc.replies))-1]
				result.(*admin.ConfigurationDropAppResponse).Err = base.ErrorCodeOf(r.code)
				l.changed.Fire() // or it waits a moment before it asks again
				return r.err
			}
			c := method[admin.ConfigurationDropAppRequest, admin.ConfigurationDropAppResponse]{name: "RPC_X", writes: tc.writes, fail: dropReply,
				serve: func(context.Context, *admin.ConfigurationDropAppRequest) (*admin.ConfigurationDropAppResponse, error) {
					return dropReply(code.OK, ""), nil
				}}
			r := run(ctx, l.Service, c, &admin.ConfigurationDropAppRequest{}, !tc.passedOn)
			require.Equal(t, tc.want, r.Err.Code())
			require.Len(t, l.calls, tc.times)
		})
	}
}

// What goes wrong on the leader is told as what it means to the one who asked.
func TestFailure(t *testing.T) {
	for _, tc := range []struct {
		err  error
		want code.Code
	}{
		{code.Errorf(code.AppExist, "there"), code.AppExist},
		{context.DeadlineExceeded, code.Timeout},
		{context.Canceled, code.ServiceNotActive},
		{errors.New("raft says no"), code.Timeout}, // it may have been committed
	} {
		l := newLeader(t, 0)
		c := method[admin.ConfigurationDropAppRequest, admin.ConfigurationDropAppResponse]{fail: dropReply,
			serve: func(context.Context, *admin.ConfigurationDropAppRequest) (*admin.ConfigurationDropAppResponse, error) {
				return nil, tc.err
			}}
		require.Equal(t, tc.want, run(context.Background(), l.Service, c, &admin.ConfigurationDropAppRequest{}, true).Err.Code(), tc.err)
	}
}

// A leader that finds out in the middle that it is none any more looks for the new one.
func TestDeposedWhileServing(t *testing.T) {
	l := newLeader(t, 0)
	c := method[admin.ConfigurationDropAppRequest, admin.ConfigurationDropAppResponse]{writes: true, fail: dropReply,
		serve: func(context.Context, *admin.ConfigurationDropAppRequest) (*admin.ConfigurationDropAppResponse, error) {
			l.leads, l.elsewhere = false, 3
			l.changed.Fire()
			return nil, raft.ErrNotLeader
		}}
	l.answer = func(_, _ string, _, result frame.Message) error {
		result.(*admin.ConfigurationDropAppResponse).Err = base.ErrorCodeOf(code.OK)
		return nil
	}
	require.Equal(t, code.OK, run(context.Background(), l.Service, c, &admin.ConfigurationDropAppRequest{}, true).Err.Code())
	require.Equal(t, []string{"10.0.1.3:9000 " + forwarded}, l.calls)
}

// After Close nothing begins, and no more than so many run at a time.
func TestPlaces(t *testing.T) {
	l := newLeader(t, 0)
	for range maxRunning {
		require.True(t, l.begin())
	}
	require.False(t, l.begin())
	l.end()
	require.True(t, l.begin())
	for range maxRunning {
		l.end()
	}
	l.Close()
	require.False(t, l.begin())
}

// Routes name the leader, the others at work, and nobody else.
func TestQueryConfig(t *testing.T) {
	l, ctx := newLeader(t, 4), context.Background()
	table := l.create("a", 3, 1, 2)
	l.now = l.now.Add(10 * time.Second)
	l.report(2) // is dead
	ask := func(name string, partitions ...int32) *admin.QueryCfgResponse {
		r, err := l.queryConfig(ctx, &admin.QueryCfgRequest{AppName: name, PartitionIndices: partitions})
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
	l.must(&catalog.DropTable{Name: "a", NowUnixSec: 1, ReserveSec: 9})
	require.NotEqual(t, code.OK, ask("a").Err.Code())

	l.leads, l.elsewhere = false, 2
	referral := l.noConfig(code.ForwardToOthers, "")
	require.Equal(t, "10.0.1.2:9000", referral.Partitions[0].Primary.String())
}

// While the leader takes long, any meta server tells what it knows; that a table is missing only the leader can say.
func TestHearsay(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	l.leads = false
	ask := func(name string) frame.Message { return l.hearsay(&admin.QueryCfgRequest{AppName: name})() }
	require.Equal(t, at(1), ask("a").(*admin.QueryCfgResponse).Partitions[0].Primary)
	require.Nil(t, ask("b"))
	require.Nil(t, l.hearsay(&admin.ConfigurationListAppsRequest{}))
}

// expelled is a meta server that was taken out of the group.
type expelled struct{ *leader }

func (expelled) Removed() bool { return true }

// A removed server never hears of a change again. Clients that still have its address must be sent
// on at once, and not be given its ever older routes.
func TestRemovedServerSendsClientsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newLeader(t, 1), time.Now()
		q := &admin.QueryCfgRequest{AppName: l.create("a", 1).Name}
		l.leads, l.o.Group = false, expelled{l}

		c := method[admin.QueryCfgRequest, admin.QueryCfgResponse]{serve: l.queryConfig, fail: l.noConfig}
		require.Equal(t, code.ServiceNotActive, answer(l.ctx, l.Service, c, q, true).Err.Code())
		require.Zero(t, time.Since(began))
		require.Nil(t, l.hearsay(q)())
	})
}

// Local knowledge is only a fallback. Here the leader knows that the table has been dropped.
func TestAnswerOfTheLeaderGoesBeforeLocalRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 1)
		l.create("a", 1)
		l.leads, l.elsewhere = false, 2
		l.answer = func(_, _ string, _, result frame.Message) error {
			time.Sleep(routeTimeout - time.Millisecond)
			result.(*admin.QueryCfgResponse).Err = base.ErrorCodeOf(code.ObjectNotFound)
			return nil
		}

		c := method[admin.QueryCfgRequest, admin.QueryCfgResponse]{fail: l.noConfig}
		require.Equal(t, code.ObjectNotFound, answer(l.ctx, l.Service, c, &admin.QueryCfgRequest{AppName: "a"}, true).Err.Code())
	})
}

// Thousands of requests may be waiting for a dead leader. None of them may spin.
func TestAttemptsToReachTheLeaderAreSpaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 0)
		l.leads, l.elsewhere = false, 2
		ctx, cancel := context.WithTimeout(l.ctx, 10*forwardPause-time.Millisecond)
		defer cancel()

		c := method[admin.ConfigurationListAppsRequest, admin.ConfigurationListAppsResponse]{fail: listReply}
		r := run(ctx, l.Service, c, &admin.ConfigurationListAppsRequest{}, true)
		require.Len(t, l.calls, 10)
		require.Contains(t, r.GetHintMessage(), l.o.Address(2))
	})
}
