package rocks

// #include "shim.h"
import "C"

import (
	"context"
	"errors"
	"sync"

	"github.com/arionkv/arion/replica/engine"
)

// Compact implements engine.Engine. The call into C may last for minutes, and Close has to wait for
// it. RocksDB polls a flag meanwhile, which is set when either ctx ends or Close begins.
func (s *store) Compact(ctx context.Context, o engine.CompactOptions) error {
	if err := ctx.Err(); err != nil { // the flag below is set by another goroutine, perhaps too late
		return err
	}
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	if o.Gradual {
		if err := s.limitCompactions(1); err != nil {
			return err
		}
		defer func() { _ = s.limitCompactions(usualCompactionTables) }() // the lower limit only costs time
	}
	to := o.To
	if to == nil {
		to = engine.InternalPrefix
	}
	f := &cancelFlag{c: C.arion_flag_new()}
	defer f.free()
	defer context.AfterFunc(ctx, f.set)()
	defer context.AfterFunc(s.life, f.set)()

	err := s.take("compact", C.arion_compact(s.c, ptr(o.From), C.size_t(len(o.From)), ptr(to), C.size_t(len(to)),
		C.int(o.Bottom), f.c))
	switch {
	case !errors.Is(err, errCancelled):
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	default:
		return engine.ErrClosed
	}
}

// usualCompactionTables is RocksDB's default for the input of one compaction, in tables.
const usualCompactionTables = 25

// limitCompactions bounds the input of each compaction to so many tables, as far as their overlap allows.
func (s *store) limitCompactions(tables uint64) error {
	return s.take("set options", C.arion_limit_compactions(s.c, C.uint64_t(tables*s.opener.cfg.TableBytes)))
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
