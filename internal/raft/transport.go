package raft

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/socket"
	"github.com/arionkv/arion/internal/wait"
)

// transport carries raft messages and snapshots over TCP. dragonboat has one of
// its own, but leaves no place in it for the guard.
//
// Connections carry data in one direction; a response travels on a connection that the peer has
// dialled. Each inbound connection has one goroutine. See wire.go for the format.
type transport struct {
	env        env.Env
	listen     string
	deployment uint64
	cluster    atomic.Uint64
	guard      *guard
	validator  *validator
	refusals   *refusals
	fault      Fault
	metrics    *metrics
	log        *logrus.Entry
	portLimits portLimits

	tlsIn, tlsOut *tls.Config // nil: plain
	plain         bool        // connections without TLS are taken

	tick     time.Duration
	registry *registry
	sleepers *sleepers
	healthy  func() bool // whether the replicas here would answer heartbeats, and can write

	handle raftio.MessageHandler
	chunk  raftio.ChunkHandler
	pacer  *pacer
	stop   context.CancelFunc // ends ticks and pulses

	mu       sync.Mutex
	listener net.Listener
	conns    map[net.Conn]struct{} // inbound; nil once closed
	wg       sync.WaitGroup
}

// Fault interferes with outgoing messages in tests: it may sleep, and a message
// for which it returns false is lost. to is the address of the peer.
type Fault func(to string, m *raftpb.Message) bool

// transportFactory hands dragonboat the one transport of a Host.
type transportFactory struct{ t *transport }

// Create implements config.TransportFactory.
func (f transportFactory) Create(_ config.NodeHostConfig, h raftio.MessageHandler, c raftio.ChunkHandler) raftio.ITransport {
	f.t.handle, f.t.chunk = h, c
	f.t.pacer = &pacer{env: f.t.env, tick: f.t.tick, deployment: f.t.deployment, handle: h, learn: f.t.registry.Add}
	return f.t
}

// Validate implements config.TransportFactory.
func (f transportFactory) Validate(addr string) bool { return validAddress(addr) }

func (t *transport) Name() string { return "arion-tcp" }

// Start listens. An address in use is the commonest mistake of an operator, so
// the error names it.
func (t *transport) Start() error {
	l, err := t.env.Listen(t.listen)
	if err != nil {
		return fmt.Errorf("raft listener: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	t.mu.Lock()
	t.listener, t.conns, t.stop = l, map[net.Conn]struct{}{}, stop
	t.mu.Unlock()
	t.wg.Go(func() { t.accept(l) })
	pulses := &pulser{t: t, lines: map[string]*pulseLine{}}
	t.wg.Go(func() { t.pacer.run(ctx, pulses.tick) })
	return nil
}

// Close stops listening, closes inbound connections and waits for their
// goroutines. Outbound ones belong to dragonboat.
func (t *transport) Close() error {
	t.mu.Lock()
	if t.conns != nil {
		t.listener.Close()
		t.stop()
	}
	for c := range t.conns {
		c.Close()
	}
	t.conns = nil
	t.mu.Unlock()
	t.wg.Wait()
	return nil
}

// accept starts a goroutine for each connection that portLimits admits, until l is closed.
// Connections are registered under t.mu, so each is either seen by Close or closed here.
func (t *transport) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			t.log.WithError(err).Warn("raft listener cannot accept")
			time.Sleep(100 * time.Millisecond) // out of file descriptors, most likely
			continue
		}
		if err := t.portLimits.conns.Enter(c); err != nil {
			t.metrics.badConns.Inc()
			t.portLimits.refuse(t.log, c, err)
			c.Close()
			continue
		}
		t.mu.Lock()
		if t.conns == nil {
			t.mu.Unlock()
			t.portLimits.conns.Leave(c)
			c.Close()
			return
		}
		t.conns[c] = struct{}{}
		t.mu.Unlock()
		t.wg.Go(func() { t.serve(c) })
	}
}

// serve runs one inbound connection. Only protocol violations, panics and memory refusals are
// reported; an ordinary I/O error ends it silently.
func (t *transport) serve(c net.Conn) {
	defer func() {
		c.Close()
		t.portLimits.conns.Leave(c)
		t.mu.Lock()
		delete(t.conns, c)
		t.mu.Unlock()
	}()
	err := t.receive(c)
	if errors.Is(err, errWire) || errors.Is(err, errPanic) || errors.Is(err, admission.ErrMemory) {
		t.metrics.badConns.Inc()
		t.portLimits.refuse(t.log, c, err)
	}
}

