package oxia

import (
	"context"
	"net"
	"time"
)

// A client hears of new leaders only from the address that it was given. If that is this server's own, and
// the client can be told just one address for a shard, it would stay down for as long as this server does.
// For the shards that are led here it is therefore sent to a follower, which forwards its calls and finds
// the next leader. This server watches the follower, and moves the client on as soon as that fails.

const (
	// pingPause is how often the follower is pinged. Calls fail from its death until the next ping.
	pingPause = 25 * time.Millisecond
	// pingTimeout is after how long it counts as frozen. It is below shortestSession.
	pingTimeout = 1500 * time.Millisecond
	// stuckTime is how long the Go client's heartbeat can wait for a frozen server: until the client's own
	// ping has gone unanswered for three seconds.
	stuckTime = clientPing + 3*time.Second
)

// namesOneServer reports whether the address that a client dialled leads to this server alone,
// on whichever of its ports. Other names may be those of a load balancer.
func namesOneServer(authority, self string) bool {
	host, _, _ := net.SplitHostPort(authority) // empty if it is no address
	own, _, _ := net.SplitHostPort(self)
	return host != "" && host == own || host == "localhost"
}

// detour is the follower through which one client reaches the shards that this server leads.
type detour struct {
	*service
	// followers gives their addresses as they advertise them. The meta servers turn host names into IP addresses,
	// among which this server would not know its own, and for which a certificate may not be valid.
	followers func(table int32, slot uint16) []string

	via   *lookout // nil if the client has no such follower
	avoid string   // the follower that was lost last
}

// apply replaces this server in an assignment wherever the client has no other to turn to. It stays if no
// follower is serving. One follower does for all partitions, since any server forwards.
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

// begin chooses the first follower that is serving. A probe may be older than a loss, so a ping confirms it.
// The follower that has just been lost is passed over once, since it may be frozen.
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

// abandon gives up a follower that is lost.
func (d *detour) abandon() {
	d.avoid = d.via.address
	d.end()
}

// lost returns a channel that is closed when the client must be moved.
func (d *detour) lost() <-chan struct{} {
	if d.via == nil {
		return nil
	}
	return d.via.lost
}

// awaitLoss returns when a server has died, is frozen, or is about to stop. Heartbeats get stuck in a frozen
// one, so sessions are then given the time that their clients need to notice.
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

// ping is a probe that is not cached and gives up sooner.
func (s *service) ping(ctx context.Context, address string) condition {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	return s.probes.ask(ctx, address)
}
