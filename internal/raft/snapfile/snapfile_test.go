package snapfile

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func fileWith(t testing.TB, content []byte) string {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, content, 0o600))
	return path
}

func flipped(b []byte, at int) []byte {
	b = bytes.Clone(b)
	b[at] ^= 1
	return b
}

func TestStateFile(t *testing.T) {
	sound := EncodeState(0x0102, []byte("state"))
	require.Equal(t, hex.EncodeToString([]byte("arionmem\x01\x00\x00\x00\x02\x01\x00\x00\x00\x00\x00\x00state")), hex.EncodeToString(sound[:len(sound)-4]))
	index, state, err := ReadState(fileWith(t, sound))
	require.NoError(t, err)
	require.EqualValues(t, 0x0102, index)
	require.Equal(t, "state", string(state))

	for at := range sound {
		for _, damaged := range [][]byte{flipped(sound, at), sound[:at]} {
			_, _, err := ReadState(fileWith(t, damaged))
			require.ErrorContains(t, err, "is damaged", "byte %d", at)
		}
	}
	newer := bytes.Clone(sound[:len(sound)-4])
	newer[len(stateMagic)] = 2
	_, _, err = ReadState(fileWith(t, binary.LittleEndian.AppendUint32(newer, crc32.Checksum(newer, castagnoli))))
	require.ErrorContains(t, err, "has format 2")
}

func encodeFormer(state []byte) []byte {
	file := make([]byte, formerHeader)
	for block := range slices.Chunk(append(make([]byte, formerSessions), state...), 2<<20) {
		file = binary.BigEndian.AppendUint32(append(file, block...), crc32.ChecksumIEEE(block))
	}
	return append(binary.LittleEndian.AppendUint64(file, uint64(len(file)-formerHeader)), "8 bytes."...)
}

func readAll(path string) (state []byte, err error) {
	err = ReadFormer(path, func(r io.Reader) (err error) {
		state, err = io.ReadAll(r)
		return err
	})
	return state, err
}

func TestFormerFileAroundTheEndOfABlock(t *testing.T) {
	require.Len(t, encodeFormer(nil), EmptyFormerSize)
	const first = 2<<20 - formerSessions
	for _, size := range []int{0, 1, first, first + 1} {
		want := bytes.Repeat([]byte("abcdefg"), size/7+1)[:size]
		got, err := readAll(fileWith(t, encodeFormer(want)))
		require.NoError(t, err)
		require.True(t, bytes.Equal(want, got), "%d bytes", size)
	}
}

func TestDamagedFormerFileDeliversNoWrongByte(t *testing.T) {
	want := bytes.Repeat([]byte{7}, 2<<20+100)
	sound := encodeFormer(want)
	for _, at := range []int{formerHeader, len(sound) - 50, len(sound) - formerTail - 1, len(sound) - formerTail} {
		path := fileWith(t, flipped(sound, at))
		got, err := readAll(path)
		require.ErrorContains(t, err, path, "byte %d", at)
		require.True(t, bytes.HasPrefix(want, got))
	}
	for _, size := range []int{0, formerHeader, formerHeader + formerBlock, len(sound) - 1} {
		require.ErrorContains(t, CheckFormer(fileWith(t, sound[:size])), "is truncated", "%d bytes", size)
	}
}

// FuzzFiles: neither reader panics, and each accepts only the file that it would be given for that content.
func FuzzFiles(f *testing.F) {
	f.Add(EncodeState(1, []byte("state")))
	f.Add(encodeFormer([]byte("state")))
	f.Fuzz(func(t *testing.T, content []byte) {
		path := fileWith(t, content)
		if index, state, err := ReadState(path); err == nil {
			require.Equal(t, content, EncodeState(index, state))
		}
		if state, err := readAll(path); err == nil {
			require.Len(t, content, len(encodeFormer(state)))
		}
	})
}
