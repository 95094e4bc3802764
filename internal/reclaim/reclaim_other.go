//go:build !linux

package reclaim

import "os"

// shouldFreeGradually always returns false on this platform, which cannot verify that a file has no other readers.
func shouldFreeGradually(*os.File) bool { return false }
