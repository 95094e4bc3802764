package route

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/mux/wheel"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// answers gives what a server says to its nth question, counted from 1: the error of the frame and the result. Without both
// it says nothing; hangUp ends the connection.
type answers func(n int) (frameError code.Code, result frame.Message)

var hangUp = code.SessionReset

// meta is a server that says what it is told to.
type meta struct {
	addr  string
	mu    sync.Mutex
	asked int
}

func startMeta(t *testing.T, say answers) *meta {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	m := &meta{addr: ln.Addr().String()}
	var work sync.WaitGroup
	work.Go(func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			work.Go(func() { m.serve(nc, say) })
		}
	})
	t.Cleanup(func() { _ = ln.Close(); work.Wait() })
	return m
}

func (m *meta) serve(nc net.Conn, say answers) {
	defer nc.Close()
	buf, have := make([]byte, 1<<16), 0
	for {
		n, err := nc.Read(buf[have:])
		if err != nil {
			return
		}
		have += n
		for {
			size, _, err := frame.RequestSize(buf[:have])
			if err != nil || size == 0 || size > have {
				break
			}
			h, _, _ := frame.ParseRequest(buf[:size])
			have = copy(buf, buf[size:have])
			if h.Name == frame.RPCArionPing { // of the connection, no question
				_, _ = nc.Write(frame.AppendReply(nil, &h, code.OK.String(), nil))
				continue
			}
			m.mu.Lock()
			m.asked++
			c, result := say(m.asked)
			m.mu.Unlock()
			if c == hangUp {
				return
			}
			if result != nil || c != code.OK {
				_, _ = nc.Write(frame.AppendReply(nil, &h, c.String(), result))
			}
		}
	}
}

func (m *meta) questions() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.asked
}

func newPool(t *testing.T) *mux.Pool {
	w := wheel.New()
	p := mux.NewPool(mux.Options{Lanes: 1, DialTimeout: time.Second, PingAfter: time.Hour, PingTimeout: time.Hour, IdlePing: time.Hour,
		IdleTimeout: time.Hour, BreakerFailures: 3, BreakerPause: time.Millisecond, BreakerPauseMax: time.Millisecond}, w)
	t.Cleanup(func() { p.Close(); w.Close() })
	return p
}

// routing is of a table with so many partitions, all led by a server.
func routing(c code.Code, partitions int32, leader string) *admin.QueryCfgResponse {
	a, _ := base.ParseRPCAddress(leader)
	r := &admin.QueryCfgResponse{Err: base.ErrorCodeOf(c), AppID: 3, PartitionCount: partitions, Partitions: []*admin.PartitionConfiguration{}}
	for i := range partitions {
		r.Partitions = append(r.Partitions, &admin.PartitionConfiguration{Pid: &base.Gpid{AppID: 3, PartitionIndex: i}, Primary: &a,
			Secondaries: []*base.RPCAddress{}, LastDrops: []*base.RPCAddress{}})
	}
	return r
}

func always(c code.Code, result frame.Message) answers {
	return func(int) (code.Code, frame.Message) { return c, result }
}

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// Whichever server is asked first, the answer is found: from the next one, from one that was referred to, or in the next round.
// What is final is not asked twice.
func TestQuery(t *testing.T) {
	good := always(code.OK, routing(code.OK, 4, "10.0.0.1:1"))
	for _, tc := range []struct {
		name   string
		first  answers
		second answers
		want   code.Code
		asked  [2]int
	}{
		{"answered", good, good, code.OK, [2]int{1, 0}},
		{"the first does not lead", always(code.OK, routing(code.ForwardToOthers, 0, "")), good, code.OK, [2]int{1, 1}},
		{"the first is no meta server", always(code.HandlerNotFound, nil), good, code.OK, [2]int{1, 1}},
		{"the first hangs up", always(hangUp, nil), good, code.OK, [2]int{1, 1}},
		{"the first says nothing", always(code.OK, nil), good, code.OK, [2]int{1, 1}},
		{"the first speaks another language", always(code.OK, &base.String{V: "hello"}), good, code.OK, [2]int{1, 1}},
		{"neither is a meta server", always(code.HandlerNotFound, nil), always(code.HandlerNotFound, nil), code.HandlerNotFound, [2]int{1, 1}},
		{"there is no such table", always(code.OK, routing(code.ObjectNotFound, 0, "")), good, code.ObjectNotFound, [2]int{1, 0}},
		{"both are busy at first", func(n int) (code.Code, frame.Message) {
			if n == 1 {
				return code.Busy, nil
			}
			return good(n)
		}, always(code.Busy, nil), code.OK, [2]int{2, 1}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			a, b := startMeta(t, tc.first), startMeta(t, tc.second)
			metas := NewMetas(newPool(t), []string{a.addr, b.addr})
			r, err := metas.Query(bounded(t), "x")
			require.Equal(t, tc.want, code.Of(err), err)
			require.Equal(t, tc.want == code.OK, r != nil)
			require.Equal(t, tc.asked[0], a.questions())
			require.GreaterOrEqual(t, b.questions(), tc.asked[1], "more if this machine is so slow that the first seemed to hang")
		})
	}
}

