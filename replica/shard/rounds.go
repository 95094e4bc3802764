package shard

import "github.com/arionkv/arion/internal/raft"

// While a server is writing to many shards, each proposer submits its small entries in the log's rounds; see
// raft.Group.JoinRound. A round then replaces run in the cases where a new write or an answered entry would
// have woken it. A round proposes at most one entry, following the same rules. run still does all other work.

const (
	// maxRoundBytes is the maximum size of a shard's queued writes, including writeCost, for which it uses a
	// round. Larger entries gain little from rounds, and would delay the other shards.
	maxRoundBytes = 16 << 10
	// roundCallers is the maximum number of callers for which the proposer waits for the next round instead of
	// for the callers' next writes; see gathered.
	roundCallers = 4
)

// schedule arranges for the queued writes to be proposed. If possible, they are proposed in the next round, in
// which many shards write to the log together. Otherwise schedule wakes the shard's own goroutine, proposer.run.
func (r *proposer) schedule() {
	if !r.p.group.InRounds() || !r.fitsRound() {
		r.queue.signal()
		return
	}
	if r.joined.CompareAndSwap(false, true) && !r.p.group.JoinRound(r.onRound) {
		r.joined.Store(false)
		r.queue.signal()
	}
}

func (r *proposer) fitsRound() bool { return r.queue.cost() <= maxRoundBytes && !r.waiting.holdsBack() }

// proposeInRound proposes the shard's queued writes as part of a round, in which many shards write to the log
// together. It runs on a goroutine that all shards share, and must not block. If r.turn is locked, it therefore
// leaves the work to proposer.run.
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
	r.round = round
	more := r.proposeNext() && r.queue.want(1) > 0
	r.round = nil
	if more || len(r.refusals) > 0 {
		r.queue.signal()
	}
}

// outsideRound runs the given function, which rejects writes, at a time when it cannot delay other shards. The
// callbacks of rejected writes may be slow, because they may write to the audit log.
//
// If a round is in progress, in which many shards propose together, the function is saved for proposer.run to
// call later. Otherwise it is called immediately.
func (r *proposer) outsideRound(refuse func()) {
	if r.round == nil {
		refuse()
		return
	}
	r.refusals = append(r.refusals, refuse)
}

func (r *proposer) answerRefusals() {
	for _, refuse := range r.refusals {
		refuse()
	}
	r.refusals = nil
}
