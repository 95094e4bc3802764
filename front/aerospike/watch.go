package aerospike

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
)

const (
	// watchAgain is the pause between two tries to reach a server that does not answer.
	watchAgain = 100 * time.Millisecond
	// dialTimeout is short because a live server accepts at once.
	dialTimeout = 500 * time.Millisecond
	// watchTimeout bounds one try.
	watchTimeout = time.Second
	// watchMoment is how long an answer waits for a server whose connection has just ended: it is
	// back by then, or known to be dead.
	watchMoment = 50 * time.Millisecond
	// watchIdle is for how long a server is watched that nobody asks about.
	watchIdle = time.Minute
)

// watches is a fast failure detector for the peer list. While clients are polling, it keeps an idle
// connection to every other server. A server whose connection ends and cannot be reopened is left
// out at once, whereas gossip takes seconds. See view.peersText for what a dead peer costs clients.
type watches struct {
	tls     *tls.Config // nil: plain
	connect func(network, address string, timeout time.Duration) (net.Conn, error)

	mu      sync.Mutex
	known   map[string]*watch // by address
	closed  bool
	running sync.WaitGroup
}

// watch is the state of one watched server. watches.mu guards it.
type watch struct {
	asked time.Time // last
	dead  bool
	name  string        // see tlsNameOf; that of the last connection
	conn  net.Conn      // nil between two tries
	tried chan struct{} // closed after the next try
}

// up removes the servers that are known to be dead from peers, in place, and starts watching new
// ones. A server that has not been probed yet counts as alive.
func (w *watches) up(peers []Peer) []Peer {
	moment, cancel := context.WithTimeout(context.Background(), watchMoment)
	defer cancel()
	for _, p := range peers {
		select {
		case <-w.tried(p.Address):
		case <-moment.Done():
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(peers, func(p Peer) bool {
		found := w.known[p.Address]
		if found == nil {
			found = &watch{tried: make(chan struct{})}
			if !w.closed {
				w.known[p.Address] = found
				w.running.Go(func() { w.run(p.Address, found) })
			}
		}
		found.asked = time.Now()
		return found.dead
	})
}

// always is a closed channel. It stands in for watch.tried while there is no probe to wait for.
var always = func() chan struct{} { c := make(chan struct{}); close(c); return c }()

// tried is closed once it is known whether a server answers.
func (w *watches) tried(address string) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if one := w.known[address]; one != nil {
		return one.tried
	}
	return always
}

// tlsName returns the name in the certificate of a server that is watched, or "" if it has not been
// reached by the deadline.
func (w *watches) tlsName(address string, until time.Time) string {
	select {
	case <-w.tried(address):
	case <-time.After(time.Until(until)):
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if one := w.known[address]; one != nil {
		return one.name
	}
	return ""
}

// tlsNameOf chooses the name against which clients are to check a certificate. Those built on the C
// library accept its common name and its DNS names, and the Go client its DNS names and addresses. A DNS
// name is therefore preferred.
func tlsNameOf(cert *x509.Certificate, address string) string {
	host, _, _ := net.SplitHostPort(address)
	for _, name := range append([]string{host, cert.Subject.CommonName}, cert.DNSNames...) {
		if net.ParseIP(name) == nil && !strings.Contains(name, "*") && cert.VerifyHostname(name) == nil {
			return name
		}
	}
	if name := cert.Subject.CommonName; name != "" && !strings.ContainsAny(name, ",[]\t\n") { // which would break the list
		return name
	}
	return host
}

// run watches a server until the front closes or nobody asks any more.
func (w *watches) run(address string, one *watch) {
	for {
		nc, err := w.hello(address)
		if !w.note(address, one, nc) {
			if nc != nil {
				_ = nc.Close()
			}
			return
		}
		if err != nil {
			time.Sleep(watchAgain)
			continue
		}
		_, _ = nc.Read(make([]byte, 1)) // there is nothing to read: it returns when the connection ends, or in time to look around
		_ = nc.Close()
		w.mu.Lock()
		one.tried = make(chan struct{})
		w.mu.Unlock()
	}
}

// hello connects to a server as a client does, and verifies the connection with an info command. Its deadline
// is left at watchIdle.
func (w *watches) hello(address string) (net.Conn, error) {
	nc, err := w.connect("tcp", address, dialTimeout)
	if err != nil {
		return nil, err
	}
	if w.tls != nil {
		nc = tls.Client(nc, w.tls)
	}
	frame := append(aerospike.AppendFrameHeader(nil, aerospike.TypeInfo), "node\n"...)
	aerospike.EndFrame(frame, 0)
	_ = nc.SetDeadline(time.Now().Add(watchTimeout)) // fails on a closed connection only
	header, length := make([]byte, aerospike.FrameHeaderLen), 0
	if _, err = nc.Write(frame); err == nil {
		_, err = io.ReadFull(nc, header)
	}
	if err == nil {
		_, length, err = aerospike.ParseFrame(header)
	}
	if err == nil {
		_, err = io.CopyN(io.Discard, nc, int64(length))
	}
	if err = cmp.Or(err, nc.SetDeadline(time.Now().Add(watchIdle))); err != nil {
		_ = nc.Close()
		return nil, err
	}
	return nc, nil
}

// note records the result of a probe, with nc nil for a failure, and wakes those waiting for it. It
// returns false if the watch should end.
func (w *watches) note(address string, one *watch, nc net.Conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	one.dead, one.conn = nc == nil, nc
	if conn, ok := nc.(*tls.Conn); ok {
		one.name = tlsNameOf(conn.ConnectionState().PeerCertificates[0], address)
	}
	if one.tried != always {
		close(one.tried)
		one.tried = always
	}
	if w.closed || time.Since(one.asked) > watchIdle {
		delete(w.known, address)
		return false
	}
	return true
}

func (w *watches) close() {
	w.mu.Lock()
	w.closed = true
	for _, one := range w.known {
		if one.conn != nil {
			_ = one.conn.Close()
		}
	}
	w.mu.Unlock()
	w.running.Wait()
}
