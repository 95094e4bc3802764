// Package raft keeps the catalog in a raft group of the meta servers. It is a thin adapter: what commands mean is the
// catalog's business, and how they are replicated is internal/raft's.
package raft

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/notify"
)

const (
	// ShardID of the catalog's group, the only one in the hosts of meta servers.
	ShardID = 1

	// The state is small and commands are rare: a snapshot every few thousand keeps restarts short.
	snapshotEntries = 5000
	keepEntries     = 1000

	// openTimeout bounds the wait for a former replica in the same process.
	openTimeout = 10 * time.Second

	// requestTimeout bounds a command or a read whose context has no deadline.
	requestTimeout = 5 * time.Second
	// retryPause spaces repeats of what raft refuses for a moment.
	retryPause = 10 * time.Millisecond
	// beginTimeout bounds one attempt to begin an era.
	beginTimeout = time.Second
)

// ErrNotLeader means that another meta server leads, or none. Nothing was changed.
var ErrNotLeader = errors.New("this meta server is not the leader")

// ErrBelowMinimum means that the cluster's release level must be raised first. Nothing was changed.
var ErrBelowMinimum = fault.Errorf(fault.Unavailable,
	"the cluster's release level is being raised to %d: retry in a few seconds", release.Minimum)

// Options of Open.
type Options struct {
	Host      *raft.Host
	ReplicaID uint64            // of this server, from 1
	Members   map[uint64]string // raft addresses of all metas, this one included
	Join      bool              // this one was added to a running group; the same at every start

	ReleaseLevel int32 // the highest that this server knows
	// Annotate adds its events to a command that is about to be proposed. May be nil.
	Annotate func(context.Context, *catalog.State, catalog.Command) catalog.Command
}

// Group is this server's replica of the catalog.
//
// It is safe for concurrent use. The state machine publishes each new immutable catalog through an
// atomic pointer, so State never blocks but may be stale; Barrier gives a linearizable read.
//
// Leadership has one more step than in raft. A server that wins an election reports no leader until
// it has committed BeginEra. Once IsLeader is true, it has therefore also applied everything that
// earlier leaders committed.
type Group struct {
	host    *raft.Host
	group   *raft.Group
	self    uint64
	state   atomic.Pointer[catalog.State]
	leader  atomic.Pointer[leadership]
	removed atomic.Bool
	failure atomic.Pointer[error]
	changed notify.Signal
	closing context.CancelFunc
	eras    sync.WaitGroup // beginEras

	releaseLevel int32
	annotate     func(context.Context, *catalog.State, catalog.Command) catalog.Command
}

// leadership is replaced as a whole on every change. beginEras compares the pointer to notice that
// another election took place while it was proposing.
type leadership struct {
	replica, term uint64
	elected       bool // this server is, and has not begun its era yet: nobody leads until then
}

// Open starts the replica. It returns when the local log is replayed, which needs no other server.
func Open(o Options) (*Group, error) {
	g := &Group{host: o.Host, self: o.ReplicaID, releaseLevel: o.ReleaseLevel, annotate: o.Annotate}
	g.state.Store(catalog.New())
	g.leader.Store(&leadership{})
	if err := g.start(o); err != nil {
		return nil, fmt.Errorf("meta group: %w", err)
	}
	life, end := context.WithCancel(context.Background())
	g.closing = end
	g.eras.Go(func() { g.beginEras(life) })
	return g, nil
}

func (g *Group) start(o Options) error {
	m, err := o.Host.InMemory(ShardID, o.ReplicaID, machine{g})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), openTimeout)
	defer cancel()
	g.group, err = o.Host.Start(ctx, raft.Spec{
		ShardID: ShardID, ReplicaID: o.ReplicaID, Members: o.Members, Join: o.Join, Check: checkCommand,
		SnapshotEntries: snapshotEntries, KeepEntries: keepEntries, AwaitReplay: true,
		Events: raft.Events{Leader: g.onLeader, Removed: g.NoteRemoved, Failed: g.onFailed},
	}, m)
	if err != nil {
		return errors.Join(g.Failure(), err, m.Close())
	}
	return nil
}

// checkCommand returns an error for an entry that could not be applied. It guards both this
// server's proposals and the entries that other members send.
func checkCommand(cmd []byte) error {
	_, err := catalog.Decode(cmd)
	return err
}

