package oxia

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
)

const (
	// leaveTime is how long a stopping server keeps serving after it has transferred its leaderships. It covers
	// several rounds of gossip and several assignmentsPause intervals.
	leaveTime = 1500 * time.Millisecond
	// probeTimeout is the time without a reply after which a server is considered silent.
	probeTimeout = 3 * time.Second
	// probeTopic is the router topic for asking a server whether it is about to stop.
	probeTopic = "oxia leaving"
)

// HasClients reports whether any client is connected.
func (s *Server) HasClients() bool { return s.connections.Load() > 0 }

// SendClientsAway marks the server as stopping, and waits until clients have had time to receive the new
// leaders. The server must already have transferred its leaderships, and must keep serving during the call.
func (s *Server) SendClientsAway(ctx context.Context) {
	s.service.leaving.Store(true)
	wait.Sleep(ctx, leaveTime)
}

// condition is the state of a server, as determined by a probe.
type condition int

const (
	serving condition = iota
	// gone means that the server has closed its port or is about to. Its clients detect this by themselves.
	gone
	// silent means that the server is frozen or unreachable. Clients that do not send pings would wait for it
	// indefinitely.
	silent
)

// probes checks the state of other servers directly, without involving the meta servers. Results are cached
// and shared by all callers.
type probes struct {
	router *route.Router
	env    env.Env

	mu   sync.Mutex
	last map[string]*cached.Value[condition] // by address
}

// The "of" method returns the state of the server at the given address. If ctx is done before the probe
// finishes, the server is reported as serving.
func (p *probes) of(ctx context.Context, address string) condition {
	p.mu.Lock()
	last := p.last[address]
	if last == nil {
		last = &cached.Value[condition]{Fetch: func() (condition, error) { return p.probe(address), nil }}
		p.last[address] = last
	}
	p.mu.Unlock()
	c, _ := last.Fresh(ctx, assignmentsPause)
	return c
}

func (p *probes) probe(address string) condition {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	for {
		if c := p.ask(ctx, address); c != silent {
			return c
		}
		if !wait.Sleep(ctx, assignmentsPause) {
			return silent
		}
	}
}

// ask makes a single probe attempt.
func (p *probes) ask(ctx context.Context, address string) condition {
	switch leaving, err := p.router.Ask(ctx, address, probeTopic, nil); {
	case len(leaving) > 0:
		return gone
	case !errors.Is(err, kv.ErrNotLeader) && !errors.Is(err, kv.ErrTimeout):
		return serving
	// The gate avoids a server after both refused connections and timeouts, so only a new connection can
	// distinguish the two.
	case p.refusesConnections(ctx, address):
		return gone
	}
	return silent
}

// answerProbe replies to a probe. The reply is empty unless this server is about to stop.
func (s *service) answerProbe([]byte) []byte {
	if s.leaving.Load() {
		return []byte{1}
	}
	return nil
}

func (p *probes) refusesConnections(ctx context.Context, address string) bool {
	c, err := p.env.DialPeer(ctx, "tcp", address)
	if err == nil {
		_ = c.Close() // nothing was sent
	}
	return provesGone(err)
}

// provesGone reports whether a dial error proves that the server is not running. A DNS lookup that failed or
// timed out proves nothing, unless it found that the name does not exist.
func provesGone(err error) bool {
	lookup, ok := errors.AsType[*net.DNSError](err)
	return ok && lookup.IsNotFound || errors.Is(err, syscall.ECONNREFUSED)
}

// tenure detects when this server loses the leadership of a stream's partition. The stream is then closed, so
// that the client connects to the new leader instead of depending on a follower.
type tenure struct {
	*service
	shard shardID
	led   bool
	lost  time.Time // when another leader was first seen
}

func (s *service) tenureOf(shard shardID) *tenure {
	return &tenure{service: s, shard: shard, led: s.inventory.Leads(shard.table(), shard.partition())}
}

// over reports whether another server has been the leader for long enough that the client must have received
// the new assignment.
func (t *tenure) over() bool {
	switch {
	case t.inventory.Leads(t.shard.table(), t.shard.partition()):
		t.led, t.lost = true, time.Time{}
	case t.led && t.lost.IsZero() && t.router.ShardAt(t.shard.table(), t.shard.slot()).Leader != "":
		t.lost = time.Now()
	}
	return !t.lost.IsZero() && time.Since(t.lost) > 2*assignmentsPause
}
