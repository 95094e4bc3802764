package shard

import (
	"context"
	"time"

	"github.com/arionkv/arion/internal/raft"
)

// group is the subset of raft.Group that a shard uses; the methods are documented there. Tests substitute a
// fake to control the outcome of each request.
type group interface {
	Propose(cmd []byte, done func(result any, err error)) error
	InRounds() bool
	JoinRound(propose func(raft.Proposer)) bool
	Announce()

	ReadIndex(done func(error))
	Barrier(ctx context.Context) error
	LeaseAge(now time.Time) (time.Duration, bool)
	NoteRead()
	GiveUpLease()

	Members() raft.Members
	ChangeMembers(ctx context.Context, c raft.Change) error
	TransferAndWait(ctx context.Context, to uint64) error
	Successor() uint64
	Silence(replicaID uint64) (silence time.Duration, fit bool)
	SetUnfit(on bool)
	Unfit() bool
	SetSpace(s raft.Space)
	WorstSpace() raft.Space
	MajoritySpace() raft.Space

	Progress() raft.Progress
	LogShort() bool
	Truncate()
	FirstIndex() uint64

	Stop()
	Done() <-chan struct{}
}
