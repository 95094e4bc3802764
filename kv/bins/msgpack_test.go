package bins

import (
	"encoding/hex"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// The bytes are those of the MessagePack specification, on both sides of each change of form.
func TestIntegersHaveTheShortestForm(t *testing.T) {
	for n, want := range map[int64]string{
		0: "00", 127: "7f", 128: "cc80", 255: "ccff", 256: "cd0100", 65535: "cdffff", 65536: "ce00010000",
		math.MaxUint32: "ceffffffff", math.MaxUint32 + 1: "cf0000000100000000",
		-1: "ff", -32: "e0", -33: "d0df", -128: "d080", -129: "d1ff7f", -32768: "d18000", -32769: "d2ffff7fff",
		math.MinInt32: "d280000000", math.MinInt32 - 1: "d3ffffffff7fffffff", math.MinInt64: "d38000000000000000",
	} {
		b := appendInteger(nil, n)
		require.Equal(t, want, hex.EncodeToString(b))
		require.Equal(t, integer(n), unpacked(b))
	}
}

// The type of a text and the flags of a list count towards the length.
func TestHeadsAtTheirBoundaries(t *testing.T) {
	for n, want := range map[int]string{0: "a103", 30: "bf03", 31: "d92003", 254: "d9ff03", 255: "da010003", 65534: "daffff03", 65535: "db0001000003"} {
		b := appendTyped(nil, ParticleString, make([]byte, n))
		require.Equal(t, want, hex.EncodeToString(b[:len(b)-n]))
		require.Len(t, next(b).text, n)
	}
	for want, h := range map[string]head{
		"9f":               {kind: kindList, count: 15},
		"dc0010":           {kind: kindList, count: 16},
		"dc0010c70001":     {kind: kindList, count: 15, flags: ordered},
		"dd00010000c70001": {kind: kindList, count: 65535, flags: ordered},
		"81c70003c0":       {kind: kindMap, flags: ordered | byValue},
		"deffff":           {kind: kindMap, count: 65535},
		"df00010000":       {kind: kindMap, count: 65536},
	} {
		b := appendHead(nil, h.kind, h.count, h.flags)
		require.Equal(t, want, hex.EncodeToString(b))
		if h.size = len(b); h.kind == kindMap {
			h.count *= 2
		}
		require.Equal(t, h, next(append(b, make([]byte, h.count)...)))
	}
}

// Not all clients write the shortest form.
func TestLongerFormsAreTheSameValues(t *testing.T) {
	for form, v := range map[string]any{
		"\xcd\x00\x05": 5, "\xd3\xff\xff\xff\xff\xff\xff\xff\xfe": -2, "\xca\x3f\xc0\x00\x00": 1.5,
		"\xc4\x02\x04\x09": bytesOf(9), "\xc6\x00\x00\x00\x02\x03x": "x", "\xda\x00\x02\x03x": "x",
		"\xdc\x00\x01\x07": list(7), "\xdf\x00\x00\x00\x01\x01\x02": pairs{1, 2},
	} {
		requireExamples(t, OpCDTRead, []example{{list(nil, raw(form)), list(20, returnIndex, v), 1}})
	}
}

func TestCutFindsTheEnd(t *testing.T) {
	d := newDice(3)
	for range 200 {
		b := pack(list(d.value(3), flagged(d.pairs(2, 1), ordered)))
		v, rest := cut(append(slices.Clone(b), 0x91))
		require.Equal(t, b, v)
		require.Equal(t, []byte{0x91}, rest)
		for n := range b {
			if v, _ := cut(b[:n:n]); v != nil || stored(b[:n:n]) != nil {
				t.Fatalf("%d bytes of %x pass for a value", n, b)
			}
		}
	}
}

func TestWhatCannotBeStored(t *testing.T) {
	for name, v := range map[string]any{
		"the unused byte":            raw("\xc1"),
		"an extension":               raw("\xd4\x01\x00"),
		"a list of four billion":     raw("\xdd\xff\xff\xff\xff\x00"),
		"a map of two billion":       raw("\xdf\x80\x00\x00\x00"),
		"flags of a map without nil": raw("\x81\xc7\x00\x01\x05"),
		"flags behind an element":    raw("\x92\x01\xc7\x00\x01"),
		"two values":                 raw("\x01\x02"),
		"text without a type":        list(plain("abc")),
		"a float as a key":           pairs{1.0, 1},
		"a list as a key":            pairs{list(), 1},
		"a key twice":                list(pairs{1, 1, 2, 2, 1, 3}),
		"a key in two forms":         pairs{5, 1, raw("\xcc\x05"), 2},
		"maps too deep":              pairs{1, nested(maxDepth-1, pairs{})},
	} {
		_, _, ok := Unpack(pack(v))
		require.False(t, ok, name)
	}
}

func TestValuesAreStoredInOrder(t *testing.T) {
	const keepIndex = 0x10
	for _, c := range [][2]any{
		{list(pairs{"b", 1, 7, pairs{2, 0, 1, 0}}), list(pairs{7, pairs{1, 0, 2, 0}, "b", 1})},
		{flagged(list(3, "a", 1), ordered), flagged(list(1, 3, "a"), ordered)},
		{flagged(list(pairs{2, 0, 3, 0}, pairs{4, 0, 1, 0}), ordered), flagged(list(pairs{1, 0, 4, 0}, pairs{2, 0, 3, 0}), ordered)},
		{flagged(pairs{1, 1}, ordered|keepIndex), flagged(pairs{1, 1}, ordered)},
		{flagged(pairs{2, 1, 1, 1}, keepOrder), pairs{1, 1, 2, 1}},
		{nested(maxDepth, 1), nested(maxDepth, 1)},
	} {
		particle, data, ok := Unpack(pack(c[0]))
		require.True(t, ok)
		require.Equal(t, pack(c[1]), Pack(particle, data))
	}
}

// Callers allocate by the count before they have seen the elements.
func TestHeadAnnouncesNoMoreElementsThanThereAreBytes(t *testing.T) {
	for b, want := range map[string]kind{"\x92\x01\x01": kindList, "\x92\x01": invalid, "\x81\x01\x01": kindMap, "\x81\x01": invalid} {
		require.Equal(t, want, next([]byte(b)).kind, "%x", b)
	}
}
