package rocks

// #cgo noescape arion_probe_key
// #cgo nocallback arion_probe_key
// #include "native/src/shim.h"
import "C"

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/replica/engine/lsm"
	"github.com/arionkv/arion/replica/engine/sst"
)

// direct is the part of a store that serves gets straight from the table files, using package sst instead of
// RocksDB. It can serve a key if no memtable contains the key and its list of tables (the view) belongs to
// the current epoch; see unflushed.h. A view remains correct after a merge, because open files stay readable.
// Direct iterators use the same view (walk.go). See docs/design/0050-direct-gets.md.
//
// All methods require that the caller has called store.enter, or that the store is closing.
type direct struct {
	s       *store
	misread func(error)                // see engine.Options
	view    atomic.Pointer[directView] // nil while there are too few gets to justify a view
	// unserved counts the gets that found no view since the last idle check.
	unserved atomic.Int64
	renewing atomic.Bool // background work on the view is running
	used     atomic.Bool // the view was requested since the last idle check

	mu        sync.Mutex
	tables    map[uint64]*sst.Table // the view's tables by file number; nil for a table in an unsupported format
	suspended int
}

type directView struct {
	sst.View
	epoch C.uint64_t
}

// directIdle is how long a store keeps its view open without any gets.
const directIdle = time.Minute

// current returns the open view of the table files, or nil if no view is open. The argument is the number of
// point lookups that the caller is about to make. While no view is open, the method adds up these numbers. Once
// the sum reaches Config.DirectAfter, it opens a view in the background.
func (d *direct) current(gets int) *directView {
	if !d.used.Load() {
		d.used.Store(true)
	}
	v, after := d.view.Load(), int64(d.s.opener.cfg.DirectAfter)
	if v == nil && after > 0 && d.unserved.Add(int64(gets)) >= after {
		d.unserved.Store(0)
		d.inBackground(d.renew)
	}
	return v
}

// probe returns the hash of the given key. The second result is true if the table files in the view v contain
// the key's latest state, in which case the memtables do not need to be checked.
func (d *direct) probe(v *directView, key []byte) (hash uint64, decides bool) {
	p := C.arion_probe_key(d.s.c, ptr(key), C.size_t(len(key)))
	if p.epoch > v.epoch {
		d.inBackground(d.renew)
	}
	return uint64(p.hash), p.epoch == v.epoch
}

// get is like GetFromMemory, but returns sst.ErrUndecided if RocksDB must be asked instead. v may be nil.
func (d *direct) get(v *directView, key, dst []byte) ([]byte, bool, error) {
	if v == nil {
		return dst, false, sst.ErrUndecided
	}
	lookup := v.Begin()
	defer lookup.End()
	return d.getWith(v, &lookup, key, dst)
}

// getWith is like get, but uses an existing lookup in v.
func (d *direct) getWith(v *directView, lookup *sst.Lookup, key, dst []byte) ([]byte, bool, error) {
	if hash, decides := d.probe(v, key); decides {
		value, found, err := lookup.Get(key, hash, dst)
		if err != nil || d.confirmed(v, key, value[len(dst):], found) {
			return value, found, err
		}
	}
	return dst, false, sst.ErrUndecided
}

// inBackground runs the given function in a new goroutine, so the function may block on the disk. The method
// does nothing if the function from an earlier call is still running.
func (d *direct) inBackground(work func()) {
	if d.renewing.Swap(true) {
		return
	}
	go func() {
		defer d.renewing.Store(false)
		if d.s.enter() == nil {
			defer d.s.leave()
			work()
		}
	}()
}

// renew replaces the view with one of the currently live tables.
func (d *direct) renew() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.renewLocked()
}

// merged closes the tables that a merge has replaced, so that their disk space is freed.
func (d *direct) merged() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.view.Load() != nil {
		d.renewLocked()
	}
}

func (d *direct) renewLocked() {
	if d.suspended > 0 {
		return
	}
	epoch := C.arion_epoch(d.s.c) // must be read before the list of tables
	tables := map[uint64]*sst.Table{}
	var members []sst.Member
	for _, live := range d.s.liveTables() {
		t, settled := d.tables[live.Number]
		if !settled && d.s.life.Err() == nil {
			var err error
			t, err = d.open(live)
			settled = err == nil || errors.Is(err, sst.ErrFormat)
		}
		if settled {
			tables[live.Number] = t
		}
		members = append(members, sst.Member{
			Table: t, Level: live.Level, Smallest: live.Smallest, Largest: live.Largest,
		})
	}
	d.replaceLocked(&directView{d.s.opener.partitions.NewView(members...), epoch}, tables)
}

func (d *direct) open(t *lsm.Table) (*sst.Table, error) {
	f, err := openTableFile(filepath.Join(d.s.dir, fmt.Sprintf("%06d.sst", t.Number)))
	if err != nil {
		return nil, err
	}
	return d.s.opener.partitions.Open(f, t.Bytes)
}

func (d *direct) replaceLocked(v *directView, tables map[uint64]*sst.Table) {
	d.view.Store(v)
	for number, t := range d.tables {
		if t != nil && tables[number] == nil {
			t.Close()
		}
	}
	d.tables = tables
}

// suspend closes the view, so that RocksDB serves all gets until resume is called.
func (d *direct) suspend() (resume func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.suspended++
	d.replaceLocked(nil, nil)
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.suspended--
	}
}

// drop closes the view. Later gets can open a new one.
func (d *direct) drop() { d.suspend()() }

// dropIfIdle closes the view if it has not been used since the previous call. It is called every directIdle,
// and does not require store.enter.
func (d *direct) dropIfIdle() {
	if d.unserved.Store(0); !d.used.Swap(false) && d.view.Load() != nil {
		d.inBackground(d.drop)
	}
}
