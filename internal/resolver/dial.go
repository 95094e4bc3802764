package resolver

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

const (
	// promptAnswer is the time within which a healthy DNS server is expected to answer; see Prompt.
	promptAnswer = 100 * time.Millisecond
	// nextAddressAfter is how long a connection attempt may be pending before the next address is tried in
	// parallel, as in RFC 8305.
	nextAddressAfter = 250 * time.Millisecond
	// verifyInterval is the interval between lookups that verify a connection made to a possibly stale address.
	verifyInterval = time.Second
)

// Prompt is like Lookup, but returns quickly if the host's addresses are already cached. It is meant for a
// caller that is about to connect. The cached addresses may now belong to other machines, so Prompt gives DNS a
// short time (promptAnswer) to confirm them. If the previous lookup took longer than that, Prompt returns the
// cached addresses without waiting.
func (c *Cache) Prompt(ctx context.Context, network, host string) Answer {
	e, state := c.refresh(query{network, host}, 0, failureTTL)
	if len(state.IPs) > 0 {
		deadline := state.started
		if state.took <= promptAnswer {
			deadline = deadline.Add(promptAnswer)
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	return c.await(ctx, e, state.running, host)
}

// Dial is like net.Dialer.DialContext, but uses Cache.Prompt to resolve the host and Race to try the host's
// addresses. The last argument is the index of the address to try first. Dial may use a cached address that DNS
// has not confirmed. If a later lookup shows that the host no longer has that address, the connection is closed.
// To learn which address was used, or to use it again, see WithChoice.
func (c *Cache) Dial(ctx context.Context, network, address string, first uint) (net.Conn, error) {
	connect := c.Connect
	if connect == nil {
		connect = new(net.Dialer).DialContext
	}
	host, port, err := net.SplitHostPort(address)
	if _, notIP := netip.ParseAddr(host); err != nil || network != "tcp" || host == "" || notIP == nil {
		return connect(ctx, network, address)
	}
	choice := choiceOf(ctx)
	ips, unconfirmed := []netip.Addr{choice.ip}, choice.Unconfirmed
	if choice.host != host {
		answer := c.Prompt(ctx, "ip", host)
		if len(answer.IPs) == 0 {
			return nil, &net.OpError{Op: "dial", Net: network, Err: answer.Err}
		}
		ips, unconfirmed = answer.IPs, answer.Err != nil
	}
	conn, ip, err := Race(ctx, ips, first, func(ctx context.Context, ip netip.Addr) (net.Conn, error) {
		return connect(ctx, network, net.JoinHostPort(ip.String(), port))
	})
	if err != nil {
		return nil, err
	}
	*choice = Choice{Unconfirmed: unconfirmed, ip: ip, host: host, cache: c}
	if unconfirmed {
		go c.verify(conn, host, ip)
	}
	return conn, nil
}

// verify closes conn if the next successful lookup of host does not include ip. Otherwise, a connection to a
// server that has taken over the address could last forever. verify also returns once conn is closed.
func (c *Cache) verify(conn net.Conn, host string, ip netip.Addr) {
	for ; isOpen(conn); time.Sleep(verifyInterval) {
		answer := c.Lookup(context.Background(), "ip", host)
		if answer.Err != nil {
			continue
		}
		if !slices.Contains(answer.IPs, ip) {
			_ = conn.Close() // its owner gets an error from the next read or write
		}
		return
	}
}

func isOpen(conn net.Conn) bool {
	switch conn := conn.(type) {
	case syscall.Conn:
		raw, err := conn.SyscallConn()
		return err == nil && raw.Control(func(uintptr) {}) == nil
	case interface{ IsOpen() bool }: // a simulated connection
		return conn.IsOpen()
	}
	return false
}

// Race connects to one of several addresses. It starts with addrs[first%len(addrs)], and tries the next address
// when an attempt fails or nextAddressAfter has elapsed. It returns the first successful connection and its
// address, or the first error if all attempts fail. All attempts have finished when Race returns.
func Race[A any](
	ctx context.Context, addrs []A, first uint, connect func(context.Context, A) (net.Conn, error),
) (net.Conn, A, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type attempt struct {
		addr A
		conn net.Conn
		err  error
	}
	var winner attempt
	var firstErr error
	results := make(chan attempt)
	for started, running := 0, 0; running > 0 || (winner.conn == nil && started < len(addrs)); {
		if winner.conn == nil && started < len(addrs) {
			addr := addrs[(first+uint(started))%uint(len(addrs))]
			started++
			running++
			go func() {
				conn, err := connect(ctx, addr)
				results <- attempt{addr, conn, err}
			}()
		}
		select {
		case <-time.After(nextAddressAfter):
		case a := <-results:
			running--
			switch {
			case a.err != nil:
				firstErr = cmp.Or(firstErr, a.err)
			case winner.conn == nil:
				winner = a
				cancel()
			default:
				_ = a.conn.Close() // nothing was sent on it
			}
		}
	}
	if winner.conn == nil {
		return nil, winner.addr, firstErr
	}
	return winner.conn, winner.addr, nil
}
