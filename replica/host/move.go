package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/shard"
)

// One goroutine moves replicas between the disks of the node, one at a time: those that an operator
// has asked for, those on removed disks, and others to even out the free space. A move
//  1. copies the replica's table files into moving/ on the new disk, while the replica serves;
//  2. closes the replica and copies the rest;
//  3. records the new copy as a leftover, and renames it into shards/;
//  4. records the new disk, with the old copy as the leftover, which is then deleted.
//
// At each moment the layout names one complete copy, and any other one is deleted after a crash.

const (
	movingDir = "moving"
	// moveInterval is how often the disks are compared, and the pause after a move that failed.
	moveInterval = 10 * time.Second
	// unevenShare is the difference between the free shares of two disks at which replicas move.
	unevenShare = 0.2
	// claimPatience is how long a move waits for a replica that is opening or being split.
	claimPatience = time.Minute
)

// ErrNoReplica means that the node has no replica of a shard.
var ErrNoReplica = errors.New("the node has no replica of shard")

// Move has the node's replica of a shard moved to a disk, and reports whether it is there. It may be
// called again to follow the move, and then returns the error of one that has failed. If from is not
// empty, the replica must be on that disk.
func (h *Host) Move(table, index int32, from, to string) (arrived bool, _ error) {
	target, err := h.diskByTag(to)
	if err != nil {
		return false, err
	}
	id := shardID{table, index}
	found := h.movable(func(s *slot) bool { return s.id == id })
	if len(found) == 0 {
		return false, fmt.Errorf("%w %v", ErrNoReplica, id)
	}
	m := found[0]
	switch err := cmp.Or(takeError(&m.slot.moveErr), target.Failure(), m.from.Failure()); {
	case err != nil:
		return false, err
	case from != "" && from != m.from.tag:
		return false, fmt.Errorf("the replica of %v is on disk %s, not on %s", id, m.from.tag, from)
	case m.from == target:
		return true, nil
	case m.slot.moveTo.Load() == target:
		return false, nil
	case target.removed.Load():
		return false, fmt.Errorf("disk %s is being removed", to)
	}
	if bytes := DirBytes(m.dir()); !target.fits(bytes) {
		return false, fmt.Errorf("disk %s has no room for %d MB: a move leaves twice replica.disk_low_water free", to, bytes>>20)
	}
	if !m.slot.moveTo.CompareAndSwap(nil, target) {
		return false, fmt.Errorf("the replica of %v is being moved to another disk", id)
	}
	h.pokeMover()
	return false, nil
}

// takeError returns an error that was kept for whoever asks next, and forgets it.
func takeError(kept *atomic.Pointer[error]) error {
	if err := kept.Swap(nil); err != nil {
		return *err
	}
	return nil
}

// move is a replica, and the disks that it may move between.
type move struct {
	slot     *slot
	replica  *arion.ReplicaAssignment
	from, to *Disk
}

func (m move) dir() string { return filepath.Join(m.from.dir, shardsDir, nameOf(m.replica)) }

// movable returns the chosen ones of the replicas that are assigned to the node and have a disk.
func (h *Host) movable(chosen func(*slot) bool) (all []move) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.slots {
		if s.wanted && !h.expelled && chosen(s) {
			if d := h.diskOf(s.assignment); d != nil {
				all = append(all, move{slot: s, replica: s.assignment, from: d})
			}
		}
	}
	return all
}

func (h *Host) pokeMover() {
	select {
	case h.moves <- struct{}{}:
	default:
	}
}

func (h *Host) runMoves() {
	for h.ctx.Err() == nil {
		if len(h.Disks()) > 1 && h.moveNext() {
			continue
		}
		select {
		case <-h.ctx.Done():
		case <-h.moves:
		case <-time.After(moveInterval):
		}
	}
}

// moveNext reports whether it has moved a replica.
func (h *Host) moveNext() bool {
	h.tidyDisks()
	m, found := h.nextMove()
	if !found {
		return false
	}
	log := h.log.WithField("shard", m.slot.id.String()).WithField("from", m.from.tag).WithField("to", m.to.tag)
	began := time.Now()
	err := h.move(m)
	if err != nil {
		err = fmt.Errorf("move %v from disk %s to %s: %w", m.slot.id, m.from.tag, m.to.tag, err)
		if m.slot.moveTo.Load() == m.to {
			m.slot.moveErr.Store(&err)
		} else if m.from.removed.Load() {
			m.from.stuck.Store(&err)
		}
	}
	m.slot.moveTo.CompareAndSwap(m.to, nil)
	if h.ctx.Err() != nil {
		return false
	}
	h.tidyDisks()
	if err != nil {
		log.WithError(err).Error("replica stays on its disk")
	} else {
		log.WithField("duration", time.Since(began).String()).Info("replica moved to another disk")
	}
	return err == nil
}

// tidyDisks deletes what moves have left, and the trash of removed disks, whose raft logs would
// otherwise stay for ever.
func (h *Host) tidyDisks() {
	for _, d := range h.workingDisks() {
		if h.o.Layout.Present(d.recorded()) != nil {
			continue
		}
		err := h.dropLeftovers(d)
		if err == nil && d.removed.Load() && d.tag != disks.HomeTag {
			_, err = h.emptyTrashOf(d.dir, func() bool { return true })
		}
		if err != nil {
			d.log.WithError(err).Warn("obsolete copies of replicas are not deleted")
		}
		d.Measure()
	}
}

