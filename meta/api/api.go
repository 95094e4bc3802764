// Package api is what a meta server can do for operators: typed calls on tables, shards, nodes,
// backups and the meta group. It knows no protocol. Pegasus's admin calls and HTTP pages
// (front/pegasus/admin) and the text commands (meta/commands) translate to it.
//
// Calls run on the leader. Most take the catalog state on which they decide, which the caller gets
// from Service.State, so that a deposed leader cannot answer from an old catalog. They validate a
// request and commit it; package reconcile does the long-running work.
//
// Errors carry a fault.Code, with three exceptions. After ErrNotLeader nothing has changed, and the
// call may be repeated on the leader. An error that wraps ErrOutcomeUnknown leaves open whether the
// change was committed. The error of a context is returned as it is.
package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/meta/backups"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/resolve"
	"github.com/arionkv/arion/meta/rights"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// Group is the catalog's raft group as the service needs it.
type Group interface {
	// State returns this server's copy of the catalog, which may be stale.
	State() *catalog.State
	// Changed returns a channel that is closed at the next change. Call it before reading the
	// state, or a change in between is missed.
	Changed() <-chan struct{}
	IsLeader() bool
	Leader() (replicaID, term uint64)
	// Barrier returns a state that includes everything committed before the call. On a follower it
	// returns raft.ErrNotLeader.
	Barrier(ctx context.Context) (*catalog.State, error)
	// Propose commits and applies c. A refusal by the catalog is in the Result, not in the error.
	// After raft.ErrNotLeader nothing has changed; after a timeout c may still commit.
	Propose(ctx context.Context, c catalog.Command) (catalog.Result, error)
	Members() []uint64 // replica ids in the metas' group, as far as this server has applied its log
	Removed() bool     // this server has no part in the group any more
}

// Options of New. All are needed.
type Options struct {
	Group   Group
	Tracker *track.Tracker
	Clocks  *clock.Board
	Caller  peer.Caller
	Address func(replicaID uint64) string // RPC address of a meta server, "" if unknown
	Reserve time.Duration                 // how long a dropped table stays recallable when the client names no time
	Knobs   reconcile.Knobs               // where the catalog says nothing
	Policy  rights.Policy
	Backups *backups.Scheduler
	Stores  store.Options
	Log     *logrus.Entry
	Now     func() time.Time // the time of day
}

// Service is safe for concurrent use. It keeps nothing durable.
type Service struct {
	Options
	// Placeholders is nil, or is set before the first call.
	Placeholders Placeholders
	// AdvertisedHost is empty, or is set before the first call; see Advertised.
	AdvertisedHost string
	// DistinctTableIDs may be set before the first call; see skippedTableIDs.
	DistinctTableIDs bool
	// Guard judges the caller that auth.WithCaller has put into the context of a call. nil allows everything.
	Guard *auth.Guard
	// Resolver serves IPv4. Its DNS may be set before the first call.
	Resolver resolve.Resolver

	demand      demand
	compacted   sync.Map           // by table id, the trigger of the last compaction that was seen to finish
	drops       singleflight.Group // by table
	cancelledMS atomic.Int64       // Unix time in the id of the latest cancelled backup; see unusedSecond

	turn      *semaphore.Weighted // see commitInTurn; it guards this block
	unsettled bool                // the outcome of the last turn is unknown
	switchers map[int32]switcher  // by table id
}

// New returns the API of one meta server.
func New(o Options) *Service {
	return &Service{Options: o, turn: semaphore.NewWeighted(1), switchers: map[int32]switcher{}}
}

var (
	// ErrNotLeader means that this server does not lead, and that nothing was changed.
	ErrNotLeader = raft.ErrNotLeader
	// ErrOutcomeUnknown marks a change that may have been committed.
	ErrOutcomeUnknown = errors.New(ops.OutcomeUnknown)
	// ErrYoung is the error of a call that needs reports which a new leader does not have yet.
	ErrYoung = fault.Errorf(fault.Unavailable, "this meta server has just begun to lead and does not know all nodes yet: try again in some seconds")
)

// State returns a catalog that includes everything committed before the call, or ErrNotLeader.
func (s *Service) State(ctx context.Context) (*catalog.State, error) { return s.Group.Barrier(ctx) }

// LeaderAddress returns the rpc address of the leader, "" if none is known, and whether that is this server.
func (s *Service) LeaderAddress() (addr string, self bool) {
	id, _ := s.Group.Leader()
	if id == 0 {
		return "", false
	}
	return s.Address(id), s.Group.IsLeader()
}

// commit proposes c, and returns a rejection by the catalog as an error.
func (s *Service) commit(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	r, err := s.Group.Propose(ctx, c)
	if fault.Of(err) == fault.Unknown && !errors.Is(err, ErrNotLeader) {
		return r, fmt.Errorf("%w: %w", err, ErrOutcomeUnknown)
	}
	return r, cmp.Or(err, r.Err())
}

// apply is commit for a command whose result says nothing more.
func (s *Service) apply(ctx context.Context, c catalog.Command) error {
	_, err := s.commit(ctx, c)
	return err
}

// RetryPause spaces the attempts of a call that waits for a leader or for reports.
const RetryPause = 50 * time.Millisecond

// Pause waits for changed, for at most RetryPause. It returns false if ctx has ended.
func Pause(ctx context.Context, changed <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(RetryPause):
	}
	return ctx.Err() == nil
}

func invalid(format string, args ...any) error { return fault.Errorf(fault.Invalid, format, args...) }
