package listen

import (
	"net"
	"sync"
)

// Handed is a net.Listener fed by Put. It lets a library that insists on its own accept loop, such
// as net/http, serve connections that were accepted on the shared port.
type Handed struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

// NewHanded makes an open listener.
func NewHanded() *Handed {
	return &Handed{conns: make(chan net.Conn), done: make(chan struct{})}
}

// Put gives a connection to Accept; false when the listener is closed.
func (h *Handed) Put(nc net.Conn) bool {
	select {
	case h.conns <- nc:
		return true
	case <-h.done:
		return false
	}
}

// Accept implements net.Listener.
func (h *Handed) Accept() (net.Conn, error) {
	select {
	case nc := <-h.conns:
		return nc, nil
	case <-h.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (h *Handed) Close() error {
	h.once.Do(func() { close(h.done) })
	return nil
}

// Addr implements net.Listener.
func (h *Handed) Addr() net.Addr { return &net.TCPAddr{} }
