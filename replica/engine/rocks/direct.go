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

// direct is the part of a store that answers gets from the table files, through package sst. It does so for keys
// that no memtable has, while its list of tables is of the present epoch (unflushed.h). A merge leaves an older
// list true, since open files stay readable. Walks use the same list (walk.go).
// See docs/design/0050-direct-gets.md.
//
// The store must be entered for all methods, or be closing.
type direct struct {
	s       *store
	misread func(error)                // see engine.Options
	view    atomic.Pointer[directView] // nil while there are few gets
	// unserved counts the gets that have found no view, since the last look for idleness.
	unserved atomic.Int64
	renewing atomic.Bool // in the background
	used     atomic.Bool // since that look

	mu        sync.Mutex
	tables    map[uint64]*sst.Table // of the view, by number; nil for one of another format
	suspended int
}

type directView struct {
	sst.View
	epoch C.uint64_t
}

// directIdle is the time without a get after which a store closes its view.
const directIdle = time.Minute

// current returns the view, or nil. In that case it counts some gets towards opening one.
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

// probe returns the hash of a key, and whether v decides the key at this moment.
func (d *direct) probe(v *directView, key []byte) (hash uint64, decides bool) {
	p := C.arion_probe_key(d.s.c, ptr(key), C.size_t(len(key)))
	if p.epoch > v.epoch {
		d.inBackground(d.renew)
	}
	return uint64(p.hash), p.epoch == v.epoch
}

// get is GetFromMemory, but may fail with sst.ErrUndecided. v may be nil.
func (d *direct) get(v *directView, key, dst []byte) ([]byte, bool, error) {
	if v == nil {
		return dst, false, sst.ErrUndecided
	}
	lookup := v.Begin()
	defer lookup.End()
	return d.getWith(v, &lookup, key, dst)
}

// getWith is get as a part of a lookup in v.
func (d *direct) getWith(v *directView, lookup *sst.Lookup, key, dst []byte) ([]byte, bool, error) {
	if hash, decides := d.probe(v, key); decides {
		value, found, err := lookup.Get(key, hash, dst)
		if err != nil || d.confirmed(v, key, value[len(dst):], found) {
			return value, found, err
		}
	}
	return dst, false, sst.ErrUndecided
}

// inBackground runs work that may wait for the disk, unless other such work is under way.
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

// renew makes a view of the live tables.
func (d *direct) renew() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.renewLocked()
}

// merged lets go of the tables that a merge has replaced, so that their space comes back.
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
	epoch := C.arion_epoch(d.s.c) // before the list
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

// suspend closes the view, and leaves all gets to RocksDB until resume is called.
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

// drop closes the view. Further gets open another.
func (d *direct) drop() { d.suspend()() }

// dropIfIdle is called every directIdle. The store need not be entered.
func (d *direct) dropIfIdle() {
	if d.unserved.Store(0); !d.used.Swap(false) && d.view.Load() != nil {
		d.inBackground(d.drop)
	}
}
