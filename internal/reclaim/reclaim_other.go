//go:build !linux

package reclaim

import "os"

// worthSteps is false where it cannot be told that nobody else reads a file.
func worthSteps(*os.File) bool { return false }
