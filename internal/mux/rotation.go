package mux

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// nextAddressAfter is how long an address may stay silent before the next one is tried too, as in RFC 8305.
const nextAddressAfter = 250 * time.Millisecond

// rotation connects to a name that may have several addresses. A net.Dialer would always begin with the first, and
// give it two seconds, which is more than a client waits. A server that hangs even accepts connections, so each
// connection begins one address further on.
type rotation struct{ dials atomic.Uint32 }

func (r *rotation) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	var dialer net.Dialer
	host, port, err := net.SplitHostPort(addr)
	if err != nil || network != "tcp" || host == "" || net.ParseIP(host) != nil {
		return dialer.DialContext(ctx, network, addr)
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return r.race(ctx, ips, func(ctx context.Context, ip string) (net.Conn, error) {
		return dialer.DialContext(ctx, network, net.JoinHostPort(ip, port))
	})
}

type connectFunc func(ctx context.Context, ip string) (net.Conn, error)

// race returns the first connection that is made, or else the first error. It waits until all its attempts have ended.
func (r *rotation) race(ctx context.Context, ips []string, connect connectFunc) (winner net.Conn, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type attempt struct {
		conn net.Conn
		err  error
	}
	results, first := make(chan attempt), int(r.dials.Add(1)-1)
	for started, running := 0, 0; running > 0 || (winner == nil && started < len(ips)); {
		if winner == nil && started < len(ips) {
			ip := ips[uint(first+started)%uint(len(ips))]
			started++
			running++
			go func() {
				conn, err := connect(ctx, ip)
				results <- attempt{conn, err}
			}()
		}
		select {
		case <-time.After(nextAddressAfter):
		case a := <-results:
			running--
			switch {
			case a.err != nil:
				err = cmp.Or(err, a.err)
			case winner == nil:
				winner = a.conn
				cancel()
			default:
				_ = a.conn.Close() // nothing was sent on it
			}
		}
	}
	if winner == nil {
		return nil, err
	}
	return winner, nil
}

// Dialer connects as a Pool does by default, for those who wrap that in Options.Dial. The zero value is ready for use.
// Its memory grows with the number of addresses.
type Dialer struct{ rotations sync.Map }

// Dial connects to addr. If its host has several IP addresses, each call begins with another one.
func (d *Dialer) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	r, _ := d.rotations.LoadOrStore(addr, new(rotation))
	return r.(*rotation).dial(ctx, network, addr)
}
