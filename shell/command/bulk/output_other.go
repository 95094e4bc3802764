//go:build !unix

package bulk

import "os"

// inheritOwner is a no-op on systems where files inherit their permissions from their directory.
func inheritOwner(string, os.FileInfo) bool { return true }