// onLeader records the result of an election. Raft waits for it, so it must not
// block. If this server has won, no leader is published yet; see beginEras.
func (g *Group) onLeader(replica, term uint64) {
	next := &leadership{replica: replica, term: term}
	if replica == g.self {
		if now := g.leader.Load(); now.term == term && (now.elected || now.replica == replica) {
			return // heard again
		}
		next = &leadership{term: term, elected: true}
	}
	g.leader.Store(next)
	g.changed.Fire()
}

// beginEras commits BeginEra after each election that this server wins, and only then publishes it
// as the leader. The new era distinguishes everything that it hands out from what a restored copy
// of the catalog would; see catalog/history.go.
func (g *Group) beginEras(ctx context.Context) {
	clusterID := catalog.DrawNumber() // the same in every attempt, so that a founder recognises its cluster
	for ctx.Err() == nil {
		changed := g.changed.Wait()
		mine := g.leader.Load()
		if !mine.elected {
			_ = wait(ctx, changed)
			continue
		}
		if g.beginEra(ctx, clusterID) != nil {
			time.Sleep(retryPause) // whatever it was: an era too many does no harm
			continue
		}
		if g.leader.CompareAndSwap(mine, &leadership{replica: g.self, term: mine.term}) {
			g.changed.Fire()
		}
	}
}

// beginEra also starts a cluster that this server has just founded at the server's own release level:
// a new cluster has no earlier release to go back to. And it switches balancing on in a new cluster. That
// takes a command, since catalog.New must stay the state to which the logs of older clusters apply.
func (g *Group) beginEra(ctx context.Context, clusterID int64) error {
	ctx, cancel := context.WithTimeout(ctx, beginTimeout)
	defer cancel()
	era := catalog.NewEra()
	era.ClusterID = clusterID
	if _, err := g.propose(ctx, era); err != nil {
		return err
	}
	s := g.State()
	// The first leader names the cluster, so this also holds if the founder has lost its lead just now.
	if s.Settings.ClusterName == "" && len(s.Nodes()) == 0 && s.Settings.Level == catalog.LevelSteady {
		if _, err := g.propose(ctx, &catalog.SetLevel{Level: catalog.LevelLively}); err != nil {
			return err
		}
	}
	if s.Settings.ClusterID != clusterID || s.Settings.ReleaseLevel >= g.releaseLevel || len(s.Nodes()) > 0 {
		return nil
	}
	_, err := g.propose(ctx, &catalog.RaiseRelease{Level: g.releaseLevel})
	return err
}

// NoteRemoved marks this server as removed. Raft calls it and waits for it, so it must
// not block. The server calls it on the word of its peers, because the entry that removed it may
// never reach its own log.
func (g *Group) NoteRemoved() {
	g.removed.Store(true)
	g.leader.Store(&leadership{})
	g.changed.Fire()
}

// onFailed records why the replica has stopped. The first reason is kept, since later ones tend to
// follow from it. It may run on the goroutine that applies the log.
func (g *Group) onFailed(reason error) {
	g.failure.CompareAndSwap(nil, &reason)
	g.leader.Store(&leadership{})
	g.changed.Fire()
}

