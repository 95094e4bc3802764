package raft

import (
	"errors"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// validator checks incoming messages before dragonboat sees them. It has no access to the core, so it
// learns each local replica's term and last sent index from outgoing messages. The validator protects
// against faulty peers; the guard, by contrast, restricts correct ones so that leases are safe.
type validator struct {
	// end is the index of the last entry in the log of a replica, if known.
	end func(shardID, replicaID uint64) (uint64, bool)

	mu   sync.RWMutex
	here map[raftio.NodeInfo]*localReplica
}

// localReplica is the validator's state for one running local replica.
type localReplica struct {
	check Check

	mu   sync.Mutex
	term uint64 // the newest that it has lived in
	// sent is the highest index of an entry that it sent as leader, in sentTerm.
	sent, sentTerm uint64
	// firstRejection and lastRejection are the times of the first and the latest rejection of entries since
	// some were last accepted. firstRejection is zero if there was none.
	firstRejection, lastRejection time.Time
}

const (
	// rejectTime is how long a replica keeps answering the heartbeats of a leader whose entries it
	// rejects, for example because they come from a newer release. If a majority stops answering,
	// the leader steps down, and a successor without those entries can make progress.
	//
	// The replica answers again after rejectPause without a rejection. A real leader keeps resending,
	// whereas a single forged message has no effect.
	rejectTime  = 2 * time.Second
	rejectPause = time.Second
)

// maxTermStep is how far a message's term may exceed the replica's. With pre-voting, terms grow too
// slowly for a real gap of this size. A forged term near 2^64 would soon wrap around to 0.
const maxTermStep = 1 << 32

// errNotHere: a peer may be late to hear that a replica has gone.
var errNotHere = errors.New("replica is not at work here")

func newValidator() *validator { return &validator{here: map[raftio.NodeInfo]*localReplica{}} }

// enter registers a replica, whose messages are dropped until then. A nil check accepts all
// commands.
func (g *validator) enter(shardID, replicaID, term uint64, check Check) {
	if check == nil {
		check = func([]byte) error { return nil }
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.here[raftio.GetNodeInfo(shardID, replicaID)] = &localReplica{check: check, term: term}
}

func (g *validator) leave(shardID, replicaID uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.here, raftio.GetNodeInfo(shardID, replicaID))
}

func (g *validator) find(shardID, replicaID uint64) *localReplica {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.here[raftio.GetNodeInfo(shardID, replicaID)]
}

// admit returns nil if m may be delivered. Besides the checks of validate, it rejects implausible
// terms and acknowledgements of entries that do not exist. A leader may send entries before storing
// them, so an index is valid if it was either sent or stored.
func (g *validator) admit(m *raftpb.Message) error {
	r := g.find(m.ShardID, m.To)
	if r == nil {
		return errNotHere
	}
	if term := r.farFrom(m.Term); term != 0 {
		return invalid("%v of term %d to a replica in term %d", m.Type, m.Term, term)
	}
	if m.Type == raftpb.ReplicateResp && !m.Reject && !r.hasSent(m.LogIndex) {
		if end, known := g.end(m.ShardID, m.To); known && m.LogIndex > end {
			return invalid("entry %d is acknowledged, the log ends with %d", m.LogIndex, end)
		}
	}
	err := validate(m, r.check)
	if m.Type == raftpb.Replicate && len(m.Entries) > 0 {
		r.noteRejection(err != nil, time.Now())
	}
	return err
}

// farFrom returns the replica's term if term exceeds it by more than maxTermStep, and otherwise 0.
// A new replica, whose term is 0, thus accepts any term.
func (r *localReplica) farFrom(term uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if term > r.term && term-r.term > maxTermStep {
		return r.term // 0 of one that has heard of nobody yet: it believes all
	}
	return 0
}

func (r *localReplica) hasSent(index uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return index <= r.sent
}

// noteRejection records whether a message with entries was rejected. One that is accepted ends the
// run of rejections; see rejectTime.
func (r *localReplica) noteRejection(rejected bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !rejected:
		r.firstRejection = time.Time{}
		return
	case r.firstRejection.IsZero():
		r.firstRejection = now
	}
	r.lastRejection = now
}

// follows reports whether the replica may acknowledge its leader.
func (r *localReplica) follows(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.firstRejection.IsZero() || r.lastRejection.Sub(r.firstRejection) < rejectTime || now.Sub(r.lastRejection) > rejectPause
}

// outgoing records the term and last index of an outgoing message, and reports whether it may be
// sent. Only heartbeat responses are ever withheld; see rejectTime.
func (g *validator) outgoing(m *raftpb.Message) bool {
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
func (r *localReplica) note(m *raftpb.Message) {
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
