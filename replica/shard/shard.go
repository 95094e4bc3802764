package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// Options of a Shard. The first block is required.
type Options struct {
	Assignment *arion.ReplicaAssignment
	Dir        string // of this replica alone; created when missing
	Raft       *raft.Host
	Opener     engine.Opener
	// ParentDir is the directory of the replica whose base this one begins with, if
	// its assignment says that it does.
	ParentDir string
	Metrics   *Metrics
	Log       *logrus.Entry

	// Replay, if set, is for a replica that begins with a backup.
	Replay Replay
	// Clock stamps the writes and tells reads what has expired; nil = the wall clock.
	Clock *clock.Clock
	// Known spares reads of records whose changes are followed; nil = all are read.
	Known *apply.Known
	// Limiter bounds snapshots sent; nil = unlimited.
	Limiter Pacer
	// HasRoom bounds snapshots received; see raft.Spec.
	HasRoom func(bytes int64) bool
	// CompareRate bounds what comparisons read; nil = there are none but those asked for.
	CompareRate Pacer
	// Changed, if set, is told after leadership or membership changed. It runs
	// on a goroutine of the shard.
	Changed func(*Shard)
	// Configure, if set, is called before the replica can lead. It must apply the settings that log entries carry,
	// because a leader proposes some entries by itself, and one without KeepChanges would delete the change feed.
	Configure func(*Shard)
	// ReadIndexOnly switches leases off: every read is confirmed by a quorum.
	ReadIndexOnly bool

	// SnapshotEntries is the number of entries between truncations of the log; 0 = as in config.
	SnapshotEntries uint64

	// Only tests change the following limits. Their values are in withDefaults.
	queueOps         int           // writes that may wait; beyond it kv.ErrBusy
	queueWait        time.Duration // without any write leaving the queue; beyond it kv.ErrBusy
	window           int           // entries in flight
	entryOps         int           // writes per entry
	proposalTimeout  time.Duration // until an entry's outcome counts as unknown
	uncertainTimeout time.Duration // the same once leadership is lost

	keepLog bool                   // for tests: the entry of a bulk load stays in the log
	check   func(cmd []byte) error // for tests; nil = checkEntry
}

func (o Options) withDefaults() Options {
	o.SnapshotEntries = cmp.Or(o.SnapshotEntries, uint64(config.Default().Raft.SnapshotEntries))
	o.queueOps = cmp.Or(o.queueOps, 1<<16)
	o.queueWait = cmp.Or(o.queueWait, time.Second)
	o.window = cmp.Or(o.window, 4)
	o.entryOps = cmp.Or(o.entryOps, 1024)
	o.proposalTimeout = cmp.Or(o.proposalTimeout, 10*time.Second)
	o.uncertainTimeout = cmp.Or(o.uncertainTimeout, 2*time.Second)
	if o.Clock == nil {
		o.Clock = &clock.Clock{}
	}
	if o.check == nil {
		o.check = checkEntry
	}
	return o
}

const (
	// overheadShare sets how much log a truncation leaves for slow followers: 1/overheadShare of the
	// entries between two truncations. A follower further behind needs a snapshot.
	overheadShare = 5
	// maxQueueReads bounds the reads that wait for a ReadIndex. Beyond it the answer is kv.ErrBusy.
	maxQueueReads = 1 << 16
	// entryBytes is the size at which a log entry takes no further write.
	entryBytes = 1 << 20
	// readTimeout bounds one ReadIndex round, including the time that a new leader needs to get ready.
	readTimeout = 2 * time.Second
	// closeTimeout bounds how long Close waits for raft to let go of the replica.
	closeTimeout = 15 * time.Second
	// enginePatience is how long an engine replaced by a snapshot stays open
	// for scans that still use it.
	enginePatience = 10 * time.Minute
	// openWait bounds the wait for a former replica of the same shard.
	openWait = 15 * time.Second
)

var (
	// ErrDataLost: the raft log knows the replica, its data is gone. It must
	// not start under its old id again; it has to be replaced.
	ErrDataLost = errors.New("replica lost its data directory and must be replaced")
	// ErrLogLost: the data is there, the raft log has never heard of the
	// replica or ends before the data. It may have promised what it does not
	// remember.
	ErrLogLost = errors.New("replica lost its raft log and must be replaced")
)

