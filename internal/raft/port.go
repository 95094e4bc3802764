package raft

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/socket"
)

// port accepts raft connections from other hosts. Each connection has one goroutine, which delivers its
// messages to their groups. Replies are sent on a separate connection that this host dials; see link. The
// format is defined in wire.go.
type port struct {
	host       *Host
	deployment uint64
	cluster    atomic.Uint64
	limits     portLimits

	tlsIn *tls.Config // nil if TLS is disabled
	plain bool        // accept connections without TLS

	listener net.Listener
	mu       sync.Mutex
	conns    map[net.Conn]struct{} // nil once closed
	wg       sync.WaitGroup
}

func openPort(h *Host) (*port, error) {
	l, err := h.o.Env.Listen(h.o.Listen)
	if err != nil {
		return nil, fmt.Errorf("raft listener: %w", err)
	}
	t := &port{
		host: h, deployment: h.o.deploymentID(), limits: newPortLimits(h.o.Nodes), tlsIn: h.o.Accept, plain: h.o.Accept == nil || h.o.PlainToo,
		listener: l, conns: map[net.Conn]struct{}{},
	}
	t.wg.Go(t.accept)
	return t, nil
}

// close stops listening, closes the connections and waits for their goroutines.
func (t *port) close() {
	t.mu.Lock()
	_ = t.listener.Close()
	for c := range t.conns {
		c.Close()
	}
	t.conns = nil
	t.mu.Unlock()
	t.wg.Wait()
}

// accept starts a goroutine for each connection that the limits admit, until the listener is closed.
// Connections are registered under t.mu, so each is either seen by close or closed here.
func (t *port) accept() {
	for {
		c, err := t.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			t.host.log.WithError(err).Warn("raft listener cannot accept connections")
			time.Sleep(100 * time.Millisecond) // most likely out of file descriptors
			continue
		}
		if err := t.limits.conns.Enter(c); err != nil {
			t.refuse(c, err)
			c.Close()
			continue
		}
		t.mu.Lock()
		if t.conns == nil {
			t.mu.Unlock()
			t.limits.conns.Leave(c)
			c.Close()
			return
		}
		t.conns[c] = struct{}{}
		t.mu.Unlock()
		t.wg.Go(func() { t.serve(c) })
	}
}

func (t *port) refuse(c net.Conn, err error) {
	t.host.metrics.badConns.Inc()
	t.limits.refuse(t.host.log, c, err)
}

// serve handles one connection until it fails. Ordinary I/O errors are not logged.
func (t *port) serve(c net.Conn) {
	err := t.receive(c)
	if errors.Is(err, errWire) || errors.Is(err, errRelease) || errors.Is(err, admission.ErrMemory) {
		t.refuse(c, err)
	}
	c.Close()
	t.limits.conns.Leave(c)
	t.mu.Lock()
	delete(t.conns, c)
	t.mu.Unlock()
}

// receive checks the peer's hello and then handles frames until an error occurs.
func (t *port) receive(c net.Conn) error {
	if err := c.SetReadDeadline(time.Now().Add(ioTimeout)); err != nil {
		return err
	}
	c, hello, err := t.greet(c)
	if err != nil {
		return err
	}
	kind, err := parseHello(hello, t.deployment, t.cluster.Load())
	if err != nil {
		return err
	}
	r := &receiver{host: t.host, conn: c, from: socket.NewReader(c)}
	buffered := newBufferedConn(c, r)
	in := t.limits.intake(buffered)
	defer in.Release()
	body, err := readFrame(in)
	if err != nil {
		return err
	}
	from := Target(body)
	if !from.Valid() {
		return fmt.Errorf("%w: the peer did not identify itself", errWire)
	}
	defer t.host.connections.add(r)()
	buffered.patient = t.host.links.to(from) != nil
	if kind == kindSnapshots {
		return t.host.receiveSnapshot(r, in, from)
	}
	var b batch
	defer t.host.finish(&b, true, nil)
	for {
		if body, err = readFrame(in); err != nil {
			return err
		}
		// The peer's address may have been unknown when it connected.
		buffered.patient = buffered.patient || t.host.links.to(from) != nil
		if err := t.host.deliver(&b, from, c.RemoteAddr(), body); err != nil {
			return err
		}
		if in.Proven = true; !buffered.hasFrame() {
			t.host.finish(&b, true, nil)
			in.Rest()
		}
	}
}

// deliver passes the messages in a frame to their groups. An invalid message is dropped without affecting the
// others; only a frame that cannot be decoded is an error.
func (h *Host) deliver(b *batch, from Target, peer net.Addr, body []byte) (err error) {
	now := h.o.Env.Now()
	for m := new(proto.Message); len(body) > 0; {
		if body, err = m.Decode(body); err != nil {
			return fmt.Errorf("%w: %w", errWire, err)
		}
		g := h.group(m.ShardID, m.To)
		if g == nil || len(m.Entries) > 0 && h.saver.refuses(g.table) {
			continue
		}
		var refusal error
		g.run(b, func(c *core.Core) { refusal = c.Step(g.conditionsAt(now), from, m) })
		if refusal != nil {
			g.noteRefusal(m, peer, refusal)
		}
	}
	return nil
}

func (g *Group) noteRefusal(m *proto.Message, peer net.Addr, err error) {
	g.host.metrics.refused.Inc()
	log := g.log.WithError(err).WithFields(logrus.Fields{"type": m.Kind.String(), "from": m.From, "peer": peer.String()})
	g.host.quiet.Log(log, logrus.WarnLevel, "refused",
		"raft message rejected: the sender is corrupt, runs a newer release, or does not belong to this cluster")
}

// dial connects to a peer and sends a hello, which identifies this host and the kind of connection. The hello
// is not acknowledged, so success does not mean that the peer has accepted the connection.
func (t *port) dial(ctx context.Context, address string, kind byte) (net.Conn, error) {
	o := &t.host.o
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	raw, err := o.Env.DialPeer(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if tcp, ok := raw.(*net.TCPConn); ok {
		_ = tcp.SetKeepAlivePeriod(10 * time.Second) // on error, the default of 15 s applies
	}
	if kind == kindMessages {
		socket.SetUserTimeout(raw, unacknowledgedTimeout)
	}
	c := raw
	if o.Dial != nil {
		secure := tls.Client(raw, o.Dial)
		c, err = secure, secure.HandshakeContext(ctx)
	}
	if err == nil {
		err = writeSteps(c, appendFrame(appendHello(nil, kind, t.deployment, t.cluster.Load()), []byte(t.host.self)), ioTimeout)
	}
	if err != nil {
		raw.Close()
		return nil, err
	}
	return c, nil
}
