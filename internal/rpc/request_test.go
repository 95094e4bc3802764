package rpc

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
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
