package backups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/catalog"
)

// A table that can have transactions is backed up from a consistent cut: a set of checkpoints that are all
// taken while transaction commits are paused; see docs/design/0049-transactions-on-records.md. A checkpoint
// of the same cut cannot be taken later, so if one shard fails, the backup of the table starts again. Files
// that were already uploaded are not sent again.

// A cut is one attempt to back up a table from a consistent set of checkpoints.
type cut struct {
	k     *Scheduler
	p     plan.Plan
	t     *backup.Table
	id    int64
	parts []cutPart // indexed by shard
}

// cutPart is the state of one shard in a cut.
type cutPart struct {
	node, leader   string // the node to copy from, and the leader that pauses commits
	index          int64  // log index that the checkpoint must include
	held, released backup.Held
	saved          *backup.Shard
	failures       map[string]int // failures per node, over all attempts
}

// wholeTable backs up a table that needs a consistent cut across its shards. Scheduler.table backs up all other
// tables.
func (k *Scheduler) wholeTable(ctx context.Context, p plan.Plan, r *run, t *backup.Table, homes map[home]string) (err error) {
	c := &cut{k: k, p: p, t: t}
	for range maxTries {
		now := k.o.Group.State().Table(t.ID)
		if now == nil || now.Status != catalog.StatusAvailable {
			return errDropped
		}
		for len(c.parts) < len(now.Shards) {
			c.parts = append(c.parts, cutPart{failures: map[string]int{}})
		}
		c.id, t.Partitions = catalog.DrawNumber(), now.PartitionCount
		k.countAnew(r, len(c.parts))
		if err = c.attempt(ctx, r, homes); err == nil || errors.Is(err, errDropped) {
			return err
		}
		k.note(r, func(p *plan.Progress) { p.Trouble = fmt.Sprintf("%s: %v", t.Name, err) })
		if wait.Sleep(ctx, tryPause); ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return err
}

func (c *cut) attempt(ctx context.Context, r *run, homes map[home]string) error {
	err := c.each(ctx, func(ctx context.Context, number int32, part *cutPart) error {
		before := homes[home{c.t.Number, number}]
		if err := c.prepare(ctx, number, part, before); err != nil {
			return err
		}
		if before != "" && part.node != before {
			c.k.note(r, func(p *plan.Progress) { p.Moved++ })
		}
		return nil
	})
	if err == nil {
		err = c.pin(ctx)
	}
	if err == nil {
		err = c.each(ctx, func(ctx context.Context, number int32, part *cutPart) (err error) {
			if part.saved, err = c.k.copied(ctx, r, part.node, c.request(number, "")); err == nil {
				c.k.note(r, func(p *plan.Progress) { p.Finished++ })
			}
			return part.failed(ctx, err)
		})
	}
	if err != nil {
		return err
	}
	return c.assemble()
}

// prepare chooses the replica from which to copy a shard and makes it flush, so that the checkpoint has
// little to write while commits are paused.
func (c *cut) prepare(ctx context.Context, number int32, part *cutPart, before string) (err error) {
	if part.node, part.index, err = c.k.choose(ctx, c.t.ID, number, before, part.failures); err != nil {
		return err
	}
	if _, err := c.k.ask(ctx, part.node, c.request(number, backup.StepFlush)); err != nil {
		return part.failed(ctx, err)
	}
	state := c.k.o.Group.State()
	t := state.Table(c.t.ID)
	if t == nil || int(number) >= len(t.Shards) {
		return errDropped
	}
	if _, part.leader = c.k.serving(state, t, number); part.leader == "" {
		return errors.New("it has no leader")
	}
	return nil
}

// pin takes the checkpoints of all shards while all shard leaders pause transaction commits. Every leader is
// asked to resume commits afterwards, even after an error.
//
// A shard serves one cut at a time. Two plans that begin together could make each other fail at every attempt, so
// they take turns.
func (c *cut) pin(ctx context.Context) error {
	unlock, err := c.k.pauses.lockNames(ctx, []string{fmt.Sprint(c.t.ID)}, exclusive)
	if err != nil {
		return err
	}
	defer unlock()
	err = c.each(ctx, func(ctx context.Context, number int32, part *cutPart) error {
		return c.askLeader(ctx, number, backup.StepHold, &part.held)
	})
	if err == nil {
		err = c.each(ctx, func(ctx context.Context, number int32, part *cutPart) error {
			// A transaction's monitor may have been closed just before its shard listed the committed transactions,
			// but after another shard had paused. The checkpoint must include the roll of that transaction, so the
			// index is requested only now that all shards have paused.
			resp, err := c.k.ask(ctx, part.leader, &arion.BackupRequest{TableID: c.t.ID, Shard: number})
			if err != nil {
				return fmt.Errorf("leader %s: %w", part.leader, err)
			}
			part.index = resp.Index
			_, err = c.k.ask(ctx, part.node, c.request(number, backup.StepPin))
			return part.failed(ctx, err)
		})
	}
	released := c.each(ctx, func(ctx context.Context, number int32, part *cutPart) error {
		return c.askLeader(context.WithoutCancel(ctx), number, backup.StepRelease, &part.released)
	})
	if err != nil {
		return err
	}
	return released
}

// assemble records the copied shards and their transaction state in the table's manifest entry.
func (c *cut) assemble() error {
	c.t.Shards, c.t.Cut = nil, &backup.Cut{Locks: map[uint64][][]byte{}}
	for i, part := range c.parts {
		if part.held.Slots != part.released.Slots || part.held.Slots != part.saved.Slots {
			return fmt.Errorf("shard %d was split during the backup", i) // commits were not paused on the new shard
		}
		c.t.Shards = append(c.t.Shards, *part.saved)
		c.t.Cut.Committed = append(c.t.Cut.Committed, part.held.Committed...)
		for id, keys := range part.released.Locks {
			c.t.Cut.Locks[id] = append(c.t.Cut.Locks[id], keys...)
		}
	}
	slices.Sort(c.t.Cut.Committed)
	return covered(c.t)
}

func (c *cut) request(number int32, step string) *arion.BackupRequest {
	return &arion.BackupRequest{URL: c.p.To, Backup: c.p.Run, TableID: c.t.ID, Shard: number, Index: c.parts[number].index, Step: &step, Cut: &c.id}
}

func (c *cut) askLeader(ctx context.Context, number int32, step string, answer *backup.Held) error {
	leader := c.parts[number].leader
	resp, err := c.k.ask(ctx, leader, c.request(number, step))
	if err != nil {
		return fmt.Errorf("leader %s: %w", leader, err)
	}
	*answer = backup.Held{}
	return json.Unmarshal(resp.Manifest, answer)
}

// failed records a failure of the node from which the shard is being copied, and returns err with the node's
// address added. The failure is not counted against the node if ctx is already done. If err is nil, failed
// returns nil.
func (p *cutPart) failed(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() == nil {
		p.failures[p.node]++
	}
	return fmt.Errorf("on %s: %w", p.node, err)
}

// each runs step for all shards in parallel. The first error cancels the other steps, and is returned once
// all of them have finished.
func (c *cut) each(ctx context.Context, step func(context.Context, int32, *cutPart) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var work sync.WaitGroup
	for i := range c.parts {
		work.Go(func() {
			defer panics.Contain("backup", func() { cancel(panics.ErrInternal) })
			if err := step(ctx, int32(i), &c.parts[i]); err != nil {
				cancel(fmt.Errorf("shard %d: %w", i, err))
			}
		})
	}
	work.Wait()
	return context.Cause(ctx)
}
