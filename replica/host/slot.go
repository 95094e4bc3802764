package host

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/compact"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/upkeep"
)

// A slot here is the host's record of one replica; it is unrelated to the hash slots of keys. Each
// round, converge compares every idle slot with the desired state and starts at most one task for
// it (see stepLocked):
//   - on a disk that has failed: close it, and leave it so;
//   - wanted and closed: open it, unless it is outdated or another replica of the same shard is
//     still active on this node;
//   - wanted and open, but outdated: close it;
//   - wanted and open, but failed: close it, to be reopened after a delay;
//   - not wanted and declared gone: close it and move it to the trash;
//   - not wanted and removed: close it, and keep its data until it is declared gone (kept.go);
//   - not wanted otherwise: leave it as it is, open or closed. Requests no longer reach it.
//
// Tasks run without Host.mu, up to maxOpening at a time.

// ref names a replica for ever, see arion.ReplicaRef. One shard may have several
// here: of former groups, or of a table that had the same id in a lost catalog.
type ref struct{ group, replica int64 }

func refOf(a *arion.ReplicaAssignment) ref { return ref{a.Group, a.ReplicaID} }

// slot is one replica that the node holds or should hold. Fields are guarded by
// Host.mu; busy means that a worker is opening or closing it and owns the move.
type slot struct {
	id shardID
	// assignment is what the replica is opened with. It does not change while the slot is busy or
	// open, so a task may read it without the lock.
	assignment *arion.ReplicaAssignment
	// order is the newest assignment. It carries what may change while the replica is open: splits,
	// entries to skip, and whether the replica is outdated.
	order *arion.ReplicaAssignment

	// The progress of a split, see split.go. None of it is durable, as each step may be repeated.
	splitting bool          // a split is being prepared, or its entry is not answered yet
	prepared  command.Split // the last one for which the engine was flushed
	purged    uint32        // the shard's end slot when reclaim was last started

	// The data is discarded only if gone is set and wanted is not. Once set, gone stays set.
	wanted  bool // assigned to this node by the last desired state
	removed bool // the catalog has said that it is no member of its shard any more
	gone    bool // the catalog has said that its data may go

	busy     bool
	replica  *Replica               // nil unless open
	err      error                  // why the replica last failed, or could not be opened or discarded
	retryAt  time.Time              // no task starts before then
	end      *shard.LogEnd          // cached by reportOutdated
	progress atomic.Pointer[string] // of a restore, which writes it without the lock

	// A move to another disk, see move.go.
	moving  bool                         // it is what the slot is busy with
	moveTo  atomic.Pointer[storage.Disk] // as an operator has asked
	moveErr atomic.Pointer[error]        // of that move, until somebody has been told
	damage  error                        // the corruption that the replica knew of when it was closed
}

func newSlot(a *arion.ReplicaAssignment) *slot {
	return &slot{id: shardID{a.TableID, a.Shard}, assignment: a, order: a}
}

// report describes a slot for the metas. LOST means that the replica must be replaced, FAILED that
// opening it will be tried again. The caller holds h.mu.
func (h *Host) report(s *slot) *arion.ReplicaReport {
	if s.replica != nil {
		return h.describe(s.replica)
	}
	a := s.assignment
	r := &arion.ReplicaReport{
		TableID: a.TableID, TableNumber: a.TableNumber, Shard: a.Shard, Group: a.Group, ReplicaID: a.ReplicaID,
		State: arion.ReplicaState_OPENING,
	}
	switch {
	case !s.wanted:
		r.State = arion.ReplicaState_KEPT
	case s.order.Outdated:
		h.reportOutdated(s, r)
	case errors.Is(s.err, shard.ErrDataLost), errors.Is(s.err, shard.ErrLogLost), errors.Is(s.err, shard.ErrNotStaged):
		r.State, r.Error = arion.ReplicaState_LOST, s.err.Error()
	case s.err != nil:
		r.State, r.Error, r.StuckIndex = arion.ReplicaState_FAILED, s.err.Error(), shard.StuckIndex(s.err)
	}
	s.restoring(r)
	return r
}

