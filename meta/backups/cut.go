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
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/catalog"
)

// A table that can have transactions is copied from checkpoints that are all taken while none
// commits; see docs/design/0049-transactions-on-records.md. A checkpoint cannot be taken again later, so
// when one shard fails, the table begins anew. The files that were uploaded are not sent again.

// needsCut reports whether a table can have transactions, and all servers know how to keep them whole.
func needsCut(state *catalog.State, t *backup.Table) bool {
	return release.WholeRestores.In(state.Settings.ReleaseLevel) && t.HasTransactions()
}

// cut is one attempt at copying a table.
type cut struct {
	k     *Scheduler
	p     plan.Plan
	t     *backup.Table
	id    int64
	parts []cutPart // by shard
}

// cutPart is a shard's part in a cut.
type cutPart struct {
	node, leader   string // the one that is copied, and the one that holds the commits
	index          int64  // that the checkpoint must include
	held, released backup.Held
	saved          *backup.Shard
	failures       map[string]int // by node, in all attempts
}

// wholeTable is table for one that needs a cut.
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

// prepare chooses the replica of a shard and has it flush, so that the checkpoint during the hold
// has little to write.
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

// pin has all checkpoints taken while all leaders hold their commits. Whatever fails, every leader
// is asked to release them.
func (c *cut) pin(ctx context.Context) error {
	err := c.each(ctx, func(ctx context.Context, number int32, part *cutPart) error {
		return c.askLeader(ctx, number, backup.StepHold, &part.held)
	})
	if err == nil {
		err = c.each(ctx, func(ctx context.Context, number int32, part *cutPart) error {
			// A monitor may have been closed just before its shard listed the committed ones, and after another
			// shard was held. The checkpoint must have that transaction's roll, so the index is asked for only now.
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

// assemble puts the copies and the transactions of all shards into the table.
func (c *cut) assemble() error {
	c.t.Shards, c.t.Cut = nil, &backup.Cut{Locks: map[uint64][][]byte{}}
	for i, part := range c.parts {
		if part.held.Slots != part.released.Slots || part.held.Slots != part.saved.Slots {
			return fmt.Errorf("shard %d was split during the backup", i) // nobody has held the commits of the new one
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

// failed counts an error against the copied node, unless the attempt had ended already.
func (p *cutPart) failed(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() == nil {
		p.failures[p.node]++
	}
	return fmt.Errorf("on %s: %w", p.node, err)
}

// each runs a step for all shards at once. The first error cancels the others, and is returned when
// all have ended.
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
