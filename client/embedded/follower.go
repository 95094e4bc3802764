//go:build unix

package embedded

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/key"
)

// wipe is client.Change.Wipes.
type wipe func(hashKey, sortKey []byte, written time.Time) bool

// follower brings the changes of a table into a copy.
type follower struct {
	o      Options
	metas  []string
	table  string
	w      *writer // nil while another process writes
	ctx    context.Context
	cancel context.CancelFunc
	// wipes are to be done before anything else is. Each looks at all records, so those that
	// have gathered meanwhile are done together.
	wipes []wipe

	// deadline ends the waiting of Open, and received is the writer's count of changes when it was
	// last extended. Both belong to the goroutine of Open.
	deadline time.Time
	received uint64

	caughtUp chan struct{} // closed by serve
	once     sync.Once
	stopped  chan struct{}

	mu   sync.Mutex
	last error
}

const (
	// retryPause follows an error.
	retryPause = time.Second
	// logEvery is the minimum time between two errors in slog.Default.
	logEvery = time.Minute
	// markEvery is how often the cursor is appended to the log and UpTo advances. syncEvery is how
	// often the log is synced, and bounds what must be fetched again after a power loss.
	markEvery = time.Second
	syncEvery = 30 * time.Second
)

func (f *follower) lastError() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.last
}

// run follows the table and reconnects after errors, until the Reader is closed or an error is
// hopeless.
func (f *follower) run() {
	var logged time.Time
	for f.ctx.Err() == nil {
		var err error
		if f.w.removed() {
			err = f.reopen()
		}
		if err == nil {
			err = explainReplaced(f.w.dir, f.follow())
		}
		if f.ctx.Err() != nil {
			return
		}
		f.mu.Lock()
		f.last = err
		f.mu.Unlock()
		if f.hopeless(err) {
			return
		}
		if f.o.OnError != nil {
			f.o.OnError(err)
		} else if time.Since(logged) >= logEvery {
			logged = time.Now()
			slog.Warn("an embedded copy is not being updated", "table", f.table, "error", err)
		}
		select {
		case <-f.ctx.Done():
		case <-time.After(retryPause):
		}
	}
}

var errRemoved = errors.New("the directory of the local copy was removed: copying the table again")

// reopen begins a copy where another one was removed.
func (f *follower) reopen() error {
	f.w.abandon()
	next, err := openWriterOf(f.w.dir, f.table)
	if err != nil {
		return err
	}
	old := f.w
	f.w = next
	return old.close()
}

// serve ends the start: the copy has caught up, or Open hands it out as it is.
func (f *follower) serve() { f.once.Do(func() { close(f.caughtUp) }) }

func (f *follower) serving() bool {
	select {
	case <-f.caughtUp:
		return true
	default:
		return false
	}
}

// hopeless reports whether err needs an operator's attention, so that Open should fail at once
// instead of waiting for its timeout. It is always false once the copy is being served.
func (f *follower) hopeless(err error) bool {
	if f.serving() {
		return false
	}
	if errors.Is(err, client.ErrInvalidArgument) || route.IsReplaced(err) { // the copy is of another table or cluster
		return true
	}
	none := f.w.load(untilAt) == 0
	if said, ok := errors.AsType[*code.Error](err); ok && said.Code == code.Unauthenticated { // a wrong password
		return none
	}
	return none && (errors.Is(err, client.ErrTableNotFound) || errors.Is(err, client.ErrDisabled) || errors.Is(err, syscall.ENOSPC))
}

