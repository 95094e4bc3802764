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

func TestFormsCoverStoredAndLaterEntries(t *testing.T) {
	const id = 7
	e, err := mem.Opener{}.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	paths, err := expr.ParsePaths("n", "at")
	require.NoError(t, err)
	head := binary.BigEndian.AppendUint64(slices.Clone(engine.FieldIndexPrefix), id)
	put := func(at string) (*engine.Batch, expr.TimeForms) {
		fields, _ := paths.AppendKey(nil, expr.Row{Value: []byte(`{"n":1,"at":"` + at + `"}`)})
		forms, b := expr.TimeFormsOf(fields, 2), new(engine.Batch)
		b.PutHeader(slices.Concat(head, fieldindex.Complete(fields, []byte("\x05key\x00\x01"))), record.Header{}, nil)
		return b, forms
	}
	var tracker Tracker
	scan := func(stopped bool) {
		require.True(t, tracker.Of(id).BeginScan())
		require.False(t, tracker.Of(id).BeginScan())
		require.NoError(t, tracker.Of(id).Scan(e, id, func() bool { return stopped }))
	}

	old, inUTC := put("2031-03-02T10:00:00Z")
	require.NoError(t, e.Apply(old))
	scan(true)
	require.Equal(t, expr.AnyTimeForms, tracker.Of(id).Load())

	pending, withSpace := put("2031-03-02 10:00:00")
	tracker.Note(pending) // the engine gets this batch only after the scan
	scan(false)
	require.Equal(t, inUTC|withSpace, tracker.Of(id).Load())
	require.False(t, tracker.Of(id).BeginScan())

	later, withOffset := put("2031-03-02T10:00:00+02:00")
	tracker.Note(later)
	held := tracker.Of(id)
	require.Equal(t, inUTC|withSpace|withOffset, held.Load())

	var drop engine.Batch
	drop.DeleteRange(head, key.Successor(head))
	tracker.Note(&drop)
	require.NoError(t, e.Apply(&drop))
	require.Equal(t, expr.AnyTimeForms, held.Load())
	scan(false)
	require.Zero(t, tracker.Of(id).Load())
}
