package timeforms

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
)

// trackedIndex is an index on the fields n and at.
type trackedIndex struct {
	Tracker
	t      *testing.T
	engine engine.Engine
	fields *fieldindex.Index
	head   []byte
}

func newTrackedIndex(t *testing.T) *trackedIndex {
	e, err := mem.Opener{}.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	paths, err := expr.ParsePaths("n", "at")
	require.NoError(t, err)
	fields, err := fieldindex.New(paths, nil)
	require.NoError(t, err)
	head := binary.BigEndian.AppendUint64(slices.Clone(engine.FieldIndexPrefix), fields.ID())
	return &trackedIndex{t: t, engine: e, fields: fields, head: head}
}

func (x *trackedIndex) index() *Index { return x.Of(x.fields.ID()) }

func (x *trackedIndex) key(at string) []byte {
	fields, _ := x.fields.Paths.AppendKey(nil, expr.Row{Value: []byte(`{"n":1,"at":"` + at + `"}`)})
	return fields
}

func (x *trackedIndex) entry(at string) []byte {
	return slices.Concat(x.head, fieldindex.Complete(x.key(at), []byte("\x05key\x00\x01")))
}

func (x *trackedIndex) write(fill func(b *engine.Batch)) {
	var b engine.Batch
	fill(&b)
	require.NoError(x.t, x.Store(&b, func() error { return x.engine.Apply(&b) }))
}

func (x *trackedIndex) put(at string) {
	x.write(func(b *engine.Batch) { b.PutHeader(x.entry(at), record.Header{}, nil) })
}

func (x *trackedIndex) remove(at string) { x.write(func(b *engine.Batch) { b.Delete(x.entry(at)) }) }

func (x *trackedIndex) scan(stopped func() bool) {
	require.True(x.t, x.index().BeginScan())
	require.False(x.t, x.index().BeginScan())
	require.NoError(x.t, x.index().Scan(x.engine, x.fields, stopped))
}

func (x *trackedIndex) covers(at string) bool { return x.index().Load(Now()).Covers(x.key(at)) }

func never() bool { return false }

const inUTC, withSpace, withOffset = "2031-03-02T10:00:00Z", "2031-03-02 10:00:00", "2031-03-02T10:00:00+02:00"

func TestFormsCoverStoredAndLaterEntries(t *testing.T) {
	x := newTrackedIndex(t)
	x.put(inUTC)
	x.scan(func() bool { return true })
	require.Nil(t, x.index().Load(Now()))

	x.scan(func() bool {
		x.put(withSpace) // behind the scan's iterator
		return false
	})
	require.True(t, x.covers(inUTC) && x.covers(withSpace))
	require.False(t, x.covers(withOffset) || x.covers("2031-03-02T10:00:01Z"))
	require.False(t, x.index().BeginScan())

	held := x.index().Load(Now())
	x.put(withOffset)
	require.True(t, x.covers(withOffset))
	require.False(t, held.Covers(x.key(withOffset)), "a query's forms must not change under it")

	x.write(func(b *engine.Batch) { b.DeleteRange(x.head, key.Successor(x.head)) })
	require.Nil(t, x.index().Load(Now()))
	x.scan(never)
	require.False(t, x.covers(inUTC))
}

func TestDeletedFormIsForgotten(t *testing.T) {
	const stray, later = "2030-03-20", "2031-03-02T11:00:00Z"
	x := newTrackedIndex(t)
	x.put(inUTC)
	x.put(later)
	x.scan(never)
	x.remove(inUTC)
	require.False(t, x.index().BeginScan(), "an index with one form has nothing to gain")

	x.put(stray)
	x.remove(later)
	require.False(t, x.index().BeginScan())
	snapshot := Now()
	x.remove(stray)
	require.True(t, x.covers(stray))
	x.scan(never)
	require.False(t, x.covers(stray))
	require.Nil(t, x.index().Load(snapshot), "that snapshot still has the deleted entry")
}
