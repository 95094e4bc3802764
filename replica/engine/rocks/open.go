package rocks

// #include "native/src/shim.h"
import "C"

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/replica/engine"
)

// Open opens or creates the database in dir. The parent of a new dir is synced.
//
// The store is registered first and counts as closed until RocksDB has opened it. That keeps
// Opener.Close from freeing the shared parts meanwhile, without holding a lock that would make
// databases open one by one.
func (o *Opener) Open(dir string, opts engine.Options) (engine.Engine, error) {
	s := &store{dir: dir, opener: o, damaged: opts.Damaged}
	s.closed.Store(true) // the maintainer sees it before it is open
	err := o.admit(s)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}
	if err = prepare(dir, opts.MustExist); err != nil {
		err = fmt.Errorf("open %s: %w", dir, err)
	} else {
		err = s.open(opts)
	}
	if err != nil {
		o.forget(s)
		return nil, err
	}
	return s, nil
}

func (s *store) open(opts engine.Options) error {
	s.beforeFlush, s.hook, s.compacting = opts.BeforeFlush, newHook(s), make(chan struct{}, 1)
	s.compactor.init(s)
	s.direct.s, s.direct.misread = s, opts.Misread
	var c *C.arion_db
	r := C.arion_open(s.opener.c, ptr([]byte(s.dir)), C.size_t(len(s.dir)), flag(!opts.MustExist), C.uintptr_t(s.hook), &c)
	if err := s.take("open", r); err != nil {
		s.hook.free()
		return err
	}
	s.c = c
	s.life, s.end = context.WithCancel(context.Background())
	s.closed.Store(false)
	s.compactor.wake()
	return nil
}

// prepare makes sure that RocksDB does not create an empty database where one
// was lost: without CURRENT it would, even beside tables full of data.
func prepare(dir string, mustExist bool) error {
	_, err := os.Stat(filepath.Join(dir, "CURRENT"))
	if err == nil {
		return checkDatabase(dir)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(tablesIn(dir)) > 0 {
		return fmt.Errorf("%w: the directory has SST files but no CURRENT file", engine.ErrCorruption)
	}
	if mustExist {
		return engine.ErrNotExist
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(dir))
}

// Checkpoint implements engine.Engine.
func (s *store) Checkpoint(dir string) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	err := s.checkpoint(dir)
	for try := 1; errors.Is(err, errNoFile) && try < checkpointTries; try++ {
		// A change of settings replaces the file of options while the checkpoint is
		// about to link it, which RocksDB 7.8 does not exclude.
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
		err = s.checkpoint(dir)
	}
	if err != nil {
		return err
	}
	s.checkpoints.add(dir)
	return durable.SyncDir(filepath.Dir(dir))
}

const checkpointTries = 5

func (s *store) checkpoint(dir string) error {
	return s.classify(take("checkpoint", dir, C.arion_checkpoint(s.c, ptr([]byte(dir)), C.size_t(len(dir)))))
}
