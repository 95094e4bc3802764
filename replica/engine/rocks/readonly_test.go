package rocks

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// tableOf writes a table in which each key is its own value.
func tableOf(t *testing.T, keys ...string) string {
	path := filepath.Join(t.TempDir(), "table.sst")
	require.NoError(t, engine.WriteTable(new(store), path, putsOf(keys...)))
	return path
}

func putsOf(keys ...string) *engine.Batch {
	var b engine.Batch
	for _, k := range keys {
		b.Put([]byte(k), []byte(k))
	}
	return &b
}

// into collects rows as key=value.
func into(rows *[]string) func(k, v []byte) error {
	return func(k, v []byte) error {
		*rows = append(*rows, string(k)+"="+string(v))
		return nil
	}
}

// contentsOf reads all files of a directory.
func contentsOf(t *testing.T, dir string) map[string][]byte {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	all := map[string][]byte{}
	for _, e := range entries {
		all[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name()))
		require.NoError(t, err)
	}
	return all
}

func TestReadOnlyWritesNoByte(t *testing.T) {
	s := open(t, newOpener(t, tiny()), t.TempDir())
	require.NoError(t, s.Apply(putsOf("b", "c", "a")))
	require.NoError(t, s.Flush())
	var b engine.Batch
	b.Delete([]byte("b"))
	require.NoError(t, s.Apply(&b))
	require.NoError(t, s.Close())
	before := contentsOf(t, s.dir)

	r, err := OpenReadOnly(s.dir)
	require.NoError(t, err)
	var rows []string
	require.NoError(t, r.Each(into(&rows)))
	require.Equal(t, []string{"a=a", "c=c"}, rows)
	require.Equal(t, os.ErrInvalid, r.Each(func(_, _ []byte) error { return os.ErrInvalid }))
	version, err := r.OfFamily("pegasus_meta_cf", "a")
	require.NoError(t, err, "old releases of Pegasus have no such family")
	require.Nil(t, version)
	r.Close()
	require.Equal(t, before, contentsOf(t, s.dir))
}

func TestReadOnlyMakesNoDatabase(t *testing.T) {
	dir := t.TempDir()
	for _, path := range []string{dir, filepath.Join(dir, "mistyped")} {
		_, err := OpenReadOnly(path)
		require.ErrorContains(t, err, path)
	}
	require.Empty(t, contentsOf(t, dir))
}

func TestTableIsReadAcrossPages(t *testing.T) {
	var keys, want, got []string
	for i := range 2 * firstRoomRows {
		k := fmt.Sprintf("%05d", i)
		if i == firstRoomRows {
			k += strings.Repeat("x", maxRoomBytes)
		}
		keys, want = append(keys, k), append(want, k+"="+k)
	}
	require.NoError(t, ReadTable(tableOf(t, keys...), into(&got)))
	require.Equal(t, want, got)
}

// The files of a bulk load come from outside, and RocksDB is built with assertions.
func TestDamagedTableIsReadRightOrNotAtAll(t *testing.T) {
	path := tableOf(t, "a", "b")
	raw, err := os.ReadFile(path)
	require.NoError(t, err)
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	require.NoError(t, err)
	defer f.Close()
	for i := range raw {
		const bits = 0x81 // of a varint, these change both the value and the length
		raw[i] ^= bits
		_, err := f.WriteAt(raw, 0)
		require.NoError(t, err)
		raw[i] ^= bits
		var rows []string
		if ReadTable(path, into(&rows)) == nil {
			require.Equal(t, []string{"a=a", "b=b"}, rows, "byte %d", i)
		}
	}
}

// A bulk load fails for good on corruption, and tries again after other errors.
func TestWhatIsNoTableIsCorruption(t *testing.T) {
	path := tableOf(t, "a")
	raw, err := os.ReadFile(path)
	require.NoError(t, err)
	for _, content := range [][]byte{nil, raw[:footerBytes], raw[:len(raw)-1], raw[len(raw)-footerBytes:], bytes.Repeat([]byte("key,value\n"), 100)} {
		require.NoError(t, os.WriteFile(path, content, 0o600))
		require.ErrorIs(t, ReadTable(path, nil), engine.ErrCorruption, "%d bytes", len(content))
	}
	require.ErrorIs(t, ReadTable(path+".absent", nil), errNoFile)
}

// An iterator passes over deletes in silence, and the load would leave those records alive.
func TestTableWithDeletesIsRefused(t *testing.T) {
	for _, remove := range []func(*engine.Batch){
		func(b *engine.Batch) { b.Delete([]byte("b")) },
		func(b *engine.Batch) { b.DeleteRange([]byte("b"), []byte("c")) },
	} {
		s, b := open(t, newOpener(t, tiny()), t.TempDir()), putsOf("a")
		remove(b)
		require.NoError(t, errors.Join(s.Apply(b), s.Close()))
		err := ReadTable(tablesIn(s.dir)[0], nil)
		require.ErrorIs(t, err, engine.ErrCorruption)
		require.ErrorContains(t, err, "only puts")
	}
}
