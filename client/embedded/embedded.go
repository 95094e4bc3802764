//go:build unix

package embedded

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
)

// Options of a Reader. The zero value is fine.
type Options struct {
	// StartTimeout is how long Open waits until the copy has caught up; 0 = a minute. An older
	// copy is served then, if there is one: Behind says how old it is. If there is none, Open keeps
	// waiting for as long as each such period brings further records.
	StartTimeout time.Duration
	// NeverStale makes Open fail instead.
	NeverStale bool
	// Shared lets several processes open the directory. One writes the copy, the others read along,
	// and one of them goes on when it ends.
	Shared bool
	// Client are options of the connection.
	Client []client.Option
	// OnError, if set, is called with each error that interrupts following, which is retried a
	// second later. It runs on the goroutine that Close waits for, and so must not call Close.
	OnError func(error)
}

// Reader reads a copy. It is safe for concurrent use.
type Reader struct {
	dir   string
	table string // that the copy must be of; empty = any
	gen   atomic.Pointer[generation]
	mu    sync.Mutex // of opening a generation

	follower *follower // nil where another process writes
	closing  sync.Once
}

// Record is a value of a hash key. The slices are the caller's.
type Record struct{ SortKey, Value []byte }

// Open follows a table into a directory, and returns once the copy has caught up with what
// had been written when it was called. Where waiting is of no use, it fails at once: the
// directory has a copy of another table, or none, and there is no such table.
//
// ctx bounds only the waiting; the copy follows the table until Close. Having caught up is judged
// by comparing this machine's clock with the servers' timestamps, and is off by their skew.
func Open(ctx context.Context, metas []string, table, dir string, o Options) (*Reader, error) {
	o.StartTimeout = cmp.Or(o.StartTimeout, time.Minute)
	f := &follower{o: o, metas: metas, table: table, caughtUp: make(chan struct{}), stopped: make(chan struct{})}
	f.deadline = time.Now().Add(o.StartTimeout)
	for began := time.Now(); ; {
		w, err := openWriterOf(dir, table)
		if err == nil {
			f.w = w
			return f.open(ctx)
		}
		if !o.Shared || !errors.Is(err, ErrLocked) {
			return nil, err
		}
		late := f.overdue(dir)
		r, err := openComplete(dir, table)
		if errors.Is(err, client.ErrInvalidArgument) {
			return nil, err
		}
		if err == nil {
			if !r.UpTo().Before(began) || late && !o.NeverStale {
				f.standBy(r)
				return r, nil
			}
			err = r.Close()
		}
		if late {
			return nil, errors.Join(fmt.Errorf("the copy that another process keeps has not caught up after %v", o.StartTimeout), err)
		}
		select {
		case <-time.After(lookAgain):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

const (
	// lookAgain is the pause between looks at how far another process is, takeOverEvery that
	// between attempts to go on in its place.
	lookAgain     = 20 * time.Millisecond
	takeOverEvery = 300 * time.Millisecond
)

// open starts following with f.w, and waits until the copy has caught up or may be served stale. On
// failure it closes the writer.
func (f *follower) open(ctx context.Context) (*Reader, error) {
	r, err := openReader(f.w.dir, f.table)
	if err != nil {
		return nil, errors.Join(err, f.w.close())
	}
	f.begin(r, f.run)
	f.deadline = time.Now().Add(f.o.StartTimeout)
	for err == nil {
		select {
		case <-f.caughtUp:
			r.generation() // maps the copy, so that it can be read even if its files are removed
			return r, nil
		case <-f.stopped:
			return nil, errors.Join(f.lastError(), r.Close())
		case <-time.After(time.Until(f.deadline)):
			if f.overdue(r.dir) {
				err = fmt.Errorf("the copy has not caught up after %v", f.o.StartTimeout)
			}
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if !f.o.NeverStale && ctx.Err() == nil && r.until() > 0 {
		return r, nil
	}
	if last := f.lastError(); last != nil {
		err = fmt.Errorf("%w: %w", err, last)
	}
	return nil, errors.Join(err, r.Close())
}

// overdue reports whether Open has waited long enough. It extends the deadline while the first copy
// advances, in this process or another: a copy cannot be resumed, so a table that takes longer than
// StartTimeout could otherwise never be opened.
func (f *follower) overdue(dir string) bool {
	if time.Now().Before(f.deadline) {
		return false
	}
	h, err := openHead(dir)
	if err != nil || h.load(untilAt) > 0 || h.load(receivedAt) <= f.received {
		return true
	}
	f.deadline, f.received = time.Now().Add(f.o.StartTimeout), h.load(receivedAt)
	return false
}

// standBy polls for the directory's lock in the background, and becomes the writer when it gets it.
// The kernel releases the lock of a process that dies, so this covers crashes too.
func (f *follower) standBy(r *Reader) {
	f.once.Do(func() { close(f.caughtUp) }) // there is a copy to go on with
	f.begin(r, func() {
		for {
			select {
			case <-time.After(takeOverEvery):
			case <-f.ctx.Done():
				return
			}
			if w, err := openWriterOf(r.dir, f.table); err == nil {
				f.w = w
				f.run()
				return
			}
		}
	})
}

// begin runs in the background until the reader is closed.
func (f *follower) begin(r *Reader, run func()) {
	r.follower = f
	f.ctx, f.cancel = context.WithCancel(context.Background())
	go func() {
		defer close(f.stopped)
		run()
	}()
}

// OpenReadOnly reads a copy that another process keeps up to date. It fails while the first
// copy is being made.
func OpenReadOnly(dir string) (*Reader, error) { return openComplete(dir, "") }

func openComplete(dir, table string) (*Reader, error) {
	r, err := openReader(dir, table)
	if err != nil {
		return nil, err
	}
	if r.until() == 0 {
		return nil, fmt.Errorf("%s holds no copy of a table yet: it is being made", dir)
	}
	if err := r.generation().head.checkTable(dir, table); err != nil { // it may have been completed just now
		return nil, err
	}
	return r, nil
}

func openReader(dir, table string) (*Reader, error) {
	dir, err := filepath.Abs(dir) // files are opened later, too, when the program may be elsewhere
	if err != nil {
		return nil, err
	}
	h, err := openHead(dir)
	if err != nil {
		return nil, fmt.Errorf("%s holds no copy of a table: %w", dir, err)
	}
	r := &Reader{dir: dir, table: table}
	if _, err = r.newest(h); err != nil {
		return nil, err
	}
	return r, nil
}

// generation returns the published generation, mapping it first if it has changed. If that fails,
// it returns the previous one, which is stale but intact. Slices into the mapping do not keep it
// alive: callers need runtime.KeepAlive until they have copied what they read.
func (r *Reader) generation() *generation {
	g := r.gen.Load()
	if g.number == g.head.load(generationAt) {
		return g
	}
	if next, err := r.newest(g.head); err == nil {
		return next
	}
	return g // which is whole, if old
}

var errAbandoned = errors.New("the directory was removed, and holds no other copy yet")

// newest maps the generation that the file "current" names and installs it in r.gen. h is used only
// if r has no generation yet. If the directory was removed and recreated, the reader switches over
// only once the new copy is complete.
func (r *Reader) newest(h *head) (g *generation, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if g = r.gen.Load(); g != nil {
		h = g.head
	}
	for range 100 { // the writer may go on to another one meanwhile, and remove this
		n := h.load(generationAt)
		if n == abandoned {
			if h, err = openHead(r.dir); err != nil {
				return nil, err
			}
			if n = h.load(generationAt); n == abandoned || h.load(untilAt) == 0 {
				return nil, errAbandoned
			}
		}
		if g != nil && g.head == h && g.number == n {
			return g, nil
		}
		if err := h.checkTable(r.dir, r.table); err != nil {
			return nil, err
		}
		if g, err = openGeneration(r.dir, n, false); err == nil {
			g.head = h
			r.gen.Store(g)
			return g, nil
		}
	}
	return nil, err
}

func nowSec() uint32 { return uint32(time.Now().Unix() - key.EpochUnix) }

// keyRoom is enough for most keys, so that looking one up allocates nothing.
const keyRoom = 128

// Get reads a value. ok is false if there is no such record.
func (r *Reader) Get(hashKey, sortKey []byte) (value []byte, ok bool) {
	return r.AppendValue(nil, hashKey, sortKey)
}

// AppendValue is Get that appends the value to dst. It allocates nothing if dst has room and the
// two keys together have at most 126 bytes.
func (r *Reader) AppendValue(dst, hashKey, sortKey []byte) (value []byte, ok bool) {
	if len(hashKey) > key.MaxHashKeyLen {
		return dst, false
	}
	var room [keyRoom]byte
	g := r.generation()
	found, ok := g.get(encode(room[:0], hashKey, sortKey), nowSec())
	if ok {
		dst = append(dst, found.value...)
		if dst == nil {
			dst = []byte{}
		}
	}
	runtime.KeepAlive(g)
	return dst, ok
}

// MultiGet reads the values of some sort keys of each hash key: for each hash key those of
// all sort keys, in their order. Where there is no record, the value is nil.
func (r *Reader) MultiGet(hashKeys, sortKeys [][]byte) [][]byte {
	out := make([][]byte, 0, len(hashKeys)*len(sortKeys))
	for _, h := range hashKeys {
		for _, s := range sortKeys {
			value, _ := r.Get(h, s)
			out = append(out, value)
		}
	}
	return out
}

// Scan returns the records of a hash key whose sort keys begin with prefix, sorted by sort key. The
// index is unordered, so it visits all records of the hash key whatever the prefix.
func (r *Reader) Scan(hashKey, prefix []byte) []Record {
	if len(hashKey) > key.MaxHashKeyLen {
		return nil
	}
	var out []Record
	g := r.generation()
	g.eachOf(encode(nil, hashKey, nil), nowSec(), func(found *record) {
		if sortKey := found.key[2+len(hashKey):]; bytes.HasPrefix(sortKey, prefix) {
			out = append(out, Record{bytes.Clone(sortKey), append([]byte{}, found.value...)})
		}
	})
	runtime.KeepAlive(g)
	slices.SortFunc(out, func(a, b Record) int { return bytes.Compare(a.SortKey, b.SortKey) })
	return out
}

func (r *Reader) until() uint64 { return r.generation().head.load(untilAt) }

// Behind is how old the copy may be: everything written earlier is in it. It is about a
// second while all is well and nobody writes.
func (r *Reader) Behind() time.Duration { return max(0, time.Since(r.UpTo())) }

// UpTo is a time: everything written earlier is in the copy.
func (r *Reader) UpTo() time.Time { return time.UnixMilli(int64(r.until())) }

// Close stops following, syncs the copy and releases the directory for the next Open. Reads remain
// safe during and after it: the files are unmapped only when the Reader is garbage collected.
func (r *Reader) Close() (err error) {
	r.closing.Do(func() {
		if r.follower != nil {
			r.follower.cancel()
			<-r.follower.stopped
			if w := r.follower.w; w != nil {
				err = w.close()
			}
		}
	})
	return err
}
