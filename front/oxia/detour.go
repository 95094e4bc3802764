package oxia

import (
	"context"
	"net"
	"time"
)

// A client receives leader changes only from the address that it was configured with. Suppose that address is
// this server, and the client accepts only one address per shard. If this server failed, the client would be
// unable to use the shards led here until the server came back.
//
// For those shards, the client is therefore directed to a follower, which forwards its calls and finds the
// next leader. This server monitors the follower, and redirects the client as soon as the follower fails.

const (
	// pingPause is the interval between pings of the follower. If the follower dies, the client's calls fail
	// until the next ping detects it.
	pingPause = 25 * time.Millisecond
	// pingTimeout is the time without a reply after which the follower is considered frozen. It is less than
	// shortestSession.
	pingTimeout = 1500 * time.Millisecond
	// stuckTime is how long the Go client's heartbeat can be blocked on a frozen server. The client gives up
	// when its own ping has been unanswered for three seconds.
	stuckTime = clientPing + 3*time.Second
)

// namesOneServer reports whether authority, the address that a client dialled, refers to this server only, on
// any port. Any other host name might belong to a load balancer.
func namesOneServer(authority, self string) bool {
	host, _, _ := net.SplitHostPort(authority) // empty if authority is not host:port
	own, _, _ := net.SplitHostPort(self)
	return host != "" && host == own || host == "localhost"
}

// A detour routes one client's calls through a follower for the shards that this server leads. It tracks which
// follower is in use.
type detour struct {
	*service
	// followers returns the addresses of a shard's followers, as the followers advertise them. The meta
	// servers' addresses are unsuitable because they resolve host names to IP addresses. This server would not
	// recognise its own address among those, and TLS certificates may not be valid for them.
	followers func(table int32, slot uint16) []string

	via   *serverMonitor // monitors the chosen follower; nil if there is none
	avoid string         // address of the follower that failed most recently
}

// apply redirects the client through a follower. In every entry of the assignment that lists only this server,
// it substitutes the follower's address. If no follower is available, the assignment is unchanged. One follower
// is enough for all partitions, because any server can forward any call.
func (d *detour) apply(ctx context.Context, n namespace, a *assignment) {
	var here []int
	for i, list := range a.servers {
		if len(list) == 1 && list[0] == d.self {
			here = append(here, i)
		}
	}
	if len(here) == 0 {
		d.end()
	} else if d.via == nil && len(n.others[here[0]]) > 0 {
		d.begin(ctx, d.followers(n.table, shardOf(n.table, int32(here[0])).slot()))
	}
	if d.via == nil {
		return
	}
	for _, i := range here {
		a.servers[i], a.inUse[i] = servers{d.via.address}, d.via.address
	}
}

// begin chooses the first of the given followers that is serving requests. A cached probe result may predate a
// failure, so begin confirms the result with a ping. If a follower has just failed, this call skips it, because
// it may be frozen; the next call considers it again.
func (d *detour) begin(ctx context.Context, followers []string) {
	for _, address := range followers {
		if address != d.avoid && d.probes.of(ctx, address) == serving && d.ping(ctx, address) == serving {
			d.via = d.lookouts.join(address, d.awaitLoss)
			break
		}
	}
	d.avoid = ""
}

func (d *detour) end() {
	if d.via != nil {
		d.lookouts.leave(d.via)
		d.via = nil
	}
}

// abandon stops using the current follower after it has failed.
func (d *detour) abandon() {
	d.avoid = d.via.address
	d.end()
}

// lost returns a channel that is closed when the follower fails and the client must be redirected.
func (d *detour) lost() <-chan struct{} {
	if d.via == nil {
		return nil
	}
	return d.via.lost
}

// awaitLoss blocks until the server at the given address has died, is frozen or is about to stop. A frozen
// server blocks the session heartbeats that clients send through it. In that case awaitLoss extends the sessions
// by the time that their clients need to detect the problem.
func (s *service) awaitLoss(ctx context.Context, address string) {
	for s.pause(ctx, pingPause) {
		switch s.ping(ctx, address) {
		case serving:
		case gone:
			return
		case silent:
			if ctx.Err() == nil {
				s.sessions.prolong(pingTimeout + stuckTime)
			}
			return
		}
	}
}

// ping checks the state of a server. Unlike a probe, it is not cached and has a shorter timeout.
func (s *service) ping(ctx context.Context, address string) condition {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	return s.probes.ask(ctx, address)
}
