package rocks

// #include "native/src/shim.h"
import "C"

import "github.com/arionkv/arion/kv/key"

// codeOther is for tests, too.
const codeOther = C.ARION_ERROR

// filterDrops asks the C++ filter about one record; tests compare it with
// engine.FilterDrop. It stands here because test files cannot use cgo.
func filterDrops(key, stored []byte, clock uint32) bool {
	return C.arion_filter_drops(ptr(key), C.size_t(len(key)), ptr(stored), C.size_t(len(stored)), C.uint32_t(clock)) != 0
}

// filterForeign asks the C++ filter the same of engine.FilterForeign.
func filterForeign(stored []byte, owned key.Slots) bool {
	return C.arion_filter_foreign(ptr(stored), C.size_t(len(stored)), C.uint32_t(owned.From), C.uint32_t(owned.To)) != 0
}
