package mem

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/google/btree"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/headroom"
	"github.com/arionkv/arion/replica/engine"
)

// saveView writes the present state into dir, atomically.
func (e *Engine) saveView(dir string) error {
	e.flushMu.Lock()
	defer e.flushMu.Unlock()
	view, err := e.view()
	if err != nil {
		return err
	}
	if e.beforeFlush != nil {
		e.beforeFlush()
	}
	return e.save(dir, view)
}

// save writes view to dir as one batch and renames it into place. Like RocksDB it syncs the file
// and dir, but not the parent of dir.
func (e *Engine) save(dir string, view *btree.BTreeG[item]) error {
	var b engine.Batch
	view.Ascend(func(it item) bool {
		b.Put(it.key, it.value)
		return true
	})
	path := filepath.Join(dir, dataFile)
	err := writeFile(path+".tmp", b.Repr())
	if err == nil {
		err = fsys.Rename(path+".tmp", path)
	}
	if err == nil {
		err = syncPath(dir)
	}
	return markNoSpace(err)
}

// markNoSpace adds engine.ErrNoSpace to the error of a full disk or an exceeded quota.
func markNoSpace(err error) error {
	if headroom.Exhausted(err) {
		return fmt.Errorf("%w: %w", engine.ErrNoSpace, err)
	}
	return err
}

func writeFile(path string, content []byte) error {
	if err := fsys.WriteFile(path, content, 0o644); err != nil {
		return err
	}
	return syncPath(path)
}

// syncPath syncs a file or directory on a simulated disk. On a real one that would only slow tests
// down, as they never cut its power.
func syncPath(path string) error {
	if !fsys.Simulated(path) {
		return nil
	}
	f, err := fsys.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (e *Engine) load() error {
	b, err := readBatch(filepath.Join(e.dir, dataFile))
	if err == nil {
		applyTo(e.tree, b)
	}
	return err
}

func readBatch(path string) (*engine.Batch, error) {
	repr, err := fsys.ReadFile(path)
	if err != nil {
		return nil, err
	}
	b, err := engine.ParseBatch(repr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", engine.ErrCorruption, err)
	}
	return b, nil
}
