// Package api implements the administrative operations of a meta server as typed calls on tables, shards,
// nodes, backups and the meta group. It is independent of any protocol. Pegasus's admin calls and HTTP pages
// (front/pegasus/admin) and the text commands (meta/commands) are translated into these calls.
//
// Calls run on the leader. Most take a catalog state as an argument, which the caller gets from
// Service.State, so that a deposed leader cannot answer from a stale catalog. A call validates the request
// and commits it; package reconcile does the long-running work.
//
// Errors carry a fault.Code, with three exceptions. ErrNotLeader means that nothing has changed, and the call
// may be retried on the leader. An error that wraps ErrOutcomeUnknown means that the change may or may not
// have been committed. Context errors are returned unchanged.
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

// Group is the interface through which the service uses the catalog's raft group.
type Group interface {
	// State returns this server's copy of the catalog, which may be stale.
	State() *catalog.State
	// Changed returns a channel that is closed at the next change. Call it before reading the state, to avoid
	// missing a change between the two calls.
	Changed() <-chan struct{}
	IsLeader() bool
	Leader() (replicaID, term uint64)
	// Barrier returns a state that includes everything committed before the call. On a follower it
	// returns raft.ErrNotLeader.
	Barrier(ctx context.Context) (*catalog.State, error)
	// Propose commits and applies c. If the catalog rejects c, that is reported in the Result, not in the
	// error. If the error is raft.ErrNotLeader, nothing has changed. After a timeout, c may still be committed.
	Propose(ctx context.Context, c catalog.Command) (catalog.Result, error)
	Members() []uint64 // replica ids of the meta group's members, as of this server's last applied entry
	Removed() bool     // whether this server was removed from the group
}

// Options configures New. All fields are required.
type Options struct {
	Group   Group
	Tracker *track.Tracker
	Clocks  *clock.Board
	Caller  peer.Caller
	Address func(replicaID uint64) string // RPC address of a meta server, "" if unknown
	// how long a dropped table can be recalled, unless the client specifies a duration
	Reserve time.Duration
	Knobs   reconcile.Knobs // defaults for settings that are not set in the catalog
	Policy  rights.Policy
	Backups *backups.Scheduler
	Stores  store.Options
	Log     *logrus.Entry
	Now     func() time.Time // the wall clock
}

// Service implements the administrative API. It is safe for concurrent use and has no durable state of its
// own.
type Service struct {
	Options
	// Placeholders is optional. If used, it must be set before the first call.
	Placeholders Placeholders
	// AdvertisedHost is optional; see Advertised. If used, it must be set before the first call.
	AdvertisedHost string
	// DistinctTableIDs may be set before the first call; see skippedTableIDs.
	DistinctTableIDs bool
	// Guard checks the rights of the caller that auth.WithCaller stored in the call's context. A nil Guard
	// allows everything.
	Guard *auth.Guard
	// Resolver resolves host names for the IPv4 method. Its DNS field may be set before the first call.
	Resolver resolve.Resolver

	demand      demand
	permits     stopPermits
	compacted   sync.Map           // table id -> trigger time of the last compaction seen to finish
	obstacle    atomic.Value       // string; see RaiseObstacle
	drops       singleflight.Group // keyed by table
	cancelledMS atomic.Int64       // Unix time in the id of the latest cancelled backup; see unusedSecond

	turn      *semaphore.Weighted // serialises commitInTurn, and guards the fields below
	unsettled bool                // the outcome of the last commitInTurn is unknown
	switchers map[int32]switcher  // by table id
}

// New returns the API of one meta server.
func New(o Options) *Service {
	return &Service{Options: o, turn: semaphore.NewWeighted(1), switchers: map[int32]switcher{}}
}

var (
	// ErrNotLeader means that this server is not the leader and that nothing was changed.
	ErrNotLeader = raft.ErrNotLeader
	// ErrOutcomeUnknown means that a change may or may not have been committed.
	ErrOutcomeUnknown = errors.New(ops.OutcomeUnknown)
	// ErrYoung is returned by calls that need node reports which a newly elected leader has not received yet.
	ErrYoung = fault.Errorf(fault.Unavailable,
		"this meta server has just become the leader, and not all nodes have reported yet: retry in a few seconds")
)

// State returns a catalog that includes everything committed before the call, or ErrNotLeader.
func (s *Service) State(ctx context.Context) (*catalog.State, error) { return s.Group.Barrier(ctx) }

// LeaderAddress returns the leader's RPC address, or "" if no leader is known, and whether this server is the
// leader.
func (s *Service) LeaderAddress() (addr string, self bool) {
	id, _ := s.Group.Leader()
	if id == 0 {
		return "", false
	}
	return s.Address(id), s.Group.IsLeader()
}

// commit proposes c, and returns a rejection by the catalog as an error.
func (s *Service) commit(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	if stopsBefore(ctx, c) {
		return s.tryOnCopy(c)
	}
	r, err := s.Group.Propose(ctx, c)
	if errors.Is(err, raft.ErrBelowMinimum) && s.RaiseObstacle() != "" {
		return r, fault.Errorf(fault.WrongState, "%s", s.RaiseObstacle())
	}
	if fault.Of(err) == fault.Unknown && !errors.Is(err, ErrNotLeader) {
		return r, fmt.Errorf("%w: %w", err, ErrOutcomeUnknown)
	}
	return r, cmp.Or(err, r.Err())
}

// apply is like commit, but discards the result.
func (s *Service) apply(ctx context.Context, c catalog.Command) error {
	_, err := s.commit(ctx, c)
	return err
}

// RetryPause is the delay between the attempts of a call that is waiting for a leader or for node reports.
const RetryPause = 50 * time.Millisecond

// Pause waits until changed is closed, for at most RetryPause. It returns false if ctx is done.
func Pause(ctx context.Context, changed <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(RetryPause):
	}
	return ctx.Err() == nil
}

func invalid(format string, args ...any) error { return fault.Errorf(fault.Invalid, format, args...) }
