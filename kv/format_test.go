package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
)

// These numbers are in logs and databases, and most come from iota: a constant inserted in the middle would
// change the meaning of what is stored.
func TestStoredNumbers(t *testing.T) {
	requireCounting(t, 0, NoTest, IfAny, IfAbsent, IfAbsentOrEmpty, IfExists, IfNotEmpty, IfContains, IfHasPrefix, IfHasSuffix,
		IfLess, IfLessOrEqual, IfEqual, IfGreaterOrEqual, IfGreater,
		IfIntLess, IfIntLessOrEqual, IfIntEqual, IfIntGreaterOrEqual, IfIntGreater, IfVersion)
	requireCounting(t, 0, OK, NotFound, Invalid, Unmet, Incomplete, Corrupt, Unreadable, Closing, NoOwner, Late)
	requireCounting(t, 1, TxnWrite, TxnFirstWrite, TxnRollForward, TxnRollBack, TxnOpen, TxnExtend, TxnCommit, TxnFence, TxnRetire, TxnClose)
	requireCounting(t, 0, SenderRecords, SenderBins, SenderPegasus)
	requireCounting(t, 0, bins.Whole, bins.Elements, bins.MapKeys, bins.MapValues, bins.Members)
	require.Equal(t, []Mode{1, 2, 4, 8, 16, 32, 64}, []Mode{MustExist, MustNotExist, ReplaceBins, RemoveRecord, GenerationEqual, GenerationGreater, SetGeneration})
}

func requireCounting[T ~uint8](t *testing.T, first T, all ...T) {
	t.Helper()
	for i, v := range all {
		require.Equal(t, first+T(i), v, "%T", v)
	}
}

// be32 and be64 spell small numbers as the formats have them.
func be32(n byte) string { return "\x00\x00\x00" + string([]byte{n}) }
func be64(n byte) string { return be32(0) + be32(n) }

// The bytes follow the diagrams at Decoder. A round trip alone would not notice two fields changing places.
func TestLayoutsOfRareWrites(t *testing.T) {
	slots, digest := key.Slots{From: 1, To: 2}, "\x00\x01hash of twenty bytes"
	def := bins.Index{Set: "set", Bin: "b", Type: bins.ParticleString, Of: bins.MapKeys, Context: "\x92\x10\x00"}
	copied := Copied{From: []byte("\x00\x01a"), To: []byte("\x00\x02"), BeganMS: 4, Known: 5}
	removal := Operate{Key: []byte(digest), Mode: RemoveRecord, IfVersion: new(uint64(9)), DropUserKey: true, Ops: []byte{}}
	for _, c := range []struct {
		write   Write
		encoded string
	}{
		{&Index{Slots: slots, Do: IndexBuild, Def: def, From: []byte("from"), To: []byte("to")},
			"\x12" + be32(1) + be32(2) + "\x03" + "\x03\x02\x03set\x01b" + be32(3) + def.Context + be32(0) + be32(4) + "fromto"},
		{&Duplicate{Sender: SenderBins, Table: 3, Slots: slots, Copied: copied, Page: []byte("\x07\x08" + be64(6))},
			"\x0b\x01" + be64(3) + be32(1) + be32(2) + be32(3) + "\x00\x01a" + be32(2) + "\x00\x02" + be64(4) + be64(5) + "\x07\x08" + be64(6)},
		{&TxnStep{Do: TxnFirstWrite, Key: removal.Key, ID: 1, Seconds: 2, Seen: 3, Write: removal},
			"\x13\x02" + digest + be64(1) + be32(2) + be64(3) + "\x10\x08\x30\x16" + digest + be64(9)},
		{&Update{Partition: 4, Once: Once{ID: [2]uint64{1, 2}, UntilMS: 3}, Steps: []Step{{Act: ActBoundary}}},
			"\x08\x00\x04\x01" + be64(1) + be64(2) + be64(3) + "\x07"},
	} {
		require.Equal(t, c.encoded, string(c.write.AppendTo(nil)))
		got, err := new(Decoder).Decode([]byte(c.encoded))
		require.NoError(t, err)
		require.Equal(t, c.write, got)
	}
}

func TestLayoutOfDrops(t *testing.T) {
	d, _ := (*Drops)(nil).With([]byte("own"), 1, 2)
	d, _ = d.WithForeign([]byte("far"), 3, 4, key.Slots{From: 5, To: 6})
	d, _ = d.WithForeignWipe(WipeRule{What: WipeName, Name: []byte("n"), BeforeMS: 7}, 8, 9, key.Slots{From: 10, To: 11})
	want := be32(1) + be64(1) + be64(2) + "\x03own" +
		be32(1) + be64(3) + be64(4) + "\x03far" + be32(5) + be32(6) +
		be64(8) + be64(9) + be32(10) + be32(11) + "\x02" + be64(7) + be32(1) + "n" + be32(0)
	require.Equal(t, want, string(d.AppendTo(nil)))
}

// A length of four billion in a few bytes must cost neither memory nor time.
func TestForgedCountsAreRefused(t *testing.T) {
	const huge = "\xff\xff\xff\xff"
	put := string((&Update{Steps: []Step{{Act: ActPut, Key: []byte{0, 0}}}}).AppendTo(nil))
	for name, b := range map[string]string{
		"deltas":     put[:len(put)-8] + huge + be32(0),
		"indexes":    put[:len(put)-4] + huge,
		"conditions": "\x05" + be32(1) + "h" + huge,
	} {
		_, err := new(Decoder).Decode([]byte(b))
		require.ErrorIs(t, err, ErrMalformed, name)
	}
	for _, b := range []string{huge, be32(0) + huge} {
		_, err := DecodeDrops([]byte(b))
		require.ErrorIs(t, err, ErrMalformed)
	}
}
