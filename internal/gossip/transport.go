package gossip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/obs"
)

// Limits on what strangers can make this port hold.
const (
	maxStreams    = 256      // open at once; one lasts as long as an exchange of states
	maxMessage    = 16 << 20 // bytes of a state: maxStateReports take 12 MB
	maxArriving   = 48 << 20 // of all messages on their way, in or out
	handledAtOnce = 2        // memberlist takes some times the memory of a message to read it
	largestPacket = 2 * packetSize
)

// transport carries memberlist's packets over UDP and its streams over TCP. It replaces
// memberlist's own, which accepts any number of connections and trusts the lengths that they claim.
//
// On a stream, each side sends one message, preceded by its length as a big-endian uint32. An
// inbound message is received completely before memberlist sees the connection, so memberlist never
// holds memory while it waits for a slow peer. Three limits apply in turn: gate for connections,
// budget for the bytes received, and turns for the messages being decoded.
type transport struct {
	env     env.Env
	udp     net.PacketConn
	tcp     net.Listener
	packets chan *memberlist.Packet
	streams chan net.Conn
	stop    chan struct{}
	ended   sync.Once
	wg      sync.WaitGroup

	nodes  *admission.Nodes
	sealed bool // all messages are encrypted: memberlist refuses those of strangers
	keyed  bool // some may be
	limit  *admission.ConnLimit
	budget *admission.Budget
	turns  chan struct{} // taken while memberlist handles a message
	log    *logrus.Entry
	quiet  *obs.Throttle
}

// listen opens both sockets on one port; 0 picks one that is free for both.
func (g *Gossip) listen(host string, port int) (*transport, error) {
	t := &transport{
		env: g.opts.Env, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn), stop: make(chan struct{}),
		nodes: g.opts.Nodes, limit: admission.NewConnLimit(maxStreams, g.opts.Nodes), budget: admission.NewBudget(maxArriving),
		sealed: g.ring != nil && !g.opts.PlainToo, keyed: g.ring != nil, turns: make(chan struct{}, handledAtOnce),
		log: g.log, quiet: obs.NewThrottle(10 * time.Second),
	}
	const attempts = 10 // the port that TCP was given may be taken for UDP
	err := t.bind(host, port)
	for i := 1; err != nil && port == 0 && i < attempts; i++ {
		err = t.bind(host, port)
	}
	if err != nil {
		return nil, err
	}
	t.wg.Go(t.accept)
	t.wg.Go(t.receive)
	return t, nil
}

func (t *transport) bind(host string, port int) (err error) {
	if t.tcp, err = t.env.Listen(net.JoinHostPort(host, strconv.Itoa(port))); err != nil {
		return err
	}
	if t.udp, err = t.env.ListenPacket(net.JoinHostPort(host, strconv.Itoa(t.port()))); err != nil {
		return errors.Join(err, t.tcp.Close())
	}
	const burst = 2 << 20 // bytes of packets that may wait while this process has no processor
	if udp, ok := t.udp.(*net.UDPConn); ok {
		_ = udp.SetReadBuffer(burst)
	}
	return nil
}

func (t *transport) port() int { return t.tcp.Addr().(*net.TCPAddr).Port }

// FinalAdvertiseAddr implements memberlist.Transport.
func (t *transport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	own := t.tcp.Addr().(*net.TCPAddr).IP
	if ip != "" {
		own = net.ParseIP(ip)
	} else {
		port = t.port()
	}
	if own == nil || own.IsUnspecified() {
		return nil, 0, fmt.Errorf("gossip address %q is not reachable by other nodes", ip)
	}
	if v4 := own.To4(); v4 != nil {
		own = v4
	}
	return own, port, nil
}

// WriteTo implements memberlist.Transport. It takes only numeric addresses, so that no packet waits for DNS.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err == nil {
		_, err = t.udp.WriteTo(b, net.UDPAddrFromAddrPort(to))
	}
	return time.Now(), err
}

// PacketCh implements memberlist.Transport.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh implements memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// DialTimeout implements memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	c, err := t.env.DialTimeout("tcp", addr, timeout)
	if err != nil {
		return nil, err
	}
	return t.stream(c, true), nil
}

// Shutdown implements memberlist.Transport.
func (t *transport) Shutdown() (err error) {
	t.ended.Do(func() {
		close(t.stop)
		err = errors.Join(t.tcp.Close(), t.udp.Close())
		t.wg.Wait()
	})
	return err
}

// receive passes UDP packets to memberlist until the socket is closed. The buffer has one byte to
// spare because the kernel truncates silently: a packet that fills it was too large.
func (t *transport) receive() {
	buf := make([]byte, largestPacket+1)
	for {
		n, from, err := t.udp.ReadFrom(buf)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			t.refuse("cannot receive gossip", nil, err)
			time.Sleep(10 * time.Millisecond)
			continue
		case n == 0 || n > largestPacket || !t.sealed && packed(buf[:n]):
			continue
		}
		select {
		case t.packets <- &memberlist.Packet{Buf: bytes.Clone(buf[:n]), From: from, Timestamp: time.Now()}:
		case <-t.stop:
			return
		}
	}
}

