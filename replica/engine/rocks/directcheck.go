package rocks

// #include "native/src/shim.h"
import "C"

import (
	"bytes"
	"fmt"
	"sync/atomic"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// confirmed counts a point lookup that was served directly from the table files, bypassing RocksDB. For a sample
// of such lookups, it compares the result with the result from RocksDB. If the method returns false, the caller
// must discard its result and repeat the lookup in RocksDB.
func (d *direct) confirmed(v *directView, k, value []byte, found bool) bool {
	o := d.s.opener
	if !o.sampled(&o.directGets) {
		return true
	}
	want, exists, err := d.s.getByRocksDB(nil, k, nil, true)
	if err != nil { // skip the check rather than wait for the disk
		return true
	}
	o.directChecks.Add(1)
	if found == exists && (!found || bytes.Equal(value, want)) {
		return true
	}
	if found && !exists && d.mayBeDropped(k, value) {
		return false
	}
	// Rule out a race: a concurrent write would be in a memtable or would have started a new epoch, and a bulk
	// load would have closed the view.
	if _, unchanged := d.probe(v, k); unchanged && d.view.Load() == v {
		d.disableAfterMismatch(fmt.Errorf("%s: a direct get of stored key %x returned %s, but RocksDB returned %s", d.s.dir,
			k,
			describeAnswer(value, found), describeAnswer(want, exists)))
	}
	return false
}

// sampled increments the given counter of direct reads, and reports whether the current result should be
// verified against RocksDB.
func (o *Opener) sampled(answers *atomic.Uint64) bool {
	n, every := answers.Add(1), o.cfg.DirectCheckEvery
	return every > 0 && (n-1)%every == 0
}

// confirmed verifies a page of a direct iteration against RocksDB, like direct.confirmed. Both sides read the
// same snapshot, so a concurrent write cannot explain a difference.
func (w *walk) confirmed(p *engine.Page) bool {
	d := &w.sn.s.direct
	k, surplus, err := w.firstDifference(p)
	if err != nil { // skip the check rather than wait for the disk
		return true
	}
	d.s.opener.directChecks.Add(1)
	if k == nil {
		return true
	}
	if surplus >= 0 {
		headerCut := w.rest.ValuePrefix > 0 && w.rest.ValuePrefix < record.MaxHeaderLen
		if headerCut || d.mayBeDropped(k, p.Value(surplus)) {
			return false
		}
	}
	if d.view.Load() == w.sn.view { // otherwise the clock may have been set back
		d.disableAfterMismatch(fmt.Errorf("%s: a direct scan differs from RocksDB's iterator at stored key %x", d.s.dir, k))
	}
	return false
}

// firstDifference returns the first key at which p differs from the rows that RocksDB returns, or nil if they
// match. If that key is only in p, surplus is its row index; otherwise surplus is -1.
func (w *walk) firstDifference(p *engine.Page) (k []byte, surplus int, err error) {
	o := w.rest
	o.MemoryOnly = true
	it := w.sn.s.iterByRocksDB(w.sn.moment.snapshot, o)
	defer it.Close()
	var want engine.Page
	for row := range max(p.Len(), 1) {
		if err := it.Next(1, 1, &want); err != nil || want.Len()+p.Len() == 0 {
			return nil, -1, err
		}
		if want.Len() == 0 {
			return p.Key(row), row, nil
		}
		if p.Len() == 0 {
			return want.Key(0), -1, nil
		}
		order := bytes.Compare(p.Key(row), want.Key(0))
		if order != 0 && (order < 0) != o.Reverse {
			return p.Key(row), row, nil
		}
		if order != 0 || !bytes.Equal(p.Value(row), want.Value(0)) {
			return want.Key(0), -1, nil
		}
	}
	return nil, -1, nil
}

// mayBeDropped reports whether a merge could have dropped the record, in which case an older view may
// legitimately still contain it.
func (d *direct) mayBeDropped(k, value []byte) bool {
	state := C.arion_get_state(d.s.c)
	owned := key.Slots{From: uint32(state.from_slot), To: uint32(state.to_slot)}
	return engine.FilterDrop(k, value, uint32(max(state.clock, state.durable_clock))) || engine.FilterForeign(k, owned)
}

// disableAfterMismatch disables direct reads until the database is reopened, and reports the difference.
func (d *direct) disableAfterMismatch(difference error) {
	d.suspend()
	d.s.opener.directMismatches.Add(1)
	if d.misread != nil {
		d.misread(difference)
	}
}

// describeAnswer describes the result of a get for a log message, without revealing the value.
func describeAnswer(value []byte, found bool) string {
	if !found {
		return "no record"
	}
	return fmt.Sprintf("a value of %d bytes", len(value))
}
