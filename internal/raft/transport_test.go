package raft

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/listen"
)

// port is a transport without dragonboat or sockets. It hosts replica 2 of shard 9, and records what
// would be delivered to it.
type port struct {
	*transport
	t         *testing.T
	metricsOf *prometheus.Registry
	messages  []raftpb.Message
}

func withPort(t *testing.T, run func(*testing.T, *port)) {
	synctest.Test(t, func(t *testing.T) {
		p := &port{t: t, metricsOf: prometheus.NewRegistry()}
		m := newMetrics(p.metricsOf)
		p.transport = &transport{
			deployment: 7, plain: true, guard: newGuard(hold, time.Now), validator: newValidator(), metrics: m, log: silent(),
			refusals: newRefusals(m.refused, silent()), portLimits: newPortLimits(nil), sleepers: newSleepers(1, 5), pacer: new(pacer),
			handle:   func(b raftpb.MessageBatch) { p.messages = append(p.messages, b.Requests...) },
			listener: listen.NewHanded(), conns: map[net.Conn]struct{}{}, stop: func() {},
		}
		p.validator.enter(9, 2, 4, onlyGood)
		p.wg.Go(func() { p.accept(p.listener) })
		defer func() {
			require.NoError(t, p.Close())
			require.Zero(t, p.portLimits.budget.Used())
			require.Zero(t, p.open())
		}()
		run(t, p)
	})
}

// connect opens a connection on which the given bytes have been sent, as far as they were read.
func (p *port) connect(first ...[]byte) net.Conn {
	near, far := net.Pipe()
	p.listener.(*listen.Handed).Put(far)
	_, _ = near.Write(slices.Concat(first...))
	synctest.Wait()
	return near
}

func (p *port) open() int {
	synctest.Wait()
	return p.portLimits.conns.Open()
}

func (p *port) counted(name string) int {
	families, err := p.metricsOf.Gather()
	require.NoError(p.t, err)
	for _, f := range families {
		if f.GetName() == "arion_raft_"+name+"_total" {
			return int(f.Metric[0].Counter.GetValue())
		}
	}
	return -1
}

func helloOf(kind byte) []byte { return appendHello(nil, kind, 7, 0) }

func framed(body []byte) []byte {
	head := binary.BigEndian.AppendUint32(nil, uint32(len(body)))
	return append(binary.BigEndian.AppendUint32(head, crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))), body...)
}

func batchOf(messages ...*raftpb.Message) []byte {
	return framed(raftpb.MustMarshal(new(paced("source", messages...))))
}

// Many shards share a connection, and one of them must not disturb the rest.
func TestRefusedMessageIsDroppedAlone(t *testing.T) {
	withPort(t, func(t *testing.T, p *port) {
		withoutTerm, elsewhere, forwarded := message(raftpb.Heartbeat, 1, 2, 0), message(raftpb.Heartbeat, 1, 3, 4), message(raftpb.ReadIndex, 1, 2, 4)
		falseTick := hinted(message(raftpb.NoOP, 0, 2, 4), uint64(localTick))
		p.connect(helloOf(kindMessages), batchOf(withoutTerm, elsewhere, validateAppend(), forwarded, falseTick), batchOf(validateAppend()))
		require.Equal(t, []raftpb.Message{*validateAppend(), *validateAppend()}, p.messages)
		require.Equal(t, 1, p.open())
		require.Equal(t, 1, p.counted("messages_refused"), "a correct peer may be late to hear that a replica has gone")
	})
}

func TestNoChangedOrCutFrameIsDelivered(t *testing.T) {
	withPort(t, func(t *testing.T, p *port) {
		whole := batchOf(message(raftpb.NoOP, 1, 2, 4))
		for at := range whole {
			p.connect(helloOf(kindMessages), whole[:at]).Close()
		}
		require.Zero(t, p.open())
		require.Zero(t, p.counted("bad_connections"), "a peer may die at any moment")
		for at := 4; at < len(whole); at++ {
			changed := bytes.Clone(whole)
			changed[at] ^= 1
			p.connect(helloOf(kindMessages), changed, whole)
		}
		require.Zero(t, p.open())
		require.Empty(t, p.messages)
		require.Equal(t, len(whole)-4, p.counted("bad_connections"))
	})
}

