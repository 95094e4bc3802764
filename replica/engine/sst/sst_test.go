package sst

import (
	"encoding/binary"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Package rocks holds this package against the tables that RocksDB writes.

type memoryFile []byte

func (f memoryFile) Read(b []byte, offset uint64, _ bool) error {
	if offset > uint64(len(f)) || copy(b, f[offset:]) < len(b) {
		return io.ErrUnexpectedEOF
	}
	return nil
}

func (memoryFile) Close() {}

const oneRestart = "\x00\x00\x00\x00\x01\x00\x00\x00"

// records has a put of "ka", a delete and an older put of "kb", and a merge of "kc".
const records = "\x00\x0a\x01ka\x01\x00\x00\x00\x00\x00\x00\x00v" + "\x01\x09\x00b\x00\x02\x00\x00\x00\x00\x00\x00" +
	"\x02\x08\x01\x01\x01\x00\x00\x00\x00\x00\x00w" + "\x01\x09\x00c\x02\x00\x00\x00\x00\x00\x00\x00" + oneRestart

func TestTheNewestEntryOfAKeyDecides(t *testing.T) {
	b, err := parseBlock([]byte(records))
	require.NoError(t, err)
	for key, want := range map[string]outcome{"": absent, "k": absent, "ka": present, "ka\x01": absent, "kb": deleted, "l": absent} {
		_, got, err := new(scratch).find(&b, []byte(key))
		require.NoError(t, err)
		require.Equal(t, want, got, "%q", key)
	}
	_, _, err = new(scratch).find(&b, []byte("kc"))
	require.ErrorIs(t, err, ErrUndecided)
}

func TestRangesCoverWhatAnyOfThemCovers(t *testing.T) {
	r := ranges{{"m", "p", 1}, {"b", "h", 1}, {"c", "d", 1}, {"h", "i", 1}}
	r.join()
	var covered []byte
	for key := byte('a'); key <= 'z'; key++ {
		if r.mayHide([]byte{key}, 0) {
			covered = append(covered, key)
		}
	}
	require.Equal(t, "bcdefghmno", string(covered))
}

// FuzzBlock gives any bytes a valid checksum, and reads them as each kind of block.
func FuzzBlock(f *testing.F) {
	f.Add([]byte(records), byte(plain), []byte("kb"))
	f.Add([]byte("\x00\x02kc\x00\x20"+oneRestart), byte(plain), []byte("z"))
	f.Add(append(make([]byte, lineBytes), 0xff, 0, 6, 0, 0), byte(plain), []byte("k"))
	f.Add([]byte("\x08\x80"+oneRestart), byte(lz4Compressed), []byte{})
	f.Fuzz(func(t *testing.T, stored []byte, compression byte, key []byte) {
		file := memoryFile(binary.LittleEndian.AppendUint32(append(slices.Clone(stored), compression), checksum(stored, compression)))
		h, s, table := handle{size: uint64(len(stored))}, new(scratch), &Table{file: file}
		_ = table.open(h.size)
		_ = table.readEntries(h, table.deletedRanges.add)
		content, err := s.read(file, h, maxBlockBytes, true)
		require.LessOrEqual(t, len(content), maxBlockBytes)
		if err != nil {
			return
		}
		bloom := parseFilter(content)
		bloom.passes(uint64(checksum(key, 0)) * probeMix)
		if x, err := parseIndex(content, len(key)%2*suffixLen); err == nil {
			x.handle(x.search(key))
		}
		if b, err := parseBlock(content); err == nil {
			value, _, _ := s.find(&b, key)
			require.Less(t, len(value), len(content))
		}
	})
}
