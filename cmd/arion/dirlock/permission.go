package dirlock

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// explainPermission adds the process's user and the path's owner and mode to a permission error. If the path
// does not exist or cannot be examined, the nearest accessible parent is used instead.
func explainPermission(err error) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(err, fs.ErrPermission) {
		return err
	}
	for path := failed.Path; ; path = filepath.Dir(path) {
		if info, statErr := os.Stat(path); statErr == nil {
			return fmt.Errorf("%w: this process runs as user %d, and %s belongs to user %d and has mode %#o; "+
				"make it writable for user %[2]d, or run the server as its owner",
				err, os.Geteuid(), path, info.Sys().(*syscall.Stat_t).Uid, info.Mode().Perm())
		}
		if path == filepath.Dir(path) {
			return err
		}
	}
}
