package rocks

// #cgo noescape arion_get
// #cgo nocallback arion_get
// #cgo nocallback arion_finish_fetch
// #cgo noescape arion_apply
// #cgo nocallback arion_apply
// #include "native/src/shim.h"
import "C"

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/sst"
)

// store is one open database.
type store struct {
	dir    string
	opener *Opener
	c      *C.arion_db
	hook   hook
	iters  engine.IterSet

	beforeFlush func()
	damaged     func(error)
	compactor   compactor
	direct      direct
	checkpoints checkpoints
	zstd        atomic.Bool   // the last level is compressed with ZSTD
	clockSec    atomic.Uint32 // the last of SetClock
	compacting  chan struct{} // holds a token during Compact
	unflushed   unflushed

	// life ends when Close begins; it cancels compactions.
	life context.Context
	end  context.CancelFunc

	// Every call into C holds mu for reading, Close for writing. closed is set
	// first, so that no call queues up behind a Close that waits.
	closed atomic.Bool
	mu     sync.RWMutex
}

var (
	_ engine.Engine       = (*store)(nil)
	_ engine.MemoryReader = (*store)(nil)
)

// enter admits a call into C; leave must follow if it returns nil.
func (s *store) enter() error {
	if s.closed.Load() {
		return engine.ErrClosed
	}
	s.mu.RLock()
	if s.closed.Load() {
		s.mu.RUnlock()
		return engine.ErrClosed
	}
	return nil
}

func (s *store) leave() { s.mu.RUnlock() }

// getRoom is how much Get grows a nearly full buffer before calling into C. A value that does not
// fit costs a second lookup.
const getRoom = 512

// Get implements engine.Engine.
func (s *store) Get(key, dst []byte) ([]byte, bool, error) { return s.get(key, dst, false) }

// GetFromMemory implements engine.MemoryReader.
func (s *store) GetFromMemory(key, dst []byte) ([]byte, bool, error) { return s.get(key, dst, true) }

func (s *store) get(key, dst []byte, memoryOnly bool) ([]byte, bool, error) {
	if err := s.enter(); err != nil {
		return dst, false, err
	}
	defer s.leave()
	if memoryOnly {
		if value, found, err := s.direct.get(s.direct.current(1), key, dst); !errors.Is(err, sst.ErrUndecided) {
			return value, found, err
		}
	}
	return s.getByRocksDB(nil, key, dst, memoryOnly)
}

// getByRocksDB loops because a value that did not fit may have been replaced by a still larger one before the
// next lookup. Here and in other reads, a nil at is the present.
func (s *store) getByRocksDB(at *C.arion_snapshot, key, dst []byte, memoryOnly bool) ([]byte, bool, error) {
	if cap(dst)-len(dst) < getRoom/8 {
		dst = slices.Grow(dst, getRoom)
	}
	var fetch C.arion_fetch
	for {
		free := dst[len(dst):cap(dst)]
		//nolint:gocritic // about the code that cgo generates
		r := C.arion_get(s.c, at, ptr(key), C.size_t(len(key)), ptr(free), C.size_t(len(free)),
			flag(memoryOnly), &fetch)
		switch r.code {
		case C.ARION_OK:
			return dst[:len(dst)+int(r.n)], true, nil
		case C.ARION_NOT_FOUND:
			return dst, false, nil
		case C.ARION_NOT_IN_MEMORY:
			if fetch.bytes == 0 {
				return dst, false, engine.ErrNotInMemory
			}
			return dst, false, blockFetch{fetch}
		case C.ARION_TOO_SMALL:
			dst = slices.Grow(dst, int(r.n))
		default:
			return dst, false, s.take("get", r)
		}
	}
}

// blockFetch is the engine.Fetch of one block. The system reads it into the page cache.
type blockFetch struct{ c C.arion_fetch }

func (blockFetch) Error() string { return engine.ErrNotInMemory.Error() }

func (blockFetch) Unwrap() error { return engine.ErrNotInMemory }

func (f blockFetch) Arrived() bool { return C.arion_finish_fetch(f.c, 0) != 0 }

func (f blockFetch) Await() { C.arion_finish_fetch(f.c, 1) }

// largeBatchBytes is the size beyond which a batch waits for its own flush while the memtables exceed their budget.
// Small requests can make such batches far faster than they are flushed.
const largeBatchBytes = 8 << 20

