package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
)

// A worker runs in shifts. It claims its share while it handles nothing, and then follows those slots on one goroutine
// while another commits. A shift ends when the share is to change, or the lease is lost.

// ConsumeOptions describe a worker of a consumer group.
type ConsumeOptions struct {
	// Group names the group: up to 100 letters, digits and the signs _ . : -
	Group string
	// Start is where the group begins if it does not exist yet. The default is StartNow.
	Start GroupStart
	// Worker is what operators see of this worker, such as the name of its host. A random suffix makes it unique.
	Worker string
	// Filter, Args and Departures are as in ChangesOptions. The group passes over what a worker leaves out, so
	// give all the same filter.
	Filter     string
	Args       []any
	Departures bool
	// OnError, if set, is told each time the function fails, with the number of the attempt from 1 on. If it returns
	// an error, Consume ends with that, and the change goes to another worker.
	OnError func(c Change, attempt int, err error) error
}

const (
	// maxHandlerPause is the longest pause between two attempts at a change.
	maxHandlerPause = 5 * time.Second
	// groupPatience bounds one request of a worker, so that it can make several within a lease.
	groupPatience = group.Lease / 3
)

// Consume runs one worker of a consumer group, until ctx ends or the feed fails for good, as with ErrChangesLost. It
// returns why. The workers of a group share the table's slots, and the cluster keeps their places. They need only the
// right to read the table, and outlast any outage.
//
// handle gets one change at a time, those of a hash key in their order, with the details that the table keeps. A change
// for which it fails is retried without limit, holds up the worker's share, and is shown to operators. After a crash, the
// changes of about the last second come again; Change.ID tells them. The context of handle ends when the worker
// loses its share.
func (t *Table) Consume(ctx context.Context, o ConsumeOptions, handle func(context.Context, Change) error) error {
	defer t.c.work.begin().end()
	o.Start = cmp.Or(o.Start, StartNow)
	if err := o.Start.Check(); err != nil {
		return invalid(opGroup.name, t.name, "%w", err)
	}
	if handle == nil {
		return invalid(opGroup.name, t.name, "the handler function is nil")
	}
	filter, err := feedFilter(o.Filter, o.Args, o.Departures)
	if err != nil {
		return invalid(opGroup.name, t.name, "filter: %w", err)
	}
	w := &worker{t: t, o: o, filter: filter, handle: handle, name: cmp.Or(o.Worker, "worker") + "-" + rand.Text()[:10]}
	defer w.leave(ctx)
	for t.endOfFeed(ctx) == nil {
		err := w.claim(ctx)
		if transient(err) {
			wait.Sleep(ctx, changesRetry)
			continue
		}
		if err == nil {
			err = w.shift(ctx)
		}
		if err != nil && ctx.Err() == nil {
			w.lost = errors.Is(err, ErrChangesLost)
			return err
		}
	}
	return cmp.Or(ctx.Err(), t.endOfFeed(ctx))
}

type worker struct {
	t      *Table
	o      ConsumeOptions
	filter *expr.Filter
	handle func(context.Context, Change) error
	name   string
	epoch  uint64 // 0 before the first claim
	lost   bool   // it ends with ErrChangesLost

	mu       sync.Mutex
	share    group.Ranges // as handled, up to the page at hand
	inPage   group.Range  // the progress within that page
	failure  string
	leaseEnd time.Time
}

// report sends the worker's progress. Its lease counts from before the request, and so ends here first.
func (w *worker) report(ctx context.Context, do group.Action) (group.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, groupPatience)
	defer cancel()
	w.mu.Lock()
	q := group.Request{Do: do, Group: w.o.Group, Worker: w.name, Epoch: w.epoch, Ranges: w.share.Advance(w.inPage), Failure: w.failure}
	w.mu.Unlock()
	q.Lost = w.lost
	sent := time.Now()
	r, err := w.t.askGroup(ctx, q)
	if err == nil && (do == group.Claim || !r.Fenced) {
		w.mu.Lock()
		w.leaseEnd = sent.Add(group.Lease)
		w.mu.Unlock()
	}
	return r, err
}

func (w *worker) leaseLeft() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Until(w.leaseEnd)
}

// claim gets the share of the next shift. Only a new worker creates the group, or a deleted one would begin anew unnoticed.
func (w *worker) claim(ctx context.Context) error {
	r, err := w.report(ctx, group.Claim)
	if errors.Is(err, ErrGroupNotFound) && w.epoch == 0 {
		if err = w.t.CreateGroup(ctx, w.o.Group, w.o.Start); err == nil {
			r, err = w.report(ctx, group.Claim)
		}
	}
	if err == nil {
		w.epoch, w.share = r.Epoch, r.Share
		w.inPage, w.failure = group.Range{}, ""
	}
	return err
}

