// Package faultfs makes the file operations of C libraries, such as RocksDB, fail. Linking the package replaces libc's
// write, fsync, fdatasync, rename, link and mkdir in the whole program, so only tests may import it. Go code makes its
// system calls directly, and is not affected.
package faultfs

// #include <stdlib.h>
// #include "faultfs.h"
import "C"

import (
	"path/filepath"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// A Fault selects the operations that fail. A failed operation has no effect. In particular, the data remains in the
// file after a failed sync, as it does on a real system.
type Fault struct {
	// Pattern is a shell pattern for the operation and the path below the directory, such as "sync db/MANIFEST-*". The
	// operations are write, sync, rename, link and mkdir. For a rename or a link, the path is the new name.
	Pattern string
	Skip    int // number of matching operations that succeed first
	Times   int // number of matching operations that fail after those
	Err     syscall.Errno
}

// An Injection is a Fault that is in effect.
type Injection struct{ c *C.faultfs_plan }

// Inject applies f to the files below dir, until Stop is called or the test ends. Tests with different directories may
// run in parallel.
func Inject(t *testing.T, dir string, f Fault) Injection {
	dir, err := filepath.EvalSymlinks(dir)
	require.NoError(t, err)
	prefix, pattern := C.CString(dir+"/"), C.CString(f.Pattern)
	i := Injection{C.faultfs_add(prefix, pattern, C.long(f.Skip), C.long(f.Times), C.int(f.Err))}
	t.Cleanup(func() {
		C.faultfs_remove(i.c)
		C.free(unsafe.Pointer(prefix))
		C.free(unsafe.Pointer(pattern))
	})
	return i
}

// Stop lets all further operations succeed.
func (i Injection) Stop() { C.faultfs_stop(i.c) }

// Matched returns the number of operations that have matched the pattern, whether or not they failed.
func (i Injection) Matched() int { return int(C.faultfs_matched(i.c)) }

// FirstFailed describes the first operation that failed, in the syntax of Fault.Pattern. It returns "" if none has.
func (i Injection) FirstFailed() string { return C.GoString(C.faultfs_first_failed(i.c)) }
