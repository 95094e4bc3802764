package shard

import "github.com/arionkv/arion/internal/raft"

// While its server writes to many shards, a proposer leaves its small entries to the rounds of the log; see
// raft.Group.JoinRound. A round then takes the place of run where a new write or an answered entry would wake that.
// It proposes at most one entry, by the same rules. All other work stays with run.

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
	if r.joined.CompareAndSwap(false, true) && !r.p.group.JoinRound(r.onRound) {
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
	r.round = round
	more := r.proposeNext() && r.queue.want(1) > 0
	r.round = nil
	if more || len(r.refusals) > 0 {
		r.queue.signal()
	}
}

// outsideRound refuses writes at once, or leaves that to run. Their callbacks may write to the audit log, for which the
// other shards must not wait.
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
