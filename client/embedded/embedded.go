//go:build unix

package embedded

import (
	"bytes"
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
	// Without it, such errors go to slog.Default, at most once a minute.
	OnError func(error)
	// OnProgress, if set, is called every five seconds while Open waits, with the number of records
	// and changes that the writer has received since it connected.
	OnProgress func(received uint64)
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

// OpenReadOnly reads a copy that another process keeps up to date. It fails while the first
// copy is being made.
func OpenReadOnly(dir string) (*Reader, error) { return openComplete(dir, "") }

func openComplete(dir, table string) (*Reader, error) {
	r, err := openReader(dir, table)
	if err != nil {
		return nil, err
	}
	if r.until() == 0 {
		return nil, fmt.Errorf("%s does not contain a complete copy of a table yet: the copy is still being made", dir)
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
		return nil, fmt.Errorf("%s does not contain a copy of a table: %w", dir, err)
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

var errAbandoned = errors.New("the directory was removed, and does not contain a new copy yet")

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

// UpTo returns a time by the servers' clocks before which every write is in the copy. It advances
// about once a second, and later writes are usually visible too.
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
