package rpc

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLargeRequestMayTakeLongWhileItMoves(t *testing.T) {
	piped(t, func(t *testing.T, _ *rig, p *peer) {
		value := strings.Repeat("x", 8*minMove)
		for piece := range slices.Chunk(request(rpcEcho, 1, text(value)), 2*minMove) {
			time.Sleep(defaultFrameTimeout - time.Second)
			p.send(piece)
		}
		_, got := p.reply()
		require.True(t, got == value)
	})
}

func TestSingleBytesDoNotKeepAFrameAlive(t *testing.T) {
	piped(t, func(t *testing.T, r *rig, p *peer) {
		b := request(rpcEcho, 1, text("never finished"))
		p.send(b[:10])
		go func() { _, _ = io.Copy(io.Discard, p) }()
		for i := range 4 {
			time.Sleep(defaultFrameTimeout / 5)
			p.send(b[10+i : 11+i])
		}
		time.Sleep(defaultFrameTimeout/5 + time.Second)
		require.EqualValues(t, 1, r.closed(t, closeTimeout))
	})
}

// The read deadline of one frame stays set, and expires in the middle of a later one.
func TestEachFrameHasItsOwnTime(t *testing.T) {
	piped(t, func(t *testing.T, _ *rig, p *peer) {
		b := request(rpcEcho, 1, text("v"))
		p.send(b[:10])
		for range 4 {
			time.Sleep(defaultFrameTimeout - time.Second)
			p.send(slices.Concat(b[10:], b[:10]))
			_, got := p.reply()
			require.Equal(t, "v", got)
		}
	})
}

// A frame that waits for memory has not been accepted, so a shutdown owes it nothing.
func TestCloseEndsTheWaitForMemory(t *testing.T) {
	piped(t, func(t *testing.T, r *rig, p *peer) {
		r.budget.Add(r.opts.MaxInFlightBytes)
		defer r.budget.Add(-r.opts.MaxInFlightBytes)
		go func() { _, _ = p.Write(request(rpcEcho, 1, text(strings.Repeat("x", 2*maxReadBuf)))) }()
		time.Sleep(time.Second)

		start := time.Now()
		require.NoError(t, r.port.Close(t.Context()))
		require.Zero(t, time.Since(start))
		require.EqualValues(t, 1, r.closed(t, closeShutdown))
	})
}

// A large frame is paid for as it arrives. It must not be charged again, and refused, when it is
// complete.
func TestLargeFrameThatArrivesAsMemoryRunsOut(t *testing.T) {
	piped(t, func(t *testing.T, r *rig, p *peer) {
		b := request(rpcHold, 1, text(strings.Repeat("x", 2*maxReadBuf)))
		p.send(b[:len(b)-1])
		synctest.Wait()
		r.budget.Add(r.opts.MaxInFlightBytes)
		defer r.budget.Add(-r.opts.MaxInFlightBytes)
		p.send(b[len(b)-1:])
		synctest.Wait()
		require.Equal(t, 1, r.heldCount())
	})
}
