package rocks

// #cgo noescape arion_multi_get
// #cgo nocallback arion_multi_get
// #include "native/src/shim.h"
import "C"

import (
	"bytes"
	"errors"
	"sync"
	"unsafe"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/sst"
)

// MultiGet implements engine.Engine.
func (s *store) MultiGet(keys [][]byte, p *engine.Page) error { return s.multiGet(keys, p, false) }

// MultiGetFromMemory implements engine.MemoryReader.
func (s *store) MultiGetFromMemory(keys [][]byte, p *engine.Page) error {
	return s.multiGet(keys, p, true)
}

func (s *store) multiGet(keys [][]byte, p *engine.Page, memoryOnly bool) error {
	p.Reset()
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	if memoryOnly {
		return s.multiGetFromMemory(s.direct.current(len(keys)), nil, keys, p)
	}
	return s.multiGetByRocksDB(nil, keys, p, false)
}

// multiGetFromMemory looks up keys without waiting for the disk, using the direct view v where possible. The
// view may be nil, and must not be newer than the given RocksDB snapshot.
func (s *store) multiGetFromMemory(v *directView, at *C.arion_snapshot, keys [][]byte, p *engine.Page) error {
	if v != nil && !dense(keys) {
		err := s.multiGetDirectly(v, at, keys, p)
		if err == nil {
			return nil
		}
		p.Reset()
		if errors.Is(err, engine.ErrNotInMemory) {
			return engine.ErrNotInMemory
		}
	}
	return s.multiGetByRocksDB(at, keys, p, true)
}

// dense reports whether there are many keys and they appear to be adjacent. RocksDB finds such keys with a
// single iterator (multiget.cc).
func dense(keys [][]byte) bool {
	const many = 16
	return len(keys) >= many && bytes.HasPrefix(keys[len(keys)-1], keys[0][:min(len(keys[0]), key.SlotLen)])
}

// splitLookup holds the reusable buffers of multiGetDirectly.
type splitLookup struct {
	recent [][]byte    // the keys that may be in a memtable
	page   engine.Page // the values of the keys in recent
	direct []bool      // for each requested key, whether it is read directly
	value  []byte
}

var splitLookups = sync.Pool{New: func() any { return new(splitLookup) }}

func (l *splitLookup) release() {
	if clear(l.recent); l.page.Bytes() <= maxRoomBytes {
		l.recent, l.direct = l.recent[:0], l.direct[:0]
		splitLookups.Put(l)
	}
}

// multiGetDirectly first asks RocksDB for the keys that may be in a memtable, and then reads the other keys
// directly from the table files. It verifies that those keys are still unchanged, so all values are from the
// same point in time.
func (s *store) multiGetDirectly(v *directView, at *C.arion_snapshot, keys [][]byte, p *engine.Page) error {
	l := splitLookups.Get().(*splitLookup)
	defer l.release()
	for _, k := range keys {
		_, decides := s.direct.probe(v, k)
		if l.direct = append(l.direct, decides); !decides {
			l.recent = append(l.recent, k)
		}
	}
	if err := s.multiGetByRocksDB(at, l.recent, &l.page, true); err != nil {
		return err
	}
	row, lookup := 0, v.Begin()
	defer lookup.End()
	for i, k := range keys {
		var found bool
		var err error
		if l.direct[i] {
			l.value, found, err = s.direct.getWith(v, &lookup, k, l.value[:0])
		} else if found, row = l.page.Found(row), row+1; found {
			l.value = append(l.value[:0], l.page.Value(row-1)...)
		}
		switch {
		case err != nil:
			return err
		case !found:
			p.AppendMissing()
		case p.Bytes()+len(l.value) > engine.MaxLookup:
			return sst.ErrUndecided
		default:
			p.Append(nil, l.value)
		}
	}
	if s.direct.view.Load() != v { // a concurrent ingest would not have been visible in any memtable
		return sst.ErrUndecided
	}
	return nil
}

// valueGuess is the buffer space that MultiGet reserves per key before the value sizes are known.
const valueGuess = 128

func (s *store) multiGetByRocksDB(at *C.arion_snapshot, keys [][]byte, p *engine.Page, memoryOnly bool) error {
	if p.Reset(); len(keys) == 0 {
		return nil
	}
	packed, lens := p.UnsafePack(keys)
	buf, rows := p.UnsafeReserve(valueGuess*len(keys), len(keys))
	// If the buffer is too small, C keeps the values in held, so the lookup does not have to be repeated.
	var held *C.arion_values
	r := C.arion_multi_get(s.c, at, ptr(packed), (*C.uint32_t)(unsafe.SliceData(lens)), C.size_t(len(keys)),
		ptr(buf), C.size_t(len(buf)), rowPtr(rows), flag(memoryOnly), &held) //nolint:gocritic // about the code that cgo generates
	if r.code == C.ARION_NOT_IN_MEMORY {
		return engine.ErrNotInMemory
	}
	if err := s.take("multi-get", r); err != nil {
		return err
	}
	if r.code == C.ARION_TOO_SMALL {
		buf, rows = p.UnsafeReserve(int(r.n), len(keys))
		C.arion_values_copy(held, ptr(buf), rowPtr(rows))
	}
	p.UnsafeCommit(int(r.n), len(keys))
	return nil
}
