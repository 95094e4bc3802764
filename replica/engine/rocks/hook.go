package rocks

// #include "native/src/shim.h"
import "C"

import "runtime/cgo"

// hook is the cgo.Handle of a store, by which RocksDB tells it of flushes. C must not keep a Go
// pointer, hence the handle.
//
// RocksDB also flushes on its own, when a memtable is full, so calling engine.Options.BeforeFlush from
// Flush would not be enough. The calls come on the flush threads that all databases share.
type hook uintptr

func newHook(s *store) hook { return hook(cgo.NewHandle(s)) }

// free is called once the database is closed.
func (h hook) free() { cgo.Handle(h).Delete() }

//export arion_before_flush
func arion_before_flush(h C.uintptr_t) {
	if s := cgo.Handle(h).Value().(*store); s.beforeFlush != nil {
		s.beforeFlush()
	}
}

//export arion_after_flush
func arion_after_flush(h C.uintptr_t) { cgo.Handle(h).Value().(*store).compactor.flushed() }