// receive checks the peer's hello and then handles frames until an error occurs. The hello fixes
// what the connection carries: message batches, pulses or snapshot chunks.
func (t *transport) receive(c net.Conn) error {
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
	in := t.portLimits.intake(newBufferedConn(c))
	defer in.Release()
	var buf []byte
	var snapshot inbound
	for {
		if buf, err = readFrame(in); err != nil {
			return err
		}
		switch kind {
		case kindMessages:
			err = t.deliverBatch(buf, c.RemoteAddr())
		case kindPulses:
			err = t.sleepers.hear(buf)
		default:
			err = t.deliverChunk(buf, &snapshot)
		}
		if err != nil {
			return err
		}
		in.Proven = true
	}
}

// deliverBatch decodes a frame and passes its messages through the validator, the guard and the pacer to
// dragonboat. A rejected message is dropped alone; only an undecodable frame is an error.
func (t *transport) deliverBatch(body []byte, peer net.Addr) error {
	var b raftpb.MessageBatch
	if err := decodeBatch(body, &b); err != nil {
		return err
	}
	all := b.Requests
	kept := all[:0]
	for i := range all {
		m := &all[i]
		err := t.validator.admit(m)
		switch {
		case errors.Is(err, errInvalid):
			t.refusals.note(m, peer, err)
		case err == nil && t.guard.incoming(m):
			kept = append(kept, *m)
		}
	}
	b.Requests = kept
	if b = t.pacer.hold(b); len(b.Requests) > 0 {
		t.handle(b)
	}
	return nil
}

// decodeBatch parses what the network sent. The generated parser is trusted to
// check its bounds only as far as a fuzz test reaches, hence the recover.
func decodeBatch(body []byte, batch *raftpb.MessageBatch) (err error) {
	defer recoverAs(&err)
	if err := crowded(body); err != nil {
		return err
	}
	if err := batch.Unmarshal(body); err != nil {
		return fmt.Errorf("%w: %w", errWire, err)
	}
	return nil
}

// decodeChunk is decodeBatch for a part of a snapshot. All its errors are errWire.
func decodeChunk(body []byte) (chunk raftpb.Chunk, err error) {
	defer recoverAs(&err)
	if !plainChunk(body) {
		return chunk, fmt.Errorf("%w: %d bytes are no chunk of a snapshot", errWire, len(body))
	}
	if err := chunk.Unmarshal(body); err != nil {
		return chunk, fmt.Errorf("%w: %w", errWire, err)
	}
	return chunk, nil
}

// recoverAs turns a panic into an errWire in *err. It must be deferred directly.
func recoverAs(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("%w: %v", errWire, r)
	}
}

