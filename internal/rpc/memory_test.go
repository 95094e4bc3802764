package rpc

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/test/skip"
)

const (
	rpcPage  = "RPC_TEST_PAGE" // answers Int64 argument many bytes, and knows how many
	testPage = 200_000
)

func page(q *Request) {
	var arg base.Int64
	if q.DecodeOrFail(&arg) {
		q.Reply(sizedText{text(strings.Repeat("x", int(arg.V)))})
	}
}

// crowd are peers that each send the same and then neither read nor write.
func (r *rig) crowd(t *testing.T, peers int, b []byte) {
	for range peers {
		p := r.dial(t)
		go func() { _, _ = p.Write(b) }()
	}
}

// within checks that the budget holds and that a modest peer is served, until ok.
func (r *rig) within(t *testing.T, conns int, what string, ok func() bool) {
	t.Helper()
	other := r.dial(t)
	eventually(t, what, func() bool {
		require.Less(t, r.budget.Used(), r.opts.MaxInFlightBytes+int64(conns*admission.Modest))
		other.send(request(rpcEcho, 1, text("x")))
		h, _ := other.reply()
		require.Equal(t, "ERR_OK", h.Error)
		return ok()
	})
}

// Peers that ask and do not read fill no more than the budget, are cut off, and leave
// room for others all the time.
func TestDeafPeers(t *testing.T) {
	skip.IfShort(t)
	const peers = 20
	for _, name := range []string{rpcPage, rpcBig, rpcEcho} { // sized, not sized, small
		t.Run(name, func(t *testing.T) {
			r := newRig(t, func(o *Options) {
				o.Mux.Handle(rpcPage, page)
				o.MaxInFlightBytes, o.writeTimeout = 8<<20, time.Second
			})
			one := request(name, 1, &base.Int64{V: testPage})
			if name == rpcEcho {
				one = request(name, 1, text(strings.Repeat("x", 1000)))
			}
			r.crowd(t, peers, []byte(strings.Repeat(string(one), 10_000)))
			r.within(t, peers, "all are cut off", func() bool { return r.closed(t, closeSlow) == peers })
		})
	}
}

// Peers that begin large requests and stop hold memory for a moment only.
func TestHalfSentRequests(t *testing.T) {
	skip.IfShort(t)
	simulate(t, func(o *Options) { o.MaxInFlightBytes, o.frameTimeout = 16<<20, time.Second }, testHalfSentRequests)
}

func testHalfSentRequests(t *testing.T, r *rig) {
	const peers = 20
	b := request(rpcEcho, 1, text(strings.Repeat("x", 4<<20)))
	r.crowd(t, peers, b[:1<<20])
	r.within(t, peers, "all are cut off", func() bool {
		return r.closed(t, closeTimeout)+r.closed(t, closeMemory) == peers
	})
	p := r.dial(t)
	p.send(b)
	_, got := p.reply()
	require.Len(t, got, 4<<20)
}

// Buffers of connections are paid for, and given up by those that rest.
func TestRestingBuffers(t *testing.T) {
	simulate(t, func(o *Options) { o.MaxInFlightBytes, o.frameTimeout = 1<<20, time.Second }, testRestingBuffers)
}

func testRestingBuffers(t *testing.T, r *rig) {
	burst := []byte(strings.Repeat(string(request(rpcEcho, 1, text("x"))), 1000))
	var peers []*peer
	for range 30 {
		p := r.dial(t)
		p.send(burst)
		for range 1000 {
			p.reply()
		}
		peers = append(peers, p)
	}
	eventually(t, "some have grown", func() bool { return r.budget.Used() > minReadBuf })
	require.LessOrEqual(t, r.budget.Used(), r.opts.MaxInFlightBytes*3/4)
	eventually(t, "they have shrunk", func() bool { return r.budget.Used() == 0 })
	for _, p := range peers {
		p.send(request(rpcEcho, 2, text("again")))
		_, got := p.reply()
		require.Equal(t, "again", got)
	}
}

// Queued work waits for the peer to read, and all of it is done when the peer has gone.
func TestQueuedRepliesKeepPace(t *testing.T) {
	const rpcQueue, requests, pause = "RPC_TEST_QUEUE", 50, 1 << 20
	r := newRig(t, func(o *Options) {
		o.Mux.Handle(rpcQueue, func(q *Request) {
			q.Queue(func() {
				if q.Overdrawn() {
					q.Fail(code.Busy)
					return
				}
				require.Less(t, heldBy(q), int64(pause+requests*(requestCost+100)))
				page(q)
			})
		})
		o.maxPendingOut = pause
	})
	burst := []byte(strings.Repeat(string(request(rpcQueue, 1, &base.Int64{V: testPage})), requests))
	p := r.dial(t)
	p.send(burst)
	for range requests {
		h, got := p.reply()
		require.Equal(t, "ERR_OK", h.Error)
		require.Len(t, got, testPage)
	}
	require.NoError(t, p.Close())
	gone := r.dial(t)
	gone.send(burst)
	require.NoError(t, gone.Close())
	eventually(t, "all has ended", func() bool {
		return r.metric(t, "arion_rpc_connections") == 0 && r.budget.Used() == 0
	})
}

// heldBy is what the connection of a request holds.
func heldBy(q *Request) int64 {
	q.conn.mu.Lock()
	defer q.conn.mu.Unlock()
	return q.conn.holds
}

func TestWriteWithoutMemoryForItsAnswerIsNotRefused(t *testing.T) {
	large := text(strings.Repeat("x", 1<<20))
	for _, result := range []frame.Message{large, sizedText{large}} {
		r := newRig(t, func(o *Options) {
			o.Mux.Handle("RPC_TEST_READ", func(q *Request) { q.Reply(result) })
			o.Mux.Handle("RPC_TEST_WRITE", func(q *Request) { q.ReplyWritten(result) })
		})
		p := r.dial(t)
		r.budget.Add(r.opts.MaxInFlightBytes)
		for name, want := range map[string]code.Code{"RPC_TEST_READ": code.Busy, "RPC_TEST_WRITE": code.Timeout} {
			p.send(request(name, 1, text("")))
			h, _ := p.reply()
			require.Equal(t, want.String(), h.Error, name)
		}
		r.budget.Add(-r.opts.MaxInFlightBytes)
	}
}
