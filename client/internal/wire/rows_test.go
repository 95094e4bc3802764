package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// field encodes one field of a struct, independently of the code under test.
func field(typ byte, id int16, value string) string {
	return string(binary.BigEndian.AppendUint16([]byte{typ}, uint16(id))) + value
}

func be32(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }

func blobField(id int16, s string) string { return field(typeStruct, id, be32(len(s))+s) }

func listField(count int, rows ...string) string {
	return field(typeList, 2, "\x0c"+be32(count)+strings.Join(rows, ""))
}

// Rows in the usual order take the fast path and the others do not, within one reply.
func TestRowsWithShuffledFields(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	structOf := func(fields ...string) string {
		if rng.IntN(2) == 0 {
			fields = append(fields, laterFields)
			rng.Shuffle(len(fields), func(i, j int) { fields[i], fields[j] = fields[j], fields[i] })
		}
		return strings.Join(fields, "") + "\x00"
	}
	for range 200 {
		var want []Row
		var rows []string
		for range rng.IntN(5) {
			r := Row{Key: bytes.Repeat([]byte{typeStruct}, rng.IntN(3)), Value: make([]byte, rng.IntN(300))}
			expire := ""
			if rng.IntN(2) == 0 {
				r.Expire = rng.Uint32()
				expire = field(typeI32, 3, be32(int(r.Expire)))
			}
			want, rows = append(want, r), append(rows, structOf(blobField(1, string(r.Key)), blobField(2, string(r.Value)), expire))
		}
		got, rest, err := readRows([]byte(structOf(
			field(typeI32, 1, be32(7)), listField(len(rows), rows...), field(typeI64, 3, be32(-1)+be32(-2)), field(typeI32, 100, be32(65536)),
		)))
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Equal(t, Rows{Status: 7, Context: -2, EndSlot: 65536}, rest)
		for _, r := range got {
			require.Equal(t, len(r.Key)+len(r.Value), cap(r.Key)+cap(r.Value), "an append would overwrite the next row")
		}
	}
}

func TestNothingIsAllocatedForRowsThatCannotBeThere(t *testing.T) {
	empty := blobField(1, "") + blobField(2, "") + "\x00"
	for count, want := range map[int]int{2: 2, 3: 0, math.MaxInt32: 0, -1: 0} {
		body := []byte(listField(count, empty, empty) + "\x00")
		in := ReadRows(body)
		require.Equal(t, want, in.Len(), count)
		_, found, err := DecodeFound(body)
		require.Len(t, found, want)
		require.Equal(t, want == 0, errors.Is(err, ErrMalformed), count)
	}
}

// Callers size their result by the first list.
func TestSecondListOfRowsIsMalformed(t *testing.T) {
	list := listField(1, blobField(1, "k")+blobField(2, "v")+"\x00")
	got, _, err := readRows([]byte(list + list + "\x00"))
	require.ErrorIs(t, err, ErrMalformed)
	require.Len(t, got, 1)
}

func TestFieldsAreKnownByIDAndType(t *testing.T) {
	for name, other := range map[string]string{
		"ID 0": field(typeI32, 0, be32(9)), "negative ID": field(typeI32, -1, be32(9)), "ID 257": field(typeI32, 257, be32(9)),
		"wider status": field(typeI64, 1, be32(9)+be32(9)), "number for a flag": field(typeI32, 2, be32(-1)),
		"string for a blob": field(typeString, 4, be32(1)+"x"), "next ID": field(typeBool, 5, "\x01"),
	} {
		got, err := DecodeCheck([]byte(field(typeI32, 1, be32(7)) + other + "\x00"))
		require.NoError(t, err, name)
		require.Equal(t, Check{Status: 7}, got, name)
	}
}

func TestDecodingFieldByFieldAllocatesOnlyTheResult(t *testing.T) {
	check := []byte(blobField(4, "v") + field(typeI32, 1, be32(7)) + "\x00")
	row := blobField(1, "h") + blobField(2, "s") + blobField(3, "v") + "\x00"
	batch := []byte(listField(3, row, row, row) + "\x00")
	require.Zero(t, testing.AllocsPerRun(100, func() { _, _ = DecodeCheck(check) }))
	require.Equal(t, 1.0, testing.AllocsPerRun(100, func() { _, _, _ = DecodeFound(batch) }))
}
