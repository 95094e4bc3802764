package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
)

// A worker alternates between claiming and consuming. It claims its share of the slots while no change is
// being handled. It then starts a shift, in which one goroutine reads and handles the changes of those slots
// while another commits the progress. A shift ends when the group needs rebalancing or the lease is lost.

// ConsumeOptions configure a worker of a consumer group.
type ConsumeOptions struct {
	// Group is the name of the group. It consists of up to 100 letters, digits and the characters _ . : -
	Group string
	// Start is the group's starting position if the group does not exist yet. The default is StartNow.
	Start GroupStart
	// Worker is the name under which operators see this worker, such as its host name. A random suffix is added
	// to make it unique.
	Worker string
	// Filter, Args and Departures have the same meaning as in ChangesOptions. While the group has workers with a
	// different filter, this worker logs that and waits until they have left.
	Filter     string
	Args       []any
	Departures bool
	// MaxBatch is the maximum number of changes in a batch of ConsumeBatches. The default is 100.
	MaxBatch int
	// OnError, if set, is called each time the handler fails, with the attempt number starting at 1. If OnError
	// returns an error, Consume returns that error, and the change is delivered to another worker. Without OnError,
	// repeated failures are logged. For a batch, c is its first change.
	OnError func(c Change, attempt int, err error) error
}

const (
	// maxHandlerPause is the maximum delay between two attempts to handle a change.
	maxHandlerPause = 5 * time.Second
	// groupRequestTimeout is the timeout of a worker's request. It is short enough to allow several requests within
	// one lease.
	groupRequestTimeout = group.Lease / 3
	// quietFailures is the number of consecutive failures that a worker does not log.
	quietFailures = 2
	// defaultMaxBatch is the default of ConsumeOptions.MaxBatch.
	defaultMaxBatch = 100
)

// Consume runs one worker of a consumer group until ctx is done or the feed fails permanently, for example
// with ErrChangesLost or ErrOtherCluster. It returns the reason for stopping.
// The workers of a group divide the table's slots among themselves, and the cluster stores their positions. Workers
// need only the read right on the table, and keep retrying through any outage.
//
// handle is called with one change at a time. The changes of a hash key arrive in order, and include any
// details that the table records. If handle fails, the change is retried indefinitely. Meanwhile the worker's
// other changes are blocked, and the failure is visible to operators. After a crash, the changes of about the
// last second are delivered again; use Change.ID to detect duplicates. The context passed to handle is
// cancelled when the worker loses its slots.
func (t *Table) Consume(ctx context.Context, o ConsumeOptions, handle func(context.Context, Change) error) error {
	if handle == nil {
		return t.consume(ctx, o, nil)
	}
	if o.MaxBatch != 0 {
		return invalid(opGroup.name, t.name, "the option MaxBatch requires ConsumeBatches")
	}
	o.MaxBatch = 1
	return t.consume(ctx, o, func(ctx context.Context, one []Change) error { return handle(ctx, one[0]) })
}

// ConsumeBatches is like Consume, but calls handle with up to o.MaxBatch changes at a time, in order. A batch has the
// changes that are ready, and never waits for more. A wipe or a drop is a batch of its own.
//
// A batch is committed as one: if handle fails, the whole batch is retried. After a crash or a change of workers,
// uncommitted changes may be divided into different batches. The handler may keep the batch.
func (t *Table) ConsumeBatches(
	ctx context.Context, o ConsumeOptions, handle func(context.Context, []Change) error,
) error {
	if handle == nil {
		return t.consume(ctx, o, nil)
	}
	if o.MaxBatch < 0 {
		return invalid(opGroup.name, t.name, "the option MaxBatch must not be negative (got %d)", o.MaxBatch)
	}
	o.MaxBatch = cmp.Or(o.MaxBatch, defaultMaxBatch)
	return t.consume(ctx, o, func(ctx context.Context, batch []Change) error { return handle(ctx, slices.Clone(batch)) })
}

