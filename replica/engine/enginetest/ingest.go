package enginetest

import (
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// table writes a file of alternating keys and values.
func table(t *testing.T, e engine.Engine, kv ...string) string {
	path := filepath.Join(t.TempDir(), "table.sst")
	var b engine.Batch
	for i := 0; i < len(kv); i += 2 {
		b.Put([]byte(kv[i]), []byte(kv[i+1]))
	}
	require.NoError(t, engine.WriteTable(e, path, &b))
	return path
}

func testIngest(t *testing.T, o engine.Opener) {
	var synced atomic.Bool
	e, err := o.Open(t.TempDir(), engine.Options{BeforeFlush: func() { synced.Store(true) }})
	require.NoError(t, err)
	defer e.Close()
	get := func(k string) string {
		v, _, err := e.Get([]byte(k), nil)
		require.NoError(t, err)
		return string(v)
	}
	put(t, e, "a", "old", "b", "old")
	files := []string{table(t, e, "b", "new", "c", "new"), table(t, e, "d", "new")}
	require.Error(t, e.Ingest([]string{files[0], files[1] + ".absent"}))
	for range 3 { // until a cache has it
		require.Equal(t, "old", get("b"), "all or nothing")
	}
	require.NoError(t, e.Flush())
	synced.Store(false)
	require.NoError(t, e.Ingest(files))
	require.True(t, synced.Load(), "the engine must not be ahead of the log")
	require.Equal(t, "new", get("b"))
	put(t, e, "c", "newer")
	copied := filepath.Join(t.TempDir(), "copy")
	require.NoError(t, e.Checkpoint(copied))
	require.Equal(t, []string{"a=old", "b=new", "c=newer", "d=new"}, all(t, open(t, o, copied), engine.IterOptions{}))
}

// Ingested files have filters of another form than the others. These must not hide a record.
func testIngestedHashKeys(t *testing.T, o engine.Opener) {
	const count = 4000 // several pieces of a filter
	e := open(t, o, t.TempDir())
	prefix := func(i int) string { return string(key.Append([]byte{0, 0}, fmt.Appendf(nil, "%04d", i), nil)) }
	var kv []string
	for i := range count {
		kv = append(kv, prefix(i)+"a", "1", prefix(i)+"b", "2")
	}
	require.NoError(t, e.Ingest([]string{table(t, e, kv...)}))
	var p engine.Page
	for i := range count {
		require.Len(t, all(t, e, engine.IterOptions{Lower: []byte(prefix(i)), Upper: successor(prefix(i))}), 2, i)
		require.NoError(t, e.MultiGet(keys(prefix(i)+"a", prefix(count-1-i)+"b"), &p))
		require.Equal(t, []string{"=1", "=2"}, rows(&p))
	}
}

func testTableTakesOnlyPutsInOrder(t *testing.T, o engine.Opener) {
	e := open(t, o, t.TempDir())
	for name, add := range map[string]func(*engine.Batch){
		"smaller": func(b *engine.Batch) { b.Put([]byte("a"), nil) },
		"twice":   func(b *engine.Batch) { b.Put([]byte("b"), nil) },
		"delete":  func(b *engine.Batch) { b.Delete([]byte("c")) },
		"range":   func(b *engine.Batch) { b.DeleteRange([]byte("c"), nil) },
		"empty":   (*engine.Batch).Reset,
	} {
		var b engine.Batch
		b.Put([]byte("b"), nil)
		add(&b)
		require.Error(t, engine.WriteTable(e, filepath.Join(t.TempDir(), "table.sst"), &b), name)
	}
}
