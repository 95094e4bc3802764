package rocks

// #include "shim.h"
import "C"

import "runtime/cgo"

// hook is the cgo.Handle of an engine.Options.BeforeFlush, or 0 if there is none. C must not keep a
// Go pointer, hence the handle.
//
// RocksDB also flushes on its own, when a memtable is full, so calling the function from Flush
// would not be enough. It runs on one of the flush threads that all databases share.
type hook uintptr

func newHook(f func()) hook {
	if f == nil {
		return 0
	}
	return hook(cgo.NewHandle(f))
}

// free is called once the database is closed.
func (h hook) free() {
	if h != 0 {
		cgo.Handle(h).Delete()
	}
}

//export arion_before_flush
func arion_before_flush(h C.uintptr_t) { cgo.Handle(h).Value().(func())() }
