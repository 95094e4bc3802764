package binproto_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/binproto"
)

var tags = []thrift.TType{
	thrift.BOOL, thrift.BYTE, thrift.I16, thrift.I32, thrift.I64, thrift.DOUBLE, thrift.UUID, thrift.STRING, thrift.STRUCT, thrift.LIST, thrift.SET, thrift.MAP,
}

// randomValue encodes a value by Thrift's binary protocol. At depth 0 it is the shortest of its type.
func randomValue(r *rand.Rand, t thrift.TType, depth int) (b []byte) {
	n, k, v := r.IntN(depth+1), tags[r.IntN(len(tags))], tags[r.IntN(len(tags))]
	switch t {
	case thrift.STRING:
		b = append([]byte{0, 0, 0, byte(n)}, make([]byte, n)...)
	case thrift.STRUCT:
		for id := range n {
			b = slices.Concat(b, []byte{byte(v), 0, byte(id)}, randomValue(r, v, depth-1))
		}
		b = append(b, thrift.STOP)
	case thrift.LIST, thrift.SET:
		b = []byte{byte(v), 0, 0, 0, byte(n)}
		for range n {
			b = append(b, randomValue(r, v, depth-1)...)
		}
	case thrift.MAP:
		b = []byte{byte(k), byte(v), 0, 0, 0, byte(n)}
		for range n {
			b = slices.Concat(b, randomValue(r, k, depth-1), randomValue(r, v, depth-1))
		}
	default:
		b = make([]byte, []int{1, 1, 2, 4, 8, 8, 16}[slices.Index(tags, t)])
	}
	return b
}

// Newer clients send fields that we do not know. The checks against lying counts must refuse none of them.
func TestEveryValueIsSkippedAndNoPartOfOne(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for i := range 2000 {
		tag := tags[i%len(tags)]
		b := randomValue(random, tag, random.IntN(4))
		r := binproto.NewReader(b)
		require.NoError(t, r.Skip(ctx, tag), "%v %x", tag, b)
		require.Zero(t, r.Remaining())
		for n := range b {
			if binproto.NewReader(b[:n]).Skip(ctx, tag) == nil {
				t.Fatalf("%d bytes of the %v %x", n, tag, b)
			}
		}
	}
}

// A stack overflow cannot be recovered from.
func TestEveryKindOfNestingIsBounded(t *testing.T) {
	for name, c := range map[string]struct {
		tag                  thrift.TType
		before, inner, after string
	}{
		"structs": {thrift.STRUCT, "\x0c\x00\x01", "\x00", "\x00"},
		"sets":    {thrift.SET, "\x0e\x00\x00\x00\x01", "\x03\x00\x00\x00\x00", ""},
		"keys":    {thrift.MAP, "\x0d\x03\x00\x00\x00\x01", "\x03\x03\x00\x00\x00\x00", "v"},
		"values":  {thrift.MAP, "\x03\x0d\x00\x00\x00\x01k", "\x03\x03\x00\x00\x00\x00", ""},
	} {
		for around, want := range map[int]error{31: nil, 32: binproto.ErrDepth} {
			in := strings.Repeat(c.before, around) + c.inner + strings.Repeat(c.after, around)
			require.ErrorIs(t, binproto.NewReader([]byte(in)).Skip(ctx, c.tag), want, "%d %s", around, name)
		}
	}
}

// Readers are pooled: without a new count each would refuse everything after four million elements.
func TestElementsAreCountedOverOneMessage(t *testing.T) {
	half := append([]byte{thrift.BYTE, 0, 0x20, 0, 0}, make([]byte, 1<<21)...)
	in := slices.Concat(half, half, []byte{thrift.BYTE, 0, 0, 0, 1, 0})
	var r binproto.Reader
	for range 2 {
		r.Reset(in)
		for _, want := range []error{nil, nil, binproto.ErrSize} {
			require.ErrorIs(t, r.Skip(ctx, thrift.LIST), want)
		}
	}
}