// Shard is one open replica. All methods are safe for concurrent use.
type Shard struct {
	o  Options
	id apply.Identity
	// shardID is internal/raft's name for the number of the raft group. The number of the shard within
	// its table is id.Shard.
	shardID   uint64
	replicaID uint64
	log       *logrus.Entry
	metrics   *Metrics
	// group is set when raft has started the replica. Raft may call the state machine and the event
	// handlers before that; they must look at started before they use group.
	group   group
	started atomic.Bool

	machine    *machine
	leadership *leadership
	proposer   *proposer
	rewriter   rewriter
	reader     *reader
	members    memberCache
	stall      stall
	figures    figures
	hold       commitHold
	defaultTTL atomic.Uint32
	follow     atomic.Bool // changes are written down
	forgetting atomic.Bool // old ones are being deleted
	cutShort   atomic.Bool // see ChangesCutShort

	hidesGroups atomic.Bool // see HideRestoredGroups

	diskFull          atomic.Bool  // see Disks.Full
	warnedOfOldValues atomic.Int64 // see detailsFor

	fresh    freshness
	details  atomic.Uint32       // see KeepDetails
	expiring atomic.Bool         // expiries are being reported
	turns    wait.Queues[string] // by consumer group, whose requests would otherwise conflict

	// born is when the replica adopted the base of a split, or zero if that was before this Open.
	born time.Time
	// yielded is when yield last tried to hand leadership over. The watch goroutine owns it.
	yielded time.Time
	// absence is when CompareDue, which owns it, last found a voter silent.
	absence      time.Time
	releaseLevel atomic.Int32
	removed      atomic.Bool // from the group
	failure      atomic.Pointer[error]
	closing      chan struct{} // closed: loops end
	closeOnce    sync.Once
	closeErr     error
	wg           sync.WaitGroup

	unfit       atomic.Bool            // see SetUnfit
	failedReads chan *engine.ReadError // see recheckReads
}

// Open opens the replica of an assignment and returns when it takes part in its
// group. ctx bounds the wait for a former replica of the shard on this node.
//
// It does not wait for a leader. An error that wraps ErrDataLost or ErrLogLost is permanent: the
// replica has to be replaced by one with a new id.
func Open(ctx context.Context, o Options) (*Shard, error) {
	o = o.withDefaults()
	p := newShard(o)
	if err := p.start(ctx); err != nil {
		return nil, fmt.Errorf("open shard %v replica %d: %w", p.id, p.replicaID, err)
	}
	return p, nil
}

// newShard wires the parts together, without I/O or goroutines. The state machine reaches the
// proposer and raft only through functions, so it can be driven without a raft group.
func newShard(o Options) *Shard {
	a := o.Assignment
	p := &Shard{
		o:         o,
		id:        apply.Identity{TableID: a.TableID, Shard: a.Shard, Number: uint64(a.TableNumber)},
		shardID:   uint64(a.Group),
		replicaID: uint64(a.ReplicaID),
		metrics:   o.Metrics,
		closing:   make(chan struct{}),
	}
	p.log = o.Log.WithFields(logrus.Fields{"table": a.TableID, "shard": a.Shard, "replica": a.ReplicaID})
	p.leadership = newLeadership(p.replicaID)
	p.failedReads = make(chan *engine.ReadError, 1)
	p.members.wake = make(chan struct{}, 1)
	proposerID := rand.Uint64()
	p.machine = &machine{
		engines: newEngines(p.log, enginePatience), opener: o.Opener, syncLog: o.Raft.SyncLog, id: p.id, known: o.Known, limiter: o.Limiter,
		metrics: o.Metrics, log: p.log, proposer: proposerID,
		answer: func(seq uint64, outcomes []kv.Outcome, run runTimes) { p.proposer.applied(seq, outcomes, run) },
		ended: func() {
			p.rewriter.push()
			p.proposer.ended()
		},
		splits:  p.announceCommit,
		changed: func() { notify(p.members.wake) },
		loaded:  make(chan struct{}, 1), compareRate: o.CompareRate, noteDamage: p.NoteDamage, yields: p.Yields,
		closed: func() { p.proposer.queue.signal() },
		done:   make(chan struct{}),
	}
	p.machine.batch = &p.machine.small
	p.Skip(a.SkipEntries)
	p.proposer = newProposer(p, proposerID)
	p.reader = &reader{p: p}
	p.rewriter.p = p
	return p
}

