package core

import (
	"fmt"
	"math/rand/v2"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/arionkv/arion/internal/raft/proto"
)

// Config describes one replica.
type Config struct {
	ShardID, ReplicaID uint64
	// Tick is the time between two calls of Core.Tick. The counts are in ticks.
	Tick                          time.Duration
	ElectionTicks, HeartbeatTicks int
	// MaxLease, if not 0, bounds the leases that the replica supports.
	MaxLease time.Duration
	// Seed determines the election timeouts.
	Seed uint64
	// Rooted marks a group that began with data which is not in its log.
	Rooted bool
	// Check validates the commands of peers; nil accepts all.
	Check func(cmd []byte) error
	// MaxUnapplied bounds the bytes of the entries in memory. A leader refuses proposals beyond it.
	MaxUnapplied uint64
	// SnapshotEntries is the number of entries between two truncations, of which KeepEntries stay.
	SnapshotEntries, KeepEntries uint64
	// Delivering reports whether entries are on their way to a host, and are arriving there.
	Delivering func(proto.Target) bool
}

// Stored is what a replica finds on its disk at the start.
type Stored struct {
	Log      Log
	State    proto.State
	Snapshot proto.Snapshot
	// The log has the entries after Compacted, up to Last.
	Compacted, Last uint64
	// DataIndex is the last command that the state machine includes.
	DataIndex uint64
	// New marks the first start of a replica, which therefore has promised nothing to anybody.
	New bool
	// Promised is when the promises of the former process end, which may have had other settings.
	Promised time.Time
}

const (
	// maxAppendBytes is the size at which a message takes no further entry.
	maxAppendBytes = 1 << 20
	// A follower is sent this much ahead of its acknowledgements. That is also the most that one
	// group can put into a connection or a log which it shares with others.
	maxInflightBytes    = 8 << 20
	maxInflightMessages = 256
	// maxApplyingBytes bounds what the state machine has been given and has not applied yet.
	maxApplyingBytes = 16 << 20
)

// Core is one replica of a raft group. It is not safe for concurrent use. The library panics on
// states that it considers impossible; after a panic, only Stop may be called.
type Core struct {
	cfg  Config
	node *raft.RawNode
	log  *storage
	out  Effects
	now  Conditions // of the latest event that had any

	state       proto.State // the latest, saved or not
	savedCommit uint64      // the commit index of the last Save
	leader      uint64
	// termStart is the index of the first entry that this replica appended as the present leader.
	termStart uint64
	// members are those that raft counts with, which may be ahead of the state machine.
	members proto.Members
	peers   []peer
	// stranger is the last sender that was no member. A replica that joins learns of the members
	// only from what it is sent, and has to reply before that.
	stranger peer

	saves     []pendingSave
	saveCount uint64 // of those that Saved has confirmed

	elections
	reads
	sleep
	proposals
	changes
	applying
	snapshots
	backlogs
	stalls
	suspicions
}

// peer is another replica of the group.
type peer struct {
	id     uint64
	target proto.Target
	// heard is when it last replied to this replica as its leader. The rest is what it has last said of itself.
	heard         time.Time
	unfit, saving bool
	space         proto.Space
	applied       uint64
	// told is the last commit index that it was sent with an append, and held an append that would
	// tell it a later one; see holdCommit.
	told uint64
	held proto.Message

	confirmation confirmation
	lease        time.Duration // that it has stated last, in any term
	pace         pace
	backlog
}

// New starts a replica. It reads the whole log once. There may be effects already.
func New(cfg Config, stored Stored, now Conditions) (*Core, error) {
	c := &Core{cfg: cfg, now: now, state: stored.State, savedCommit: stored.State.Commit}
	c.random = rand.New(rand.NewPCG(cfg.Seed, cfg.ReplicaID))
	// A commit index is saved lazily, but whatever was applied had been committed.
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

// Effects returns what the events since the last Effects.Reset have caused.
func (c *Core) Effects() *Effects { return &c.out }

// Step handles a message from the host with the given target. It returns an error if no correct peer
// would have sent it. The core keeps the commands.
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
		c.welcome(m.From)
	default:
		if !c.admits(m) || !c.fitsLog(m) || c.handsOverFor(m) {
			return nil
		}
		c.wakeFor(m)
		c.noteConfirmation(m)
		c.acknowledged = m.Kind == proto.MsgAppendReply && !m.Reject
		c.log.rationed, c.log.diskReads = c.acknowledged, 0
		_ = c.node.Step(toLibrary(m)) // it refuses only replies of replicas that are no members
		c.log.rationed = false
		c.followed(m)
	}
	c.advance()
	return nil
}

// Tick tells that Config.Tick has passed. pulse is set at every HeartbeatTicks-th tick of the host,
// so that the pulses of all its groups travel together.
func (c *Core) Tick(now Conditions, pulse bool) {
	c.now = now
	c.commitStall.tick(c.state.Commit, c.log.last)
	c.applyStall.tick(c.applied.Index, c.state.Commit)
	c.truncateDeferred()
	if c.leads() {
		c.tickLeader(pulse)
	} else {
		c.tickFollower()
	}
	if c.state.Commit != c.savedCommit {
		c.save(Save{})
	}
}

// Stop answers all requests, and saves the commit index. No event may follow.
func (c *Core) Stop() {
	c.GiveUpLease()
	c.failReads(ErrStopped)
	c.abandonProposals()
	if c.state.Commit != c.savedCommit && c.state.Commit <= c.log.last {
		c.save(Save{})
	}
}

// Leader returns the leader, or 0 if none is known, and the term.
func (c *Core) Leader() (replicaID, term uint64) { return c.leader, c.state.Term }

func (c *Core) leads() bool { return c.leader == c.cfg.ReplicaID }

// Silence returns how long ago a follower last replied, and whether it could write then.
func (c *Core) Silence(now time.Time, replicaID uint64) (_ time.Duration, fit bool) {
	p := c.peer(replicaID)
	if p == nil || p.heard.IsZero() {
		return 1<<63 - 1, true
	}
	return now.Sub(p.heard), !p.unfit
}

// spaceElections is for how many election timeouts the Space of a silent follower still counts. A pause of either
// server frees no space, but a dead follower must not hold work up for ever.
const spaceElections = 10

// FollowersSpace returns the worst Space among the followers that have replied within spaceElections.
func (c *Core) FollowersSpace() (worst proto.Space) {
	since := c.now.Time.Add(-c.ticks(spaceElections * c.cfg.ElectionTicks))
	for i := range c.peers {
		if p := &c.peers[i]; p.heard.After(since) {
			worst = max(worst, p.space)
		}
	}
	return worst
}

// MajoritySpace returns the best Space that enough followers have to commit an entry together with their leader.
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

// noteSender remembers where to reply to a sender, and when a follower was last heard.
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

// envelope addresses a message from this replica. It fails if the receiver is unknown.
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
	case c.tellsTooEarly(&m):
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
