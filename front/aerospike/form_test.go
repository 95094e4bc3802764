package aerospike

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

// formOf is the result of all checks that need no record.
func formOf(m request) uint8 {
	if c := offline().parsed(m)[0]; len(c.answer) > 0 {
		return c.result()
	}
	return aerospike.OK
}

func TestLimitsOfACommand(t *testing.T) {
	text, sound := func(n int) string { return strings.Repeat("x", n) }, add("s", 1, 1)
	for name, tc := range map[string]struct {
		of             func(n int) request
		within, beyond int
		want           uint8
	}{
		"set":          {func(n int) request { return get(text(n), 1) }, 63, 64, aerospike.Parameter},
		"written bin":  {func(n int) request { return sound.op(bins.OpWrite, 0, text(n), "") }, 15, 16, aerospike.BinName},
		"read bin":     {func(n int) request { return get("s", 1).op(bins.OpRead, 0, text(n), "") }, 15, 16, aerospike.BinName},
		"long digest":  {func(n int) request { return sound.with(aerospike.FieldDigest, text(n)) }, 20, 21, aerospike.Parameter},
		"short digest": {func(n int) request { return sound.with(aerospike.FieldDigest, text(n)) }, 20, 19, aerospike.Parameter},
		"ten years":    {func(n int) request { return sound.living(uint32(n)) }, 315_360_000, 315_360_001, aerospike.Parameter},
		"special TTL":  {func(n int) request { return sound.living(uint32(n)) }, -2, -3, aerospike.Parameter},
	} {
		assert.Zero(t, formOf(tc.of(tc.within)), name)
		assert.Equal(t, tc.want, formOf(tc.of(tc.beyond)), name)
	}
}

// The numbers are those of the protocol.
func TestWhereEachOperationMayStand(t *testing.T) {
	reads, needsRecord := []byte{1, 3, 7, 12, 15, 17, 19}, []byte{4, 5, 9, 10, 11, 13, 14, 16, 18}
	for _, code := range slices.Concat(reads, needsRecord, []byte{2, 8}) {
		m, isRead := about("s", 1).op(code, bins.ParticleInteger, "n", u64(1)), slices.Contains(reads, code)
		passes := func(info1, info2, info3 byte) bool { return formOf(m.flags(info1, info2, info3, 0)) == aerospike.OK }
		assert.False(t, passes(0, 0, 0), "%d in neither a read nor a write", code)
		assert.Equal(t, isRead, passes(1, 0, 0), "%d in a read", code)
		assert.Equal(t, !isRead, passes(0, 1, 0), "%d without the read bit", code)
		assert.True(t, passes(1, 1, 0), "%d in an operate", code)
		for _, replace := range []byte{0x10, 0x20} {
			assert.Equal(t, !slices.Contains(needsRecord, code), passes(1, 1, replace), "%d in a replace", code)
		}
		m = m.with(aerospike.FieldPartitions, "\x00\x00")
		assert.Equal(t, isRead, new(query).read(&m.Message) == aerospike.OK, "%d in a scan", code)
	}
}

// A write that is not valid would be refused by every replica's decoder.
func TestNoFlagsMakeAnInvalidWrite(t *testing.T) {
	s, m := offline(), about("s", 1).op(bins.OpWrite, bins.ParticleInteger, "n", u64(1)).with(aerospike.FieldGeneration, "\x00\x00\x00\x09")
	m.Generation = 7
	for info2 := 1; info2 < 256; info2 += 2 {
		for info3 := 0; info3 < 64; info3 += 8 {
			c := s.parsed(m.flags(0, byte(info2), byte(info3), 0))[0]
			require.True(t, len(c.answer) == 0 && c.write.Valid(), "%#x %#x", info2, info3)
			if checks := info2&0x0c != 0; checks {
				require.True(t, c.write.Generation == 7 && c.write.Mode&kv.SetGeneration == 0, "a copy's generation does not replace a check")
			}
		}
	}
}
