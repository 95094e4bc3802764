//go:build !linux

package reclaim

import "os"

// worthSteps always returns false on this platform, which cannot verify that a file has no other readers.
func worthSteps(*os.File) bool { return false }
