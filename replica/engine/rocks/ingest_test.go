package rocks

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// The damage that checkTables looks for would end the process in the files of a bulk load, too.
func TestDamagedPropertiesOfASingleTable(t *testing.T) {
	s, path := open(t, newOpener(t, tiny()), t.TempDir()), filepath.Join(t.TempDir(), "table")
	var b engine.Batch
	b.Put([]byte("key"), nil)
	require.NoError(t, engine.WriteTable(s, path, &b))
	raw, err := os.ReadFile(path)
	require.NoError(t, err)
	metaindex, _ := binary.Uvarint(raw[len(raw)-footerBytes+1:])
	raw[metaindex-trailerBytes-1] |= 0x80
	require.NoError(t, os.WriteFile(path, raw, 0o600))
	require.ErrorIs(t, ReadTable(path, nil), engine.ErrCorruption)
	require.ErrorIs(t, s.Ingest([]string{path}), engine.ErrCorruption)
}

// The ingested applied index would vouch for writes that a crash has lost.
func TestIngestMakesEarlierWritesDurable(t *testing.T) {
	o, crashed := newOpener(t, DefaultConfig()), t.TempDir()
	s := open(t, o, t.TempDir())
	require.NoError(t, s.Apply(putsOf("a")))
	require.NoError(t, s.Ingest([]string{tableOf(t, "y", "z")}))
	require.NoError(t, s.Apply(putsOf("later")))
	snapshotFiles(t, s.dir, crashed)
	require.Equal(t, []string{"a", "y", "z"}, keysIn(t, open(t, o, crashed), engine.IterOptions{}))
}

// After a crash in the middle of an ingestion the same files are used again.
func TestIngestDoesNotRewriteItsFiles(t *testing.T) {
	s, table, kept := open(t, newOpener(t, tiny()), t.TempDir()), tableOf(t, "a"), t.TempDir()
	require.NoError(t, os.Link(table, filepath.Join(kept, "table")))
	before := contentsOf(t, kept)
	require.NoError(t, s.Apply(putsOf("a"))) // so that the table needs a sequence number
	require.NoError(t, s.Ingest([]string{table}))
	require.Equal(t, before, contentsOf(t, kept))
}
