package raft

import (
	"errors"
	"io"

	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
)

// The types of package proto that users of a Host need.
type (
	// Target names the host of a member.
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

// NodeTarget is the target of the node with this id.
func NodeTarget(nodeID int64) Target { return proto.NodeTarget(nodeID) }

// AddressTarget is the target of whoever listens on addr.
func AddressTarget(addr string) Target { return proto.AddressTarget(addr) }

// Errors of requests. After all but ErrUnknown, the request has had no effect and never will.
var (
	// ErrNotLeader means that this replica does not lead, or is handing leadership over.
	ErrNotLeader = core.ErrNotLeader
	// ErrBusy means that too much is waiting already, or that another change of members is under way.
	ErrBusy = core.ErrBusy
	// ErrTooLarge means that a command does not fit into a log entry.
	ErrTooLarge = core.ErrTooLarge
	// ErrRejected means that a change of members was planned on another membership, or breaks its rules.
	ErrRejected = core.ErrRejected
	// ErrStopped means that the replica had stopped before it took the request.
	ErrStopped = core.ErrStopped
	// ErrUnknown means that a proposal has reached the log, and may or may not take effect.
	ErrUnknown = core.ErrUnknown
)

// Reasons for which a replica fails or does not start.
var (
	// ErrDisputed means that the leader and this replica disagree about committed entries.
	ErrDisputed = core.ErrDisputed
	// ErrDataLost means that the state machine lacks entries which the log no longer has.
	ErrDataLost = errors.New("the data ends before the raft log begins")
)

// errTryLater is wrapped by a Sync that has failed without harm. The log is then truncated next time.
var errTryLater = errors.New("the state cannot be saved now")

// Command is a committed command on its way to a state machine.
type Command struct {
	Index uint64
	Cmd   []byte // must not be changed
	// Result may be set by the state machine. It is passed to the callback of a local proposal.
	Result any
}

// Machine is the state that a group replicates. Open, Apply, Checkpoint and Install are called one
// at a time. Sync, Receive, Discard and Checkpoint.Send run beside them, and Close after all others
// have returned. Any of them may block without holding up other groups.
//
// An error from Apply, Sync or Install stops this replica alone, and is passed to Events.Failed.
type Machine interface {
	// Open is called first. stop is closed when the replica stops, and must end all waiting.
	Open(stop <-chan struct{})
	// Applied returns the index of the last command that the state includes.
	Applied() uint64
	// Apply applies commands in order. Their effect need not be durable.
	Apply(commands []Command) error
	// Sync makes all that has been applied durable, so that the log can be truncated.
	Sync() error
	// Checkpoint captures the present state for a replica that the log cannot bring up to date.
	Checkpoint() (Checkpoint, error)
	// Receive durably stages what another replica's Checkpoint.Send wrote, as the snapshot of index.
	// It leaves the present state alone.
	Receive(index uint64, r io.Reader) error
	// Install durably replaces the state by the staged snapshot of index. It is also called at the
	// start, in case a crash has interrupted it, and does nothing if no such snapshot is staged.
	Install(index uint64) error
	// Discard removes all snapshots that are staged and not installed.
	Discard()
	// Close releases the state.
	Close() error
}

// Checkpoint is the state of a Machine at one index.
type Checkpoint interface {
	// Size returns about how many bytes Send writes.
	Size() uint64
	// Send writes the state, and is called at most once. It ends early when stop is closed.
	Send(w io.Writer, stop <-chan struct{}) error
	// Release is called once, with or without a Send before.
	Release()
}

// Events of one replica. They are called in order, with the replica locked: they must return at once,
// and call no method of the Group. Nil ones are skipped.
type Events struct {
	// Leader tells who leads in which term; leader 0 means that none is known. A lease has ended before.
	Leader func(leader, term uint64)
	// Members tells that a change of members has been applied.
	Members func()
	// Removed tells that the replica has applied its own removal. It stops.
	Removed func()
	// Failed tells why the replica stops.
	Failed func(error)
}

// Spec describes the local replica of a group.
type Spec struct {
	ShardID, ReplicaID uint64
	// Table names the groups that take one turn together wherever groups wait for the same log or link.
	Table uint64
	// Members are the founding members of a new group, written as for Host.Targets. They are ignored
	// if the replica has been started here before.
	Members map[uint64]string
	// Join marks a replica that was added to an existing group.
	Join bool
	// Rooted marks a group that began with data which is not in its log. New members are then always
	// sent a snapshot.
	Rooted bool
	// Check validates the commands that peers send before they enter the log, where an unreadable one
	// would fail again at every restart. The leader resends what is refused. Nil accepts everything.
	Check func(cmd []byte) error
	// MustSync selects the commands that are synced before they are acknowledged in spite of Options.SyncInterval.
	// Nil selects none.
	MustSync func(cmd []byte) bool
	// HasRoom reports whether the machine's disk can take so many more bytes of a snapshot. Nil means that it can.
	HasRoom func(bytes int64) bool
	// AwaitReplay makes Start wait until all that the log knows to be committed is applied.
	AwaitReplay bool
	// SnapshotEntries is the number of entries between two truncations of the log, and KeepEntries how
	// many of them stay for slow followers. Large entries cause earlier truncations.
	SnapshotEntries, KeepEntries uint64
	Events                       Events
}
