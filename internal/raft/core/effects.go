package core

import (
	"errors"
	"time"

	"github.com/arionkv/arion/internal/raft/proto"
)

// Errors of requests, and errors that stop a replica. They are documented in package raft.
var (
	ErrNotLeader = errors.New("this replica is not the leader")
	ErrBusy      = errors.New("too many requests are waiting for raft")
	ErrTooLarge  = errors.New("the command is too large for a log entry")
	ErrRejected  = errors.New("the request conflicts with the current membership")
	ErrStopped   = errors.New("the replica has stopped")
	ErrUnknown   = errors.New("the outcome of the proposal is unknown")
	ErrDisputed  = errors.New("the log contradicts the leader's")
)

// Effects lists the actions that the caller must perform after an event.
type Effects struct {
	// LeaseChanged asks the caller to publish the result of Lease. This must happen before all other effects,
	// because sending a message may allow another replica to become leader.
	LeaseChanged bool
	// LeaderChanged and MembersChanged indicate that the leader or the membership has changed. Removed
	// indicates that the replica has applied its own removal.
	LeaderChanged, MembersChanged, Removed bool

	// Messages are the messages to send. They may be lost, duplicated or reordered.
	Messages []Envelope
	// Saves must be written to the log in order. Call Saved after each.
	Saves []Save
	// Applies must be passed to the state machine in order. Call Applied after each.
	Applies []Apply
	// Snapshots are the snapshots to send. Call SnapshotSent after each.
	Snapshots []Envelope
	// Sync asks the caller to make the state machine durable and then call Synced.
	Sync bool
	// HoldsCommit asks the caller to call ReleaseCommits within a fraction of a second.
	HoldsCommit bool

	// Answers are the results of completed requests.
	Answers []Answer
	// Withheld is the number of vote requests that the replica ignored because it had promised a leader not to
	// vote.
	Withheld int
	// MakesWay, if not empty, is the reason why this leader is voluntarily stepping down or transferring
	// leadership.
	MakesWay string
	// Failure, if not nil, is a fatal error that stops the replica.
	Failure error
}

// Reset clears e, but retains its slices for reuse.
func (e *Effects) Reset() {
	*e = Effects{
		Messages: emptied(e.Messages), Saves: emptied(e.Saves), Applies: emptied(e.Applies), Answers: emptied(e.Answers),
	}
}

func emptied[T any](s []T) []T {
	clear(s)
	return s[:0]
}

// Envelope is a message together with its destination host.
type Envelope struct {
	Target proto.Target
	proto.Message
}

// Save is one write to the log.
type Save struct {
	proto.Update
	// Truncation, if not nil, must be performed after the update.
	Truncation *Truncation
}

// Truncation instructs the caller to record a snapshot of the local state machine, and then remove the
// entries up to UpTo.
type Truncation struct {
	Snapshot proto.Snapshot
	UpTo     uint64
}

// Apply is one unit of work for the state machine.
type Apply struct {
	// Commands are the command entries in a range of committed entries. The list may be empty.
	Commands []proto.Entry
	// Install, if not 0, is the index of a received snapshot that replaces the state.
	Install uint64
}

// Answer is the result of the request that was made with Token.
type Answer struct {
	Token any
	// Index is the log index of the proposal, if it was applied.
	Index uint64
	Err   error
}

// Conditions describes the state of a replica's host at the time of an event.
type Conditions struct {
	// Time is a reading of the host's monotonic clock. For a message, it must be taken after the message
	// arrived.
	Time time.Time
	// Unfit means that the replica has trouble writing, and should become leader only if no other replica can.
	Unfit bool
	// Space is the disk space level that the replica reports to its leader.
	Space proto.Space
	// NoVotes prevents the replica from voting or campaigning.
	NoVotes bool
	// Stalled means that a log write has been blocked for a long time. The replica then stops sending messages,
	// so that the others continue without it.
	Stalled bool
	// Overloaded means that the host is dropping this replica's entries, because too many are queued for the
	// log.
	Overloaded bool
	// Cramped means that the disk has no space to retain the entries that lagging followers need.
	Cramped bool
}
