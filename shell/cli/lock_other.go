//go:build !unix

package cli

import "os"

// tryLock always succeeds, because a lock on Windows would also block readers of the file.
func tryLock(*os.File) bool { return true }
