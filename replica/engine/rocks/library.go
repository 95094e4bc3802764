package rocks

// #include <stdlib.h>
// #include "native/src/shim.h"
import "C"

import (
	"fmt"
	"sync"
	"unsafe"
)

// Version returns that of the RocksDB library in use, such as "7.8.3".
func Version() string {
	text := C.arion_library_version()
	defer C.free(unsafe.Pointer(text))
	return C.GoString(text)
}

// checkLibrary tells why the RocksDB that the program has found is not safe to use. Whatever reads or
// writes a file asks it first.
var checkLibrary = sync.OnceValue(func() error {
	r := C.arion_check_library()
	if r.err == nil {
		return nil
	}
	defer C.free(unsafe.Pointer(r.err))
	return fmt.Errorf("cannot use RocksDB %s: %s", Version(), C.GoString(r.err))
})
