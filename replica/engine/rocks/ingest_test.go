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
