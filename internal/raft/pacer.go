package raft

import (
	"context"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"github.com/arionkv/arion/internal/env"
)

// pacer is raft's clock. Once a tick it hands dragonboat one batch: the heartbeats and
// their answers that have arrived since the last, then the ticks of the replicas that
// are awake.
//
// Heartbeats are nearly all that an idle host receives, and every batch costs a pass of
// dragonboat's step worker over the groups named in it. Nothing is lost by the
// wait: raft counts in ticks, so what arrives between two of them has the same
// effect when it is handled just before the second. A heartbeat that carries a
// ReadIndex has somebody waiting for it and goes through at once.
//
// An answer leaves up to a tick later, and with it the promise of guard ends up to
// a tick later: two ticks less than an election timeout and one more are still
// before the first vote that another replica can ask for.
type pacer struct {
	env        env.Env
	tick       time.Duration
	deployment uint64
	handle     raftio.MessageHandler
	learn      func(shardID, replicaID uint64, target string)

	mu   sync.Mutex
	held []raftpb.Message // without a source: learn has been told
}

// paceLimit bounds the messages held, some 300 bytes each. What comes on top goes
// through at once.
const paceLimit = 16384

// calm reports whether m may wait for the next tick.
func calm(m *raftpb.Message) bool {
	return (m.Type == raftpb.Heartbeat || m.Type == raftpb.HeartbeatResp) && m.Hint == 0 && m.HintHigh == 0
}

// hold takes the messages of b that may wait and returns b with the others. It
// reuses their memory.
func (p *pacer) hold(b raftpb.MessageBatch) raftpb.MessageBatch {
	if b.BinVer != raftio.TransportBinVersion || b.DeploymentId != p.deployment {
		return b // dragonboat says what is wrong with it
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	urgent := b.Requests[:0]
	for i := range b.Requests {
		m := &b.Requests[i]
		if !calm(m) || len(p.held) >= paceLimit {
			urgent = append(urgent, *m)
			continue
		}
		p.learn(m.ShardID, m.From, b.SourceAddress)
		p.held = append(p.held, *m)
	}
	b.Requests = urgent
	return b
}

// run ticks until ctx ends. ticks appends those that are due.
func (p *pacer) run(ctx context.Context, ticks func(context.Context, []raftpb.Message) []raftpb.Message) {
	period := p.env.Span(p.tick)
	t := time.NewTicker(period)
	defer t.Stop()
	var batch []raftpb.Message
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
		if drifted := p.env.Span(p.tick); drifted != period {
			period = drifted
			t.Reset(period)
		}
		p.mu.Lock()
		batch, p.held = p.held, batch[:0]
		p.mu.Unlock()
		batch = ticks(ctx, batch)
		p.deliver(batch...)
	}
}

// deliver gives messages to the replicas here; dragonboat copies them.
func (p *pacer) deliver(messages ...raftpb.Message) {
	if len(messages) > 0 {
		p.handle(raftpb.MessageBatch{Requests: messages, DeploymentId: p.deployment, BinVer: raftio.TransportBinVersion})
	}
}

// localKind is what a host can say to its own replicas. dragonboat takes only messages of
// peers from outside, so these travel as no-ops without a sender, which guard lets in from
// no peer, and are translated in front of the core.
type localKind uint64

const (
	localTick localKind = iota + 1
	localCampaign
)

// localMessage makes a message from this host to one of its replicas. Its From is 0, which is
// how isLocal tells it from a peer's.
func localMessage(shardID, replicaID uint64, kind localKind) raftpb.Message {
	return raftpb.Message{Type: raftpb.NoOP, ShardID: shardID, To: replicaID, Hint: uint64(kind)}
}

func isLocal(m *raftpb.Message, kind localKind) bool {
	return m.Type == raftpb.NoOP && m.From == 0 && m.Hint == uint64(kind)
}
