//go:build !unix

package cli

import "os"

// tryLock admits everybody, since a lock on Windows would also keep out the readers of the file.
func tryLock(*os.File) bool { return true }
