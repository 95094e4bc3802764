package shard

import "github.com/arionkv/arion/internal/raft"

// While its server writes to many shards, a proposer leaves its small entries to the rounds of the log; see
// raft.Group.JoinRound. That changes which goroutine calls propose, and nothing about what is proposed. All other work
// stays with run.

const (
	// maxRoundBytes bounds the queued writes of a shard in a round, with their writeCost. Larger entries gain little
	// there, and would hold up the other shards.
	maxRoundBytes = 16 << 10
	// roundCallers is the number of callers up to which the next round replaces the wait for them; see gathered.
	roundCallers = 4
)

// schedule has the queued writes proposed, in the next round or by run.
func (r *proposer) schedule() {
	if !r.p.group.InRounds() || !r.fitsRound() {
		r.queue.signal()
		return
	}
	if r.joined.CompareAndSwap(false, true) && !r.p.group.JoinRound(r.inRound) {
		r.joined.Store(false)
		r.queue.signal()
	}
}

func (r *proposer) fitsRound() bool { return r.queue.cost() <= maxRoundBytes && !r.waiting.holdsBack() }

// proposeInRound runs on a goroutine that all shards wait for, so it does not wait for its turn.
func (r *proposer) proposeInRound(round raft.Proposer) {
	r.joined.Store(false)
	if !r.turn.TryLock() {
		r.queue.signal()
		return
	}
	defer r.turn.Unlock()
	l := r.p.leadership.get()
	if !l.mine || l.term != r.ledTerm || !r.fitsRound() {
		r.queue.signal()
		return
	}
	r.propose(round)
}
