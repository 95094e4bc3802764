// Package timeforms tracks how the timestamps in the field indexes of one engine are written, so that a query with a
// time bound can read a narrow range. It keeps nothing on disk. See docs/design/0092-times.md.
package timeforms

import (
	"bytes"
	"encoding/binary"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// Index holds the forms in one index. Forms are only ever added, so they may include those of deleted entries.
type Index struct {
	forms           atomic.Uint32
	scanning, known atomic.Bool
}

// Load returns the forms, or expr.AnyTimeForms if x is nil or has not been scanned. The result covers a snapshot if
// Load returns it both before and after the snapshot is taken.
func (x *Index) Load() expr.TimeForms {
	if x == nil || !x.known.Load() {
		return expr.AnyTimeForms
	}
	return expr.TimeForms(x.forms.Load())
}

func (x *Index) add(forms expr.TimeForms) {
	if uint32(forms)&^x.forms.Load() != 0 { // queries read this cache line, so avoid writing it
		x.forms.Or(uint32(forms))
	}
}

func formsOf(entry []byte) expr.TimeForms {
	return expr.TimeFormsOf(fieldindex.FieldsAt(entry[engine.FieldEntryHeadLen:]), fieldindex.MaxPaths)
}

// Tracker holds the forms of all field indexes of an engine. The zero value is ready to use.
type Tracker struct {
	mu      sync.Mutex
	indexes map[uint64]*Index
}

// Of returns the forms of the index with the given ID.
func (t *Tracker) Of(id uint64) *Index {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.indexes == nil {
		t.indexes = map[uint64]*Index{}
	}
	if t.indexes[id] == nil {
		t.indexes[id] = new(Index)
	}
	return t.indexes[id]
}

// forget drops the forms of an index whose entries are being deleted, so that a rebuilt index starts afresh.
func (t *Tracker) forget(id uint64) {
	t.Of(id).add(expr.AnyTimeForms) // a query may still hold this Index
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.indexes, id)
}

// Note adds the forms of the entries in a batch. It must be called for every batch, before the engine gets it.
func (t *Tracker) Note(b *engine.Batch) {
	b.Each(func(kind engine.Kind, k, _ []byte) {
		if len(k) < engine.FieldEntryHeadLen || !bytes.HasPrefix(k, engine.FieldIndexPrefix) {
			return
		}
		id := binary.BigEndian.Uint64(k[len(engine.FieldIndexPrefix):])
		switch kind {
		case engine.KindDelete:
		case engine.KindDeleteRange:
			t.forget(id)
		default:
			if forms := formsOf(k); forms != 0 {
				t.Of(id).add(forms)
			}
		}
	})
}

// maxScans limits the scans in progress in the whole process, because one query reaches every shard at once.
const maxScans = 2

var scans atomic.Int32

// BeginScan reports whether the caller should call Scan. It returns false if the forms are known, or if too many scans
// are in progress; a later query then tries again.
func (x *Index) BeginScan() bool {
	if x.known.Load() {
		return false
	}
	if scans.Add(1) <= maxScans && x.scanning.CompareAndSwap(false, true) {
		return true
	}
	scans.Add(-1)
	return false
}

// Scan adds the forms of the entries that are stored for the index with the given ID. It gives up, without an error,
// as soon as stopped returns true.
func (x *Index) Scan(r engine.Reader, id uint64, stopped func() bool) error {
	const pageRows, pageBytes = 1024, 256 << 10
	defer scans.Add(-1)
	defer x.scanning.Store(false)
	head := binary.BigEndian.AppendUint64(bytes.Clone(engine.FieldIndexPrefix), id)
	iter, err := r.NewIter(engine.IterOptions{Lower: head, Upper: key.Successor(head), Bulk: true, Label: "time forms"})
	if err != nil {
		return err
	}
	defer iter.Close()
	for page := new(engine.Page); !stopped(); {
		if err := iter.Next(pageRows, pageBytes, page); err != nil {
			return err
		}
		if page.Len() == 0 {
			x.known.Store(true)
			break
		}
		for i := range page.Len() {
			x.add(formsOf(page.Key(i)))
		}
	}
	return nil
}
