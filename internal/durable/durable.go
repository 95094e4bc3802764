// Package durable changes small files so that a crash leaves the old content or
// the new, and what was changed stays.
package durable

import (
	"errors"
	"os"
	"path/filepath"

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
	tmp := path + TmpSuffix
	f, err := fsys.OpenFile(tmp, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := fsys.Rename(tmp, path); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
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
func MkdirAll(dir string, perm os.FileMode) error { return mkdirAll(dir, perm, SyncDir) }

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
