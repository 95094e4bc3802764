package raft

import (
	"io"
	"os"

	"github.com/lni/vfs"

	"github.com/arionkv/arion/internal/env/fsys"
)

// filesAt returns the file system that dragonboat is to use for dir.
func filesAt(dir string) vfs.FS {
	if fsys.Simulated(dir) {
		return simulatedFS{vfs.Default}
	}
	return vfs.Default
}

// simulatedFS sends dragonboat's file operations through package fsys. The embedded FS handles
// path names, and the calls that only dragonboat's own logs make.
type simulatedFS struct{ vfs.FS }

func (simulatedFS) Create(name string) (vfs.File, error)  { return fsys.Create(name) }
func (simulatedFS) OpenDir(name string) (vfs.File, error) { return fsys.Open(name) }

func (simulatedFS) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) { return fsys.Open(name) }

func (simulatedFS) OpenForAppend(name string) (vfs.File, error) {
	return fsys.OpenFile(name, os.O_RDWR|os.O_APPEND, 0)
}

func (simulatedFS) Remove(name string) error                    { return fsys.Remove(name) }
func (simulatedFS) RemoveAll(name string) error                 { return fsys.RemoveAll(name) }
func (simulatedFS) Rename(from, to string) error                { return fsys.Rename(from, to) }
func (simulatedFS) MkdirAll(dir string, perm os.FileMode) error { return fsys.MkdirAll(dir, perm) }
func (simulatedFS) Stat(name string) (os.FileInfo, error)       { return fsys.Stat(name) }

// Lock only creates the file: a simulated disk has one process.
func (simulatedFS) Lock(name string) (io.Closer, error) { return fsys.Create(name) }

func (simulatedFS) List(dir string) ([]string, error) {
	entries, err := fsys.ReadDir(dir)
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, err
}
