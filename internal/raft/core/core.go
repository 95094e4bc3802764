package core

import (
	"fmt"
	"math/rand/v2"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/arionkv/arion/internal/raft/proto"
)

// Config is the configuration of one replica.
type Config struct {
	ShardID, ReplicaID uint64
	// Tick is the interval between calls of Core.Tick. ElectionTicks and HeartbeatTicks are multiples of it.
	Tick                          time.Duration
	ElectionTicks, HeartbeatTicks int
	// MaxLease, if not 0, is the longest leader lease that the replica supports.
	MaxLease time.Duration
	// Seed is the seed for the randomised election timeouts.
	Seed uint64
	// Rooted marks a group whose initial data is not in its log.
	Rooted bool
	// Check validates commands received from peers. If it is nil, all commands are accepted.
	Check func(cmd []byte) error
	// MaxUnapplied limits the total size in bytes of the entries in memory. A leader rejects proposals that
	// would exceed it.
	MaxUnapplied uint64
	// SnapshotEntries is the number of entries between two log truncations, and KeepEntries is the number that
	// a truncation retains.
	SnapshotEntries, KeepEntries uint64
	// AgeStep, if not 0, also truncates the log by age: an applied entry is removed after one to two steps. TimeOf
	// returns when a command was proposed. If it is nil, the age of stored entries counts from the start.
	AgeStep time.Duration
	TimeOf  func(cmd []byte) time.Time
	// Delivering reports whether entries are in flight to a host and the transfer is making progress.
	Delivering func(proto.Target) bool
}

// Stored is the persistent state from which a replica starts.
type Stored struct {
	Log      Log
	State    proto.State
	Snapshot proto.Snapshot
	// The log contains the entries from Compacted+1 to Last.
	Compacted, Last uint64
	// DataIndex is the index of the last command that the state machine has applied.
	DataIndex uint64
	// New marks a replica's first start. Such a replica has not yet promised any leader to withhold its vote.
	New bool
	// Promised is the time until which the previous process may have promised not to vote. That process may
	// have used different timeouts.
	Promised time.Time
}

const (
	// maxAppendBytes is the size at which an append message stops taking further entries.
	maxAppendBytes = 1 << 20
	// These constants limit the unacknowledged appends to one follower. They also bound how much one group can
	// queue on a connection or log that it shares with other groups.
	maxInflightBytes    = 8 << 20
	maxInflightMessages = 256
	// maxApplyingBytes limits the size of the entries that have been passed to the state machine but not yet
	// applied.
	maxApplyingBytes = 16 << 20
)

// Core is one replica of a raft group. It is not safe for concurrent use. The raft library panics on states
// that it considers impossible; after a panic, only Stop may be called.
type Core struct {
	cfg  Config
	node *raft.RawNode
	log  *storage
	out  Effects
	now  Conditions // from the latest event that supplied conditions

	state       proto.State // the current state, which may not be saved yet
	savedCommit uint64      // commit index in the last Save
	leader      uint64
	// termStart is the index of the first entry that this replica appended in its current term as leader.
	termStart uint64
	// members is the membership that raft uses for quorums. It may be newer than the state machine's.
	members proto.Members
	peers   []peer
	// stranger is the last sender that was not a known member. A joining replica learns the membership only
	// from the data that it receives, and must be able to reply before then.
	stranger peer

	saves     []pendingSave
	saveCount uint64 // number of Saves that Saved has confirmed

	elections
	reads
	sleep
	proposals
	changes
	applying
	snapshots
	backlogs
	aging
	stalls
	persistentFaults
}

// peer is another replica of the group.
type peer struct {
	id     uint64
	target proto.Target
	// heard is when the peer last replied while this replica was its leader. The other fields hold the status
	// that the peer last reported.
	heard         time.Time
	unfit, saving bool
	space         proto.Space
	applied       uint64
	// told is the last commit index sent to the peer in an append. held is a delayed append with a newer commit
	// index; see holdCommit.
	told uint64
	held proto.Message

	confirmation confirmation
	lease        time.Duration // the lease duration that the peer last reported, in any term
	pace         pace
	backlog
}

