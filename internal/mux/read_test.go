package mux

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// outcomes is a Sink that keeps what became of each attempt. Read it after synctest.Wait.
type outcomes struct {
	bodies map[uint32][]byte
	lost   []uint32
}

func (o *outcomes) OnReply(attempt uint32, r Reply)        { o.bodies[attempt] = r.Keep() }
func (o *outcomes) OnLost(attempt uint32, _ bool, _ error) { o.lost = append(o.lost, attempt) }

// withPending sends n requests on a pipe. Their attempts and sequence numbers are 1 to n. The test
// plays the server by writing to far.
func withPending(t *testing.T, n uint32, test func(t *testing.T, c *Conn, far net.Conn, got *outcomes)) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		p := testPool(t, func(o *Options) {
			o.MaxPending = int(n)
			o.Dial = func(context.Context, string, string) (net.Conn, error) { return near, nil }
		})
		c, err := p.Node("peer:1").Conn(0)
		require.NoError(t, err)
		got := &outcomes{bodies: map[uint32][]byte{}}
		for i := range n {
			_, err := c.Send(p.ping, got, i+1, p.wheel.Now())
			require.NoError(t, err)
		}
		synctest.Wait()
		test(t, c, far, got)
	})
}

func replyTo(seq int, text string) []byte {
	return frame.AppendReply(nil, &frame.Header{Name: "RPC_X", Seq: int32(seq)}, "ERR_OK", &base.String{V: text})
}

// deliver writes bytes in one piece and waits until the connection has dealt with them.
func deliver(t *testing.T, far net.Conn, parts ...[]byte) {
	t.Helper()
	_, err := far.Write(slices.Concat(parts...))
	require.NoError(t, err)
	synctest.Wait()
}

// Replies come in any order and straddle the end of the read buffer, which is moved, outgrown and
// used again. Each caller gets its own reply, and what it keeps stays intact.
func TestEachReplyReachesItsRequest(t *testing.T) {
	const calls = 3 * maxDelivery
	fits := readBuffer - len(replyTo(0, ""))
	sizes := []int{fits - 1, fits, fits + 1, fits / 2, maxLead * readBuffer}
	text := func(i int) string {
		if i < len(sizes) {
			return strings.Repeat(fmt.Sprint(i), sizes[i])
		}
		return fmt.Sprint(i)
	}
	for _, piece := range []int{1001, readBuffer - 1, math.MaxInt} {
		withPending(t, calls, func(t *testing.T, _ *Conn, far net.Conn, got *outcomes) {
			var stream []byte
			for _, i := range rand.New(rand.NewPCG(uint64(piece), 0)).Perm(calls) {
				stream = append(stream, replyTo(i+1, text(i))...)
			}
			for b := range slices.Chunk(stream, piece) {
				deliver(t, far, b)
			}
			for i := range calls {
				var reply base.String
				require.NoError(t, frame.Decode(got.bodies[uint32(i+1)], &reply))
				require.True(t, reply.V == text(i), "reply %d, in pieces of %d", i, piece)
			}
		})
	}
}

// A write that was answered must not be reported as lost because of what came after the answer.
func TestRepliesBeforeGarbageAreDelivered(t *testing.T) {
	withPending(t, 2, func(t *testing.T, _ *Conn, far net.Conn, got *outcomes) {
		deliver(t, far, replyTo(1, ""), make([]byte, 32), replyTo(2, ""))
		require.Contains(t, got.bodies, uint32(1))
		require.Equal(t, []uint32{2}, got.lost)
	})
}

func TestRepliesThatNobodyWaitsForAreDropped(t *testing.T) {
	withPending(t, 3, func(t *testing.T, c *Conn, far net.Conn, got *outcomes) {
		deliver(t, far, replyTo(1, ""))
		clear(got.bodies)
		require.True(t, c.Forget(2))
		for name, seq := range map[string]int{"answered": 1, "forgotten": 2, "same slot as 3": 3 + minRing, "negative": 3 - minRing} {
			deliver(t, far, replyTo(seq, ""))
			require.Empty(t, got.bodies, name)
		}
		deliver(t, far, replyTo(3, ""))
		require.Len(t, got.bodies, 1)
	})
}

// The answer to a ping has to queue behind a large reply, so any bytes count as a sign of life.
func TestReplyThatTricklesInKeepsTheConnection(t *testing.T) {
	withPending(t, 2, func(t *testing.T, c *Conn, far net.Conn, got *outcomes) {
		timeout := c.node.pool.opts.PingTimeout
		for b := range slices.Chunk(replyTo(1, ""), 8) {
			time.Sleep(timeout - checkEvery/2)
			deliver(t, far, b)
		}
		require.Len(t, got.bodies, 1)

		time.Sleep(timeout + 2*checkEvery)
		synctest.Wait()
		require.Equal(t, []uint32{2}, got.lost)
	})
}
