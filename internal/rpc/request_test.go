package rpc

import (
	"context"
	"net"
	"testing"
	"testing/synctest"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestDueAgainAfterItsInterval(t *testing.T) {
	c := new(conn)
	var due, first []int64
	for now := range int64(25) {
		r := &Request{conn: c, start: now}
		if r.Due(1, 10) {
			due = append(due, now)
		}
		if r.FirstOf(1) {
			first = append(first, now)
		}
	}
	require.Equal(t, []int64{0, 10, 20}, due)
	require.Equal(t, []int64{0}, first, "a reminder does not stand for what is said once")
}

// kept sends a request and returns it as its handler got it.
func (r *rig) kept(p *peer) *Request {
	p.send(request(rpcHold, 1, text("")))
	synctest.Wait()
	q := r.held[0]
	r.held = nil
	return q
}

func TestReservationEndsWithItsRequest(t *testing.T) {
	piped(t, func(t *testing.T, r *rig, p *peer) {
		q := r.kept(p)
		before := r.budget.Used()
		require.True(t, q.Afford(1<<20))
		require.False(t, q.Afford(int(r.opts.MaxInFlightBytes)))
		require.False(t, q.Overdrawn(), "the peer has nothing to read that would make room")
		require.Equal(t, before+1<<20, r.budget.Used())
		q.Ignore()
		require.Zero(t, r.budget.Used())
	})
}

type unencodable struct{ base.String }

func (*unencodable) Write(context.Context, thrift.TProtocol) error { panic("nil field") }

func TestPanicWhileEncodingLeavesNoHalfReply(t *testing.T) {
	piped(t, func(t *testing.T, r *rig, p *peer) {
		r.kept(p).Reply(new(unencodable))
		h, _ := p.reply()
		require.Equal(t, "ERR_UNKNOWN", h.Error)
		require.Equal(t, "ERR_OK", p.outcome(rpcEcho, text("")))
	})
}

// Old clients cannot parse every code in a frame. The substitute must make them retry exactly when
// the original would have.
func TestSubstituteCodeKeepsTheRetryBehaviour(t *testing.T) {
	old, native := new(Request), &Request{Header: frame.Header{Proto: frame.ProtoRDSN}}
	for c := range code.Code(maxCodes) {
		got := old.readable(c)
		require.True(t, got.FrameSafe(), c)
		for _, class := range []code.Class{code.ClassRetryHere, code.ClassRetryElsewhere} {
			require.Equal(t, c.Class() == class, got.Class() == class, "%v becomes %v", c, got)
		}
		require.Equal(t, c, native.readable(c))
	}
}

// A client that came through the port for anonymous callers must be sent to that of other servers.
func TestPortOffsetAppliesOnlyOnTheAnonymousPort(t *testing.T) {
	nc := newRig(t, nil).dial(t).Conn
	local := nc.LocalAddr().(*net.TCPAddr).Port
	for anonymous, want := range map[int]int{0: 0, local + 1: 0, local: 7} {
		r := &Request{conn: &conn{nc: nc, srv: NewServer(Options{AnonymousPort: anonymous, AnonymousOffset: 7})}}
		require.Equal(t, want, r.PortOffset())
	}
}
