package core

import (
	"errors"
	"time"

	"github.com/arionkv/arion/internal/raft/proto"
)

// Errors of requests and reasons of failures. Package raft documents them.
var (
	ErrNotLeader = errors.New("this replica does not lead")
	ErrBusy      = errors.New("too many requests are waiting for raft")
	ErrTooLarge  = errors.New("the command is too large for a log entry")
	ErrRejected  = errors.New("the request does not fit the present members")
	ErrStopped   = errors.New("the replica has stopped")
	ErrUnknown   = errors.New("the outcome of the proposal is unknown")
	ErrDisputed  = errors.New("the log contradicts the leader's")
)

// Effects is what the caller has to do after an event.
type Effects struct {
	// LeaseChanged asks the caller to publish Lease. That must happen before anything else, since a
	// message may let another replica lead.
	LeaseChanged bool
	// LeaderChanged, MembersChanged and Removed tell that Leader or Members have a new result, and that
	// the replica has applied its own removal.
	LeaderChanged, MembersChanged, Removed bool

	// Messages may be lost, repeated and reordered.
	Messages []Envelope
	// Saves must reach the log in order, each followed by a call of Saved.
	Saves []Save
	// Applies must reach the state machine in order, each followed by a call of Applied.
	Applies []Apply
	// Snapshots are to be sent, each followed by a call of SnapshotSent.
	Snapshots []Envelope
	// Sync asks for the state machine to be made durable, followed by a call of Synced.
	Sync bool
	// HoldsCommit asks for a call of ReleaseCommits within a fraction of a second.
	HoldsCommit bool

	// Answers end requests.
	Answers []Answer
	// Withheld counts the requests for votes that a promise made the replica ignore.
	Withheld int
	// MakesWay, if not empty, is why this leader steps down or hands over of its own accord.
	MakesWay string
	// Failure is why the replica cannot go on.
	Failure error
}

// Reset empties e, and keeps its memory for the next event.
func (e *Effects) Reset() {
	*e = Effects{
		Messages: emptied(e.Messages), Saves: emptied(e.Saves), Applies: emptied(e.Applies), Answers: emptied(e.Answers),
	}
}

func emptied[T any](s []T) []T {
	clear(s)
	return s[:0]
}

// Envelope is a message with the host that it is for.
type Envelope struct {
	Target proto.Target
	proto.Message
}

// Save is one write to the log.
type Save struct {
	proto.Update
	// Truncation, if not nil, is carried out after the update.
	Truncation *Truncation
}

// Truncation records a snapshot of the local state machine, and then drops the entries up to UpTo.
type Truncation struct {
	Snapshot proto.Snapshot
	UpTo     uint64
}

// Apply is one step of the state machine.
type Apply struct {
	// Commands are the commands among some committed entries. There may be none.
	Commands []proto.Entry
	// Install, if not 0, is the index of a received snapshot that replaces the state.
	Install uint64
}

// Answer ends the request that was made with Token.
type Answer struct {
	Token any
	// Index is that of an applied proposal.
	Index uint64
	Err   error
}

// Conditions is what a replica knows of its host at the time of an event.
type Conditions struct {
	// Time is the host's monotonic clock. It must have been read after a message arrived.
	Time time.Time
	// Unfit says that the replica can hardly write, and should lead only if no other one can.
	Unfit bool
	// Space is what the replica tells its leader about its disks.
	Space proto.Space
	// NoVotes keeps the replica out of elections.
	NoVotes bool
	// Stalled says that the log has not taken a write for a long time. The replica then falls silent,
	// so that the others go on without it.
	Stalled bool
	// Overloaded says that the host drops this replica's entries, because too many wait for its log.
	Overloaded bool
	// Cramped says that the disk has no room for the entries that followers need in order to catch up.
	Cramped bool
}
