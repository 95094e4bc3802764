package sst

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

func appendBlock(file, content []byte) []byte {
	return binary.LittleEndian.AppendUint32(append(append(file, content...), plain), checksum(content, plain))
}

// indexOf returns an index that leads all keys to one block.
func indexOf(offset, size int) []byte {
	entry := binary.AppendUvarint([]byte("\x00\x01\xff"), uint64(offset))
	return append(binary.AppendUvarint(entry, uint64(size)), oneRestart...)
}

// viewOf returns a view of a table with one block of records and one partition, whose checksums are valid.
func viewOf(t testing.TB, records, partitionOfIndex []byte) *View {
	file := appendBlock(nil, records)
	top, err := parseIndex(indexOf(len(file), len(partitionOfIndex)), 0)
	require.NoError(t, err)
	cache := NewCache(1<<20, 1)
	table := &Table{
		file: memoryFile(appendBlock(file, partitionOfIndex)), cache: cache,
		indexes: directory{top, make([]atomic.Pointer[partition], 1)},
	}
	return new(cache.NewView(Member{Table: table, Largest: "\xff"}))
}

func walkAll(v *View, lower, upper []byte, reverse bool) (rows []string, err error) {
	var w Walk
	defer w.End()
	r := Range{Lower: lower, Upper: upper, Reverse: reverse, ValueBytes: math.MaxInt, MaxPassed: math.MaxInt}
	if err := w.Seek(v, r, nil); err != nil {
		return nil, err
	}
	for {
		var p engine.Page
		if err := w.Next(1, 1, &p, nil); err != nil || p.Len() == 0 {
			return rows, err
		}
		rows = append(rows, fmt.Sprintf("%s=%s", p.Key(0), p.Value(0)))
	}
}

// withoutMerge is records with a put of "kc".
var withoutMerge = []byte(strings.Replace(records, "c\x02", "c\x01", 1))

func TestWalksShowTheNewestEntryOfEachKey(t *testing.T) {
	want, index := []string{"ka=v", "kc="}, indexOf(0, len(records))
	for _, reverse := range []bool{false, true} {
		got, err := walkAll(viewOf(t, withoutMerge, index), nil, []byte("z"), reverse)
		require.NoError(t, err)
		require.Equal(t, want, got)
		slices.Reverse(want)

		_, err = walkAll(viewOf(t, []byte(records), index), nil, []byte("z"), reverse)
		require.ErrorIs(t, err, ErrFormat)
	}
}

// FuzzWalk walks over any bytes as a block of records and its index. The walk must end, with rows or an error.
func FuzzWalk(f *testing.F) {
	f.Add(withoutMerge, []byte{}, []byte("kb"), false)
	f.Add(withoutMerge, indexOf(0, len(records)), []byte{}, true)
	f.Add([]byte(records), indexOf(-1, 3), []byte{}, true)
	f.Add([]byte(oneRestart), []byte{}, []byte{}, false)
	f.Fuzz(func(t *testing.T, records, index, lower []byte, reverse bool) {
		if len(index) == 0 {
			index = indexOf(0, len(records))
		}
		upper := append(slices.Clone(lower), 0xff)
		rows, _ := walkAll(viewOf(t, records, index), lower, upper, reverse)
		require.LessOrEqual(t, len(rows), len(records)*len(index))
	})
}
