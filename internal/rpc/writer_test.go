package rpc

import (
	"crypto/tls"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/internal/listen"
)

// piped runs a test in simulated time, with and without TLS, on a connection that buffers nothing.
func piped(t *testing.T, test func(t *testing.T, r *rig, p *peer)) {
	donor := httptest.NewTLSServer(nil) // has a certificate for tests
	donor.Close()
	for _, transport := range []string{"plain", "TLS"} {
		t.Run(transport, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, calls := &rig{registry: prometheus.NewRegistry()}, NewMux()
				calls.Handle(rpcBig, big)
				calls.Handle(rpcEcho, echo)
				calls.Handle(rpcHold, r.hold)
				r.Server = NewServer(Options{Mux: calls, Registerer: r.registry, TLS: &tls.Config{Certificates: donor.TLS.Certificates}})
				r.port = r.listen()
				time.Sleep(time.Second) // the time 0 of the server's clock stands for "never"
				l := listen.NewHanded()
				go func() { _ = r.port.Serve(l) }()
				near, far := net.Pipe()
				l.Put(far)
				p := &peer{near, t}
				if transport == "TLS" {
					p.Conn = tls.Client(near, &tls.Config{InsecureSkipVerify: true})
				}
				defer func() {
					near.Close()
					r.release()
					require.NoError(t, r.port.Close(t.Context()))
					synctest.Wait()
					require.Zero(t, r.budget.Used())
				}()
				test(t, r, p)
			})
		})
	}
}

// pausing rests before each minMove bytes that it reads.
type pausing struct {
	net.Conn
	pause time.Duration
	left  int
}

func (p *pausing) Read(b []byte) (int, error) {
	if p.left == 0 {
		time.Sleep(p.pause)
		p.left = minMove
	}
	n, err := p.Conn.Read(b[:min(len(b), p.left)])
	p.left -= n
	return n, err
}

// A TLS connection cannot be written to again once a write has run into its deadline.
func TestPeerThatPausesGetsItsWholeReply(t *testing.T) {
	piped(t, func(t *testing.T, _ *rig, p *peer) {
		p.Conn = &pausing{Conn: p.Conn, pause: defaultWriteTimeout - time.Second}
		for range 2 {
			p.send(request(rpcBig, 1, &base.Int64{V: 4 * minMove}))
			_, got := p.reply()
			require.Equal(t, 4*minMove, len(got))
			time.Sleep(time.Hour)
		}
	})
}

func TestDeafPeerIsCutOffAfterTheWriteTimeout(t *testing.T) {
	piped(t, func(t *testing.T, r *rig, p *peer) {
		p.send(request(rpcBig, 1, &base.Int64{V: minMove}))
		time.Sleep(defaultWriteTimeout - time.Second)
		require.Zero(t, r.closed(t, closeSlow))
		time.Sleep(2 * time.Second)
		require.EqualValues(t, 1, r.closed(t, closeSlow))
	})
}

func TestShortMemoryCutsOffOnlyDeafPeersThatHoldSome(t *testing.T) {
	for size, closed := range map[int64]float64{10: 0, minMove: 1} {
		piped(t, func(t *testing.T, r *rig, p *peer) {
			p.send(request(rpcBig, 1, &base.Int64{V: size}))
			time.Sleep(5 * time.Second)
			r.budget.Add(r.opts.MaxInFlightBytes)
			defer r.budget.Add(-r.opts.MaxInFlightBytes)
			time.Sleep(hurry)
			require.Equal(t, closed, r.closed(t, closeSlow))
		})
	}
}

// Replies take different ways by their size, and by who is writing at the moment.
func TestRepliesOfAllSizesArriveWholeAndOnce(t *testing.T) {
	sizes := []int{0, shortOut, mediumOut - 1024, mediumOut, largeOut - 1024, largeOut, gatherOut}
	piped(t, func(t *testing.T, r *rig, p *peer) {
		rnd, want := rand.New(rand.NewPCG(1, 0)), map[int32]string{}
		receive := func() {
			h, got := p.reply()
			value, due := want[h.Seq]
			require.True(t, due && got == value, "reply %d has %d bytes for %d", h.Seq, len(got), len(value))
			delete(want, h.Seq)
		}
		for seq := range int32(100) {
			q, reply := r.kept(p), sizedText{new(base.String)}
			reply.V = strings.Repeat(string('a'+seq%26), sizes[rnd.IntN(len(sizes))])
			q.Seq, want[seq] = seq, reply.V
			q.Reply(reply)
			for len(want) > 0 && rnd.IntN(5) < 2 {
				receive()
			}
		}
		for len(want) > 0 {
			receive()
		}
	})
}

// The peer reads as fast as new replies come, with a backlog of 200 that never shrinks.
func TestNoReplyStarvesBehindNewerOnes(t *testing.T) {
	const backlog, medium = 200, 11 << 10
	for _, sizes := range [][]int{{medium}, {largeOut, 10}, {medium, largeOut, 10}} {
		piped(t, func(t *testing.T, r *rig, p *peer) {
			for seq := range int32(4 * backlog) {
				q := r.kept(p)
				q.Seq = seq
				q.Reply(sizedText{&base.String{V: strings.Repeat("v", sizes[int(seq)%len(sizes)])}})
				if seq >= backlog {
					h, _ := p.reply()
					require.Less(t, seq-h.Seq, int32(backlog*len(sizes)+1), "sizes %v", sizes)
				}
			}
			for range backlog {
				h, _ := p.reply()
				require.GreaterOrEqual(t, h.Seq, int32(4*backlog-backlog*len(sizes)), "sizes %v", sizes)
			}
		})
	}
}
