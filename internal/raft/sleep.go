package raft

import (
	"math"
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
//
// All sleepers are visited several times a second, and none is in a processor's cache by
// then. So what a visit needs lies in this struct and not behind pointers.
type sleeper struct {
	// idle is nil while the replica has work. Written by the step worker.
	idle atomic.Pointer[idleState]
	// owed counts the ticks withheld from a follower since it last heard of its leader. It
	// gets them when the pulses end, and so campaigns as soon as one that never slept.
	owed atomic.Int32

	// Guarded by sleepers.mu.
	asleep, leads bool
	known         *idleState // the last idle state; the fields below are about it
	until         uint64     // the tick at which the first peer's confirmation runs out
	term, commit  uint64
	peers         []idlePeer
	twoPeers      [2]idlePeer // the memory of peers, unless they are more

	shardID, replicaID uint64
	ticked             func() // told of each tick that it gets
}

// idlePeer is a replica that has to confirm an idle state.
type idlePeer struct {
	id    uint64
	until uint64 // the tick at which its last beat runs out; 0 = there was none
	route pulseRoute
}

// idleLocked reports whether the replica is idle. A new idle state begins unconfirmed.
func (s *sleeper) idleLocked() bool {
	idle := s.idle.Load()
	if idle != nil && idle != s.known {
		s.known, s.leads, s.term, s.commit = idle, idle.leader == s.replicaID, idle.term, idle.commit
		s.peers = s.twoPeers[:0]
		for _, id := range idle.peers {
			s.peers = append(s.peers, idlePeer{id: id})
		}
		s.renewLocked()
	}
	return idle != nil
}

// renewLocked sets until from the peers. A replica without any needs no confirmation.
func (s *sleeper) renewLocked() {
	s.until = math.MaxUint64
	for i := range s.peers {
		s.until = min(s.until, s.peers[i].until)
	}
}

func (s *sleeper) peerLocked(id uint64) *idlePeer {
	for i := range s.peers {
		if s.peers[i].id == id {
			return &s.peers[i]
		}
	}
	return nil
}

// watch wraps the raft core's message handler and runs on the step worker. It drops dragonboat's
// own ticks and converts ours into raft ticks, which is how ticks can be withheld. It also
// maintains s.idle. A leader tries to become idle after every idleTicks ticks without work; 0
// disables sleeping.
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
		if idle := s.idle.Load(); idle != nil {
			s.wakeIfBusy(c, idle, m.Type, quiet == 0)
		} else if tick && idleTicks > 0 {
			s.idleIfSettled(c, quiet%idleTicks == 0)
		}
		return err
	}
}

// wakeIfBusy ends an idle state after a message that brought work or changed the replica.
func (s *sleeper) wakeIfBusy(c coreState, idle *idleState, by raftpb.MessageType, work bool) {
	if term, leader, commit := c.position(); !work && idle.term == term && idle.leader == leader && idle.commit == commit {
		return
	}
	s.idle.Store(nil)
	if by != raftpb.RequestPreVote { // says nothing of the leader: its silence goes on
		s.owed.Store(0)
	}
}

// idleIfSettled marks the replica as idle if it can be. A follower only needs to know its leader,
// because it does not sleep until the leader's beats arrive. A leader must be due and its group
// settled.
func (s *sleeper) idleIfSettled(c coreState, due bool) {
	switch term, leader, commit := c.position(); {
	case leader == 0:
	case leader != s.replicaID:
		s.idle.Store(&idleState{term, leader, commit, []uint64{leader}})
	case due:
		if followers, ok := c.settled(); ok {
			s.idle.Store(&idleState{term, leader, commit, followers})
		}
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
func (a *sleepers) tick(out []raftpb.Message, healthy bool, send func(beat, *pulseRoute)) []raftpb.Message {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.now++
	a.asleep = 0
	pulse := healthy && a.now%a.pulseTicks == 0
	for _, s := range a.shards {
		idle := s.idleLocked() && (healthy || !s.leads)
		if out = s.tickLocked(out, idle && a.now < s.until); s.asleep {
			a.asleep++
		}
		if pulse && (s.asleep || idle && s.leads) {
			for i := range s.peers {
				send(beat{s.shardID, s.replicaID, s.peers[i].id, s.term, s.commit}, &s.peers[i].route)
			}
		}
	}
	return out
}

// tickLocked appends the replica's messages for this tick. An awake replica gets a tick plus those
// that it is owed. A follower gets a synthetic heartbeat when it falls asleep, and then accumulates
// owed ticks. A sleeping leader gets nothing.
func (s *sleeper) tickLocked(out []raftpb.Message, asleep bool) []raftpb.Message {
	slept := s.asleep
	s.asleep = asleep
	switch {
	case !asleep:
		for range 1 + s.owed.Swap(0) {
			out = append(out, localMessage(s.shardID, s.replicaID, localTick))
		}
	case s.leads:
	case slept:
		s.owed.Add(1)
	default:
		// The beat stands for a heartbeat. Without one the ticks of many short wakings
		// would add up to an election.
		out = append(out, raftpb.Message{
			Type: raftpb.Heartbeat, ShardID: s.shardID, From: s.known.leader, To: s.replicaID, Term: s.term, Commit: s.commit,
		})
	}
	return out
}

// hear processes a pulse from another host. A beat that matches the local replica's idle term and
// commit index confirms that state for lifeTicks. All others are ignored.
func (a *sleepers) hear(pulse []byte) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return eachBeat(pulse, func(b beat) {
		s := a.shards[b.shardID]
		if s == nil || s.replicaID != b.to || !s.idleLocked() || s.term != b.term || s.commit != b.commit {
			return
		}
		if peer := s.peerLocked(b.from); peer != nil {
			peer.until = a.now + a.lifeTicks
			s.renewLocked()
			s.owed.Store(0)
		}
	})
}

// silence is how many ticks ago a follower last confirmed the sleep of a leader here.
func (a *sleepers) silence(shardID, follower uint64) (ticks uint64, ever bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s := a.shards[shardID]; s != nil && s.leads {
		if peer := s.peerLocked(follower); peer != nil && peer.until != 0 {
			return a.now + a.lifeTicks - peer.until, true
		}
	}
	return 0, false
}