// openData opens directory and engine, and refuses data that does not go with the raft log.
//
// The engine and the log are stored separately, so either can be lost without the other. Without
// its log a replica could vote twice in a term or forget entries that it acknowledged. Without its
// data it would lack the entries that have been truncated from the log.
func (p *Shard) openData() error {
	a := p.o.Assignment
	known := p.o.Raft.HasReplica(p.shardID, p.replicaID)
	var err error
	p.machine.dataDir, err = openDataDir(p.o.Dir, identity{
		TableID: a.TableID, TableNumber: a.TableNumber, Shard: a.Shard, Group: a.Group, ReplicaID: p.replicaID,
		Slots: key.Slots{From: uint32(a.FirstSlot), To: uint32(a.MadeEnd)},
		Join:  a.Join, Rooted: a.Base != nil || a.FormedFrom != 0 || a.Restored,
	})
	if err != nil {
		return err
	}
	if known && p.machine.dataDir.live == "" {
		return ErrDataLost
	}
	if p.machine.dataDir.id.Started && p.machine.dataDir.live == "" {
		return ErrLogLost // before a new engine is made, beside which the old one would be swept away
	}
	if err := p.machine.dataDir.damaged(); err != nil {
		return err
	}
	if err := p.adopt(); err != nil {
		return err
	}
	if err := p.machine.openEngine(); err != nil {
		return err
	}
	if !known && (p.machine.dataDir.id.Started || p.machine.applied.Load() > 0) {
		return errors.Join(ErrLogLost, p.machine.Close())
	}
	if err := p.checkLogEnd(); err != nil {
		return errors.Join(err, p.machine.Close())
	}
	return nil
}

// start opens the data, hands the state machine to raft and starts the goroutines. The directory is
// marked as started only after raft has a log for the replica. In the other order, a crash between
// the two would look like a lost log.
func (p *Shard) start(ctx context.Context) error {
	if err := p.openData(); err != nil {
		return err
	}
	p.machine.logEnd = func() (uint64, bool) { return p.o.Raft.LogEnd(p.shardID, p.replicaID) }
	if p.o.Configure != nil {
		p.o.Configure(p)
	}
	if err := p.startRaft(ctx); err != nil {
		return errors.Join(p.Failure(), err, p.machine.Close())
	}
	if p.born.IsZero() {
		p.markStarted()
	} else {
		p.wg.Go(p.markStarted) // requests are waiting for the child of a split
	}
	p.wg.Go(p.proposer.run)
	p.wg.Go(p.watch)
	p.wg.Go(p.recheckReads)
	return nil
}

func (p *Shard) markStarted() {
	if err := p.machine.dataDir.markStarted(); err != nil {
		// It may run: only a later loss of the log would go unnoticed.
		p.log.WithError(err).Warn("cannot record that the replica has started")
	}
}

// checkLogEnd verifies that the raft log does not end before the engine's applied index. If it does,
// it was cut short or put back from an old copy. The opposite case, data that is older than the log,
// is for raft to find, because a staged snapshot may close that gap.
func (p *Shard) checkLogEnd() error {
	end, known := p.o.Raft.LogEnd(p.shardID, p.replicaID)
	if applied := p.machine.applied.Load(); known && end < applied {
		return fmt.Errorf("%w: the log ends at entry %d, but the data includes entries up to %d", ErrLogLost, end, applied)
	}
	return nil
}