// nextMove chooses the most urgent move. Among equals the order is random, so that one that keeps
// failing does not block the others.
func (h *Host) nextMove() (_ move, found bool) {
	all := slices.DeleteFunc(h.movable(func(*slot) bool { return true }), func(m move) bool { return m.from.Failure() != nil })
	for _, m := range all {
		if m.to = m.slot.moveTo.Load(); m.to != nil {
			return m, true
		}
	}
	for _, m := range all {
		if !m.from.removed.Load() || !shard.HasData(m.dir()) {
			continue
		}
		bytes := DirBytes(m.dir())
		if m.to = h.emptiest(h.o.Layout.Places(), max(bytes, 1)); m.to != nil {
			return m, true
		}
		m.from.stuck.Store(new(fmt.Errorf("no other disk has room for the %d MB of shard %v", bytes>>20, m.slot.id)))
	}
	h.noteKept()
	return h.evenOut(all)
}

// noteKept tells whoever removes a disk of the replicas on it that will neither move nor be discarded.
func (h *Host) noteKept() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.slots {
		if s.wanted || s.gone || !h.synced {
			continue
		}
		if d := h.diskOf(s.assignment); d != nil && d.removed.Load() {
			d.stuck.Store(new(fmt.Errorf("replica %d of %v stays: %w", s.assignment.ReplicaID, s.id, errKept)))
		}
	}
}

// evenOut chooses the largest replica whose move helps a disk. The children of a split stay on the
// disk of their parent, so without this a growing table would fill one disk only.
func (h *Host) evenOut(all []move) (best move, found bool) {
	most := int64(0)
	for _, m := range all {
		targets := slices.DeleteFunc(slices.Clone(h.Disks()), func(to *Disk) bool { return !helps(m.from, to, 0) })
		if len(targets) == 0 || !shard.HasData(m.dir()) {
			continue
		}
		m.to = slices.MaxFunc(targets, func(a, b *Disk) int { return cmp.Compare(a.freeShare(0), b.freeShare(0)) })
		// Moving what frees next to nothing only disturbs its clients, unless their writes are refused.
		capacity, _ := m.from.Space()
		if bytes := DirBytes(m.dir()); bytes > most && (bytes > capacity/1000 || m.from.Full()) && helps(m.from, m.to, bytes) {
			best, most, found = m, bytes, true
		}
	}
	return best, found
}

// helps reports whether so many bytes should move from one disk to another. They must not be wanted
// back afterwards.
func helps(from, to *Disk, bytes int64) bool {
	switch {
	case !to.takesReplicas() || to.sharesSpace(from) || !to.fits(bytes):
		return false
	case !from.fits(0):
		return true
	}
	return to.freeShare(0)-from.freeShare(0) > unevenShare && to.freeShare(-bytes) >= from.freeShare(bytes)
}

func (h *Host) move(m move) error {
	name := nameOf(m.replica)
	target := filepath.Join(m.to.dir, shardsDir, name)
	if err := errors.Join(h.check(m.from), h.check(m.to)); err != nil {
		return err
	}
	if exists(target) {
		return fmt.Errorf("%s is in the way", target)
	}
	c := newCopier(h.ctx, m.dir(), filepath.Join(m.to.dir, movingDir, name), m.to)
	if err := c.copyTables(h.o.MoveRate); err != nil {
		return err
	}
	if err := h.claim(m.slot); err != nil {
		return err
	}
	defer h.release(m.slot)
	if !shard.HasData(m.dir()) {
		return errors.New("the replica has no data yet")
	}
	for _, step := range []func() error{
		func() error { return h.detach(m.slot) },
		c.finish,
		func() error { return errors.Join(h.check(m.from), h.check(m.to)) }, // all was read from one disk, and written to the other
		func() error { return h.editPlace(name, func(p *disks.Place) { p.Leftover = m.to.tag }) },
		func() error { return durable.MkdirAll(filepath.Dir(target), 0o755) },
		func() error { return fsys.Rename(c.to, target) },
		func() error { return errors.Join(durable.SyncDir(filepath.Dir(target)), durable.SyncDir(m.to.dir)) },
		func() error {
			return h.editPlace(name, func(p *disks.Place) { p.Disk, p.Leftover = m.to.tag, m.from.tag })
		},
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// claim makes a slot busy with a move, once nothing else works on it or needs its files.
func (h *Host) claim(s *slot) error {
	ctx, cancel := context.WithTimeout(h.ctx, claimPatience)
	defer cancel()
	for ; ctx.Err() == nil; wait.Sleep(ctx, 100*time.Millisecond) {
		h.mu.Lock()
		wanted := s.wanted && !h.expelled
		free := wanted && !s.busy && !s.splitting && !h.neededLocked(s)
		if free {
			s.busy, s.moving = true, true
		}
		h.mu.Unlock()
		if free {
			return nil
		}
		if !wanted {
			return errors.New("the replica is no longer assigned to this node")
		}
	}
	return fmt.Errorf("the replica is still being opened or split: %w", ctx.Err())
}

func (h *Host) release(s *slot) {
	h.mu.Lock()
	s.busy, s.moving, s.retryAt = false, false, time.Time{}
	h.mu.Unlock()
	h.Poke()
}

// sourceMovesLocked reports whether the replica from which s takes its first data is changing disks.
func (h *Host) sourceMovesLocked(s *slot) bool {
	source := sourceOfData(s.assignment)
	return source != nil && h.slots[refOf(source)] != nil && h.slots[refOf(source)].moving
}
