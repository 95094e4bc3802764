package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
)

// A single goroutine moves replicas between the node's disks, one at a time. It performs moves requested by
// an operator, moves off removed disks, and moves that balance the free space.

const (
	// moveInterval is the interval between checks for disk imbalance, and the delay after a failed move.
	moveInterval = 10 * time.Second
	// claimTimeout is how long a move waits for a replica that is being opened or split.
	claimTimeout = time.Minute
)

// ErrNoReplica means that the node has no replica of a shard.
var ErrNoReplica = errors.New("the node has no replica of shard")

// Move starts moving the node's replica of a shard to another disk, and reports whether the replica is already
// on that disk. Call Move again to poll for progress; if the move has failed, that call returns the error. The
// last two arguments are the tags of the source and destination disks. The source tag is optional, but must
// match the replica's current disk if it is given.
func (h *Host) Move(table, index int32, from, to string) (arrived bool, _ error) {
	return h.startMove(table, index, from, to, false)
}

// CheckMove returns what Move would, but does not start the move, and does not report an earlier failure.
func (h *Host) CheckMove(table, index int32, from, to string) (arrived bool, _ error) {
	return h.startMove(table, index, from, to, true)
}

func (h *Host) startMove(table, index int32, from, to string, dryRun bool) (arrived bool, _ error) {
	target, err := h.DiskByTag(to)
	if err != nil {
		return false, err
	}
	id := shardID{table, index}
	found := h.movable(func(s *slot) bool { return s.id == id })
	if len(found) == 0 {
		return false, fmt.Errorf("%w %v", ErrNoReplica, id)
	}
	m := found[0]
	var earlier error
	if !dryRun {
		earlier = storage.TakeError(&m.slot.moveErr)
	}
	switch err := cmp.Or(earlier, target.Failure(), m.from.Failure()); {
	case err != nil:
		return false, err
	case from != "" && from != m.from.Tag():
		return false, fmt.Errorf("the replica of %v is on disk %s, not on %s", id, m.from.Tag(), from)
	case m.from == target:
		return true, nil
	case m.slot.moveTo.Load() == target:
		return false, nil
	case target.Removed():
		return false, fmt.Errorf("disk %s is being removed", to)
	}
	if bytes := storage.DirBytes(m.dir()); !target.Fits(bytes) {
		return false,
			fmt.Errorf("disk %s has no room for %d MB: a move must leave free space of at least 2 x replica.disk_low_water", to, bytes>>20)
	}
	if dryRun && m.slot.moveTo.Load() == nil {
		return false, nil
	}
	if dryRun || !m.slot.moveTo.CompareAndSwap(nil, target) {
		return false, fmt.Errorf("the replica of %v is being moved to another disk", id)
	}
	h.pokeMover()
	return false, nil
}

// move describes a possible move of a replica from one disk to another.
type move struct {
	slot     *slot
	replica  *arion.ReplicaAssignment
	from, to *storage.Disk
}

func (m move) dir() string { return m.from.DirOf(m.replica) }

