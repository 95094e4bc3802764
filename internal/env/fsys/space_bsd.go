//go:build darwin || freebsd

package fsys

import "syscall"

// blockBytes returns the unit of the counts in st.
func blockBytes(st *syscall.Statfs_t) int64 { return int64(st.Bsize) }