// The leader that a server refers to is asked next, and first from then on, though nobody had named it.
func TestReferral(t *testing.T) {
	leader := startMeta(t, always(code.OK, routing(code.OK, 1, "10.0.0.1:1")))
	follower, other := startMeta(t, always(code.OK, routing(code.ForwardToOthers, 1, leader.addr))), startMeta(t, always(code.Busy, nil))
	metas := NewMetas(newPool(t), []string{follower.addr, other.addr})
	for range 3 {
		_, err := metas.Query(bounded(t), "x")
		require.NoError(t, err)
	}
	require.Equal(t, 3, leader.questions())
	require.Equal(t, []string{leader.addr, follower.addr, other.addr}, metas.order())
}

// A call that must not run twice goes on to another server only when the first has surely done nothing.
func TestCall(t *testing.T) {
	said := func(c code.Code) answers {
		return always(code.OK, &admin.ConfigurationDropAppResponse{Err: base.ErrorCodeOf(c)})
	}
	for _, tc := range []struct {
		name       string
		first      answers
		repeatable bool
		want       code.Code
		second     int // questions to the other server, which takes everything
	}{
		{"taken", said(code.OK), false, code.OK, 0},
		{"refused for good", said(code.AppNotExist), false, code.AppNotExist, 0},
		{"does not lead", said(code.ForwardToOthers), false, code.OK, 1},
		{"does not lead, repeatable", said(code.ForwardToOthers), true, code.OK, 1},
		{"lost on its way", always(hangUp, nil), false, code.NetworkFailure, 0},
		{"lost on its way, repeatable", always(hangUp, nil), true, code.OK, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			a, b := startMeta(t, tc.first), startMeta(t, said(code.OK))
			result := admin.NewConfigurationDropAppResponse()
			err := NewMetas(newPool(t), []string{a.addr, b.addr}).Call(bounded(t), frame.RPCDropApp, admin.NewConfigurationDropAppRequest(), result, tc.repeatable,
				func() error {
					if c := result.Err.Code(); c != code.OK {
						return &code.Error{Code: c}
					}
					return nil
				})
			require.Equal(t, tc.want, code.Of(err), err)
			require.Equal(t, []int{1, tc.second}, []int{a.questions(), b.questions()})
		})
	}
}

// waiter keeps what it is told.
type waiter chan error

func (w waiter) OnRoute(err error) { w <- err }

func newTable(t *testing.T, say answers) (*Table, *meta) {
	m := startMeta(t, say)
	pool := newPool(t)
	var work sync.WaitGroup
	t.Cleanup(work.Wait)
	return NewTable("x", Options{Metas: NewMetas(pool, []string{m.addr}), Pool: pool, Timeout: 20 * time.Second, Context: t.Context(), WaitGroup: &work}), m
}