// acceptAssignmentsLocked takes the complete list of the node's assignments and marks all other
// slots as unwanted. Opening and closing are left to converge.
func (h *Host) acceptAssignmentsLocked(assignments []*arion.ReplicaAssignment) {
	for _, s := range h.slots {
		s.wanted = false
	}
	for _, a := range assignments {
		s := h.slots[refOf(a)]
		if s == nil {
			s = newSlot(a)
			h.slots[refOf(a)] = s
		}
		if s.replica == nil && !s.busy {
			s.assignment = a // one found on the disk knows only its names
		}
		s.orderLocked(a)
		if a.Outdated && !errors.Is(s.err, errOutdated) {
			s.err = errOutdated
			h.log.WithError(s.err).WithField("shard", s.id.String()).Error("replica stays closed")
		}
	}
}

// converge starts the work that brings each slot to what is wanted of it. A replica
// that is not wanted, and of which the catalog has not said that it may go, stays as
// it is.
func (h *Host) converge() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.expelled {
		h.expelLocked()
		return
	}
	if !h.synced {
		return // without a meta server's word nothing is opened or closed
	}
	now := time.Now()
	for _, s := range h.slots {
		if s.busy || now.Before(s.retryAt) {
			continue
		}
		if work := h.stepLocked(s); work != nil {
			h.startLocked(s, work)
		}
	}
}

// stepLocked is what has to be done with a slot next, or nil.
func (h *Host) stepLocked(s *slot) func(*slot) {
	switch open, failure := s.replica != nil, h.DiskFailure(s.assignment); {
	case failure != nil:
		if s.err = failure; open {
			return h.close
		}
	case !s.wanted && s.gone && (open || !h.neededLocked(s)):
		return h.discard
	case !s.wanted && s.removed && open:
		return h.retire
	case !s.wanted:
	case !open && !s.order.Outdated && !h.occupiedLocked(s) && !h.sourceMovesLocked(s):
		return h.open
	case open && s.order.Outdated:
		return h.close
	case open && s.replica.Failure() != nil:
		return h.giveUp
	}
	return nil
}

// occupiedLocked reports whether another replica of the same shard is open, opening or closing on
// this node.
func (h *Host) occupiedLocked(s *slot) bool {
	for _, o := range h.slots {
		if o != s && o.id == s.id && (o.replica != nil || o.busy) {
			return true
		}
	}
	return false
}

// task is the opening or closing of a slot.
type task struct {
	slot *slot
	work func(*slot)
}

// startLocked queues a task and adds a worker, which takes whichever is the most urgent
// when its turn comes.
func (h *Host) startLocked(s *slot, work func(*slot)) {
	s.busy = true
	h.tasks = append(h.tasks, task{s, work})
	h.wg.Go(func() {
		select {
		case h.openQueue <- struct{}{}:
		case <-h.ctx.Done():
			return
		}
		t := h.nextTask()
		t.work(t.slot)
		<-h.openQueue
		h.mu.Lock()
		t.slot.busy = false
		h.mu.Unlock()
	})
}

// nextTask prefers tables that clients wait for. Otherwise all nodes go in the same order:
// a replica is of no use until a majority of its group is open.
func (h *Host) nextTask() task {
	h.mu.Lock()
	defer h.mu.Unlock()
	rank := func(id shardID) int {
		if _, ok := slices.BinarySearch(h.demanded, id.table); ok {
			return 0
		}
		return 1
	}
	next := slices.MinFunc(h.tasks, func(x, y task) int {
		a, b := x.slot.id, y.slot.id
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.table, b.table), cmp.Compare(a.shard, b.shard))
	})
	h.tasks = slices.DeleteFunc(h.tasks, func(t task) bool { return t.slot == next.slot })
	return next
}

