//go:build unix

package bulk

import (
	"os"
	"syscall"
)

// inheritOwner gives the file at path the owner and group of an earlier file. It returns false if it cannot, or if the
// earlier file has hard links, which a rename would leave with the old content.
func inheritOwner(path string, earlier os.FileInfo) bool {
	stat, ok := earlier.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink == 1 && os.Chown(path, int(stat.Uid), int(stat.Gid)) == nil
}
