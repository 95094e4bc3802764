package raft

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/test/ports"
)

// sendTo sends messages to node 2 as one goroutine's batch.
func sendTo(h *Host, messages ...proto.Message) {
	var b batch
	for _, m := range messages {
		h.links.add(&b, 0, &core.Envelope{Target: NodeTarget(2), Message: m})
	}
	h.finish(&b, true, nil)
}

// appendOf is a message that is known by its index, with a command of size bytes.
func appendOf(index uint64, size int) proto.Message {
	cmd := bytes.Repeat([]byte{byte(index)}, size)
	return proto.Message{Kind: proto.MsgAppend, Index: index, Entries: []proto.Entry{{Index: index + 1, Cmd: cmd}}}
}

// inbound is the receiving end of a link.
type inbound struct {
	net.Conn
	t  *testing.T
	in *admission.Intake
}

// acceptLink accepts a connection and reads all that precedes its messages.
func acceptLink(t *testing.T, l net.Listener, from *Host) inbound {
	t.Helper()
	c, err := l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	want := append(appendHello(nil, kindMessages, from.o.deploymentID(), 0), framed([]byte(from.Self()))...)
	got := make([]byte, len(want))
	_, err = io.ReadFull(c, got)
	require.NoError(t, err)
	require.Equal(t, want, got)
	return inbound{c, t, newPortLimits(nil).intake(c)}
}

func (c inbound) frame() (messages []proto.Message) {
	c.t.Helper()
	body, err := readFrame(c.in)
	for err == nil && len(body) > 0 {
		var m proto.Message
		body, err = m.Decode(body)
		messages = append(messages, m)
	}
	require.NoError(c.t, err)
	return messages
}

// withListener runs a test that plays node 2, and listens for the host of node 1.
func withListener(t *testing.T, test func(*testing.T, *node, net.Listener), adjust ...func(*Options)) {
	t.Helper()
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		l, err := c.net.Host(netip.MustParseAddr("10.0.0.2")).Listen("tcp", ":7000")
		require.NoError(t, err)
		defer func() { _ = l.Close() }()
		require.NoError(t, c.nodes[0].SetAddresses(map[int64]string{2: l.Addr().String()}))
		test(t, c.nodes[0], l)
	}, adjust...)
}

func TestMessagesShareFramesUpToTheirSize(t *testing.T) {
	withListener(t, func(t *testing.T, n *node, l net.Listener) {
		var sent, got []proto.Message
		for i := range 10 {
			sent = append(sent, appendOf(uint64(i), 1+i*fullFrame/8))
		}
		sendTo(n.Host, sent...)
		var sizes []int
		for c := acceptLink(t, l, n.Host); len(got) < len(sent); {
			messages := c.frame()
			got, sizes = append(got, messages...), append(sizes, len(messages))
		}
		require.Equal(t, []int{3, 1, 1, 1, 1, 1, 1, 1}, sizes)
		require.Equal(t, sent, got)
	})
}

// The next message may be the request for votes of the only election that counts.
func TestFirstMessageReachesARestartedPeer(t *testing.T) {
	withListener(t, func(t *testing.T, n *node, l net.Listener) {
		for term := range uint64(3) {
			sendTo(n.Host, heartbeatOf(term))
			c := acceptLink(t, l, n.Host)
			require.Equal(t, []proto.Message{heartbeatOf(term)}, c.frame())
			c.Close()
			synctest.Wait()
		}
	})
}

// countedDials counts the connections that a host asks for.
type countedDials struct {
	env.Network
	dials *atomic.Int64
}

func (n countedDials) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	n.dials.Add(1)
	return n.Network.Dial(ctx, network, address)
}

func TestPeerThatIsDownIsDialledWithPauses(t *testing.T) {
	var dials atomic.Int64
	withListener(t, func(t *testing.T, n *node, l net.Listener) {
		require.NoError(t, l.Close())
		for range 100 {
			sendTo(n.Host, heartbeatOf(1))
			time.Sleep(redialPause / 10)
		}
		require.InDelta(t, 10, dials.Load(), 1)
	}, func(o *Options) { o.Env.Network = countedDials{o.Env.Network, &dials} })
}