// Failure is why this server takes part in the group no more, or nil. The catalog stays as it was before.
func (g *Group) Failure() error {
	if err := g.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// State is the catalog as applied here: on a follower, or on a leader that was deposed and does not know, it may be old.
func (g *Group) State() *catalog.State { return g.state.Load() }

// Changed returns a channel that is closed when the state or the leadership changes next.
func (g *Group) Changed() <-chan struct{} { return g.changed.Wait() }

// Leader returns the replica id of the leader as last heard, 0 for none, and its term.
func (g *Group) Leader() (replicaID, term uint64) {
	l := g.leader.Load()
	return l.replica, l.term
}

// Progress tells how this server gets on with the catalog's log and, if it leads, how the others do.
func (g *Group) Progress() raft.Progress { return g.group.Progress() }

// IsLeader reports whether this server believes that it leads.
func (g *Group) IsLeader() bool { return g.leader.Load().replica == g.self }

// Barrier returns the catalog with everything in it that was committed before the call. Only the leader can:
// ErrNotLeader otherwise, or when leadership was lost meanwhile. A deposed leader that does not know yet waits for a
// quorum that does not answer, until ctx ends. One that was elected a moment ago waits until it has begun its era.
func (g *Group) Barrier(ctx context.Context) (*catalog.State, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	for {
		changed := g.changed.Wait()
		if g.leader.Load().elected {
			if err := wait(ctx, changed); err != nil {
				return nil, err
			}
			continue
		}
		if !g.IsLeader() {
			return nil, ErrNotLeader
		}
		err := g.group.Barrier(ctx)
		if err == nil {
			return g.State(), nil
		}
		if err := g.again(ctx, err); err != nil {
			return nil, err
		}
	}
}

func wait(ctx context.Context, changed <-chan struct{}) error {
	select {
	case <-changed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// again decides whether a failed ReadIndex is retried. If so, it pauses and returns nil; otherwise
// it returns the error for the caller.
func (g *Group) again(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, raft.ErrStopped):
		return fault.Errorf(fault.Unavailable, "the meta server is shutting down")
	}
	select {
	case <-time.After(retryPause):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// bounded gives ctx a deadline if it has none, since raft waits for a quorum without one.
func bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, requestTimeout)
}

// Propose commits a command and returns its result. ErrNotLeader: nothing was changed. Any other error, but for one of
// class retry-here, leaves the outcome unknown.
//
// A nil error does not mean that the command took effect: a refusal is reported in Result.Code.
func (g *Group) Propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	if !g.IsLeader() {
		return catalog.Result{}, ErrNotLeader
	}
	state := g.State()
	if state.Settings.ReleaseLevel < release.Minimum && !catalog.AllowedBelowMinimum(c) {
		return catalog.Result{}, ErrBelowMinimum
	}
	if err := version.Check(c, state.Settings.ReleaseLevel); err != nil {
		return catalog.Result{Code: fault.Disabled, Hint: err.Error()}, nil //nolint:nilerr // a refusal is a result
	}
	if g.annotate != nil {
		c = g.annotate(ctx, state, c)
	}
	return g.propose(ctx, c)
}

// propose skips the checks of Propose, so that beginEra can use it before IsLeader is true. It uses
// no client session: a command that is proposed again after a timeout may be applied twice.
func (g *Group) propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	cmd := catalog.Encode(c)
	if err := checkCommand(cmd); err != nil { // no member could apply it
		return catalog.Result{}, fault.Errorf(fault.Invalid, "%v", err)
	}
	type answer struct {
		result any
		err    error
	}
	answered := make(chan answer, 1)
	if err := g.group.Propose(cmd, func(result any, err error) { answered <- answer{result, err} }); err != nil {
		return catalog.Result{}, proposeError(err)
	}
	ctx, cancel := bounded(ctx)
	defer cancel()
	select {
	case a := <-answered:
		if a.err != nil {
			return catalog.Result{}, proposeError(a.err)
		}
		return a.result.(catalog.Result), nil
	case <-ctx.Done():
		return catalog.Result{}, ctx.Err()
	}
}

// proposeError translates why a proposal has failed. After all but raft.ErrUnknown the command will
// never be applied, so the caller may send it again, here or to another server.
func proposeError(err error) error {
	switch {
	case errors.Is(err, raft.ErrBusy):
		return fault.Errorf(fault.Busy, "too many concurrent catalog commands")
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrStopped):
		return ErrNotLeader
	}
	return fmt.Errorf("catalog command: %w", err)
}

// resignTimeout bounds the wait for a successor: about two elections.
const resignTimeout = time.Second

// Resign hands leadership to another member, if this one has it, and waits a moment for the hand-over. Before a planned stop
// it saves the others an election timeout. Nothing depends on its success.
func (g *Group) Resign(ctx context.Context, to uint64) {
	ctx, cancel := context.WithTimeout(ctx, resignTimeout)
	defer cancel()
	asked := false
	for to != 0 && ctx.Err() == nil {
		changed := g.changed.Wait()
		if !g.IsLeader() {
			return
		}
		if !asked {
			asked = g.Transfer(to) == nil
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// Close stops the replica; the host stays open.
func (g *Group) Close() error {
	g.closing()
	g.eras.Wait()
	g.group.Stop()
	<-g.group.Done()
	return nil
}
