package memnet

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

// packetQueue is how many packets wait for a reader before further ones are dropped.
const packetQueue = 1024

// socket is a UDP socket. It has no deadlines.
type socket struct {
	host    *Host
	addr    *net.UDPAddr
	packets chan packet
	closed  chan struct{}
	once    sync.Once
}

type packet struct {
	data []byte
	from net.Addr
}

// ListenPacket is net.ListenPacket for a numeric address of this host.
func (h *Host) ListenPacket(_, address string) (net.PacketConn, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	at, err := bind(h, address, h.sockets)
	if err != nil {
		return nil, err
	}
	s := &socket{host: h, addr: net.UDPAddrFromAddrPort(at), packets: make(chan packet, packetQueue), closed: make(chan struct{})}
	h.sockets[at.Port()] = s
	return s, nil
}

func (s *socket) ReadFrom(p []byte) (int, net.Addr, error) {
	select {
	case got := <-s.packets:
		return copy(p, got.data), got.from, nil
	case <-s.closed:
		return 0, nil, net.ErrClosed
	}
}

func (s *socket) WriteTo(p []byte, to net.Addr) (int, error) {
	select {
	case <-s.closed:
		return 0, net.ErrClosed
	default:
	}
	at, err := netip.ParseAddrPort(to.String())
	if err != nil {
		return 0, err
	}
	peer, err := s.host.peer(at.Addr())
	if err != nil {
		return 0, err
	}
	for _, d := range (&route{s.host, peer, at.Port()}).packetDelays(len(p)) {
		sent := packet{bytes.Clone(p), s.addr}
		if d > 0 {
			time.AfterFunc(d, func() { peer.deliver(at.Port(), sent) })
		} else {
			peer.deliver(at.Port(), sent)
		}
	}
	return len(p), nil
}

func (h *Host) deliver(port uint16, p packet) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if s := h.sockets[port]; s != nil && len(s.packets) < packetQueue {
		s.packets <- p
	}
}

func (s *socket) Close() error {
	s.once.Do(func() {
		s.host.net.mu.Lock()
		defer s.host.net.mu.Unlock()
		delete(s.host.sockets, s.addr.AddrPort().Port())
		close(s.closed)
	})
	return nil
}

func (s *socket) LocalAddr() net.Addr            { return s.addr }
func (*socket) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (*socket) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (*socket) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
