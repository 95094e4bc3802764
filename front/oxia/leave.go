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
	// leaveTime is how long a server that is about to stop serves on after its leaders have moved: several
	// rounds of gossip and of assignmentsPause.
	leaveTime = 1500 * time.Millisecond
	// probeTimeout is after how long without an answer a server counts as silent.
	probeTimeout = 3 * time.Second
	// probeTopic is that of the question whether a server is about to stop.
	probeTopic = "oxia leaving"
)

// HasClients reports whether any client is connected.
func (s *Server) HasClients() bool { return s.connections.Load() > 0 }

// SendClientsAway returns once clients have had time to hear of the new leaders. The server must have
// given up its own, and must go on serving meanwhile.
func (s *Server) SendClientsAway(ctx context.Context) {
	s.service.leaving.Store(true)
	wait.Sleep(ctx, leaveTime)
}

// condition is what a probe has found out about a server.
type condition int

const (
	serving condition = iota
	// gone servers have closed their port, or are about to. Their clients notice.
	gone
	// silent servers are frozen or cut off. Clients that send no pings wait for them indefinitely.
	silent
)

// probes finds the conditions of other servers without the meta servers, once for all who ask.
type probes struct {
	router *route.Router
	env    env.Env

	mu   sync.Mutex
	last map[string]*cached.Value[condition] // by address
}

// of returns the condition of a server; serving if ctx ends first.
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

// ask makes one attempt at a probe.
func (p *probes) ask(ctx context.Context, address string) condition {
	switch leaving, err := p.router.Ask(ctx, address, probeTopic, nil); {
	case len(leaving) > 0:
		return gone
	case !errors.Is(err, kv.ErrNotLeader) && !errors.Is(err, kv.ErrTimeout):
		return serving
	// The gate avoids a server after failures of either kind, so only a connection of our own tells them apart.
	case p.refusesConnections(ctx, address):
		return gone
	}
	return silent
}

// answerProbe says nothing unless this server is about to stop.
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

// provesGone reports whether the error of a dial says that there is no such server. A lookup of its name that has
// failed or run out of time says nothing about it.
func provesGone(err error) bool {
	lookup, ok := errors.AsType[*net.DNSError](err)
	return ok && lookup.IsNotFound || errors.Is(err, syscall.ECONNREFUSED)
}

// tenure notices that the leadership of a stream's partition has left this server. Such a stream is
// ended, so that its client turns to the new leader and does not depend on a follower.
type tenure struct {
	*service
	shard shardID
	led   bool
	lost  time.Time // when another leader was first seen
}

func (s *service) tenureOf(shard shardID) *tenure {
	return &tenure{service: s, shard: shard, led: s.inventory.Leads(shard.table(), shard.partition())}
}

// over reports whether another server has led long enough for the client to have been told.
func (t *tenure) over() bool {
	switch {
	case t.inventory.Leads(t.shard.table(), t.shard.partition()):
		t.led, t.lost = true, time.Time{}
	case t.led && t.lost.IsZero() && t.router.ShardAt(t.shard.table(), t.shard.slot()).Leader != "":
		t.lost = time.Now()
	}
	return !t.lost.IsZero() && time.Since(t.lost) > 2*assignmentsPause
}
