package rocks

// #cgo noescape arion_file_read
// #cgo nocallback arion_file_read
// #include "native/src/shim.h"
import "C"

import (
	"sync"

	"github.com/arionkv/arion/replica/engine/sst"
)

// tableFile implements sst.File using the read functions in tablefile.cc.
type tableFile struct {
	mu sync.RWMutex
	c  *C.arion_file // nil once closed
}

func openTableFile(path string) (*tableFile, error) {
	var c *C.arion_file
	if err := take("open", path, C.arion_file_open(ptr([]byte(path)), C.size_t(len(path)), &c)); err != nil { //nolint:gocritic // about the code that cgo generates
		return nil, err
	}
	return &tableFile{c: c}, nil
}

// Read implements sst.File. It returns an engine.Fetch if it has started an asynchronous disk read. Any other
// failure returns sst.ErrUndecided, so that the caller retries through RocksDB, which reports the cause.
func (f *tableFile) Read(b []byte, offset uint64, memoryOnly bool) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	var fetch C.arion_fetch
	switch {
	case f.c == nil:
	case C.arion_file_read(f.c, C.uint64_t(offset), ptr(b), C.size_t(len(b)), flag(memoryOnly), &fetch) != 0: //nolint:gocritic // about the code that cgo generates
		return nil
	case fetch.bytes > 0:
		return blockFetch{fetch}
	}
	return sst.ErrUndecided
}

// Close closes the file outside the lock, so that readers are not blocked while the system frees the blocks
// of a deleted file.
func (f *tableFile) Close() {
	f.mu.Lock()
	c := f.c
	f.c = nil
	f.mu.Unlock()
	C.arion_file_close(c)
}
