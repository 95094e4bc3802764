package load

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"time"
)

// SocketBuffer is the size of a connection's buffers, in bytes.
const SocketBuffer = 64 << 10

// Protocol is how a connection talks. All callers share its functions.
type Protocol struct {
	Greeting []byte                         // a request that opens each connection, or nil
	Request  func(dst []byte, n int) []byte // appends the request for record n
	Reply    func(in *bufio.Reader) error   // takes one reply off
}

// Pipeline splits the calls in flight among the callers, and those among the servers. The clock starts when all
// have connected.
func (p Plan) Pipeline(ctx context.Context, addrs []string, talk Protocol) (*Result, error) {
	conns, readers := make([]net.Conn, p.Callers), make([]*bufio.Reader, p.Callers)
	for i := range conns {
		nc, err := net.Dial("tcp", addrs[i%len(addrs)])
		if err != nil {
			return &Result{}, err
		}
		defer nc.Close()
		defer context.AfterFunc(ctx, func() { nc.Close() })()
		conns[i], readers[i] = nc, bufio.NewReaderSize(nc, SocketBuffer)
		if talk.Greeting != nil {
			_, err := nc.Write(talk.Greeting)
			if err := cmp.Or(err, talk.Reply(readers[i])); err != nil {
				return &Result{}, fmt.Errorf("%q: %w", talk.Greeting, err)
			}
		}
	}
	return p.Run(ctx, func(c *Caller) error {
		nc := conns[c.Number]
		defer context.AfterFunc(c.ctx, func() { nc.Close() })()
		return c.pipeline(nc, readers[c.Number], max(1, (p.InFlight+c.Number)/p.Callers), talk)
	})
}

// pipeline keeps window requests outstanding. It takes every reply that is there, and then writes as many
// requests at once as are due and allowed.
func (c *Caller) pipeline(nc net.Conn, in *bufio.Reader, window int, talk Protocol) error {
	var out []byte
	began := make([]time.Time, window) // ring: replies come in the order of requests
	for received := 0; ; out = out[:0] {
		now := time.Now()
		n, due, more := c.next(now)
		for ; more && c.sent-received < window && !due.After(now); n, due, more = c.next(now) {
			out = talk.Request(out, n)
			began[c.sent%window] = due
			c.sent++
		}
		switch {
		case len(out) > 0:
			if _, err := nc.Write(out); err != nil {
				return err
			}
		case c.sent == received && !more:
			return nil
		case c.sent == received:
			time.Sleep(due.Sub(now))
		}
		for first := true; received < c.sent && (first || in.Buffered() > 0); first = false {
			err := talk.Reply(in)
			if err := c.count(began[received%window], time.Now(), err); err != nil {
				return fmt.Errorf("reply %d of %s: %w", received, nc.RemoteAddr(), err)
			}
			received++
		}
	}
}
