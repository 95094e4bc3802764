package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// copyPiece is the number of bytes copied between checks of the rate limit and the free space.
const copyPiece = 1 << 20

// A copier copies a replica's directory to another disk, in two passes.
type copier struct {
	ctx      context.Context
	from, to string
	disk     *Disk
	// copied maps the relative path of each file copied in the first pass to its metadata from before the copy.
	copied map[string]fs.FileInfo
	buf    []byte
}

func newCopier(ctx context.Context, from, to string, disk *Disk) *copier {
	return &copier{ctx: ctx, from: from, to: to, disk: disk, copied: map[string]fs.FileInfo{}, buf: make([]byte, copyPiece)}
}

// CopyDatabase durably copies the database of a closed replica into the given directory on d, replacing any
// previous contents.
func (d *Disk) CopyDatabase(ctx context.Context, from shard.Inspection, to string) error {
	if isDisputed(from.Dir) {
		return fmt.Errorf("%s is inconsistent with its shard's log, as recorded in its file %s", from.Dir, disputedFile)
	}
	if err := fsys.RemoveAll(to); err != nil {
		return err
	}
	return newCopier(ctx, from.Engine, to, d).finish()
}

// walk visits the replica's files and directories, skipping temporary ones.
func (c *copier) walk(visit func(name string, info fs.FileInfo, err error) error) error {
	return fs.WalkDir(fsys.DirFS(c.from), ".", func(name string, e fs.DirEntry, err error) error {
		if shard.Temporary(name) {
			if e.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		var info fs.FileInfo
		if err == nil {
			info, err = e.Info()
		}
		return visit(name, info, err)
	})
}

// copyTables is the first pass. It copies the engine's table files, which make up most of the data and are
// immutable once complete. The replica may be running, so files may appear and disappear. rate may be nil.
func (c *copier) copyTables(rate *jobs.Pacer) error {
	return c.walk(func(name string, info fs.FileInfo, err error) error {
		if ext := filepath.Ext(name); err == nil && (ext == ".sst" || ext == ".blob") {
			if err = c.copyFile(name, rate); err == nil {
				c.copied[name] = info
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// finish is the second pass. It makes the copy identical to the replica's directory, and syncs it. The
// replica must be closed.
func (c *copier) finish() error {
	var dirs []string
	err := c.walk(func(name string, info fs.FileInfo, err error) error {
		old := c.copied[name]
		delete(c.copied, name)
		switch {
		case err != nil:
			return err
		case info.IsDir():
			dirs = append(dirs, filepath.Join(c.to, name))
			return fsys.MkdirAll(filepath.Join(c.to, name), info.Mode().Perm())
		case old != nil && old.Size() == info.Size() && old.ModTime().Equal(info.ModTime()):
			return nil
		}
		return c.copyFile(name, nil)
	})
	for name := range c.copied { // deleted by a compaction since the first pass
		err = errors.Join(err, fsys.Remove(filepath.Join(c.to, name)))
	}
	for _, dir := range dirs {
		err = errors.Join(err, durable.SyncDir(dir))
	}
	return err
}

func (c *copier) copyFile(name string, rate *jobs.Pacer) (err error) {
	in, err := fsys.Open(filepath.Join(c.from, name))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	path := filepath.Join(c.to, name)
	if err := fsys.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	out, err := fsys.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(c.copyContent(store.Steady(out), in, rate), out.Sync(), out.Close())
}

func (c *copier) copyContent(out io.Writer, in io.Reader, rate *jobs.Pacer) error {
	for {
		n, err := in.Read(c.buf)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case rate != nil && !rate.Wait(n, c.ctx.Done()), c.ctx.Err() != nil:
			return c.ctx.Err()
		case c.disk.Low():
			return fmt.Errorf("%w: a move must leave free space of at least 2 x replica.disk_low_water", engine.ErrNoSpace)
		}
		if _, err := out.Write(c.buf[:n]); err != nil {
			return err
		}
	}
}

// removeDurably deletes a directory tree if it exists, and syncs its parent so that the deletion survives a
// power failure.
func removeDurably(dir string) error {
	if err := fsys.RemoveAll(dir); err != nil {
		return err
	}
	if err := durable.SyncDir(filepath.Dir(dir)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
