package fsys

import (
	"cmp"
	"syscall"
)

// blockBytes returns the unit of the counts in st. Linux's Bsize is the preferred size of a transfer, which in the
// shared folder of a virtual machine can be 256 blocks.
func blockBytes(st *syscall.Statfs_t) int64 {
	return int64(cmp.Or(st.Frsize, st.Bsize)) //nolint:unconvert // the types differ between processors
}
