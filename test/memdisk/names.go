package memdisk

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// locate returns the entry that path names, which need not exist. d.mu must be held.
func (d *Disk) locate(path string) (entry, error) {
	path = filepath.Clean(path)
	if !strings.HasPrefix(path, d.dir+string(filepath.Separator)) {
		return entry{}, syscall.EBUSY // the mount point
	}
	dir, err := d.find(filepath.Dir(path))
	if err == nil && !dir.mode.IsDir() {
		err = syscall.ENOTDIR
	}
	return entry{dir, filepath.Base(path)}, err
}

// find returns what path names. It follows links, whose targets must be relative. d.mu must be held.
func (d *Disk) find(path string) (*inode, error) {
	if filepath.Clean(path) == d.dir {
		return d.tree.root, nil
	}
	e, err := d.locate(path)
	if err != nil {
		return nil, err
	}
	switch n := e.dir.names[e.name]; {
	case n == nil:
		return nil, syscall.ENOENT
	case n.mode&fs.ModeSymlink != 0:
		return d.find(filepath.Join(filepath.Dir(path), n.target))
	default:
		return n, nil
	}
}

// existing is locate for a name that must exist.
func (d *Disk) existing(path string) (entry, *inode, error) {
	e, err := d.locate(path)
	if err != nil {
		return e, nil, err
	}
	if n := e.dir.names[e.name]; n != nil {
		return e, n, nil
	}
	return e, nil, syscall.ENOENT
}

// create gives n a new name. d.mu must be held.
func (d *Disk) create(path string, n *inode) error {
	e, err := d.locate(path)
	switch {
	case errors.Is(err, syscall.EBUSY), err == nil && e.dir.names[e.name] != nil:
		return syscall.EEXIST
	case err != nil:
		return err
	}
	if err = d.room(footprint(0)); err == nil {
		d.tree.move(n, entry{}, e)
	}
	return err
}

// Mkdir implements fsys.FS.
func (d *Disk) Mkdir(path string, perm fs.FileMode) error {
	return d.change("mkdir", path, func() error { return d.create(path, newInode(fs.ModeDir|perm)) })
}

// Symlink implements fsys.FS.
func (d *Disk) Symlink(target, path string) error {
	link := newInode(fs.ModeSymlink)
	link.target = target
	return d.change("symlink", path, func() error { return d.create(path, link) })
}

// Readlink implements fsys.FS.
func (d *Disk) Readlink(path string) (target string, err error) {
	err = d.look("readlink", path, func() error {
		_, n, err := d.existing(path)
		if err != nil {
			return err
		}
		if target = n.target; target == "" {
			return syscall.EINVAL
		}
		return nil
	})
	return target, err
}

// Remove implements fsys.FS.
func (d *Disk) Remove(path string) error {
	return d.change("remove", path, func() error {
		e, n, err := d.existing(path)
		if err != nil {
			return err
		}
		if len(n.names) > 0 {
			return syscall.ENOTEMPTY
		}
		d.tree.move(n, e, entry{})
		return nil
	})
}

// Rename implements fsys.FS. Like os.Rename, it does not replace a directory.
func (d *Disk) Rename(from, to string) error {
	return d.change("rename", from, func() error {
		source, n, err := d.existing(from)
		if err != nil {
			return err
		}
		target, err := d.locate(to)
		if err != nil {
			return err
		}
		switch old := target.dir.names[target.name]; {
		case old != nil && old.mode.IsDir():
			return syscall.EEXIST
		case old != nil && n.mode.IsDir():
			return syscall.ENOTDIR
		case target == source:
			return nil
		case strings.HasPrefix(to, from+string(filepath.Separator)):
			return syscall.EINVAL
		}
		d.tree.move(n, source, target)
		return nil
	})
}

// Stat implements fsys.FS.
func (d *Disk) Stat(path string) (found fs.FileInfo, err error) {
	err = d.look("stat", path, func() error {
		n, err := d.find(path)
		if err == nil {
			found = n.info(filepath.Base(path))
		}
		return err
	})
	return found, err
}

// ReadDir implements fsys.FS.
func (d *Disk) ReadDir(path string) (entries []fs.DirEntry, err error) {
	err = d.look("readdir", path, func() error {
		n, err := d.find(path)
		if err != nil {
			return err
		}
		if !n.mode.IsDir() {
			return syscall.ENOTDIR
		}
		for _, name := range slices.Sorted(maps.Keys(n.names)) {
			entries = append(entries, fs.FileInfoToDirEntry(n.names[name].info(name)))
		}
		return nil
	})
	return entries, err
}

// info implements fs.FileInfo.
type info struct {
	name     string
	size     int64
	mode     fs.FileMode
	modified time.Time
}

func (n *inode) info(name string) info { return info{name, n.size, n.mode, n.modified} }

func (i info) Name() string       { return i.name }
func (i info) Size() int64        { return i.size }
func (i info) Mode() fs.FileMode  { return i.mode }
func (i info) ModTime() time.Time { return i.modified }
func (i info) IsDir() bool        { return i.mode.IsDir() }
func (info) Sys() any             { return nil }