// adopt gives a founding member of a rooted shard its first engine: that of a surviving replica, a
// backup, or the base of a split. It does nothing if there is an engine already, or if the replica
// joins a running group and will be sent a snapshot.
func (p *Shard) adopt() error {
	id, live, base := p.machine.dataDir.id, p.machine.dataDir.live, p.o.Assignment.Base
	if !id.Rooted || id.Join || live != "" {
		return nil
	}
	if source := p.o.Assignment.FormedFrom; source != 0 {
		return p.machine.adoptFrom(DirOf(filepath.Dir(p.o.Dir), p.id.TableID, p.id.Shard, source, p.o.Assignment.FormedFromGroup))
	}
	if p.o.Assignment.Restored {
		return p.machine.adoptRestored(p.o.Replay)
	}
	if base == nil {
		return ErrBaseLost
	}
	p.born = time.Now()
	return p.machine.adopt(p.o.ParentDir, command.Split{At: id.Slots.From, Attempt: base.Attempt})
}

// startRaft starts the replica in its group. After an error the state machine is still open.
func (p *Shard) startRaft(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, openWait)
	defer cancel()
	members := make(map[uint64]string, len(p.o.Assignment.InitialMembers))
	for _, m := range p.o.Assignment.InitialMembers {
		members[uint64(m.ReplicaID)] = string(raft.NodeTarget(m.NodeID))
	}
	g, err := p.o.Raft.Start(ctx, raft.Spec{
		ShardID: p.shardID, ReplicaID: p.replicaID, Table: uint64(p.id.TableID), Members: members, Join: p.machine.dataDir.id.Join, Rooted: p.machine.dataDir.id.Rooted,
		Check: p.o.check, SnapshotEntries: p.o.SnapshotEntries, KeepEntries: p.o.SnapshotEntries / overheadShare,
		HasRoom: p.o.HasRoom, MustSync: mustSync, TimeOf: timeOf,
		Events: raft.Events{Leader: p.onLeader, Members: p.onMembers, Removed: p.onRemoved, Failed: p.onFailed},
	}, p.machine)
	if errors.Is(err, raft.ErrDataLost) {
		return fmt.Errorf("%w: %w", ErrDataLost, err)
	}
	if err != nil {
		return err
	}
	p.group = g
	p.started.Store(true)
	return nil
}

// The event handlers must not block: raft waits for them. They must not call the group either.

// onLeader also marks the members as stale, because a new leader may not have applied the last change.
func (p *Shard) onLeader(leader, term uint64) {
	if old := p.leadership.get(); old.leader != leader || old.term != term {
		p.members.stale.Store(true)
	}
	if p.leadership.set(leader, term) {
		notify(p.members.wake)
	}
}

func (p *Shard) onMembers() {
	p.members.stale.Store(true)
	notify(p.members.wake)
}

func (p *Shard) onRemoved() {
	p.removed.Store(true)
	p.leadership.resign()
	notify(p.members.wake)
}

// onFailed records why raft has stopped the replica, and ends its leadership. Only the
// first reason is kept.
func (p *Shard) onFailed(reason error) {
	p.failure.CompareAndSwap(nil, &reason)
	p.leadership.resign()
	notify(p.members.wake)
}