// consume runs a worker. handle must neither keep nor modify its batch.
func (t *Table) consume(ctx context.Context, o ConsumeOptions, handle func(context.Context, []Change) error) error {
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
	failures, logged := 0, time.Time{}
	for t.endOfFeed(ctx) == nil {
		err := w.claim(ctx)
		if transient(err) || errors.Is(err, group.ErrOtherFilter) {
			failures++
			if failures > quietFailures && time.Since(logged) >= maxHandlerPause {
				logged = time.Now()
				t.c.cfg.hooks.alert("a consumer cannot reach its group", "table", t.name, "group", o.Group, "error", err)
			}
			wait.Sleep(ctx, changesRetry)
			continue
		}
		failures = 0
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
	handle func(context.Context, []Change) error
	name   string
	epoch  uint64 // 0 before the first claim
	lost   bool   // the worker is stopping with ErrChangesLost

	mu       sync.Mutex
	share    group.Ranges // the positions handled so far, up to the current page
	inPage   group.Range  // the progress within the current page
	failure  string
	leaseEnd time.Time
}

// report sends the worker's progress to the server. The worker measures its lease from before the request, so
// the lease expires on the worker before it expires on the server.
func (w *worker) report(ctx context.Context, do group.Action) (group.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, groupRequestTimeout)
	defer cancel()
	w.mu.Lock()
	q := group.Request{Do: do, Group: w.o.Group, Worker: w.name, Epoch: w.epoch, Ranges: w.share.Advance(w.inPage), Failure: w.failure}
	w.mu.Unlock()
	q.Lost, q.Filter = w.lost, group.FilterDigest(w.filter.EncodedUntimed(), w.o.Departures)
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

// claim asks the consumer group which slots the worker should process next. If the group does not exist and the
// worker has never made a successful claim, the group is created. A worker that is already running therefore
// never silently recreates a deleted group.
func (w *worker) claim(ctx context.Context) error {
	r, err := w.report(ctx, group.Claim)
	if errors.Is(err, ErrGroupNotFound) && w.epoch == 0 {
		if err = w.t.CreateGroup(ctx, w.o.Group, w.o.Start); err == nil {
			r, err = w.report(ctx, group.Claim)
		}
	}
	if r.OtherFilter {
		return group.ErrOtherFilter
	}
	if err == nil {
		w.epoch, w.share = r.Epoch, r.Share
		w.inPage, w.failure = group.Range{}, ""
	}
	return err
}

func (w *worker) leave(ctx context.Context) {
	if w.epoch != 0 {
		_, _ = w.report(context.WithoutCancel(ctx), group.Leave) // if this fails, the lease simply expires
	}
}

// shift processes the changes in the slots that are currently assigned to the worker. It returns nil if the
// worker must claim slots again. It never returns while the application's handler is running.
func (w *worker) shift(ctx context.Context) error {
	owning, lose := context.WithCancel(ctx)
	defer lose()
	reading, finish := w.t.c.untilDrain(owning)
	defer finish()
	beating, stop := context.WithCancel(context.WithoutCancel(ctx)) // keep the lease for as long as handle is running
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

// heartbeat commits the worker's progress periodically until ctx is done or the worker loses its slots. It calls
// the first callback when the server requests a rebalance, and the second when the lease expires.
func (w *worker) heartbeat(ctx context.Context, finish, lose func()) error {
	lease := time.AfterFunc(w.leaseLeft(), lose)
	defer lease.Stop()
	for wait.Sleep(ctx, group.Heartbeat) {
		// not cancelled, so that it cannot arrive after the next claim
		switch r, err := w.report(context.WithoutCancel(ctx), group.Commit); {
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

// follow passes the changes in the worker's slots to the handler until the first context is done. The second
// context is passed to the handler.
func (w *worker) follow(reading, owning context.Context) error {
	claimed := w.share
	o := ChangesOptions{Details: true, Departures: w.o.Departures}
	changes := &Changes{t: w.t, o: o, filter: w.filter, at: w.reads(reading)}
	changes.run(reading, true)
	defer func() { _ = changes.Close() }() // Close cannot fail
	var parts []key.Slots
	var batch []Change
	var afterBatch group.Range
	flush := func() (done bool, err error) {
		if len(batch) == 0 {
			return true, nil
		}
		if done, err = w.deliver(reading, owning, batch); done {
			w.advance(afterBatch, &batch[len(batch)-1])
		}
		batch = batch[:0]
		return done, err
	}
	for {
		c, err := changes.Next() // within a page, this does not wait
		if reading.Err() != nil {
			return nil //nolint:nilerr // the shift is over
		}
		if err != nil {
			return err
		}
		parts = parts[:0]
		if c.Kind != 0 {
			parts = claimed.Pending(parts, c.concerns(), c.Version, c.Place)
		}
		isRule := c.Slots.Valid()
		joins := !isRule && len(parts) > 0
		if joins {
			batch, afterBatch = append(batch, c), changes.last.asRange()
		}
		if c.Kind == 0 || isRule || len(batch) == w.o.MaxBatch {
			if done, err := flush(); !done {
				return err
			}
		}
		if joins || len(batch) > 0 {
			continue
		}
		for _, part := range parts {
			c.confine(part)
			if done, err := w.deliver(reading, owning, []Change{c}); !done {
				return err
			}
		}
		w.advance(changes.last.asRange(), &c)
		if isRule && !w.commitWipe(reading) {
			return nil // the next claim commits the wipe
		}
	}
}

// commitWipe commits the worker's progress after it has handled a wipe (a bulk deletion) or a drop, and reports
// whether the commit succeeded.
//
// The worker must not handle later changes before this commit. An uncommitted wipe can be delivered again, for
// different slot ranges and with different IDs. The repeated wipe would undo the later changes, and the handler
// would not reapply those changes because it would skip them as duplicates.
func (w *worker) commitWipe(ctx context.Context) bool {
	// not cancelled, so that it cannot arrive after the next claim
	r, err := w.report(context.WithoutCancel(ctx), group.Commit)
	return err == nil && !r.Fenced
}

// reads returns the slot ranges that the worker must read, each with its feed position. Together they cover the
// slots that are assigned to the worker. The method uses a short timeout, so that one slow shard does not delay
// the others.
func (w *worker) reads(ctx context.Context) []followed {
	ctx, cancel := context.WithTimeout(ctx, group.Heartbeat)
	defer cancel()
	return followedOf(w.share.Reads(func(slot uint32) (group.Range, error) { return w.t.shardAt(ctx, slot, StartNow) }))
}

// advance records the position after a handled change, or after the end of a page.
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

// deliver calls the handler until it succeeds or the shift ends. It checks the lease before each attempt,
// because a process that was suspended may reach this point before the lease timer fires.
func (w *worker) deliver(reading, owning context.Context, batch []Change) (done bool, _ error) {
	c, more := &batch[0], ""
	if len(batch) > 1 {
		more = fmt.Sprintf(", in a batch of %d,", len(batch))
	}
	backoff := retry.Backoff{Min: changesRetry, Max: maxHandlerPause}
	for attempt := 1; w.leaseLeft() > 0; attempt++ {
		err := w.handle(owning, batch)
		if err == nil || owning.Err() != nil {
			return err == nil, nil //nolint:nilerr // the next owner of the slots repeats the change
		}
		w.mu.Lock()
		w.failure = fmt.Sprintf("attempt %d to handle the %s of %.60q : %.60q (%s)%s has failed: %.250v", attempt, c.Kind,
			c.HashKey, c.SortKey, c.ID(), more, err)
		w.mu.Unlock()
		if w.o.OnError != nil {
			if err := w.o.OnError(*c, attempt, err); err != nil {
				return false, err
			}
		} else if attempt > quietFailures {
			w.t.c.cfg.hooks.alert("a consumer is blocked, because its handler keeps failing",
				"table", w.t.name, "group", w.o.Group, "change", c.ID(), "attempt", attempt, "error", err)
		}
		if !backoff.Wait(reading) {
			break
		}
	}
	return false, nil
}