// New creates a replica from its stored state, and reads the whole log once. The caller must process Effects
// afterwards.
func New(cfg Config, stored Stored, now Conditions) (*Core, error) {
	c := &Core{cfg: cfg, now: now, state: stored.State, savedCommit: stored.State.Commit}
	c.random = rand.New(rand.NewPCG(cfg.Seed, cfg.ReplicaID))
	// The commit index is saved lazily, but every applied entry must have been committed.
	c.state.Commit = max(c.state.Commit, stored.Snapshot.Index, stored.DataIndex)
	if c.state.Commit > stored.Last {
		return nil, fmt.Errorf("entry %d is committed, but the log ends at entry %d", c.state.Commit, stored.Last)
	}
	if err := c.replay(stored); err != nil {
		return nil, err
	}
	c.log.initial, c.log.applied = c.state, &c.applied
	var err error
	c.node, err = raft.NewRawNode(&raft.Config{
		ID: cfg.ReplicaID, ElectionTick: cfg.ElectionTicks, HeartbeatTick: cfg.HeartbeatTicks,
		Storage: c.log, Applied: c.applied.Index, AsyncStorageWrites: true, Logger: silentLogger{},
		MaxSizePerMsg: maxAppendBytes, MaxCommittedSizePerReady: maxApplyingBytes,
		MaxInflightMsgs: maxInflightMessages, MaxInflightBytes: maxInflightBytes,
		CheckQuorum: true, PreVote: true, DisableProposalForwarding: true, StepDownOnRemoval: true,
	})
	if err != nil {
		return nil, err
	}
	c.setMembers(c.applied.Members)
	c.out.Removed = c.members.Removed[cfg.ReplicaID]
	c.beginElections(stored)
	c.advance()
	return c, nil
}

// Effects returns the effects that have accumulated since the last Effects.Reset.
func (c *Core) Effects() *Effects { return &c.out }

// Step processes a message that the given host has sent. It returns an error for a message that a correct peer
// would never send. The core keeps references to the commands in the message's entries.
func (c *Core) Step(now Conditions, from proto.Target, m *proto.Message) error {
	c.now = now
	if now.Stalled {
		return nil
	}
	if err := c.validate(m); err != nil {
		return err
	}
	c.noteSender(from, m)
	switch m.Kind {
	case proto.MsgPulse:
		c.answerPulse(m)
		return nil
	case proto.MsgPulseReply:
		c.hearPulseReply(m)
		return nil
	case proto.MsgStarted:
		c.handleStarted(m.From)
	default:
		if !c.admits(m) || !c.fitsLog(m) || c.handsOverFor(m) {
			return nil
		}
		c.wakeFor(m)
		c.noteConfirmation(m)
		c.acknowledged = m.Kind == proto.MsgAppendReply && !m.Reject
		c.log.rationed, c.log.diskReads = c.acknowledged, 0
		_ = c.node.Step(toLibrary(m)) // fails only for replies from non-members
		c.log.rationed = false
		c.followed(m)
	}
	c.advance()
	return nil
}

// Tick advances the replica's clock by Config.Tick. An idle leader sends messages called pulses instead of
// heartbeats. The host sets the pulse argument once every HeartbeatTicks ticks, for all its groups at the same
// time, so that their pulses are sent together.
func (c *Core) Tick(now Conditions, pulse bool) {
	c.now = now
	c.commitStall.tick(c.state.Commit, c.log.last)
	c.applyStall.tick(c.applied.Index, c.state.Commit)
	c.truncateDeferred()
	c.truncateByAge()
	if c.leads() {
		c.tickLeader(pulse)
	} else {
		c.tickFollower()
	}
	if c.state.Commit != c.savedCommit {
		c.save(Save{})
	}
}

// Stop fails all pending requests and saves the commit index. No further events may be delivered.
func (c *Core) Stop() {
	c.GiveUpLease()
	c.failReads(ErrStopped)
	c.abandonProposals()
	if c.state.Commit != c.savedCommit && c.state.Commit <= c.log.last {
		c.save(Save{})
	}
}

// Leader returns the current leader, or 0 if none is known, and the current term.
func (c *Core) Leader() (replicaID, term uint64) { return c.leader, c.state.Term }

