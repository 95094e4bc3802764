package key

import (
	"bytes"
	"encoding/hex"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrderedForm(t *testing.T) {
	for k, want := range map[string]string{
		"": "0000", "a": "000061", "/": "0001ff", "/a": "0001ff61", "//": "0001ffff", "a/b": "000161ff62",
		"/a/": "0002ff61ff", "/a//": "0002ff61ffff",
	} {
		got := AppendOrdered(nil, k)
		require.Equal(t, want, hex.EncodeToString(got), k)
		require.Equal(t, k, string(AppendUnordered(nil, got)))
	}
	deep := strings.Repeat("/", 40000)
	require.Equal(t, deep, string(AppendUnordered(nil, AppendOrdered(nil, deep))))
}

// TestOrder has keys in the order in which a real Oxia lists them.
func TestOrder(t *testing.T) {
	listed := strings.Fields(`A a a-b a.b ab b z é  a-/a ab/x a/ a/a b/a / /a /b //
		a/b/c a//a /a/ /a/a /a/a-1 /a// /b/c /usersx/a /users/ /users/alice /users//  /a/b/c /users/alice/x`)
	for i := range len(listed) - 1 {
		require.Negative(t, bytes.Compare(AppendOrdered(nil, listed[i]), AppendOrdered(nil, listed[i+1])), "%s %s", listed[i], listed[i+1])
	}
}

func TestIndexKeys(t *testing.T) {
	entry := func(index, secondary, k string) []byte {
		return append(AppendIndex(nil, 7, index, AppendOrdered(nil, secondary)), AppendOrdered(nil, k)...)
	}
	inOrder := [][]byte{
		AppendIndex(nil, 7, "i", nil), entry("i", "", "z"), entry("i", "a", "b"), entry("i", "a", "b/c"), entry("i", "a\x00", "a"),
		entry("i", "ab", "a"), entry("i", "a/b", "a"), AppendIndexEnd(nil, 7, "i"), entry("i\x00", "", "a"), entry("ia", "", "a"), RowEnd(7, RowIndex),
	}
	for i := range len(inOrder) - 1 {
		require.Negative(t, bytes.Compare(inOrder[i], inOrder[i+1]), "%d", i)
	}
	secondary, k, err := DecodeIndex(entry("i\x00", "a\x00/b", "x/\x00y")[RowPrefixLen:])
	require.NoError(t, err)
	require.Equal(t, "a\x00/b", string(AppendUnordered(nil, secondary)))
	require.Equal(t, "x/\x00y", string(AppendUnordered(nil, k)))
	_, _, err = DecodeIndex([]byte("i\x00\x00\x00"))
	require.ErrorIs(t, err, ErrMalformed)
}

func TestSequence(t *testing.T) {
	k, ok := NextInSequence("x", []uint64{2}, []uint64{3, 4})
	require.True(t, ok)
	require.Equal(t, "x-00000000000000000005-00000000000000000004", k)
	parts, ok := SequenceParts("x", k)
	require.True(t, ok)
	require.Equal(t, []uint64{5, 4}, parts)
	lower, upper := Sequence("x")
	require.True(t, bytes.Compare(lower, AppendOrdered(nil, k)) < 0 && bytes.Compare(AppendOrdered(nil, k), upper) < 0)
	for _, other := range []string{"x", "x-5", "x!y-00000000000000000005", "x-00000000000000000005-", "x-99999999999999999999", "x-+0000000000000000005"} {
		_, ok := SequenceParts("x", other)
		require.False(t, ok, other)
	}
	_, ok = NextInSequence("x", []uint64{1, 1}, []uint64{1})
	require.False(t, ok)
	_, ok = NextInSequence("x", []uint64{math.MaxUint64}, []uint64{1})
	require.False(t, ok)
}

// Names and keys may hold the bytes that separate them.
func TestIndexEntriesSortByTheirParts(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	word := func() (s string) {
		for range r.IntN(3) {
			s += []string{"\x00", "\x01", "/", "é"}[r.IntN(4)]
		}
		return s
	}
	entry := func() (parts [][]byte, stored []byte) {
		parts = [][]byte{[]byte(word()), AppendOrdered(nil, word()), AppendOrdered(nil, word())}
		return parts, append(AppendIndex(nil, 7, string(parts[0]), parts[1]), parts[2]...)
	}
	for range 3000 {
		a, x := entry()
		b, y := entry()
		require.Equal(t, slices.CompareFunc(a, b, bytes.Compare), bytes.Compare(x, y), "%q and %q", a, b)
		inIndex := bytes.Compare(AppendIndex(nil, 7, string(a[0]), nil), y) <= 0 && bytes.Compare(y, AppendIndexEnd(nil, 7, string(a[0]))) < 0
		require.Equal(t, bytes.Equal(a[0], b[0]), inIndex, "%q and %q", a, b)
		secondary, record, err := DecodeIndex(x[RowPrefixLen:])
		require.NoError(t, err)
		require.Equal(t, a[1:], [][]byte{secondary, record})
	}
}

func TestRowsOfAPartitionDoNotMix(t *testing.T) {
	for _, partition := range []uint16{0, 0x00ff, 0xffff} {
		previous, end := Slots{uint32(partition), uint32(partition) + 1}.Bounds()
		for r := RowRecord; r <= RowOnce; r++ {
			last := AppendNumbered(nil, partition, r, math.MaxUint64)
			rising := [][]byte{previous, AppendRow(nil, partition, r), AppendNumbered(nil, partition, r, 255), AppendNumbered(nil, partition, r, 256), last, RowEnd(partition, r), end}
			require.True(t, slices.IsSortedFunc(rising, bytes.Compare), "%x", rising)
			_, isRecord := RecordOf(last)
			require.Equal(t, r == RowRecord, isRecord)
			previous = RowEnd(partition, r)
		}
	}
}

// The count of levels must not wrap around to 0, where slashes are not restored.
func TestKeysWithVeryManySlashes(t *testing.T) {
	for slashes, levels := range map[int]string{32766: "\x7f\xfe", 32767: "\x7f\xff", 65536: "\x7f\xff"} {
		k := strings.Repeat("/", slashes) + "x"
		ordered := AppendOrdered(nil, k)
		require.Equal(t, levels, string(ordered[:levelsLen]))
		require.Equal(t, k, string(AppendUnordered(nil, ordered)))
	}
}

func FuzzOrdered(f *testing.F) {
	for _, k := range []string{"", "/", "//", "a\x00/\x00\x01", "/é//"} {
		f.Add(k, k)
	}
	f.Fuzz(func(t *testing.T, index, k string) {
		k = strings.ToValidUTF8(k, "")
		ordered := AppendOrdered(nil, k)
		for _, convert := range []func([]byte){func([]byte) {}, FlattenRow} {
			entry := AppendIndex(nil, 0, index, ordered)
			convert(entry)
			secondary, record, err := DecodeIndex(append(entry, ordered...)[RowPrefixLen:])
			require.NoError(t, err)
			require.Equal(t, ordered, record)
			require.Equal(t, k, string(AppendUnordered(nil, secondary)))
			require.True(t, Is(secondary, k))
			_, _, err = DecodeIndex(entry[RowPrefixLen:])
			require.ErrorIs(t, err, ErrMalformed, "it names no record")
		}
	})
}