// dial connects to a peer and sends the hello for the given kind of traffic. The hello is not
// acknowledged, so success does not mean that the peer has accepted it.
func (t *transport) dial(ctx context.Context, addr string, kind byte) (net.Conn, error) {
	dialling, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c, err := t.env.Dial(dialling, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetKeepAlivePeriod(10 * time.Second) // the default of 15 s stays otherwise
	}
	if err = c.SetDeadline(time.Now().Add(ioTimeout)); err == nil && t.tlsOut != nil {
		secure := tls.Client(c, t.tlsOut)
		c, err = secure, secure.HandshakeContext(ctx)
	}
	if err == nil {
		err = c.SetReadDeadline(time.Time{}) // a peer sends nothing, for as long as it lives
	}
	if err == nil {
		_, err = c.Write(appendHello(nil, kind, t.deployment, t.cluster.Load()))
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// GetConnection implements raftio.ITransport; target is an address.
func (t *transport) GetConnection(ctx context.Context, target string) (raftio.IConnection, error) {
	c := &messageConn{t: t, to: target, dial: func() (net.Conn, error) { return t.dial(ctx, target, kindMessages) }}
	c.commits.conn, c.commits.send = &c.mu, c.write
	if err := c.connect(); err != nil {
		return nil, err
	}
	return c, nil
}

// GetSnapshotConnection implements raftio.ITransport.
func (t *transport) GetSnapshotConnection(ctx context.Context, target string) (raftio.ISnapshotConnection, error) {
	c, err := t.dial(ctx, target, kindSnapshots)
	if err != nil {
		return nil, err
	}
	return &snapshotConn{conn: c}, nil
}

// messageConn is used by one goroutine of dragonboat, and by commits.
//
// When the peer closes, because it restarts, the connection is dialled anew with
// the next message. dragonboat would lose that message, since a write after a
// close still succeeds, fail at the one after, and then send nothing to the peer
// for half a second: two rounds of an election in which the peer is needed.
// Measured: of 14 leaders killed after restarts of others, 4 were replaced after
// 1.5 to 2.7 s instead of within 0.9 s.
type messageConn struct {
	t      *transport
	dial   func() (net.Conn, error)
	conn   net.Conn
	closed chan struct{} // by whoever finds that the peer has closed
	ended  bool          // by Close
	to     string
	buf    []byte
	kept   []raftpb.Message

	commits commits
	mu      wait.Mutex // of all that sends
}

// connect dials the peer and starts a goroutine that closes c.closed when the connection ends.
// Peers never send on it, so a read returns only then.
func (c *messageConn) connect() error {
	conn, err := c.dial()
	if err != nil {
		return err
	}
	closed := make(chan struct{})
	c.conn, c.closed = conn, closed
	c.t.wg.Go(func() {
		defer close(closed)
		_, _ = io.Copy(io.Discard, conn) // ends with the connection
	})
	return nil
}

// gone reports whether the peer has closed.
func (c *messageConn) gone() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

func (c *messageConn) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	socket.Raw(c.conn).Close()
}

// SendMessageBatch implements raftio.IConnection. Messages that the validator or the guard withholds are
// dropped without an error, which to raft looks like loss in the network. Those that c.commits
// holds back are left out of this batch.
func (c *messageConn) SendMessageBatch(batch raftpb.MessageBatch) error {
	c.mu.Lock() // no commit may overtake the entry that it follows
	defer c.mu.Unlock()
	c.kept = c.kept[:0]
	for i := range batch.Requests {
		m := &batch.Requests[i]
		if !c.t.validator.outgoing(m) || !c.t.guard.outgoing(m) {
			c.t.metrics.withheld.Inc()
			continue
		}
		if c.t.fault != nil && !c.t.fault(c.to, m) {
			continue
		}
		if c.commits.hold(&batch, m) {
			continue
		}
		c.kept = append(c.kept, *m)
	}
	if len(c.kept) == 0 {
		return nil
	}
	batch.Requests = c.kept
	err := c.write(batch)
	clear(c.kept) // do not hold on to entries
	return err
}

// write is called with mu held.
func (c *messageConn) write(batch raftpb.MessageBatch) error {
	if c.ended {
		return net.ErrClosed
	}
	return frames(batch, c.sendFrame)
}

// sendFrame writes batch as one frame, redialling first if the peer has closed the connection. c.mu
// must be held.
func (c *messageConn) sendFrame(batch raftpb.MessageBatch) error {
	if n := batch.SizeUpperLimit(); cap(c.buf) < n {
		c.buf = make([]byte, n)
	}
	if c.gone() {
		c.conn.Close()
		if err := c.connect(); err != nil {
			return err
		}
	}
	body := raftpb.MustMarshalTo(&batch, c.buf[:cap(c.buf)])
	err := writeFrame(c.conn, body)
	if cap(c.buf) > 4*ioStep {
		c.buf = nil
	}
	return err
}

// snapshotConn sends the chunks of one snapshot. Unlike messageConn it never redials, since the
// receiver requires all chunks in order on one connection.
type snapshotConn struct{ conn net.Conn }

func (c *snapshotConn) SendChunk(chunk raftpb.Chunk) error {
	body, err := chunk.Marshal()
	if err != nil {
		return err
	}
	return writeFrame(c.conn, body)
}

// Close ends the stream and waits until the peer has read all of it: closing at
// once could throw away what is still on its way.
func (c *snapshotConn) Close() {
	defer c.conn.Close()
	half, ok := c.conn.(interface{ CloseWrite() error }) // with and without TLS
	if !ok || half.CloseWrite() != nil {
		return
	}
	if c.conn.SetReadDeadline(time.Now().Add(closeTimeout)) == nil {
		_, _ = io.Copy(io.Discard, c.conn) // ends with the peer's close
	}
}
