package raft

import (
	"runtime"
	"sync/atomic"
	"time"
)

// While many groups write small entries, their leaders propose in rounds. A round is one pass of the log's worker:
//
//	each leader that has joined proposes ─► one frame for each peer ─► one write and one sync
//
// The entries would have waited for that write anyway. Now each takes the commands that have come in the meantime, and
// a follower saves and acknowledges them all at once. The log sets the pace, so no round waits for a timer.
//
// A leader joins with a function, and keeps its commands until that is called. So they stay within the bounds of its
// own queue, and a refusal reaches it as it does outside a round.

const (
	// maxRoundGroups bounds a round, whose leaders share one processor. Further ones propose by themselves.
	maxRoundGroups = 64
	// minRoundSaves is the mean number of saves in a write from which rounds pay.
	minRoundSaves = 3
	// maxRoundSync is the slowest sync that allows rounds, since the followers get an entry up to one sync later.
	maxRoundSync = time.Millisecond
)

// Proposer takes the commands of one group, as Group.Propose describes.
type Proposer interface {
	Propose(cmd []byte, done func(result any, err error)) error
}

// rounds is the part of the saver that decides on rounds, and has the leaders of the next one.
type rounds struct {
	active atomic.Bool
	joined chan joiner
	// simulated is set if the host has no real network, so that no other thread has work for a round.
	simulated bool

	// The rest is the worker's.
	meanSaves float64
	// syncTime is how long a write takes when it waits for no processor. It falls at once, and rises by degrees.
	syncTime time.Duration
	proposer roundProposer
}

type joiner struct {
	group   *Group
	propose func(Proposer)
}

// InRounds reports whether small commands should be proposed through JoinRound at present.
func (g *Group) InRounds() bool { return g.host.saver.rounds.active.Load() }

// JoinRound has propose called once, before the next write of the log, or within two ticks if the log hangs. It returns
// false if the round is full. Like any callback, propose must not block. Its Proposer is valid until it returns.
func (g *Group) JoinRound(propose func(Proposer)) bool {
	select {
	case g.host.saver.rounds.joined <- joiner{g, propose}:
		g.host.saver.start()
		return true
	default:
		return false
	}
}

// note takes the saves of a write, their weight and its duration.
func (r *rounds) note(saves []queuedSave, bytes int, took time.Duration) {
	small := bytes <= smallWriteBytes
	count := 1
	if small && !ofOneGroup(saves) {
		count = len(saves)
	}
	r.meanSaves += (float64(count) - r.meanSaves) / 16
	r.syncTime = min(took, r.syncTime+(took-r.syncTime)/64)
	r.active.Store(small && r.meanSaves >= minRoundSaves && r.syncTime <= maxRoundSync)
}

func ofOneGroup(saves []queuedSave) bool {
	for i := range saves {
		if saves[i].group != saves[0].group {
			return false
		}
	}
	return true
}

// gather lets the leaders that have joined propose, and leaves their messages in b.
func (r *rounds) gather(b *batch) {
	if r.active.Load() {
		r.yield()
	}
	r.each(func(j joiner) {
		r.proposer = roundProposer{j.group, b}
		j.propose(&r.proposer)
	})
	r.proposer = roundProposer{}
}

// yield lets the threads and goroutines go first that have received commands or entries. So rounds grow while
// processors are scarce, and are not delayed otherwise.
func (r *rounds) yield() {
	if !r.simulated {
		yieldThread()
	}
	runtime.Gosched()
}

// dissolve ends rounds while the log hangs. The leaders then propose by themselves, which starts their timeouts.
func (r *rounds) dissolve() {
	r.active.Store(false)
	r.each(func(j joiner) { j.propose(j.group) })
}

// each removes the leaders that have joined so far.
func (r *rounds) each(f func(joiner)) {
	for range len(r.joined) {
		select {
		case j := <-r.joined:
			f(j)
		default: // gather and dissolve may run at the same time
		}
	}
}

// roundProposer is the Proposer of a leader in a round.
type roundProposer struct {
	group *Group
	batch *batch
}

func (p *roundProposer) Propose(cmd []byte, done func(result any, err error)) error {
	return p.group.propose(p.batch, cmd, done)
}
