// Package timeforms tracks how the strings in the field indexes of one engine are written, so that a query with a time
// bound or an order can read a narrow range. It keeps nothing on disk. See docs/design/0092-times.md.
package timeforms

import (
	"bytes"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// An Epoch counts the completed scans of the process. A scan does not see entries that were deleted before it, so its
// result does not describe an older snapshot.
type Epoch uint64

var epoch atomic.Uint64

// Now returns the current Epoch. Call it before taking a snapshot.
func Now() Epoch { return Epoch(epoch.Load()) }

// Index holds the forms in one index. They may include those of deleted entries until the next scan.
type Index struct {
	tracker  *Tracker
	known    atomic.Pointer[known]
	scanning atomic.Bool
	// outdated is true if a deleted entry may have been the last of its form.
	outdated atomic.Bool
	// written holds the forms that were stored during the running scan. It is guarded by tracker.writing.
	written *expr.TimeForms
}

// known is immutable.
type known struct {
	forms    *expr.TimeForms
	since    Epoch
	nextScan time.Time // the earliest
}

// Load returns the forms in a snapshot that has already been taken, in the given Epoch. It returns nil if they are not
// known.
func (x *Index) Load(snapshot Epoch) *expr.TimeForms {
	if k := x.known.Load(); k != nil && k.since <= snapshot {
		return k.forms
	}
	return nil
}

func keyOf(entry []byte) []byte { return fieldindex.FieldsAt(entry[engine.FieldEntryHeadLen:]) }

func (x *Index) notePut(key []byte) {
	if x.written != nil {
		x.written.Add(key)
	}
	if k := x.known.Load(); k != nil && !k.forms.Covers(key) {
		wider := k.forms.Clone()
		wider.Add(key)
		x.known.Store(&known{wider, k.since, k.nextScan})
	}
}

func (x *Index) noteDelete(key []byte) {
	if k := x.known.Load(); k != nil && !x.outdated.Load() && k.forms.MayShrinkWithout(key) {
		x.outdated.Store(true)
	}
}

// Tracker holds the forms of the field indexes that queries have asked about. The zero value is ready to use.
type Tracker struct {
	// writing keeps a scan from beginning between the noting of a batch and its storing.
	writing sync.Mutex
	indexes sync.Map // from the ID to the *Index
}

// Of returns the forms of the index with the given ID.
func (t *Tracker) Of(id uint64) *Index {
	x, ok := t.indexes.Load(id)
	if !ok {
		x, _ = t.indexes.LoadOrStore(id, &Index{tracker: t})
	}
	return x.(*Index)
}

// Store notes the entries in a batch, and then calls store, which must pass the batch to the engine. It must be used
// for every batch that adds an entry.
func (t *Tracker) Store(b *engine.Batch, store func() error) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	b.Each(func(kind engine.Kind, k, _ []byte) {
		if len(k) < engine.FieldEntryHeadLen || !bytes.HasPrefix(k, engine.FieldIndexPrefix) {
			return
		}
		id := binary.BigEndian.Uint64(k[len(engine.FieldIndexPrefix):])
		switch x, tracked := t.indexes.Load(id); {
		case !tracked:
		case kind == engine.KindDeleteRange: // the index is dropped or rebuilt
			t.indexes.Delete(id)
		case kind == engine.KindDelete:
			x.(*Index).noteDelete(keyOf(k))
		default:
			x.(*Index).notePut(keyOf(k))
		}
	})
	return store()
}

// scans limits the scans in progress in the whole process, because one query reaches every shard at once.
var scans = make(chan struct{}, 2)

// restFactor is the pause after a repeated scan, as a multiple of its duration.
const restFactor = 100

// BeginScan reports whether the caller should call Scan.
func (x *Index) BeginScan() bool {
	k := x.known.Load()
	due := k == nil || (x.outdated.Load() && time.Now().After(k.nextScan))
	return due && x.scanning.CompareAndSwap(false, true)
}

// Scan finds the forms of the entries that are stored for an index. It gives up, without an error, as soon as stopped
// returns true.
func (x *Index) Scan(r engine.Reader, index *fieldindex.Index, stopped func() bool) error {
	defer x.scanning.Store(false)
	scans <- struct{}{}
	defer func() { <-scans }()
	began := time.Now()
	x.tracker.writing.Lock()
	x.written = new(expr.TimeForms)
	x.outdated.Store(false)
	x.tracker.writing.Unlock()

	forms, err := readForms(r, index, stopped)

	x.tracker.writing.Lock()
	defer x.tracker.writing.Unlock()
	if forms != nil {
		forms.AddAll(x.written)
		k := &known{forms: forms, since: Epoch(epoch.Add(1))}
		if x.known.Load() != nil {
			k.nextScan = time.Now().Add(restFactor * time.Since(began))
		}
		x.known.Store(k)
	}
	x.written = nil
	return err
}

// readForms returns nil unless it has read the whole index.
func readForms(r engine.Reader, index *fieldindex.Index, stopped func() bool) (*expr.TimeForms, error) {
	const pageRows, pageBytes = 1024, 256 << 10
	head := binary.BigEndian.AppendUint64(bytes.Clone(engine.FieldIndexPrefix), index.ID())
	keys := expr.Span{From: head, To: key.Successor(head)}
	if index.Paths.Len() == 1 {
		keys = expr.TextKeys().Prefixed(head)
	}
	iter, err := r.NewIter(engine.IterOptions{Lower: keys.From, Upper: keys.To, Bulk: true, Label: "time forms"})
	if err != nil {
		return nil, err
	}
	defer iter.Close()
	forms := new(expr.TimeForms)
	for page := new(engine.Page); !stopped(); {
		if err := iter.Next(pageRows, pageBytes, page); err != nil {
			return nil, err
		}
		if page.Len() == 0 {
			return forms, nil
		}
		for i := range page.Len() {
			forms.Add(keyOf(page.Key(i)))
		}
	}
	return nil, nil
}
