package redis

import (
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/test/gatetest"
)

// sentAhead is a connection on which all commands have arrived already.
type sentAhead struct {
	net.Conn
	commands io.Reader
	onWrite  func() error
}

func (c *sentAhead) Read(b []byte) (int, error)  { return c.commands.Read(b) }
func (c *sentAhead) Write(b []byte) (int, error) { return len(b), c.onWrite() }

// runAhead serves a pipeline that has arrived as a whole, and discards the replies.
func runAhead(s *server, pipeline string) {
	near, far := net.Pipe()
	defer far.Close()
	newSession(s.front, &sentAhead{Conn: near, commands: strings.NewReader(pipeline), onWrite: func() error { return nil }}, nil).Run()
}

// runSlowly serves a pipeline by a clock on which every command is slow, and returns the number of reads that have run.
func runSlowly(s *server, pipeline string, onWrite func(*session) error) (reads uint64) {
	var ticks atomic.Int64
	begin := time.Now()
	f := New(Options{Gate: s.Gate, Router: s.Router, MaxBytes: 1 << 20, Log: obs.Discard(), Now: func() time.Time {
		return begin.Add(time.Duration(ticks.Add(1)) * flushAfter)
	}})
	near, far := net.Pipe()
	defer far.Close()
	c := &sentAhead{Conn: near, commands: strings.NewReader(pipeline)}
	one := newSession(f, c, nil)
	c.onWrite = func() error { return onWrite(one) }
	one.Run()
	s.Host.Each(func(_, _ int32, r *host.Replica) { reads += r.Load.ReadCount() })
	return reads
}

func TestFirstCommandsFitAroundEachSizeOfTheBuffer(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	for _, size := range []int{firstBuffer, idleBuffer, pipelineBuffer} {
		framing := len(encode("ECHO", strings.Repeat("x", size))) - size
		for length := size - framing - 1; length <= size-framing+1; length++ {
			c, text := s.dial(), strings.Repeat("x", length)
			c.script("ECHO " + text + " -> $" + text + "\nECHO next -> $next")
		}
	}
}

func TestOnlyWritesOutliveTheirConnection(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	gets := strings.Repeat(encode("GET", "k"), idleBuffer/8) // several buffers
	reads := runSlowly(s, gets+encode("SET", "k", "1")+gets+encode("INCR", "k"), func(*session) error { return syscall.EPIPE })
	require.Less(t, reads, uint64(5))
	s.dial().script(`GET k -> $2`)
}

func TestSlowPipelineDoesNotHoldUpAShutdown(t *testing.T) {
	t.Parallel()
	reads := runSlowly(start(t, gatetest.Options{}), strings.Repeat(encode("GET", "k"), 100), func(s *session) error {
		s.Stop()
		return nil
	})
	require.Less(t, reads, uint64(5))
	require.Positive(t, reads)
}