func TestHowLongASilentPeerIsKept(t *testing.T) {
	announce := func(n uint64) []byte { return binary.BigEndian.AppendUint64(helloOf(kindMessages), n<<32) }
	for name, tc := range map[string]struct {
		sent []byte
		kept time.Duration
	}{
		"half a hello":         {[]byte(wireMagic), ioTimeout},
		"between frames":       {helloOf(kindMessages), idleTimeout},
		"in the largest frame": {announce(maxFrame), ioTimeout},
		"in a larger one":      {announce(maxFrame + 1), 0},
		"after a pulse":        {append(helloOf(kindPulses), framed(make([]byte, beatLen))...), idleTimeout},
		"after half a beat":    {append(helloOf(kindPulses), framed(make([]byte, beatLen/2))...), 0},
	} {
		withPort(t, func(t *testing.T, p *port) {
			start := time.Now()
			_, _ = io.ReadAll(p.connect(tc.sent))
			require.Equal(t, tc.kept, time.Since(start), name)
		})
	}
}

func TestPortRefusesANamesakeClusterAndACrowd(t *testing.T) {
	withPort(t, func(t *testing.T, p *port) {
		(&Host{transport: p.transport}).SetCluster(5)
		p.portLimits.conns = admission.NewConnLimit(4, nil)
		p.connect(appendHello(nil, kindMessages, 7, 6))
		require.Zero(t, p.open())
		for range 3 {
			p.connect(appendHello(nil, kindMessages, 7, 5))
		}
		require.Equal(t, 2, p.open(), "one address gets half")
		require.Equal(t, 2, p.counted("bad_connections"))
	})
}

func TestTroubleWithASnapshotEndsOnlyItsConnection(t *testing.T) {
	for name, tc := range map[string]struct {
		here      bool
		take      raftio.ChunkHandler
		open, bad int
	}{
		"taken":            {true, func(raftpb.Chunk) bool { return true }, 1, 0},
		"replica not here": {false, func(raftpb.Chunk) bool { return true }, 0, 1},
		"declined":         {true, func(raftpb.Chunk) bool { return false }, 0, 0},
		"panic":            {true, func(raftpb.Chunk) bool { panic("unreadable") }, 0, 1},
	} {
		withPort(t, func(t *testing.T, p *port) {
			chunk := firstChunk()
			p.validator.leave(9, 2)
			if p.chunk = tc.take; tc.here {
				p.validator.enter(chunk.ShardID, chunk.ReplicaID, 1, nil)
			}
			require.NoError(t, (&snapshotConn{p.connect(helloOf(kindSnapshots))}).SendChunk(chunk))
			require.Equal(t, []int{tc.open, tc.bad}, []int{p.open(), p.counted("bad_connections")}, name)
		})
	}
}

func TestOutgoingMessagesPassTheGuard(t *testing.T) {
	withPort(t, func(t *testing.T, p *port) {
		c := &messageConn{t: p.transport, dial: func() (net.Conn, error) { return p.connect(helloOf(kindMessages)), nil }}
		require.NoError(t, c.connect())
		vote := paced("source", message(raftpb.RequestVoteResp, 1, 2, 5))
		for arrived := range 2 { // no vote leaves a process that has just started
			require.NoError(t, c.SendMessageBatch(vote))
			time.Sleep(hold)
			synctest.Wait()
			require.Len(t, p.messages, arrived)
		}
		require.Equal(t, 1, p.counted("messages_withheld"))
		c.Close()
		require.Zero(t, p.open())
		require.ErrorIs(t, c.SendMessageBatch(vote), net.ErrClosed, "it is not dialled again")
	})
}

