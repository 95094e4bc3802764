package mux

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// member is a server that names its cluster, and counts the other requests.
type member struct {
	busyTimes                  int64 // so many questions get ERR_BUSY
	refusal                    code.Code
	cluster, questions, others atomic.Int64
}

func (m *member) serve(nc net.Conn) {
	for {
		var request []byte
		for size := 0; size == 0 || len(request) < size; size, _, _ = frame.RequestSize(request) {
			request = append(request, 0)
			if _, err := io.ReadFull(nc, request[len(request)-1:]); err != nil {
				return
			}
		}
		h, _, _ := frame.ParseRequest(request)
		if h.Name == frame.RPCArionMetas {
			m.questions.Add(1)
		} else {
			m.others.Add(1)
		}
		refusal := m.refusal
		if m.questions.Load() <= m.busyTimes {
			refusal = code.Busy
		}
		answer := &arion.MetasResponse{Err: base.ErrorCodeOf(code.OK), ClusterID: m.cluster.Load()}
		_, _ = nc.Write(frame.AppendReply(nil, &h, refusal.String(), answer))
	}
}

func admitFirstCluster(o *Options) {
	o.PingAfter = time.Hour
	o.Admit = func(_ string, server *arion.MetasResponse, _ bool) error {
		if server.ClusterID > 1 {
			return ErrOtherCluster
		}
		return nil
	}
}

func TestEachConnectionAsksForTheClusterOnce(t *testing.T) {
	for _, refusal := range []code.Code{code.OK, code.HandlerNotFound, code.ACLDeny} {
		m := &member{refusal: refusal}
		m.cluster.Store(1)
		addr, p := server(t, m.serve), testPool(t, admitFirstCluster)
		for range 10 {
			c, err := p.Connect(t.Context(), addr)
			require.NoError(t, err)
			require.NoError(t, c.check(p.Now()))
		}
		require.EqualValues(t, 1, m.questions.Load(), refusal)
	}
}

func TestAnotherClusterGetsNoRequest(t *testing.T) {
	m := &member{busyTimes: 2}
	m.cluster.Store(2)
	addr, p := server(t, m.serve), testPool(t, admitFirstCluster)
	large := frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionPing}, base.BlobOf(make([]byte, BulkFrame)))
	for _, request := range [][]byte{p.ping, large, p.ping, large} { // the last one goes to the breaker's probe
		_, err := p.Call(t.Context(), addr, request)
		require.ErrorIs(t, err, ErrOtherCluster)
		require.ErrorIs(t, err, ErrNotSent)
	}
	require.Zero(t, m.others.Load())
}

func TestServerThatJoinsAnotherClusterIsDropped(t *testing.T) {
	m := new(member)
	addr := server(t, m.serve)
	c, err := testPool(t, admitFirstCluster).Connect(t.Context(), addr)
	require.NoError(t, err)
	m.cluster.Store(2)
	require.Eventually(t, c.dead.Load, time.Minute, time.Millisecond)
}

func TestSilenceAboutTheClusterEndsTheConnection(t *testing.T) {
	addr := server(t, func(nc net.Conn) { _, _ = io.Copy(io.Discard, nc) })
	p := testPool(t, func(o *Options) {
		admitFirstCluster(o)
		o.PingAfter, o.PingTimeout = time.Millisecond, time.Millisecond
	})
	_, err := p.Connect(t.Context(), addr)
	require.ErrorIs(t, err, ErrSilent)
	require.ErrorIs(t, err, ErrNotSent)
}

func TestVerifyReportsAServerWithoutACluster(t *testing.T) {
	for refusal, want := range map[code.Code]error{code.OK: ErrUnjoined, code.HandlerNotFound: nil, code.ACLDeny: nil} {
		addr, p := server(t, (&member{refusal: refusal}).serve), testPool(t, admitFirstCluster)
		nc, target, err := p.Dial(t.Context(), addr)
		require.NoError(t, err)
		for range 2 { // the second check uses the connection of the first
			require.Equal(t, want, p.Verify(t.Context(), target), refusal)
		}
		require.NoError(t, nc.Close())
	}
}
