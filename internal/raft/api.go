package raft

import (
	"errors"
	"io"
	"time"

	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
)

// Aliases of the types from package proto that users of a Host need.
type (
	// Target identifies the host on which a member runs.
	Target = proto.Target
	// Members is the membership of a group.
	Members = proto.Members
	// Change adds, promotes or removes one member.
	Change = proto.Change
)

// The kinds of a Change.
const (
	AddNonVoter = proto.AddNonVoter
	Promote     = proto.AddVoter
	Remove      = proto.Remove
)

// NodeTarget returns the Target for the node with the given id.
func NodeTarget(nodeID int64) Target { return proto.NodeTarget(nodeID) }

// AddressTarget returns the Target for whichever host listens on addr.
func AddressTarget(addr string) Target { return proto.AddressTarget(addr) }

// Errors returned for requests. All except ErrUnknown guarantee that the request has not taken effect and
// never will.
var (
	// ErrNotLeader means that this replica is not the leader, or is transferring leadership.
	ErrNotLeader = core.ErrNotLeader
	// ErrBusy means that too many requests are pending, or that another membership change is in progress.
	ErrBusy = core.ErrBusy
	// ErrTooLarge means that a command does not fit into a log entry.
	ErrTooLarge = core.ErrTooLarge
	// ErrRejected means that a membership change was based on an outdated membership, or is invalid.
	ErrRejected = core.ErrRejected
	// ErrStopped means that the replica stopped before it accepted the request.
	ErrStopped = core.ErrStopped
	// ErrUnknown means that a proposal was appended to the log, and may or may not take effect.
	ErrUnknown = core.ErrUnknown
)

// Errors that stop a replica or prevent it from starting.
var (
	// ErrDisputed means that the leader and this replica disagree about committed entries.
	ErrDisputed = core.ErrDisputed
	// ErrDataLost means that the state machine is missing entries that have already been removed from the log.
	ErrDataLost = errors.New("there is a gap between the stored data and the start of the raft log")
)

// errTryLater is wrapped by errors from Sync that are harmless. Log truncation is then postponed until the
// next attempt.
var errTryLater = errors.New("the state cannot be saved now")

// Command is a committed command that is passed to a state machine.
type Command struct {
	Index uint64
	Cmd   []byte // must not be modified
	// Result may be set by the state machine. It is passed to the callback of a local proposal.
	Result any
}

// Machine is the state machine that a group replicates. Open, Apply, Checkpoint and Install are never called
// concurrently with each other. Sync, Receive, Discard and Checkpoint.Send may run concurrently with them.
// Close is called after all other calls have returned. Any method may block without delaying other groups.
//
// An error from Apply, Sync or Install stops only this replica, and is passed to Events.Failed.
type Machine interface {
	// Open is called first. stop is closed when the replica stops; all blocked calls must then return.
	Open(stop <-chan struct{})
	// Applied returns the index of the last applied command.
	Applied() uint64
	// Apply applies commands in order. Their effect need not be durable.
	Apply(commands []Command) error
	// Sync makes all applied commands durable, so that the log can be truncated.
	Sync() error
	// Checkpoint captures the current state, to be sent to a replica that cannot catch up from the log.
	Checkpoint() (Checkpoint, error)
	// Receive durably stages the output of another replica's Checkpoint.Send as the snapshot at index. It does
	// not modify the current state.
	Receive(index uint64, r io.Reader) error
	// Install durably replaces the state with the staged snapshot at index. It is also called at startup, in
	// case a crash interrupted an installation, and does nothing if no such snapshot is staged.
	Install(index uint64) error
	// Discard removes all staged snapshots that have not been installed.
	Discard()
	// Close releases the state machine's resources.
	Close() error
}

// Checkpoint is the state of a Machine at one log index.
type Checkpoint interface {
	// Size returns the approximate number of bytes that Send will write.
	Size() uint64
	// Send writes the state to w. It is called at most once, and returns early if stop is closed.
	Send(w io.Writer, stop <-chan struct{}) error
	// Release frees the checkpoint. It is called exactly once, whether or not Send was called.
	Release()
}

// Events holds the callbacks of one replica. They are called in order with the replica's lock held, so they
// must return immediately and must not call methods of the Group. Nil callbacks are skipped.
type Events struct {
	// Leader reports the current leader and term; leader is 0 if no leader is known. Any lease from an earlier
	// leadership has ended before the call.
	Leader func(leader, term uint64)
	// Members is called after a membership change has been applied.
	Members func()
	// Removed is called after the replica has applied its own removal. The replica then stops.
	Removed func()
	// Failed is called with the error that stops the replica.
	Failed func(error)
}

// Spec describes the local replica of a group.
type Spec struct {
	ShardID, ReplicaID uint64
	// Table identifies the group's table. Where groups compete for the log or a link, the groups of one table
	// share one turn in the round robin.
	Table uint64
	// Members lists the initial members of a new group, in the format used by Host.Targets. It is ignored if
	// the replica has run on this host before.
	Members map[uint64]string
	// Join marks a replica that was added to an existing group.
	Join bool
	// Rooted marks a group whose initial data is not in its log. New members of such a group always receive a
	// snapshot.
	Rooted bool
	// Check validates commands from peers before they are appended to the log, where an undecodable command
	// would fail again at every restart. The leader resends rejected commands. If Check is nil, all commands
	// are accepted.
	Check func(cmd []byte) error
	// MustSync selects commands that must be synced to disk before they are acknowledged, even if
	// Options.SyncInterval is set. If it is nil, no command is selected.
	MustSync func(cmd []byte) bool
	// TimeOf returns when a command was proposed, so that Options.LogRetention holds across restarts. It may be nil.
	TimeOf func(cmd []byte) time.Time
	// HasRoom reports whether the state machine's disk has space for the given number of additional snapshot
	// bytes. If it is nil, space is not checked.
	HasRoom func(bytes int64) bool
	// AwaitReplay makes Start wait until all entries that the local log records as committed have been applied.
	AwaitReplay bool
	// SnapshotEntries is the number of entries between two log truncations, and KeepEntries is the number that
	// a truncation retains for slow followers. Large entries trigger truncation earlier.
	SnapshotEntries, KeepEntries uint64
	Events                       Events
}