// movable returns the replicas that are assigned to the node, have a disk, and satisfy the given predicate.
func (h *Host) movable(chosen func(*slot) bool) (all []move) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.slots {
		if s.wanted && !h.expelled && chosen(s) {
			if d := h.DiskOf(s.assignment); d != nil {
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

// moveNext performs the most urgent move, and reports whether a replica was moved.
func (h *Host) moveNext() bool {
	h.TidyDisks()
	m, found := h.nextMove()
	if !found {
		return false
	}
	log := h.log.WithField("shard", m.slot.id.String()).WithField("from", m.from.Tag()).WithField("to", m.to.Tag())
	began := time.Now()
	err := h.o.Jobs.Run(h.ctx, jobs.Move, m.slot.id.String()+" to disk "+m.to.Tag(), func(ctx context.Context) error { return h.move(ctx, m) })
	if err != nil {
		err = fmt.Errorf("move %v from disk %s to %s: %w", m.slot.id, m.from.Tag(), m.to.Tag(), err)
		if m.slot.moveTo.Load() == m.to {
			m.slot.moveErr.Store(&err)
		} else if m.from.Removed() {
			m.from.SetStuck(err)
		}
	}
	m.slot.moveTo.CompareAndSwap(m.to, nil)
	if h.ctx.Err() != nil {
		return false
	}
	h.TidyDisks()
	if err != nil {
		log.WithError(err).Error("cannot move replica; it stays on its current disk")
	} else {
		log.WithField("duration", time.Since(began).String()).Info("replica moved to another disk")
	}
	return err == nil
}

// nextMove chooses the most urgent move. Ties are broken randomly, so that a move that keeps failing does not
// block the others.
func (h *Host) nextMove() (_ move, found bool) {
	all := slices.DeleteFunc(h.movable(func(*slot) bool { return true }), func(m move) bool { return m.from.Failure() != nil })
	for _, m := range all {
		if m.to = m.slot.moveTo.Load(); m.to != nil {
			return m, true
		}
	}
	for _, m := range all {
		if !m.from.Removed() || !shard.HasData(m.dir()) {
			continue
		}
		bytes := storage.DirBytes(m.dir())
		if m.to = h.Emptiest(h.Layout.Places(), max(bytes, 1)); m.to != nil {
			return m, true
		}
		m.from.SetStuck(fmt.Errorf("no other disk has room for the %d MB of shard %v", bytes>>20, m.slot.id))
	}
	h.noteKept()
	return h.evenOut(all)
}

// noteKept checks the disks that an operator is removing. If such a disk contains a replica that will be neither
// moved nor discarded, the method records an error for the disk. The error shows the operator why the removal
// does not finish.
func (h *Host) noteKept() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.slots {
		if s.wanted || s.gone || s.removed || !h.synced {
			continue
		}
		if d := h.DiskOf(s.assignment); d != nil && d.Removed() {
			d.SetStuck(fmt.Errorf("replica %d of %v cannot be moved: %w", s.assignment.ReplicaID, s.id, errKept))
		}
	}
}

// evenOut chooses the largest replica whose move would improve the balance between disks. The children of a
// split stay on their parent's disk, so without this a growing table would fill only one disk.
func (h *Host) evenOut(all []move) (best move, found bool) {
	var bytes, most int64
	for _, m := range all {
		if m.to, bytes = h.EvenOut(m.from, m.dir()); bytes > most {
			best, most, found = m, bytes, true
		}
	}
	return best, found
}

func (h *Host) move(ctx context.Context, m move) error {
	release := func() {}
	defer func() { release() }()
	return h.MoveReplica(ctx, m.replica, m.from, m.to, h.o.Jobs.Pacer(jobs.Move), func() error {
		if err := h.claim(m.slot); err != nil {
			return err
		}
		release = func() { h.release(m.slot) }
		if !shard.HasData(m.dir()) {
			return errors.New("the replica has no data yet")
		}
		return h.detachForMove(m.slot)
	})
}

// detachForMove closes the replica in s, which the caller must have reserved with Host.claim. If the replica has
// a corruption error, the error is kept, because the corrupt data moves with the files. A read error is
// discarded, because it is a fault of the old disk.
func (h *Host) detachForMove(s *slot) error {
	h.mu.Lock()
	r := s.replica
	h.mu.Unlock()
	err := h.detach(s)
	if r != nil && errors.Is(r.Damage(), engine.ErrCorruption) {
		h.mu.Lock()
		s.damage = r.Damage()
		h.mu.Unlock()
	}
	return err
}

// claim reserves s so that its replica can be moved. It first waits until no other operation is using the
// replica or needs the replica's files.
func (h *Host) claim(s *slot) error {
	ctx, cancel := context.WithTimeout(h.ctx, claimTimeout)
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

// sourceMovesLocked reports whether the replica that provides the initial data of s is being moved to another
// disk.
func (h *Host) sourceMovesLocked(s *slot) bool {
	source := storage.SourceOfData(s.assignment)
	return source != nil && h.slots[refOf(source)] != nil && h.slots[refOf(source)].moving
}
