//go:build unix

package bulk

import (
	"os"
	"syscall"
)

// inheritOwner gives the new file at path the owner and group of the earlier file that it will replace. It
// returns false if that fails, or if the earlier file has other hard links, which would keep the old content
// after a rename.
func inheritOwner(path string, earlier os.FileInfo) bool {
	stat, ok := earlier.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink == 1 && os.Chown(path, int(stat.Uid), int(stat.Gid)) == nil
}
