package aerospike

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
)

const (
	// dialTimeout is short because a live server accepts at once, and a dead leader may soon be
	// replaced.
	dialTimeout = 500 * time.Millisecond
	// maxIdleLinks limits the idle connections per server. Connections in use are not limited.
	maxIdleLinks = 128
	// maxIdleTime is how long a connection to another server is kept for nothing.
	maxIdleTime = 10 * time.Second
)

// relay is a pool of Aerospike-protocol connections to other servers. With TLS, its certificate
// identifies this server to them. It is safe for concurrent use.
type relay struct {
	tls     *tls.Config                                                            // nil: plain
	connect func(network, address string, timeout time.Duration) (net.Conn, error) // net.DialTimeout, but in tests

	mu     sync.Mutex
	idle   map[string][]*link // by address, the last used last
	closed bool
}

// link is a connection to another server, with one request at a time.
//
// Its user must finish with keep, if the whole answer has been read, or else with drop.
type link struct {
	relay   *relay
	address string
	nc      net.Conn
	in      *bufio.Reader
	since   time.Time // when it was put back
	// detach ends the tie to the context of the request. It is false if that has closed the connection.
	detach func() bool
}

// send sends a frame and returns the connection by which the answers come. After an error the
// other server has not got all of it, and so has done nothing. The end of ctx closes the connection.
func (r *relay) send(ctx context.Context, address string, frame []byte, until time.Time) (*link, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	l, err := r.take(address)
	if err != nil {
		return nil, err
	}
	l.detach = context.AfterFunc(ctx, func() { _ = l.nc.Close() })
	if err = l.nc.SetDeadline(until); err == nil {
		_, err = l.nc.Write(frame)
	}
	if err != nil {
		l.drop()
		return nil, err
	}
	return l, nil
}

// take returns the most recently used idle connection to address, or dials a new one. Expired
// connections are closed here; there is no background cleanup.
func (r *relay) take(address string) (*link, error) {
	r.mu.Lock()
	links := r.idle[address]
	for n := len(links); n > 0; n-- {
		l := links[n-1]
		links = links[:n-1]
		r.idle[address] = links
		if time.Since(l.since) < maxIdleTime {
			r.mu.Unlock()
			return l, nil
		}
		_ = l.nc.Close()
	}
	r.mu.Unlock()
	return r.dial(address)
}

func (r *relay) dial(address string) (*link, error) {
	nc, err := r.connect("tcp", address, dialTimeout)
	if err != nil {
		return nil, err
	}
	if r.tls != nil {
		nc = tls.Client(nc, r.tls)
	}
	return &link{relay: r, address: address, nc: nc, in: bufio.NewReaderSize(nc, inBytes)}, nil
}

// next reads the next frame of an answer, if there is memory for it.
func (l *link) next(afford func(bytes int) bool) (aerospike.Type, []byte, error) {
	header := make([]byte, aerospike.FrameHeaderLen)
	if _, err := io.ReadFull(l.in, header); err != nil {
		return 0, nil, err
	}
	kind, n, err := aerospike.ParseFrame(header)
	if err != nil {
		return 0, nil, err
	}
	if !afford(n) {
		return 0, nil, kv.ErrBusy
	}
	body := make([]byte, n)
	_, err = io.ReadFull(l.in, body)
	return kind, body, err
}

// keep returns the connection to the pool. It is closed instead if the request's context has ended,
// or the pool is full or closed.
func (l *link) keep() {
	r := l.relay
	l.since = time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if links := r.idle[l.address]; l.detach() && !r.closed && len(links) < maxIdleLinks {
		r.idle[l.address] = append(links, l)
		return
	}
	_ = l.nc.Close()
}

// drop closes the connection. The server may have died, so all idle connections to it are closed as
// well.
func (l *link) drop() {
	l.detach()
	_ = l.nc.Close()
	r := l.relay
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, other := range r.idle[l.address] {
		_ = other.nc.Close()
	}
	delete(r.idle, l.address)
}

func (r *relay) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for _, links := range r.idle {
		for _, l := range links {
			_ = l.nc.Close()
		}
	}
	clear(r.idle)
}

// hello opens an unpooled connection for watches and verifies it with an info command. Its deadline
// is left at watchIdle. The caller closes l.nc directly and must not call keep or drop.
func (r *relay) hello(address string) (*link, error) {
	l, err := r.dial(address)
	if err != nil {
		return nil, err
	}
	if err = l.nc.SetDeadline(time.Now().Add(watchTimeout)); err == nil {
		_, err = l.nc.Write(asked("node"))
	}
	if err == nil {
		_, _, err = l.next(func(bytes int) bool { return bytes <= maxAnswer })
	}
	if err == nil {
		err = l.nc.SetDeadline(time.Now().Add(watchIdle))
	}
	if err != nil {
		_ = l.nc.Close()
		return nil, err
	}
	return l, nil
}

// asked encodes an info command as a frame.
func asked(command string) []byte {
	frame := append(aerospike.AppendFrameHeader(nil, aerospike.TypeInfo), command+"\n"...)
	aerospike.EndFrame(frame, 0)
	return frame
}

// ask sends a command in text to another server and returns its answer.
func (r *relay) ask(address, command string, until time.Time) (string, error) {
	l, err := r.send(context.Background(), address, asked(command), until)
	if err != nil {
		return "", err
	}
	_, body, err := l.next(func(bytes int) bool { return bytes <= maxAnswer })
	if err != nil {
		l.drop()
		return "", err
	}
	l.keep()
	return strings.TrimPrefix(strings.TrimSuffix(string(body), "\n"), command+"\t"), nil
}

// maxAnswer limits the size of another server's answer to an info command.
const maxAnswer = 1 << 20