func (w *worker) leave(ctx context.Context) {
	if w.epoch != 0 {
		_, _ = w.report(context.WithoutCancel(ctx), group.Leave) // or else its lease ends
	}
}

// shift follows the share. It returns nil when the worker is to claim again, and never while handle runs.
func (w *worker) shift(ctx context.Context) error {
	owning, lose := context.WithCancel(ctx)
	defer lose()
	reading, finish := w.t.c.untilDrain(owning)
	defer finish()
	beating, stop := context.WithCancel(context.WithoutCancel(ctx)) // the share stays here for as long as handle runs
	defer stop()
	ended := make(chan error, 1)
	go func() {
		defer lose()
		ended <- w.heartbeat(beating, finish, lose)
	}()
	err := w.follow(reading, owning)
	stop()
	return cmp.Or(<-ended, err)
}

// heartbeat commits until ctx ends or the share is lost. It calls finish if the share is to change, and lose when the
// lease has run out.
func (w *worker) heartbeat(ctx context.Context, finish, lose func()) error {
	lease := time.AfterFunc(w.leaseLeft(), lose)
	defer lease.Stop()
	for wait.Sleep(ctx, group.Heartbeat) {
		switch r, err := w.report(context.WithoutCancel(ctx), group.Commit); { // it must not overtake the next claim
		case transient(err):
		case err != nil || r.Fenced:
			return err
		case r.Rebalance:
			finish()
		}
		lease.Reset(w.leaseLeft())
	}
	return nil
}

// follow hands over the changes of the share until reading ends. owning is the context of the function.
func (w *worker) follow(reading, owning context.Context) error {
	claimed := w.share
	o := ChangesOptions{Details: true, Departures: w.o.Departures}
	changes := &Changes{t: w.t, o: o, filter: w.filter, at: w.reads(reading)}
	changes.run(reading, true)
	defer func() { _ = changes.Close() }() // it cannot fail
	var parts []key.Slots
	for {
		c, err := changes.Next()
		if reading.Err() != nil {
			return nil //nolint:nilerr // the shift is over
		}
		if err != nil {
			return err
		}
		if c.Kind != 0 {
			parts = claimed.Pending(parts[:0], c.concerns(), c.Version, c.Place)
			for _, part := range parts {
				c.confine(part)
				if done, err := w.deliver(reading, owning, &c); !done {
					return err
				}
			}
		}
		w.advance(changes.last.asRange(), &c)
		if c.Slots.Valid() && !w.commitWipe(reading) {
			return nil // the next claim commits it
		}
	}
}

// commitWipe reports whether a wipe or a drop has been committed, so that later changes may be handled. Until then it
// can come again in other parts, under other ids, and would undo changes that the function skips as handled.
func (w *worker) commitWipe(ctx context.Context) bool {
	r, err := w.report(context.WithoutCancel(ctx), group.Commit) // it must not overtake the next claim
	return err == nil && !r.Fenced
}

// reads returns where to follow the share. It does not wait long for a shard, which would hold up the others.
func (w *worker) reads(ctx context.Context) []followed {
	ctx, cancel := context.WithTimeout(ctx, group.Heartbeat)
	defer cancel()
	return followedOf(w.share.Reads(func(slot uint32) (group.Range, error) { return w.t.shardAt(ctx, slot, false) }))
}

// advance notes the position behind a change that is handled, or behind the end of a page.
func (w *worker) advance(to group.Range, c *Change) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.Kind == 0 {
		w.share = w.share.Advance(to)
	} else if c.Place > 0 {
		to.UntilMS = uint64(c.Stamp.UnixMilli())
	}
	w.inPage, w.failure = to, ""
}

// deliver calls the function until it succeeds, or the shift ends. It looks at the lease itself, since a process that
// was paused may get here before any timer fires.
func (w *worker) deliver(reading, owning context.Context, c *Change) (done bool, _ error) {
	backoff := retry.Backoff{Min: changesRetry, Max: maxHandlerPause}
	for attempt := 1; w.leaseLeft() > 0; attempt++ {
		err := w.handle(owning, *c)
		if err == nil || owning.Err() != nil {
			return err == nil, nil //nolint:nilerr // the next owner of the slots repeats the change
		}
		w.mu.Lock()
		w.failure = fmt.Sprintf("attempt %d at the %s of %.60q : %.60q (%s) has failed: %.250v", attempt, c.Kind, c.HashKey, c.SortKey, c.ID(), err)
		w.mu.Unlock()
		if w.o.OnError != nil {
			if err := w.o.OnError(*c, attempt, err); err != nil {
				return false, err
			}
		}
		if !backoff.Wait(reading) {
			break
		}
	}
	return false, nil
}