func (t *transport) accept() {
	for {
		c, err := t.tcp.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			t.refuse("cannot accept gossip connections", nil, err)
			time.Sleep(100 * time.Millisecond) // out of file descriptors, most likely
			continue
		}
		if err := t.limit.Enter(c); err != nil {
			t.refuse("gossip connection refused", c, err)
			_ = c.Close()
			continue
		}
		t.wg.Go(func() { t.greet(c) })
	}
}

// greet receives a peer's message, waits for a turn and hands the stream to memberlist, which then
// has to close it. c must have entered the gate.
func (t *transport) greet(c net.Conn) {
	s := t.stream(c, t.nodes != nil && t.nodes.Know(admission.AddressOf(c)))
	s.entered = true
	err := s.receive(plausible)
	if err == nil {
		select {
		case t.turns <- struct{}{}:
			s.turn = true
			select {
			case t.streams <- s:
				return
			case <-t.stop:
			}
		case <-t.stop:
		}
	} else if !errors.Is(err, io.EOF) {
		t.refuse("gossip connection refused", c, err)
	}
	_ = s.Close()
}

func (t *transport) refuse(what string, c net.Conn, err error) {
	log := t.log.WithError(err)
	if c != nil {
		log = log.WithFields(logrus.Fields{"peer": c.RemoteAddr().String(), "open": t.limit.Open()})
	}
	t.quiet.Log(log, logrus.WarnLevel, what, what)
}

// stream adds the framing to a connection, for one goroutine. memberlist writes a message in
// several pieces and does not mark its end, so writes are buffered. A request is sent with the
// first Read, and a response on Close.
type stream struct {
	net.Conn
	t       *transport
	intake  *admission.Intake
	in      *bytes.Buffer // the message received, nil before
	out     []byte
	paid    int64 // for out
	entered bool  // counted by the gate
	turn    bool  // holds one of t.turns
	once    sync.Once
}

// stream wraps c. A known peer may use the part of the budget that is withheld from strangers.
func (t *transport) stream(c net.Conn, known bool) *stream {
	return &stream{Conn: c, t: t, intake: &admission.Intake{From: c, Budget: t.budget, Step: streamTimeout, Proven: known}}
}

// Write gathers the message.
func (s *stream) Write(b []byte) (int, error) {
	if len(s.out)+len(b) > maxMessage || !s.t.budget.TryAcquire(0, int64(len(b)), true) {
		return 0, fmt.Errorf("gossip message of %d bytes: %w", len(s.out)+len(b), admission.ErrMemory)
	}
	s.paid += int64(len(b))
	s.out = append(s.out, b...)
	return len(b), nil
}

func (s *stream) flush() error {
	if len(s.out) == 0 {
		return nil
	}
	head := binary.BigEndian.AppendUint32(nil, uint32(len(s.out)))
	bufs := net.Buffers{head, s.out}
	steps := time.Duration(1 + len(s.out)>>20) // the receiver allows streamTimeout for each megabyte too
	s.out = nil
	if err := s.SetWriteDeadline(time.Now().Add(streamTimeout * steps)); err != nil {
		return err
	}
	_, err := bufs.WriteTo(s.Conn)
	return err
}

// receive reads the other side's message. One that no key will vouch for must pass check.
func (s *stream) receive(check func([]byte) bool) error {
	if err := s.SetReadDeadline(time.Now().Add(streamTimeout)); err != nil {
		return err
	}
	var head [4]byte
	if _, err := io.ReadFull(s.Conn, head[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n == 0 || n > maxMessage {
		return fmt.Errorf("%w: %d bytes", errMalformed, n)
	}
	body, err := s.intake.Next(int(n))
	if err == nil && !s.t.sealed && !(s.t.keyed && encrypted(body)) && !check(body) {
		body, err = nil, errMalformed
	}
	s.in = bytes.NewBuffer(body)
	return err
}

// Read gives the other side's message.
func (s *stream) Read(b []byte) (int, error) {
	if s.in == nil {
		if err := errors.Join(s.flush(), s.receive(plausibleAnswer)); err != nil {
			return 0, err
		}
	}
	return s.in.Read(b)
}

// Close sends what was written and releases the stream's share of all limits. The turn goes first,
// so that a peer that does not read its response holds up nobody else.
func (s *stream) Close() (err error) {
	s.once.Do(func() {
		if s.turn {
			<-s.t.turns
		}
		s.intake.Release()
		err = errors.Join(s.flush(), s.Conn.Close())
		s.t.budget.Add(-s.paid)
		if s.entered {
			s.t.limit.Leave(s.Conn)
		}
	})
	return err
}
