package fsys

import (
	"cmp"
	"syscall"
)

// blockBytes returns the size in bytes of the blocks that st counts. It prefers Frsize, because on Linux
// Bsize is the preferred I/O size, which can be 256 blocks in a virtual machine's shared folder.
func blockBytes(st *syscall.Statfs_t) int64 {
	return int64(cmp.Or(st.Frsize, st.Bsize)) //nolint:unconvert // the types differ between processors
}
