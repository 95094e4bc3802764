package raft

import (
	"runtime"
	"sync/atomic"
	"time"
)

// When many groups write small entries, their leaders propose in rounds. A round is one iteration of the log
// writer:
//
//	each leader that has joined proposes ─► one frame per peer ─► one write and one sync
//
// The entries would have had to wait for that write anyway. With rounds, each entry includes the commands
// that arrived in the meantime, and a follower saves and acknowledges all entries together. Rounds are paced
// by the log, so they never wait for a timer.
//
// A leader joins a round with a callback, and keeps its commands queued until the callback runs. The commands
// therefore stay subject to the limits of the leader's own queue, and rejections are reported in the same way
// as outside a round.

const (
	// maxRoundGroups limits the number of leaders in a round, because they all propose on one CPU. Additional
	// leaders propose on their own.
	maxRoundGroups = 64
	// minRoundSaves is the mean number of saves per log write at which rounds become worthwhile.
	minRoundSaves = 3
	// maxRoundSync is the maximum sync latency at which rounds are used, because rounds delay an entry's
	// replication by up to one sync.
	maxRoundSync = time.Millisecond
)

// Proposer proposes commands for one group. See Group.Propose.
type Proposer interface {
	Propose(cmd []byte, done func(result any, err error)) error
}

// rounds is the part of the saver that batches proposals. In a round, the leaders of several raft groups submit
// their proposals together, just before a log write, so that they share that write. The struct decides whether
// proposals should currently be batched in this way, and lists the leaders that are waiting for the next round.
type rounds struct {
	active atomic.Bool
	joined chan joiner
	// simulated is set if the host uses a simulated network, in which case yielding to other threads gains
	// nothing.
	simulated bool

	// The remaining fields are accessed only by the worker.
	meanSaves float64
	// syncTime estimates the duration of a log write, excluding waits for a CPU. It decreases immediately and
	// increases gradually.
	syncTime time.Duration
	proposer roundProposer
}

type joiner struct {
	group   *Group
	propose func(Proposer)
}

// InRounds reports whether small commands should currently be proposed through JoinRound.
func (g *Group) InRounds() bool { return g.host.saver.rounds.active.Load() }

// JoinRound adds the group to the next batch of proposals, which is called a round. The callback is called once,
// just before the next log write, or within two ticks if the log is stalled. JoinRound returns false if the
// round is full. The callback must not block, and must not use its Proposer argument after returning.
func (g *Group) JoinRound(propose func(Proposer)) bool {
	select {
	case g.host.saver.rounds.joined <- joiner{g, propose}:
		g.host.saver.start()
		return true
	default:
		return false
	}
}

// note adds a completed log write to the statistics, and then decides whether to use rounds.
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

// gather calls back the leaders that have joined the round, and collects their messages in b.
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

// yield lets other threads and goroutines run, so that they can submit the commands and entries that they have
// received. When the CPUs are busy, the next log write therefore includes more work. When the CPUs are idle,
// yield causes no delay.
func (r *rounds) yield() {
	if !r.simulated {
		yieldThread()
	}
	runtime.Gosched()
}

// dissolve turns off the batching of proposals into rounds while the log is stalled. The leaders that were
// waiting for a round submit their proposals immediately, so that the timeouts of those proposals start to run.
func (r *rounds) dissolve() {
	r.active.Store(false)
	r.each(func(j joiner) { j.propose(j.group) })
}

// each removes the leaders that have joined so far, and calls f for each of them.
func (r *rounds) each(f func(joiner)) {
	for range len(r.joined) {
		select {
		case j := <-r.joined:
			f(j)
		default: // gather and dissolve may run concurrently
		}
	}
}

// roundProposer is the Proposer that is passed to a leader in a round.
type roundProposer struct {
	group *Group
	batch *batch
}

func (p *roundProposer) Propose(cmd []byte, done func(result any, err error)) error {
	return p.group.propose(p.batch, cmd, done)
}
