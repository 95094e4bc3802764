package rocks

// #include "native/src/shim.h"
import "C"

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/lsm"
)

// Compact implements engine.Engine. It may last for minutes, and Close has to wait for it, so it is
// cancelled when either ctx ends or Close begins.
func (s *store) Compact(ctx context.Context, o engine.CompactOptions) error {
	if err := ctx.Err(); err != nil { // the work is cancelled by another goroutine, perhaps too late
		return err
	}
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	if o.To == nil {
		o.To = engine.InternalPrefix
	}
	both, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()
	err := s.compactInTurn(both, o)
	switch {
	case !errors.Is(err, errCancelled):
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	default:
		return engine.ErrClosed
	}
}

// compactInTurn waits for an earlier call of Compact to end, and then does the work.
func (s *store) compactInTurn(ctx context.Context, o engine.CompactOptions) error {
	select {
	case s.compacting <- struct{}{}:
		defer func() { <-s.compacting }()
	case <-ctx.Done():
		return errCancelled
	}
	if err := s.rewrite(ctx, o); err != nil || !o.Erase {
		return err
	}
	return s.renewManifest(ctx)
}

// rewrite compacts the tables that o selects.
func (s *store) rewrite(ctx context.Context, o engine.CompactOptions) error {
	if o.AwaitSnapshots {
		if err := s.awaitSnapshots(ctx); err != nil {
			return err
		}
	}
	if err := s.take("flush", C.arion_flush(s.c, 1)); err != nil && !o.Gradual { // a gradual one is for a full disk
		return err
	}
	if o.Gradual {
		defer s.compactor.pause()()
		defer s.direct.suspend()() // each step needs the space of the tables that the last has replaced
		f := &cancelFlag{c: C.arion_flag_new()}
		defer f.free()
		defer context.AfterFunc(ctx, f.set)()
		return s.compactGradually(o, f)
	}
	if bytes.Compare(o.From, o.To) >= 0 {
		return nil
	}
	return s.compactor.order(ctx, o.From, o.To, o.Bottom != setting.BottomSkip)
}

// renewManifest rewrites the smallest table of the last level. That starts a manifest without the first and last keys
// of the tables that the previous merge has replaced; see SetShortManifests in options.cc.
func (s *store) renewManifest(ctx context.Context) error {
	defer s.compactor.pause()()
	last := slices.DeleteFunc(s.liveTables(), func(t *lsm.Table) bool { return t.Level != lsm.LastLevel })
	if len(last) == 0 {
		return nil
	}
	smallest := slices.MinFunc(last, func(a, b *lsm.Table) int { return cmp.Compare(a.Bytes, b.Bytes) })
	_, err := s.merge(ctx, &lsm.Job{Inputs: []*lsm.Table{smallest}, Level: lsm.LastLevel})
	s.direct.merged()
	return err
}

// awaitSnapshots waits until every open snapshot sees the writes so far. A snapshot lasts for one request. If one
// hangs, the compaction goes ahead, since a full disk needs whatever it can free.
func (s *store) awaitSnapshots(ctx context.Context) error {
	const patience, poll = 30 * time.Second, 10 * time.Millisecond
	last := C.arion_last_sequence(s.c)
	for began := time.Now(); time.Since(began) < patience; {
		oldest := C.arion_oldest_snapshot(s.c)
		if oldest == 0 || oldest >= last {
			break
		}
		select {
		case <-ctx.Done():
			return errCancelled
		case <-time.After(poll):
		}
	}
	return nil
}

// compactRange leaves the work to RocksDB, which merges one level after the other into the next.
func (s *store) compactRange(o engine.CompactOptions, f *cancelFlag) error {
	err := s.take("compact", C.arion_compact(s.c, ptr(o.From), C.size_t(len(o.From)), ptr(o.To), C.size_t(len(o.To)),
		C.int(o.Bottom), f.c))
	if errors.Is(err, engine.ErrNoSpace) {
		s.awaitCleanup()
	}
	return err
}

// awaitCleanup waits until the output of a compaction that has failed is deleted, which RocksDB does a
// second after it has reported the error. It gives up if other compactions keep running, or at Close.
func (s *store) awaitCleanup() {
	const patience, poll = 5 * time.Second, 10 * time.Millisecond
	for began := time.Now(); C.arion_running_compactions(s.c) > 0 && time.Since(began) < patience && s.life.Err() == nil; {
		time.Sleep(poll)
	}
}

const (
	// usualCompactionTables is RocksDB's default for the input of one compaction, in tables.
	usualCompactionTables = 25
	// piecesPerTable sizes the files of a gradual compaction.
	piecesPerTable = 8
)

// compactGradually first tries RocksDB's way in the smallest steps that it has, which is all that is
// needed if few records survive. If that lacks room, the levels are merged piece by piece.
func (s *store) compactGradually(o engine.CompactOptions, f *cancelFlag) error {
	tableBytes := s.opener.cfg.TableBytes
	if err := s.limitCompactions(tableBytes / piecesPerTable); err != nil {
		return err
	}
	defer func() { _ = s.limitCompactions(usualCompactionTables * tableBytes) }() // the lower limit only costs time

	err := s.compactRange(o, f)
	if !errors.Is(err, engine.ErrNoSpace) {
		return err
	}
	if err := s.take("compact", C.arion_compact_piecewise(s.c, C.uint64_t(tableBytes/piecesPerTable), f.c)); err != nil {
		return err
	}
	return s.compactRange(o, f) // for what has expired in tables that nothing was merged into
}

// limitCompactions bounds the input of each compaction, as far as the overlap of tables allows.
func (s *store) limitCompactions(bytes uint64) error {
	return s.takeOptions("set options", C.arion_limit_compactions(s.c, C.uint64_t(bytes)))
}

// cancelFlag wraps the C flag that cancels a compaction. A context callback may still be running
// when Compact returns, so the mutex keeps set from touching freed memory.
type cancelFlag struct {
	mu sync.Mutex
	c  *C.arion_flag
}

func (f *cancelFlag) set() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.c != nil {
		C.arion_flag_set(f.c)
	}
}

func (f *cancelFlag) free() {
	f.mu.Lock()
	defer f.mu.Unlock()
	C.arion_flag_free(f.c)
	f.c = nil
}
