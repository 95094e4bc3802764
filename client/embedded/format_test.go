//go:build unix

package embedded

import (
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var sampleRecords = []record{{key: []byte("\x00\x01hs"), value: []byte("value"), expire: 7}, {key: []byte("\x00\x01h"), deleted: true}, {position: true, value: []byte("cursor")}}

// inLog is a record with the room that a log has behind its last one.
func inLog(r record) []byte { return append(appendRecord(nil, &r), make([]byte, alignment)...) }

func TestEveryFlippedBitOfARecordIsFound(t *testing.T) {
	for _, r := range sampleRecords {
		whole, err := checkRecord(inLog(r), 0)
		require.NoError(t, err)
		for bit := range 8 * whole.size {
			log := inLog(r)
			log[bit/8] ^= 1 << (bit % 8)
			_, err := checkRecord(log, 0)
			require.ErrorIs(t, err, errTorn, "bit %d", bit)
		}
	}
}

func FuzzRecord(f *testing.F) {
	for _, r := range sampleRecords {
		f.Add(inLog(r))
	}
	f.Fuzz(func(t *testing.T, log []byte) {
		if r, err := checkRecord(log, 0); err == nil {
			again, err := checkRecord(inLog(r), 0)
			require.NoError(t, err)
			require.Equal(t, r, again)
		}
	})
}

func TestForeignFilesAreRefusedAndKept(t *testing.T) {
	for content, want := range map[string]string{
		"the notes of somebody else":                                  "not part of a local table copy",
		currentMagic + "\x02" + strings.Repeat("\x00", currentSize-9): "has format 2",
		currentMagic + "\x01" + strings.Repeat("\x00", 7):             "is truncated",
	} {
		path := filepath.Join(t.TempDir(), "current")
		require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
		_, err := openWriter(filepath.Dir(path))
		require.ErrorContains(t, err, want)
		_, err = OpenReadOnly(filepath.Dir(path))
		require.ErrorContains(t, err, want)
		kept, _ := os.ReadFile(path)
		require.Equal(t, content, string(kept))
	}
}

func TestOnlyFilesOfGenerationsAreSwept(t *testing.T) {
	dir := t.TempDir()
	files := map[string]string{"2024.csv": "sales", "2024": "", "2024.log": "a line of another program", "7.log": logMagic + "\x01", "7.index": ""}
	for name, content := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
	}
	w, _ := openTest(t, dir)
	require.NoError(t, w.close())
	for name := range files {
		_, err := os.Stat(filepath.Join(dir, name))
		require.Equal(t, strings.HasPrefix(name, "2024"), err == nil, name)
	}
}

// The library in C reads the same bytes.
func TestLayoutOfARecord(t *testing.T) {
	for want, r := range map[string]record{
		"04000000 01000000 07000000 1000000000000000 0900000000000000 00016873 76 000000": {key: []byte("\x00\x01hs"), value: []byte("v"), expire: 7, next: 16, writtenMS: 9},
		"03000000 ffffffff 00000000 0000000000000000 0000000000000000 000168 0000000000":  {key: []byte("\x00\x01h"), deleted: true},
		"ffffffff 08000000 00000000 0000000000000000 0500000000000000 3132333435363738":   {position: true, value: []byte("12345678"), writtenMS: 5},
	} {
		got := appendRecord(nil, &r)
		require.Equal(t, strings.ReplaceAll(want, " ", ""), hex.EncodeToString(got[4:]))
		require.Equal(t, crc32.Checksum(got[4:], crc32.MakeTable(crc32.Castagnoli)), binary.LittleEndian.Uint32(got))
	}
}
