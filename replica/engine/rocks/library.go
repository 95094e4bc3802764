package rocks

// #include <stdlib.h>
// #include "native/src/shim.h"
import "C"

import (
	"fmt"
	"sync"
	"unsafe"
)

// Version returns the version of the RocksDB library in use, such as "7.8.3".
func Version() string {
	text := C.arion_library_version()
	defer C.free(unsafe.Pointer(text))
	return C.GoString(text)
}

// checkLibrary returns an error if the RocksDB library that the program has loaded is not safe to use. It
// must be called before any file is read or written.
var checkLibrary = sync.OnceValue(func() error {
	r := C.arion_check_library()
	if r.err == nil {
		return nil
	}
	defer C.free(unsafe.Pointer(r.err))
	return fmt.Errorf("cannot use RocksDB %s: %s", Version(), C.GoString(r.err))
})