// Apply implements engine.Engine.
func (s *store) Apply(b *engine.Batch) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	if b.Len() == 0 {
		return nil
	}
	repr := b.Repr()
	s.holdBack(len(repr))
	s.compactor.written.Add(uint64(len(repr)))
	s.opener.applied.Add(uint64(len(repr)))
	recordRanges, entryRanges := b.DeletesRanges()
	r := C.arion_apply(s.c, ptr(repr), C.size_t(len(repr)), flag(recordRanges || entryRanges))
	if err := s.take("apply", r); err != nil {
		return err
	}
	if entryRanges {
		// An index is begun or dropped. Until the flush there are no direct reads, and no space comes back.
		_ = s.take("flush", C.arion_flush(s.c, 0)) // later writes report a failure
	}
	s.opener.maintainer.noteActive(uint64(r.n))
	if len(repr) > largeBatchBytes && uint64(C.arion_get_usage(s.opener.c).memtable_bytes) > s.opener.cfg.MemtablesBytes {
		_ = s.take("flush", C.arion_flush(s.c, 1)) // later writes report a failure
	}
	return nil
}

// Flush implements engine.Engine.
func (s *store) Flush() error { return s.flush(true) }

// flush switches to a new memtable. With wait it returns only once the old ones are on disk.
func (s *store) flush(wait bool) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	return s.take("flush", C.arion_flush(s.c, flag(wait)))
}

// SetClock implements engine.Engine.
func (s *store) SetClock(sec uint32) {
	if s.enter() != nil {
		return
	}
	defer s.leave()
	if s.clockSec.Swap(sec) > sec { // records that a merge has just dropped must not live again
		defer s.direct.suspend()()
	}
	C.arion_set_clock(s.c, C.uint32_t(sec))
}

// clock returns what SetClock was last told. The store must be entered.
func (s *store) clock() uint32 { return uint32(C.arion_get_state(s.c).clock) }

// Purge implements engine.Purger.
func (s *store) Purge(owned key.Slots) {
	if s.enter() != nil {
		return
	}
	defer s.leave()
	C.arion_set_owned(s.c, C.uint32_t(owned.From), C.uint32_t(owned.To))
	s.compactor.wake()
}

// SizeOf implements engine.Sizer.
func (s *store) SizeOf(lower, upper []byte) uint64 {
	if s.enter() != nil {
		return 0
	}
	defer s.leave()
	return uint64(C.arion_size_of(s.c, ptr(lower), C.size_t(len(lower)), ptr(upper), C.size_t(len(upper))))
}

// Stats implements engine.Engine.
func (s *store) Stats() engine.Stats {
	if s.enter() != nil {
		return engine.Stats{}
	}
	defer s.leave()
	var c C.arion_stats
	C.arion_get_stats(s.c, &c)
	figures, rate := s.compactor.figures.Load(), s.writeRate()
	return engine.Stats{
		SizeBytes:              uint64(c.size_bytes),
		HeldBytes:              uint64(c.held_bytes),
		EstimatedKeys:          uint64(c.estimated_keys),
		LiveBytes:              min(figures.LiveBytes, uint64(c.size_bytes)),
		EstimatedRecords:       uint64(max(0, int64(figures.Records)+int64(c.unflushed_records))),
		ExpiresIn:              figures.ExpiresAt - min(figures.ExpiresAt, s.clock()),
		MemtableBytes:          uint64(c.memtable_bytes),
		MemtableKeys:           uint64(c.memtable_keys),
		TableFiles:             uint64(c.table_files),
		Level0Files:            uint64(c.level0_files),
		TableReaderBytes:       uint64(c.table_reader_bytes),
		PendingCompactionBytes: figures.DebtBytes,
		RunningCompactions:     uint64(c.running_compactions) + uint64(s.compactor.running.Load()),
		RunningFlushes:         uint64(c.running_flushes),
		FilterDropped:          uint64(c.filter_dropped),
		WriteDelayed:           c.write_delayed != 0 || rate > 0,
		WriteStopped:           c.write_stopped != 0 || s.fill() >= 1,
		WriteBytesPerSec:       rate,
		OpenIters:              s.iters.Len(),
		BackgroundError:        s.take("background", C.arion_background_error(s.c)),
		MustReopen:             c.must_reopen != 0,
	}
}

// Close implements engine.Engine.
func (s *store) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	// 1. Calls inside end: compactions are cancelled, the others are short.
	s.end()
	s.mu.Lock()
	defer s.mu.Unlock()
	// 2. Iterators would outlive what they point to.
	itersErr := s.iters.CloseAll(s.dir)
	s.direct.drop()
	// 3. RocksDB would flush too, but swallow the error.
	flushErr := s.take("close: flush", C.arion_flush(s.c, 1))
	// 4. The database waits for its background work, which may still call the hook.
	C.arion_close(s.c)
	s.hook.free()
	s.opener.forget(s)
	return errors.Join(itersErr, flushErr)
}

// ptr is the address of b's first byte for the duration of a call; C looks at
// it only if the length beside it is positive.
func ptr(b []byte) *C.char { return (*C.char)(unsafe.Pointer(unsafe.SliceData(b))) }
