package binproto_test

import (
	"slices"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/binproto"
)

// Generated code allocates by the count. It must be refused exactly when the smallest elements would not fit.
func TestCountIsBoundedByTheSmallestElement(t *testing.T) {
	smallest := map[byte]int{
		thrift.BOOL: 1, thrift.BYTE: 1, thrift.STRUCT: 1, thrift.I16: 2, thrift.I32: 4, thrift.STRING: 4,
		thrift.LIST: 5, thrift.SET: 5, thrift.MAP: 6, thrift.I64: 8, thrift.DOUBLE: 8, thrift.UUID: 16,
	}
	three := func(room int, tags ...byte) *binproto.Reader {
		return binproto.NewReader(slices.Concat(tags, []byte{0, 0, 0, 3}, make([]byte, room)))
	}
	for tag := range 256 {
		size, known := smallest[byte(tag)]
		wants := map[int]error{3 * size: nil, 3*size - 1: binproto.ErrSize}
		if !known {
			wants = map[int]error{100: binproto.ErrType}
		}
		for room, want := range wants {
			_, _, err := three(room, byte(tag)).ReadListBegin(ctx)
			require.Equal(t, want, err, "list of %d", tag)
			_, _, _, err = three(room+3, byte(tag), thrift.BOOL).ReadMapBegin(ctx)
			require.Equal(t, want, err, "map from %d", tag)
			_, _, _, err = three(room+3, thrift.BOOL, byte(tag)).ReadMapBegin(ctx)
			require.Equal(t, want, err, "map to %d", tag)
		}
	}
}

// Names of tables and settings outlive the buffer of their request.
func TestStringIsACopy(t *testing.T) {
	input := []byte("\x00\x00\x00\x04temp")
	name, err := binproto.NewReader(input).ReadString(ctx)
	require.NoError(t, err)
	clear(input)
	require.Equal(t, "temp", name)
}

// A frame lies in a buffer with the next one behind it, so the input has capacity beyond its end.
func TestValueThatIsCutShortDoesNotBorrowFromTheNextFrame(t *testing.T) {
	errorOf := func(_ any, err error) error { return err }
	r, buffer := new(binproto.Reader), make([]byte, 32)
	for name, tc := range map[string]struct {
		size int
		read func() error
	}{
		"bool":   {1, func() error { return errorOf(r.ReadBool(ctx)) }},
		"i16":    {2, func() error { return errorOf(r.ReadI16(ctx)) }},
		"i32":    {4, func() error { return errorOf(r.ReadI32(ctx)) }},
		"i64":    {8, func() error { return errorOf(r.ReadI64(ctx)) }},
		"double": {8, func() error { return errorOf(r.ReadDouble(ctx)) }},
		"uuid":   {16, func() error { return errorOf(r.ReadUUID(ctx)) }},
		"string": {4, func() error { return errorOf(r.ReadString(ctx)) }},
	} {
		r.Reset(buffer[:tc.size-1])
		require.ErrorIs(t, tc.read(), binproto.ErrTruncated, name)
		r.Reset(buffer[:tc.size])
		require.NoError(t, tc.read(), name)
		require.Empty(t, r.Rest(), name)
	}
}