func (c *Core) leads() bool { return c.leader == c.cfg.ReplicaID }

// Silence returns the time since a follower's last reply, and whether the follower was able to write at that
// time.
func (c *Core) Silence(now time.Time, replicaID uint64) (_ time.Duration, fit bool) {
	p := c.peer(replicaID)
	if p == nil || p.heard.IsZero() {
		return 1<<63 - 1, true
	}
	return now.Sub(p.heard), !p.unfit
}

// spaceElections is the number of election timeouts for which an unresponsive follower's last reported Space
// remains valid. A pause of either server does not free any space, but a dead follower must not block work
// indefinitely.
const spaceElections = 10

// FollowersSpace returns the most severe shortage of disk space that any follower has reported. It ignores a
// follower that has not replied for several election timeouts (see spaceElections).
func (c *Core) FollowersSpace() (worst proto.Space) {
	since := c.now.Time.Add(-c.ticks(spaceElections * c.cfg.ElectionTicks))
	for i := range c.peers {
		if p := &c.peers[i]; p.heard.After(since) {
			worst = max(worst, p.space)
		}
	}
	return worst
}

// MajoritySpace returns the best disk space level for which a majority of the voters is at that level or a
// better one. The leader always counts towards the majority, regardless of its own disk space. A follower counts
// only if it has replied recently.
func (c *Core) MajoritySpace() proto.Space {
	for space := range proto.SpaceSpent {
		votes := 1
		for i := range c.peers {
			if p := &c.peers[i]; c.members.Voting[p.id] != "" && c.heardLately(p) && p.space <= space {
				votes++
			}
		}
		if 2*votes > len(c.members.Voting) {
			return space
		}
	}
	return proto.SpaceSpent
}

func (c *Core) peer(id uint64) *peer {
	for i := range c.peers {
		if c.peers[i].id == id {
			return &c.peers[i]
		}
	}
	return nil
}

// noteSender records information about the sender of m. For an unknown sender, it records the address to reply
// to. For a reply from a follower, it records the arrival time and the status that the follower reports.
func (c *Core) noteSender(from proto.Target, m *proto.Message) {
	p := c.peer(m.From)
	switch {
	case p == nil:
		c.stranger = peer{id: m.From, target: from}
	case m.Term != c.state.Term:
	case m.Kind == proto.MsgHeartbeatReply, m.Kind == proto.MsgPulseReply:
		p.applied, p.saving = m.Index, m.Saving
		fallthrough
	case m.Kind == proto.MsgAppendReply:
		p.heard, p.unfit = c.now.Time, m.Unfit
		p.space = m.Space
	}
}

// envelope fills in this replica's status in m and addresses it. It returns false if the receiver is unknown.
func (c *Core) envelope(m proto.Message) (Envelope, bool) {
	m.ShardID, m.From, m.Unfit = c.cfg.ShardID, c.cfg.ReplicaID, c.unfit()
	m.Space = c.now.Space
	switch m.Kind {
	case proto.MsgAppend, proto.MsgHeartbeat, proto.MsgPulse:
		m.SetHeartbeatInterval(c.ticks(c.cfg.HeartbeatTicks))
	case proto.MsgHeartbeatReply:
		m.SetLease(c.ownLease())
		m.Index, m.Saving = c.applied.Index, c.now.Overloaded || c.firstUnsaved() <= c.log.last
	case proto.MsgPulseReply:
		m.Index = c.applied.Index
	}
	if p := c.peer(m.To); p != nil {
		return Envelope{p.target, m}, true
	}
	return Envelope{c.stranger.target, m}, m.To == c.stranger.id
}

func (c *Core) send(m proto.Message) {
	switch e, ok := c.envelope(m); {
	case !ok || c.now.Stalled:
	case c.revealsUnsyncedCommit(&m):
		last := &c.saves[len(c.saves)-1]
		last.addressed = append(last.addressed, e)
	default:
		c.out.Messages = append(c.out.Messages, e)
	}
}

func (c *Core) answer(token any, index uint64, err error) {
	c.out.Answers = append(c.out.Answers, Answer{token, index, err})
}

func (c *Core) ticks(n int) time.Duration { return time.Duration(n) * c.cfg.Tick }