func TestPeerThatStopsReadingCostsBoundedMemoryAndItsConnection(t *testing.T) {
	withListener(t, func(t *testing.T, n *node, l net.Listener) {
		sendTo(n.Host, appendOf(1, 5<<20))
		acceptLink(t, l, n.Host)
		synctest.Wait()
		link := &n.links.to(NodeTarget(2)).lane[laneEntries]
		link.mu.Lock()
		link.buf = make([]byte, maxQueuedBytes+1)
		link.mu.Unlock()
		sendTo(n.Host, appendOf(2, 1))
		link.mu.Lock()
		queued := len(link.buf)
		link.buf = nil
		link.mu.Unlock()
		require.Equal(t, maxQueuedBytes+1, queued)

		began := time.Now()
		sendTo(n.Host, appendOf(3, 1))
		require.Equal(t, []proto.Message{appendOf(3, 1)}, acceptLink(t, l, n.Host).frame())
		require.InDelta(t, linkTimeoutRounds*receiptInterval, time.Since(began), float64(receiptInterval))
	})
}

func TestRestOfATornFrameDoesNotBeginANewConnection(t *testing.T) {
	withListener(t, func(t *testing.T, n *node, l net.Listener) {
		link := &n.links.to(NodeTarget(2)).lane[laneEntries]
		link.buf, link.torn = frameOf(appendOf(1, 100))[50:], true
		link.writeQueued()
		sendTo(n.Host, appendOf(2, 1))
		require.Equal(t, []proto.Message{appendOf(2, 1)}, acceptLink(t, l, n.Host).frame())
	})
}

// tightSockets dials a Unix socket that takes a few kilobytes at a time, whatever the address.
type tightSockets struct {
	env.Network
	// waited counts the bytes of ordinary writes, which wait until the socket has taken all.
	waited *atomic.Int64
}

type tightSocket struct {
	*net.UnixConn
	waited *atomic.Int64
}

func (tightSockets) Listen(network, address string) (net.Listener, error) {
	return net.Listen(network, address)
}

func (n tightSockets) Dial(context.Context, string, string) (net.Conn, error) {
	c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: "socket"})
	if err != nil {
		return nil, err
	}
	return tightSocket{c, n.waited}, c.SetWriteBuffer(4 << 10)
}

func (c tightSocket) Write(b []byte) (int, error) {
	c.waited.Add(int64(len(b)))
	return c.UnixConn.Write(b)
}

func TestDirectWriteThatIsTakenInPartIsContinued(t *testing.T) {
	t.Chdir(t.TempDir())
	l, err := net.Listen("unix", "socket")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	var waited atomic.Int64
	o := testOptions(t, "raft", ports.Address(t))
	o.Env.Network = tightSockets{waited: &waited}
	h, err := Open(o)
	require.NoError(t, err)
	defer func() { _ = h.Close() }()
	require.NoError(t, h.SetAddresses(map[int64]string{2: "127.0.0.1:1"}))

	sendTo(h, appendOf(1, 1))
	c, link := acceptLink(t, l, h), &h.links.to(NodeTarget(2)).lane[laneEntries]
	c.frame()
	require.Eventually(t, func() bool {
		link.mu.Lock()
		defer link.mu.Unlock()
		return !link.writing
	}, time.Minute, time.Millisecond)
	waited.Store(0)
	sendTo(h, appendOf(2, 1))
	require.Equal(t, []proto.Message{appendOf(2, 1)}, c.frame())
	require.Zero(t, waited.Load(), "a small frame needs no worker")

	large, next := appendOf(3, maxDirectBytes-100), appendOf(4, 1)
	sendTo(h, large) // nobody reads yet, and it returns
	sendTo(h, next)
	require.Equal(t, []proto.Message{large}, c.frame())
	require.Equal(t, []proto.Message{next}, c.frame())
	require.Greater(t, waited.Load(), int64(len(frameOf(next))))
	require.Less(t, waited.Load(), int64(len(frameOf(large))))
}

func TestGroupFollowsAPeerThatHasMoved(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		members := c.found(Spec{ShardID: 1}, c.nodes...)
		a, b := members[0], members[1]
		b.node.powerOff() // so that the connections to its former address stay open
		b.node.link, b.node.options.Address = c.net.Host(netip.MustParseAddr("10.0.0.22")), "10.0.0.22:7000"
		b.node.options.Env.Network = b.node.link
		b = b.reboot()
		write := a.propose(number(1))
		time.Sleep(2 * testTick)
		require.Empty(t, write)
		require.NoError(t, a.node.SetAddresses(map[int64]string{2: b.node.Address()}))
		require.Less(t, c.await("the write is done", func() bool { return len(write) > 0 }), 3*testTick)
		c.awaitTotal(1, a, b)
	})
}

func TestFaultLosesTheMessagesForOnePeer(t *testing.T) {
	var cut atomic.Bool
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		cut.Store(true)
		c.awaitTotal(a.add(1), b)
		require.Zero(t, d.total())
		cut.Store(false)
		c.awaitTotal(1, d)
	}, func(o *Options) { o.Fault = func(to string) bool { return !cut.Load() || to != "10.0.0.3:7000" } })
}
