//go:build !unix

package bulk

import "os"

// inheritOwner has nothing to do where files inherit their rights from their directory.
func inheritOwner(string, os.FileInfo) bool { return true }
