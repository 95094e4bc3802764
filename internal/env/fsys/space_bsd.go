//go:build darwin || freebsd

package fsys

import "syscall"

// blockBytes returns the size in bytes of the blocks that st counts.
func blockBytes(st *syscall.Statfs_t) int64 { return int64(st.Bsize) }
