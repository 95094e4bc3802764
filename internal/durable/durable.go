// Package durable changes files so that a crash leaves the old content or
// the new, and what was changed stays.
package durable

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/arionkv/arion/internal/env/fsys"
)

// TmpSuffix ends the name of a replacement that is not finished. A crash may
// leave one behind; it means nothing.
const TmpSuffix = ".tmp"

// ReplaceFile gives path new content, making the file if there is none. Nobody but its
// owner may read it.
//
// Calls for the same path must not overlap, as they share a temporary file. After an error, path
// may have either the old or the new content.
func ReplaceFile(path string, content []byte) error {
	return writeThrough(path+TmpSuffix, path, content, 0o600)
}

// WriteFile is ReplaceFile for tools, several of which may run at once: each call has a temporary file of its own.
// The file gets the permissions perm, less the umask.
func WriteFile(path string, content []byte, perm os.FileMode) error {
	tmp := filepath.Join(filepath.Dir(path), "."+rand.Text()+TmpSuffix)
	err := writeThrough(tmp, path, content, perm)
	if err != nil {
		_ = fsys.Remove(tmp) // it may not exist
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func writeThrough(tmp, path string, content []byte, perm os.FileMode) error {
	f, err := fsys.OpenFile(tmp, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, perm)
	if err != nil {
		return err
	}
	if _, err := f.Write(content); err != nil {
		return errors.Join(err, f.Close())
	}
	return Commit(f, path)
}

// Commit closes a file that has been written, and makes it durable under the name path. It syncs the content, renames
// the file unless path is f.Name(), and syncs the directory. A pipe or a device is only closed.
func Commit(f fsys.File, path string) error {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return errors.Join(err, f.Close())
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if f.Name() != path {
		if err := fsys.Rename(f.Name(), path); err != nil {
			return err
		}
	}
	return SyncName(path)
}

// SyncName makes the name of a new or renamed file durable. It follows symbolic links.
func SyncName(path string) error {
	if !fsys.Simulated(path) {
		if target, err := filepath.EvalSymlinks(path); err == nil {
			path = target
		}
	}
	return syncDirIfPossible(filepath.Dir(path))
}

// syncDirIfPossible is SyncDir for directories that users choose. Windows and some network file systems cannot sync a
// directory, and neither can a user who may write to it but not list it.
func syncDirIfPossible(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	err := SyncDir(dir)
	if errors.Is(err, os.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}

// SyncDir makes the names in dir durable: those made, renamed and removed.
func SyncDir(dir string) error {
	d, err := fsys.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// MkdirAll is os.MkdirAll, and also makes the name of each directory that it creates durable.
// Otherwise a power failure could take a new directory away with all the synced files in it.
func MkdirAll(dir string, perm os.FileMode) error { return mkdirAll(dir, perm, syncDirIfPossible) }

func mkdirAll(dir string, perm os.FileMode, syncDir func(string) error) error {
	var parents []string // of the directories that are missing
	for d := filepath.Clean(dir); d != filepath.Dir(d); d = filepath.Dir(d) {
		if _, err := fsys.Stat(d); err == nil {
			break
		}
		parents = append(parents, filepath.Dir(d))
	}
	err := fsys.MkdirAll(dir, perm)
	for i := 0; err == nil && i < len(parents); i++ {
		err = syncDir(parents[i])
	}
	return err
}
