package raft

import (
	"errors"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// gate validates incoming messages before dragonboat sees them. It has no access to the core, so it
// learns each local replica's term and last sent index from outgoing messages. The gate protects
// against faulty peers; the guard, by contrast, restricts correct ones so that leases are safe.
type gate struct {
	// end is the index of the last entry in the log of a replica, if known.
	end func(shardID, replicaID uint64) (uint64, bool)

	mu   sync.RWMutex
	here map[raftio.NodeInfo]*resident
}

// resident is the gate's state for one running local replica.
type resident struct {
	check Check

	mu   sync.Mutex
	term uint64 // the newest that it has lived in
	// sent is the highest index of an entry that it sent as leader, in sentTerm.
	sent, sentTerm uint64
	// firstBalk and lastBalk are the times of the first and the latest rejection of entries since
	// some were last accepted. firstBalk is zero if there was none.
	firstBalk, lastBalk time.Time
}

const (
	// balkTime is how long a replica keeps answering the heartbeats of a leader whose entries it
	// rejects, for example because they come from a newer release. If a majority stops answering,
	// the leader steps down, and a successor without those entries can make progress.
	//
	// The replica answers again after balkPause without a rejection. A real leader keeps resending,
	// whereas a single forged message has no effect.
	balkTime  = 2 * time.Second
	balkPause = time.Second
)

// maxTermStep is how far a message's term may exceed the replica's. With pre-voting, terms grow too
// slowly for a real gap of this size. A forged term near 2^64 would soon wrap around to 0.
const maxTermStep = 1 << 32

// errNotHere: a peer may be late to hear that a replica has gone.
var errNotHere = errors.New("replica is not at work here")

func newGate() *gate { return &gate{here: map[raftio.NodeInfo]*resident{}} }

// enter registers a replica, whose messages are dropped until then. A nil check accepts all
// commands.
func (g *gate) enter(shardID, replicaID, term uint64, check Check) {
	if check == nil {
		check = func([]byte) error { return nil }
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.here[raftio.GetNodeInfo(shardID, replicaID)] = &resident{check: check, term: term}
}

func (g *gate) leave(shardID, replicaID uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.here, raftio.GetNodeInfo(shardID, replicaID))
}

func (g *gate) find(shardID, replicaID uint64) *resident {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.here[raftio.GetNodeInfo(shardID, replicaID)]
}

// admit returns nil if m may be delivered. Besides the checks of sound, it rejects implausible
// terms and acknowledgements of entries that do not exist. A leader may send entries before storing
// them, so an index is valid if it was either sent or stored.
func (g *gate) admit(m *raftpb.Message) error {
	r := g.find(m.ShardID, m.To)
	if r == nil {
		return errNotHere
	}
	if term := r.farFrom(m.Term); term != 0 {
		return unsound("%v of term %d to a replica in term %d", m.Type, m.Term, term)
	}
	if m.Type == raftpb.ReplicateResp && !m.Reject && !r.hasSent(m.LogIndex) {
		if end, known := g.end(m.ShardID, m.To); known && m.LogIndex > end {
			return unsound("entry %d is acknowledged, the log ends with %d", m.LogIndex, end)
		}
	}
	err := sound(m, r.check)
	if m.Type == raftpb.Replicate && len(m.Entries) > 0 {
		r.noteBalk(err != nil, time.Now())
	}
	return err
}

// farFrom returns the replica's term if term exceeds it by more than maxTermStep, and otherwise 0.
// A new replica, whose term is 0, thus accepts any term.
func (r *resident) farFrom(term uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if term > r.term && term-r.term > maxTermStep {
		return r.term // 0 of one that has heard of nobody yet: it believes all
	}
	return 0
}

func (r *resident) hasSent(index uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return index <= r.sent
}

// noteBalk records whether a message with entries was rejected. One that is accepted ends the
// run of rejections; see balkTime.
func (r *resident) noteBalk(balks bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !balks:
		r.firstBalk = time.Time{}
		return
	case r.firstBalk.IsZero():
		r.firstBalk = now
	}
	r.lastBalk = now
}

// follows reports whether the replica may acknowledge its leader.
func (r *resident) follows(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.firstBalk.IsZero() || r.lastBalk.Sub(r.firstBalk) < balkTime || now.Sub(r.lastBalk) > balkPause
}

// outgoing records the term and last index of an outgoing message, and reports whether it may be
// sent. Only heartbeat responses are ever withheld; see balkTime.
func (g *gate) outgoing(m *raftpb.Message) bool {
	r := g.find(m.ShardID, m.From)
	switch {
	case r == nil:
		return true
	case m.Type == raftpb.RequestPreVote, m.Type == raftpb.RequestPreVoteResp:
		return true // of a term that may never be
	}
	r.note(m)
	return m.Type != raftpb.HeartbeatResp || r.follows(time.Now())
}

// note learns from a message that the replica sends. Incoming messages never raise term or sent
// directly, since those are what they are judged by.
func (r *resident) note(m *raftpb.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.term = max(r.term, m.Term)
	if m.Type != raftpb.Replicate {
		return
	}
	if m.Term > r.sentTerm {
		r.sentTerm, r.sent = m.Term, 0 // its log may have become shorter in between
	}
	r.sent = max(r.sent, m.LogIndex+uint64(len(m.Entries)))
}
