package raft

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/lni/dragonboat/v4/raftpb"
)

// A group with nothing to do sleeps: its replicas get no ticks, so they send nothing and
// wait for nothing. In place of its heartbeats the hosts exchange pulses, which name all
// groups that are idle between two of them (pulse.go).
//
// Nobody is told to sleep or to wake. A replica sleeps only for as long as pulses keep
// confirming its state, so whatever goes wrong (a host dies, a replica stops, a message is
// lost) ends in ticks. And withheld ticks only delay elections: neither raft's safety nor
// the lease depends on them. See docs/design/0020-sleeping-shards.md.

// idleState is that of a replica with nothing under way. It is never changed.
type idleState struct {
	term, leader, commit uint64
	// peers must confirm the state: the followers of a leader, the leader of a follower.
	peers []uint64
}

// sleeper decides which ticks one replica gets.
type sleeper struct {
	shardID, replicaID uint64
	ticked             func() // told of each tick that it gets

	// idle is nil while the replica has work. Written by the step worker.
	idle atomic.Pointer[idleState]
	// owed counts the ticks withheld from a follower since it last heard of its leader. It
	// gets them when the pulses end, and so campaigns as soon as one that never slept.
	owed atomic.Int32

	// Guarded by sleepers.mu.
	confirmed *idleState // which state until is about
	until     []uint64   // for each of its peers, the tick at which the last pulse runs out
	asleep    bool
}

// watch stands in front of the core. It turns our ticks into raft's, and notices when
// the replica has been without work for so many of them; 0 = never.
func (s *sleeper) watch(c coreState, idleTicks int, next handler) handler {
	quiet := 0
	return func(m raftpb.Message) error {
		tick := isLocal(&m, localTick)
		switch {
		case m.Type == raftpb.LocalTick:
			return nil // dragonboat's own only times its requests, see Options.requestTick
		case tick:
			m, quiet = raftpb.Message{Type: raftpb.LocalTick}, quiet+1
			s.ticked()
		case !routine(&m):
			quiet = 0
		}
		if m.Type == raftpb.Heartbeat || m.Type == raftpb.Replicate {
			s.owed.Store(0)
		}
		err := next(m)
		term, leader, commit := c.position()
		switch idle := s.idle.Load(); {
		case idle != nil && (quiet == 0 || idle.term != term || idle.leader != leader || idle.commit != commit):
			s.idle.Store(nil)
			if m.Type != raftpb.RequestPreVote { // says nothing of the leader: its silence goes on
				s.owed.Store(0)
			}
		case idle != nil || !tick || idleTicks == 0 || leader == 0:
		case leader != s.replicaID: // it is the leader who waits
			s.idle.Store(&idleState{term, leader, commit, []uint64{leader}})
		case quiet%idleTicks == 0:
			if followers, ok := c.settled(); ok {
				s.idle.Store(&idleState{term, leader, commit, followers})
			}
		}
		return err
	}
}

// routine reports whether m is among what a group without work has to handle.
func routine(m *raftpb.Message) bool {
	switch m.Type {
	case raftpb.LeaderHeartbeat, raftpb.CheckQuorum:
		return true
	case raftpb.RateLimit:
		return m.Hint == 0 // bytes that the follower has not applied
	}
	return calm(m)
}

// sleepers are the replicas of a host.
type sleepers struct {
	// pulseTicks lie between two pulses; one is good for lifeTicks.
	pulseTicks, lifeTicks uint64

	mu     sync.Mutex
	now    uint64 // ticks since the start
	shards map[uint64]*sleeper
	asleep int
}

func newSleepers(heartbeatTicks, electionTicks int) *sleepers {
	return &sleepers{pulseTicks: uint64(heartbeatTicks), lifeTicks: uint64(electionTicks), shards: map[uint64]*sleeper{}}
}

func (a *sleepers) add(s *sleeper) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.shards[s.shardID] = s
}

func (a *sleepers) remove(shardID, replicaID uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s := a.shards[shardID]; s != nil && s.replicaID == replicaID {
		delete(a.shards, shardID)
	}
}

// count is how many replicas slept at the last tick.
func (a *sleepers) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.asleep
}

// tick appends the ticks of the replicas that are awake to out, and gives send the beats
// that are due. A leader beats once it is idle, a follower only in answer.
//
// A host that is not healthy sends no beats. Its leaders wake at once: by the time that
// they missed the answers, their followers would have begun elections.
func (a *sleepers) tick(out []raftpb.Message, healthy bool, send func(beat)) []raftpb.Message {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.now++
	a.asleep = 0
	for _, s := range a.shards {
		idle := s.idle.Load()
		if !healthy && idle != nil && idle.leader == s.replicaID {
			idle = nil
		}
		if out = s.tickLocked(out, idle, a.now); s.asleep {
			a.asleep++
		}
		if healthy && a.now%a.pulseTicks == 0 && (s.asleep || idle != nil && idle.leader == s.replicaID) {
			for _, peer := range idle.peers {
				send(beat{s.shardID, s.replicaID, peer, idle.term, idle.commit})
			}
		}
	}
	return out
}

func (s *sleeper) tickLocked(out []raftpb.Message, idle *idleState, now uint64) []raftpb.Message {
	slept := s.asleep
	s.asleep = idle != nil && (len(idle.peers) == 0 || s.confirmed == idle && now < slices.Min(s.until))
	switch {
	case !s.asleep:
		for range 1 + s.owed.Swap(0) {
			out = append(out, localMessage(s.shardID, s.replicaID, localTick))
		}
	case idle.leader == s.replicaID:
	case slept:
		s.owed.Add(1)
	default:
		// The beat stands for a heartbeat. Without one the ticks of many short wakings
		// would add up to an election.
		out = append(out, raftpb.Message{
			Type: raftpb.Heartbeat, ShardID: s.shardID, From: idle.leader, To: s.replicaID, Term: idle.term, Commit: idle.commit,
		})
	}
	return out
}

// hear takes a beat of a peer, and reports whether it confirms a leader here. One that
// differs in anything from what the replica knows by itself is ignored.
func (a *sleepers) hear(b beat) (toLeader bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.shards[b.shardID]
	if s == nil || s.replicaID != b.to {
		return false
	}
	idle := s.idle.Load()
	if idle == nil || idle.term != b.term || idle.commit != b.commit {
		return false
	}
	peer := slices.Index(idle.peers, b.from)
	if peer < 0 {
		return false
	}
	if s.confirmed != idle {
		s.confirmed, s.until = idle, make([]uint64, len(idle.peers))
	}
	s.until[peer] = a.now + a.lifeTicks
	s.owed.Store(0)
	return idle.leader == s.replicaID
}