// Failure is why the replica has stopped by itself, or nil. It is to be closed, and
// may be opened again.
func (p *Shard) Failure() error {
	if err := p.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Write puts an operation into the log. It must be valid and stay unchanged until
// done is called. A refusal is answered before Write returns.
//
// done receives the outcome once this replica has applied the write. kv.ErrTimeout means that the
// write may or may not take effect. After kv.ErrNotLeader, kv.ErrBusy, kv.ErrTooLarge or
// kv.ErrForeign it has changed nothing.
func (p *Shard) Write(op kv.Write, done Done) {
	p.Submit(op, nil, overload.Ticket{}, nil, done)
}

// Submit is Write for a client's request, which waits on the terms of its ticket. It notes its way through the
// stages in t, unless that is nil. The memory of waiting writes is bounded by the fronts.
func (p *Shard) Submit(op kv.Write, terms *kv.Terms, ticket overload.Ticket, t *Trace, done Done) {
	if !p.leadership.get().mine {
		p.refuse(done, kv.ErrNotLeader)
		return
	}
	repeated := kv.RepeatedKeyBytes(op)
	if repeated > maxRepeatedKeyBytes {
		p.refuse(done, errLongKeys)
		return
	}
	w := write{kind: command.KindWrites, op: op, terms: terms, size: op.Size() + repeated, done: done, trace: t, ticket: ticket}
	if terms != nil {
		w.size += len(terms.Combined)
	}
	if commits(op) {
		p.enqueueCommit(w)
		return
	}
	p.enqueue(w)
}

// maxRepeatedKeyBytes bounds what one write makes every replica allocate. It leaves room for a
// thousand records under the longest hash key.
const maxRepeatedKeyBytes = 64 << 20

var errLongKeys = fmt.Errorf("%w: the request's keys need more than %d MB of storage; write fewer records at a time",
	kv.ErrTooLarge, maxRepeatedKeyBytes>>20)

// propose puts an entry of its own into the log.
func (p *Shard) propose(kind command.Kind, body []byte, done func(error)) {
	p.proposeForOutcome(kind, body, func(_ kv.Outcome, err error) { done(err) })
}

func (p *Shard) proposeForOutcome(kind command.Kind, body []byte, done Done) {
	p.enqueue(write{kind: kind, body: body, size: len(body), done: done})
}

// PushClock puts an empty entry into the log, so that the shard clock, and
// with it what compactions may purge, reaches the present.
func (p *Shard) PushClock(done func(error)) { p.propose(command.KindNoop, nil, done) }

func (p *Shard) enqueue(w write) {
	if err := p.proposer.put(w); err != nil {
		p.refuse(w.done, err)
	}
}

func (p *Shard) refuse(done Done, err error) {
	p.metrics.refuse(err, 1)
	done(kv.Outcome{}, err)
}

// TryRead reports whether a read of the local engine is linearizable right now,
// which is so under a lease. If not, ask ReadBarrier.
func (p *Shard) TryRead() bool { return p.TryReadAt(time.Now()) }

// TryReadAt is TryRead with a clock reading that several requests can share. now must come from
// time.Now and be taken after the requests arrived. If the lease was valid then, the engine holds
// every write that was acknowledged before they were sent.
//
// It has the lease renewed in the background, so that further reads do not have to wait for a quorum.
func (p *Shard) TryReadAt(now time.Time) bool {
	p.proposer.callerWait.noteRead()
	if p.o.ReadIndexOnly {
		return false
	}
	p.group.NoteRead()
	_, ok := p.group.LeaseAge(now)
	return ok
}

// ReadBarrier calls done(nil) when a read of the local engine is linearizable,
// or done with why it cannot be. Under a lease, done runs before ReadBarrier
// returns; otherwise on a goroutine that other reads wait for.
func (p *Shard) ReadBarrier(done func(error)) {
	if p.TryRead() {
		done(nil)
		return
	}
	if !p.leadership.get().mine {
		done(kv.ErrNotLeader)
		return
	}
	if err := p.reader.put(done); err != nil {
		done(err)
	}
}

// LeaseValid reports whether this replica may serve reads by itself now.
func (p *Shard) LeaseValid() bool {
	_, ok := p.group.LeaseAge(time.Now())
	return ok && !p.o.ReadIndexOnly
}

// Acquire returns the engine for reading; Release it. It shows what this replica
// has applied, linearizable only after a ReadBarrier.
func (p *Shard) Acquire() (*Handle, error) { return p.machine.engines.acquire() }

// Group is the number of the raft group.
func (p *Shard) Group() int64 { return int64(p.shardID) }

// Made is the slots that the shard was made with. It has given the upper ones away since,
// if it was split.
func (p *Shard) Made() key.Slots { return p.machine.dataDir.id.Slots }

// InitialMembers are those that the group was born with. Others may have taken their places.
func (p *Shard) InitialMembers() []*arion.ReplicaMember { return p.o.Assignment.InitialMembers }

// ReplicaID is the id of this replica within its group.
func (p *Shard) ReplicaID() int64 { return int64(p.replicaID) }

// AppliedIndex is the index of the last entry applied here.
func (p *Shard) AppliedIndex() uint64 { return p.machine.applied.Load() }

// ClockMS is the shard clock: the largest stamp applied, Unix milliseconds.
func (p *Shard) ClockMS() uint64 { return p.machine.clockMS.Load() }

// NowSec is the time by which background work skips expired records, in seconds since
// 2016: the node's clock, but never behind what writes have seen. Clients' reads use ReadMS.
func (p *Shard) NowSec() uint32 {
	return record.SecondsAt(max(p.NowMS(), p.ClockMS()))
}

// NowMS is the node's clock, Unix milliseconds.
func (p *Shard) NowMS() uint64 { return p.o.Clock.UnixMS(time.Now()) }

// SetDefaultTTL sets the table's default_ttl for writes proposed from now on.
func (p *Shard) SetDefaultTTL(seconds uint32) { p.defaultTTL.Store(seconds) }

// Leader returns who leads as far as this replica knows, 0 = unknown.
func (p *Shard) Leader() (replicaID int64, term uint64, isLeader bool) {
	s := p.leadership.get()
	if s.term == ^uint64(0) {
		return 0, 0, false
	}
	return int64(s.leader), s.term, s.mine
}

// Tune changes the settings of the engine, and of those that replace it. It does
// nothing for an engine that has none.
func (p *Shard) Tune(t setting.Tuning) error { return p.machine.tune(t) }

const (
	// clockWait bounds how long a follower's compaction waits for its leader to
	// push the clock. The compactions of a table begin within a SYNC round of each
	// other, unless the leader has other shards to compact first.
	clockWait = 10 * time.Second
	// clockSlack is how far the clock may lie behind the start of a compaction:
	// the leader may have begun, and pushed, that much earlier.
	clockSlack = 2 * time.Second
	clockPoll  = 50 * time.Millisecond
)

// Compact purges what is deleted or expired. A leader pushes the clock first; a
// follower waits for that, since with an old clock it would keep all that has
// expired since the last write.
func (p *Shard) Compact(ctx context.Context, o engine.CompactOptions) error {
	if !p.leadership.get().mine {
		if err := p.awaitClock(ctx); err != nil {
			return err
		}
	} else if err := wait.Callback(ctx, p.PushClock); err != nil && ctx.Err() == nil {
		p.log.WithError(err).Warn("compaction uses an outdated time, and may keep some expired records")
	}
	h, err := p.Acquire()
	if err != nil {
		return err
	}
	defer h.Release()
	err = h.Compact(ctx, o)
	p.NoteDamage(err)
	return err
}

// awaitClock waits until the shard clock is within clockSlack of the time of the call. After
// clockWait it gives up and returns nil: the compaction then merely purges less.
func (p *Shard) awaitClock(ctx context.Context) error {
	wanted := p.o.Clock.UnixMS(time.Now().Add(-clockSlack))
	patience := time.After(clockWait)
	for p.ClockMS() < wanted {
		select {
		case <-time.After(clockPoll):
		case <-patience:
			return nil
		case <-p.closing:
			return errClosing
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Close hands leadership over, answers everything and closes the replica. It is
// idempotent and takes at most closeTimeout and an election.
func (p *Shard) Close() error {
	p.closeOnce.Do(func() { p.closeErr = p.close() })
	return p.closeErr
}

func (p *Shard) close() error {
	// 1. Leadership goes to another replica; what is queued still goes through.
	p.endHold(0)
	p.handOver()
	// 2. No reads without a quorum from here on.
	p.group.GiveUpLease()
	// 3. Loops refuse new work; the proposer waits for what is in flight.
	close(p.closing)
	p.proposer.queue.signal()
	p.reader.close(errClosing)
	// 4. raft stops, which ends what is in flight, and closes the engine.
	p.group.Stop()
	select {
	case <-p.group.Done():
	case <-time.After(closeTimeout):
		return fmt.Errorf("close shard %v: raft did not release the replica within %v", p.id, closeTimeout)
	}
	// 5. Nobody calls anymore.
	p.leadership.resign()
	p.proposer.queue.close(errClosing)
	p.endHold(0)
	p.wg.Wait()
	p.stall.end(p)
	return nil
}