// However many find the routing stale, one question is asked, and all are told; who comes late with the old one needs none.
func TestRefresh(t *testing.T) {
	hold := make(chan struct{})
	table, m := newTable(t, func(n int) (code.Code, frame.Message) {
		<-hold
		if n == 3 {
			return code.OK, routing(code.ObjectNotFound, 0, "")
		}
		return code.OK, routing(code.OK, 4*int32(n), "10.0.0.1:1")
	})
	require.Nil(t, table.Current())
	told := make(waiter, 100)
	for range cap(told) {
		require.True(t, table.Refresh(nil, told))
	}
	close(hold)
	for range cap(told) {
		require.NoError(t, <-told)
	}
	require.Equal(t, 1, m.questions())
	first := table.Current()
	require.EqualValues(t, 4, first.Count)
	require.Equal(t, "10.0.0.1:1", first.Partitions[3].Leader.Addr())
	require.False(t, table.Refresh(nil, told), "there is newer routing than none")

	require.True(t, table.Refresh(first, told))
	require.NoError(t, <-told)
	second := table.Current()
	require.EqualValues(t, 8, second.Count)
	require.False(t, table.Refresh(first, told))
	require.Equal(t, 2, m.questions())

	require.True(t, table.Refresh(second, told))
	require.Equal(t, code.ObjectNotFound, code.Of(<-told))
	require.Nil(t, table.Current(), "it was dropped")
}

// A reply that no server should send is refused; it must not make the client allocate, or send requests nowhere.
func TestMalformedRouting(t *testing.T) {
	at := func(index int32) *admin.QueryCfgResponse {
		r := routing(code.OK, 1, "10.0.0.1:1")
		r.Partitions[0].Pid.PartitionIndex = index
		return r
	}
	counts := func(n int32) *admin.QueryCfgResponse {
		r := routing(code.OK, 1, "10.0.0.1:1")
		r.PartitionCount = n
		return r
	}
	places := func(entries ...int32) *admin.QueryCfgResponse {
		r := routing(code.OK, 1, "10.0.0.1:1")
		r.EntryOf = entries
		return r
	}
	for i, r := range []*admin.QueryCfgResponse{at(-1), at(1), counts(0), counts(-1), counts(maxPartitions + 1), routing(code.OK, 0, ""), places(-1), places(1), places(0, 0)} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			table, _ := newTable(t, always(code.OK, r))
			told := make(waiter, 1)
			table.Refresh(nil, told)
			require.ErrorContains(t, <-told, "malformed reply")
			require.Nil(t, table.Current())
		})
	}
}

func TestReferralsInACircleAskEachServerOnce(t *testing.T) {
	var first atomic.Value
	b := startMeta(t, func(int) (code.Code, frame.Message) {
		return code.OK, routing(code.ForwardToOthers, 1, first.Load().(string))
	})
	a := startMeta(t, always(code.OK, routing(code.ForwardToOthers, 1, b.addr)))
	first.Store(a.addr)
	leader := startMeta(t, always(code.OK, routing(code.OK, 1, "10.0.0.1:1")))
	_, err := NewMetas(newPool(t), []string{a.addr, leader.addr}).Query(bounded(t), "x")
	require.NoError(t, err)
	require.LessOrEqual(t, max(a.questions(), b.questions()), 1)
}

// cutShort is a result that ends in the middle of a field.
var cutShort = &base.Int64{V: 0x0b00637fffffff00}

func TestUndecodableAnswerMayHaveTakenEffect(t *testing.T) {
	a, b := startMeta(t, always(code.OK, cutShort)), startMeta(t, always(code.Busy, nil))
	err := NewMetas(newPool(t), []string{a.addr, b.addr}).Call(bounded(t), frame.RPCDropApp,
		admin.NewConfigurationDropAppRequest(), admin.NewConfigurationDropAppResponse(), false, nil)
	require.ErrorIs(t, err, ErrUnanswered)
	require.Zero(t, b.questions())
}

func TestWhichFailuresKeepTheOldRouting(t *testing.T) {
	for failure, kept := range map[code.Code]bool{code.OK: true /* without partitions */, code.InvalidParameters: true, code.ACLDeny: false} {
		table, _ := newTable(t, func(n int) (code.Code, frame.Message) {
			if n == 1 {
				return code.OK, routing(code.OK, 2, "10.0.0.1:1")
			}
			return code.OK, routing(failure, 0, "")
		})
		told := make(waiter, 1)
		table.Refresh(nil, told)
		require.NoError(t, <-told)
		table.Refresh(table.Current(), told)
		require.Error(t, <-told)
		require.Equal(t, kept, table.Current() != nil, failure)
	}
}
