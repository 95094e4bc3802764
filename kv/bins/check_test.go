package bins

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Normalizing rebuilds a value, which a write of one in order must not pay for.
func TestValueInStoredOrderIsNotCopied(t *testing.T) {
	for _, v := range list(list(3, 1), flagged(list(1, 1, 2), ordered), pairs{1, 9, 2, 8}, flagged(pairs{1, list(2, 1)}, ordered|byValue)) {
		b := pack(v)
		require.Same(t, &b[0], &stored(b)[0], "%v", v)
	}
}

func TestOnlyFlagsOfOrderAreStored(t *testing.T) {
	const keepIndex = 0x10
	for _, c := range [][2]any{
		{flagged(list(2, 1), keepIndex), list(2, 1)},
		{flagged(list(1, 2), ordered|keepIndex), flagged(list(1, 2), ordered)},
		{flagged(list(1, 2), ordered|byValue), flagged(list(1, 2), ordered)},
		{flagged(pairs{1, 2}, byValue), pairs{1, 2}},
		{flagged(pairs{1, 2}, ordered|byValue|keepIndex), flagged(pairs{1, 2}, ordered|byValue)},
	} {
		require.Equal(t, pack(c[1]), stored(pack(c[0])))
		// What is found out about one element holds although the later ones are in order.
		require.Equal(t, pack(list(c[1], pairs{}, list())), stored(pack(list(c[0], pairs{}, list()))))
	}
}

func TestWildcardAndInfinityAreTheOnlyExtensions(t *testing.T) {
	for b, valid := range map[string]bool{
		"\xd4\xff\x00": true, "\xd4\xff\x01": true,
		"\xd4\xff\x02": false, "\xd4\xfe\x00": false, "\xd4\xff": false, "\xd4\xff\x00\x00": false,
		"\x91\xc7\x01\x01": false, // flags have no content
		"\x90\xc7\x00\x01": false, // and count as an element
	} {
		require.Equal(t, valid, argument([]byte(b)), "%x", b)
	}
}

func TestTypeBytesOfStrings(t *testing.T) {
	known := []byte{3, 4, 7, 8, 9, 10, 11, 12, 18, 23}
	for particle := range 256 {
		b := []byte{0xa2, byte(particle), 'x'}
		require.Equal(t, slices.Contains(known, byte(particle)), argument(b), particle)
	}
	require.False(t, argument([]byte{0xa0}), "no room for one")
}