// openShard provides the replica's initial data, if it needs any, and opens it. A first opening that
// has to replay archived changes can take long, and goes through aside.
func (h *Host) openShard(s *slot) (p *shard.Shard, err error) {
	h.prepareSource(s.assignment)
	if err := h.ctx.Err(); err != nil {
		return nil, err // the source may not have applied its whole log; the next start goes on
	}
	if err := h.restore(s); err != nil {
		return nil, err
	}
	h.mu.Lock()
	a := *s.assignment
	a.SkipEntries = s.order.SkipEntries
	h.mu.Unlock()
	dir, replay := h.DirOf(&a), h.replay(s)
	if replay == nil || shard.HasData(dir) {
		err = h.WithHeadroom(&a, func() error { // opening a database writes files
			p, err = h.o.Open(&a, dir, replay, h.hooks(a.TableID))
			return err
		})
		return p, err
	}
	err = h.aside(s, func(context.Context) error {
		p, err = h.o.Open(&a, dir, replay, h.hooks(a.TableID))
		return err
	})
	return p, err
}

// open restores the replica from a backup if needed, opens it and adds it to the routes. An error
// is kept in s.err for the next report, and converge retries after reopenDelay. h.mu must not be
// held.
func (h *Host) open(s *slot) {
	var p *shard.Shard
	disk, err := h.Place(s.assignment)
	if err == nil {
		err = h.stillUnreadable(s)
	}
	if err == nil {
		p, err = h.openShard(s)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if s.err = err; err != nil {
		s.retryAt = time.Now().Add(reopenDelay)
		if h.ctx.Err() == nil {
			h.log.WithError(err).WithField("shard", s.id.String()).Error("cannot open replica")
		}
		return
	}
	p.NoteDamage(s.damage) // before the first report
	s.damage = nil
	s.replica = h.newReplicaLocked(s.id, p, h.DirOf(s.assignment))
	s.replica.disk, s.replica.logDisk = disk, h.o.Disk
	s.replica.recovered = s.assignment.FormedFrom != 0
	s.replica.upkeep = &upkeep.Replica{Shard: p, ID: compact.ID{Table: s.id.table, Shard: s.id.shard}, Dir: s.replica.dir, Disk: disk, Table: s.replica.Table}
	if t := h.tables[s.id.table]; t != nil {
		s.replica.use(t, h.ReleaseLevel())
	}
	h.publishLocked()
	h.Poke() // the meta leader waits for this report
}

// newReplicaLocked wraps an opened shard. It shares the sums of the table's other open replicas; the
// first one starts them from zero.
func (h *Host) newReplicaLocked(id shardID, p *shard.Shard, dir string) *Replica {
	sums := new(load.Table)
	for _, s := range h.slots {
		if s.id.table == id.table && s.replica != nil {
			sums = s.replica.TableLoad
		}
	}
	return &Replica{
		Shard: p, Load: sums.Open(), TableLoad: sums, Throttle: h.o.Throttles.Table(id.table), id: id, made: p.Made(), dir: dir,
		Reads: &read.Reader{Contexts: h.o.Scans.Shard(id.table)},
	}
}

// close stops a replica and keeps its data.
func (h *Host) close(s *slot) {
	if err := h.detach(s); err != nil {
		h.log.WithError(err).WithField("shard", s.id.String()).Warn("replica closed with an error")
	}
}

// detach removes the replica from the routes and then closes it, without holding h.mu: that may
// take an election. Open scans stay, for the new leader to continue. Requests that have
// already found the replica are answered or refused by the shard.
func (h *Host) detach(s *slot) error {
	h.mu.Lock()
	r := s.replica
	s.replica = nil
	h.publishLocked()
	h.mu.Unlock()
	if r == nil {
		return nil
	}
	defer r.TableLoad.Close(r.Load) // after the last answers
	return r.Close()
}

// closeAll closes every open replica, several at a time.
func (h *Host) closeAll() error {
	h.mu.Lock()
	var open []*slot
	for _, s := range h.slots {
		if s.replica != nil {
			open = append(open, s)
		}
	}
	h.mu.Unlock()
	errs := make([]error, len(open))
	var wg sync.WaitGroup
	limit := make(chan struct{}, maxClosing)
	for i, s := range open {
		wg.Go(func() {
			limit <- struct{}{}
			errs[i] = h.detach(s)
			<-limit
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