func TestLargeFrameMayBeSlowButMustNotStall(t *testing.T) {
	for pause, want := range map[time.Duration]error{ioTimeout - 1: nil, ioTimeout + 1: os.ErrDeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			written := make(chan error, 1)
			go func() {
				written <- writeFrame(near, make([]byte, 2*ioStep+1))
				near.Close()
			}()
			for _, n := range []int64{frameHeader + ioStep, ioStep, 1} {
				_, _ = io.CopyN(io.Discard, far, n)
				time.Sleep(pause)
			}
			require.ErrorIs(t, <-written, want)
		})
	}
}

// Were the envelope too small for a real message, a group would stop once its numbers had grown.
func TestLargestNumbersFitTheEnvelope(t *testing.T) {
	const n = math.MaxUint64
	m := &raftpb.Message{Type: raftpb.Replicate, To: n, From: n, ShardID: n, Term: n, LogTerm: n, LogIndex: n, Commit: n, Hint: n, HintHigh: n}
	body := raftpb.MustMarshal(new(paced(strings.Repeat("h", 253)+":65535", m, validateAppend())))
	require.NoError(t, crowded(body))
	require.Zero(t, testing.AllocsPerRun(100, func() { _ = crowded(body) }))
}

// halfCloser is a pipe that can end its sending side, like TCP.
type halfCloser struct {
	net.Conn
	ended func()
}

func (c halfCloser) CloseWrite() error { c.ended(); return nil }

// The last chunks of a snapshot may still be on their way when the sender is done.
func TestSnapshotSenderWaitsForTheReceiverToClose(t *testing.T) {
	for takes, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: closeTimeout} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			start := time.Now()
			(&snapshotConn{halfCloser{near, func() { time.AfterFunc(takes, func() { far.Close() }) }}}).Close()
			require.Equal(t, want, time.Since(start))
			_, err := near.Read(nil)
			require.ErrorIs(t, err, io.ErrClosedPipe)
		})
	}
}

// dragonboat tells raft that a peer is unreachable only if sending returns an error.
func TestFailedRedialIsReported(t *testing.T) {
	withPort(t, func(t *testing.T, p *port) {
		near, far := net.Pipe()
		c := &messageConn{t: p.transport, dial: func() (net.Conn, error) { return near, nil }}
		require.NoError(t, c.connect())
		defer c.Close()
		far.Close()
		synctest.Wait()
		c.dial = func() (net.Conn, error) { return nil, syscall.ECONNREFUSED }
		require.ErrorIs(t, c.SendMessageBatch(paced("source", validateAppend())), syscall.ECONNREFUSED)
	})
}

// Strangers may use three quarters of the port's memory. The rest keeps replication going.
func TestPeerThatHasSentAFrameMayUseTheReserve(t *testing.T) {
	withPort(t, func(t *testing.T, p *port) {
		const taken = maxArriving * 3 / 4
		p.portLimits.budget.Add(taken)
		defer p.portLimits.budget.Add(-taken)
		small, large := framed(make([]byte, beatLen)), framed(make([]byte, 1000*beatLen))

		p.connect(helloOf(kindPulses), large)
		require.Zero(t, p.open())
		require.Equal(t, 1, p.counted("bad_connections"))

		p.connect(helloOf(kindPulses), small, large)
		require.Equal(t, 1, p.open())
	})
}

// The errors quote what the peer sent, which must not get each of them past the throttle.
func TestStrangerCannotFloodTheLog(t *testing.T) {
	withPort(t, func(t *testing.T, p *port) {
		log, lines := logtest.NewNullLogger()
		p.log, p.refusals.log = logrus.NewEntry(log), logrus.NewEntry(log)
		for i := range 10 {
			p.connect(helloOf(byte(100 + i)))
			p.connect(helloOf(kindMessages), batchOf(message(raftpb.Heartbeat, uint64(1+i), 2, 0)))
		}
		require.Len(t, lines.AllEntries(), 2, "one for connections and one for messages")
		require.Equal(t, 10, p.counted("bad_connections"))
		require.Equal(t, 10, p.counted("messages_refused"))
	})
}