// follow connects and applies changes until something fails, and never returns nil. Without a
// cursor it first copies the table into a hidden generation, so that readers keep the old copy
// until the new one is complete.
func (f *follower) follow() error {
	received := field(f.w.current, receivedAt)
	atomic.StoreUint64(received, 0) // a copy that keeps starting over does not advance
	c, stored, err := f.connect(f.ctx, f.w.dir)
	if err != nil {
		return err
	}
	defer c.Close()
	if f.w.cursor == "" {
		if err := f.w.anew(); err != nil {
			return err
		}
	}
	p := progress{target: time.Now(), synced: time.Now()}
	if stored == 0 {
		p.unstored = c
	}
	if f.w.cursor != "" && !f.serving() { // a new copy has no backlog from before its start
		p.target = f.present(f.ctx, f.w.dir, p.target)
	}
	options := client.ChangesOptions{Cursor: client.ChangesCursor(f.w.cursor), Mirror: true}
	changes, err := c.Table(f.table).Changes(f.ctx, options)
	if err != nil {
		return err
	}
	defer changes.Close()
	f.wipes = nil // the changes that told of them come again
	for err == nil {
		var next client.Change
		switch next, err = changes.Next(); {
		case errors.Is(err, client.ErrChangesLost):
			f.w.cursor = "" // the next round copies anew
		case err != nil:
		case next.Kind != 0:
			atomic.AddUint64(received, 1)
			err = f.take(&next)
		default:
			err = f.checkpoint(changes, &p)
		}
	}
	return err
}

// progress times the checkpoints of one connection.
type progress struct {
	target         time.Time // a copy that is newer is marked at once; at first, when following began
	marked, synced time.Time
	unstored       *client.Client // set until the id of its cluster has been stored
}

// checkpoint runs between pages, where the feed's cursor matches exactly what was applied. It saves
// the cursor each time, and marks and syncs the log when that is due. The first mark of a new copy
// also makes it visible to readers.
func (f *follower) checkpoint(changes *client.Changes, p *progress) error {
	if err := f.wipe(); err != nil {
		return err
	}
	until, now := changes.Until(), time.Now()
	if until.IsZero() {
		return nil // a copy is under way, which cannot be resumed
	}
	reached := until.After(p.target)
	if now.Sub(p.marked) < markEvery && !reached {
		f.w.reach(string(changes.Cursor()))
		return nil
	}
	if f.w.removed() {
		return errRemoved
	}
	if p.unstored != nil && p.unstored.ClusterID() != 0 {
		if err := storeCluster(f.w.dir, p.unstored.ClusterID()); err != nil {
			return err
		}
		p.unstored = nil
	}
	p.marked = now
	f.w.show()
	if err := f.w.mark(string(changes.Cursor()), uint64(until.UnixMilli())); err != nil {
		return err
	}
	if reached {
		p.target = until.Add(markEvery)
		f.serve()
	}
	if now.Sub(p.synced) < syncEvery {
		return nil
	}
	p.synced = now
	return f.w.sync()
}

// wipe applies all pending wipes in one pass over the log. It must run before a later change is
// applied and before the cursor is saved.
func (f *follower) wipe() error {
	if len(f.wipes) == 0 {
		return nil
	}
	wipes := f.wipes
	f.wipes = nil
	return f.w.wipe(func(hashKey, sortKey []byte, written time.Time) bool {
		return slices.ContainsFunc(wipes, func(gone wipe) bool { return gone(hashKey, sortKey, written) })
	})
}

// take applies one change to the copy, except that it only queues a wipe. The copy's keys are the
// stored keys without their slot.
func (f *follower) take(c *client.Change) error {
	if c.Kind == client.ChangeWipe {
		kept := *c // so that the others need not be on the heap
		f.wipes = append(f.wipes, kept.Wipes)
		return nil
	}
	if err := f.wipe(); err != nil {
		return err
	}
	// The keys of other models have no length in front of the hash key.
	_, hashKey, _, err := key.DecodeStored(c.Key)
	if err != nil || c.Kind == client.ChangeDrop || !bytes.Equal(hashKey, c.HashKey) {
		return fmt.Errorf("%w: only tables of model records can be copied", client.ErrInvalidArgument)
	}
	if c.Kind == client.ChangeDelete {
		return f.w.remove(c.Key[key.SlotLen:])
	}
	expire := uint32(0)
	if !c.Expires.IsZero() {
		expire = uint32(c.Expires.Unix() - key.EpochUnix)
	}
	return f.w.append(&record{key: c.Key[key.SlotLen:], value: c.Value, expire: expire, writtenMS: uint64(c.Written.UnixMilli())})
}
