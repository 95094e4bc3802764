package rocks

// #include "native/src/shim.h"
import "C"

import (
	"bytes"
	"fmt"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// confirmed counts a direct answer, and compares a sample of them with RocksDB's. If it returns false, RocksDB
// must answer instead.
func (d *direct) confirmed(v *directView, k, value []byte, found bool) bool {
	o := d.s.opener
	if n, every := o.directGets.Add(1), o.cfg.DirectCheckEvery; every == 0 || (n-1)%every != 0 {
		return true
	}
	want, exists, err := d.s.getByRocksDB(nil, k, nil, true)
	if err != nil { // a comparison is not worth a wait for the disk
		return true
	}
	o.directChecks.Add(1)
	if found == exists && (!found || bytes.Equal(value, want)) {
		return true
	}
	if found && !exists && d.mayBeDropped(k, value) {
		return false
	}
	// A write in between is in a memtable or has begun an epoch, and a bulk load has closed the view.
	if _, unchanged := d.probe(v, k); unchanged && d.view.Load() == v {
		d.distrust(fmt.Errorf("%s: for the stored key %x a direct get gave %s, and RocksDB %s", d.s.dir, k, describeAnswer(value, found), describeAnswer(want, exists)))
	}
	return false
}

// mayBeDropped reports whether a merge may have left out a record that an older view still has.
func (d *direct) mayBeDropped(k, value []byte) bool {
	state := C.arion_get_state(d.s.c)
	owned := key.Slots{From: uint32(state.from_slot), To: uint32(state.to_slot)}
	return engine.FilterDrop(k, value, uint32(max(state.clock, state.durable_clock))) || engine.FilterForeign(k, owned)
}

// distrust ends direct gets until the database is opened again.
func (d *direct) distrust(difference error) {
	d.suspend()
	d.s.opener.directMismatches.Add(1)
	if d.misread != nil {
		d.misread(difference)
	}
}

// describeAnswer keeps values out of the log.
func describeAnswer(value []byte, found bool) string {
	if !found {
		return "no record"
	}
	return fmt.Sprintf("a value of %d bytes", len(value))
}
