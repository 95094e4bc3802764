package proto

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"
)

// The bytes in this file are what earlier releases stored for these values. They must never change.

func fromHex(t testing.TB, text string) []byte {
	b, err := hex.DecodeString(text)
	require.NoError(t, err)
	return b
}

var format1Entries = map[string]Entry{
	"000201047f": {Index: 4, Term: 2},
	"000301ac02020283fedcba98765432108411223344556677880704007075747f":   {Index: 300, Term: 3, Kind: EntryCommand, Cmd: []byte("put")},
	"80000200000000000081800000000000000002020305040605070608070200787f": {Index: 1 << 63, Term: 1 << 49, Kind: EntryCommand, Cmd: []byte("x")},
	"000101010201070b08001000180122016128017f":                           FoundingEntries(map[uint64]Target{1: "a"})[0],
	"000201090201034d070b08031002180422016428007f": {
		Index: 9, Term: 2, Kind: EntryChange, Cmd: Change{Kind: AddNonVoter, ReplicaID: 4, Target: "d", After: 3}.AppendTo(nil),
	},
	"0002010a0201034d070a080910011802220028007f": {Index: 10, Term: 2, Kind: EntryChange, Cmd: Change{Kind: Remove, ReplicaID: 2, After: 9}.AppendTo(nil)},
}

func TestFormat1Entries(t *testing.T) {
	for text, want := range format1Entries {
		data := fromHex(t, text)
		got, err := DecodeFormat1Entry(data)
		require.NoError(t, err, text)
		require.Equal(t, want, got)
		requireWholeOrNothing(t, data, DecodeFormat1Entry)
	}
}

func TestFormat1EntriesThatArionNeverWrote(t *testing.T) {
	for text, want := range map[string]string{
		"020207020278" + "7f":  "compressed",
		"0202070100" + "7f":    "missing",
		"0203" + "7f":          "unknown type 3",
		"0801" + "7f":          "unknown field 0x8",
		"8201" + "7f":          "unknown field 0x82",
		"020107021003" + "7f":  "unknown kind 3",
		"07ffffffffffffffff7f": "truncated",
	} {
		_, err := DecodeFormat1Entry(fromHex(t, text))
		require.ErrorContains(t, err, want, text)
	}
}

// format1Members ends the head of each snapshot record: index 20, term 2, and the members.
const format1Members = "201428023216080a120508011201611a040802100122050804120164"

var format1Snapshots = map[string]struct {
	text      string
	dataIndex uint64
}{
	"of a shard":                            {"12016618a408" + format1Members + "420401020304480150075803600068127000", 18},
	"of a shard without commands":           {"12016618a408" + format1Members + "480150075803600068007000", 0},
	"received by a shard":                   {"1201661800" + format1Members + "480050005800600068127000", 18},
	"received by a shard, without commands": {"1201661800" + format1Members + "480050005800600068007000", 0},
	"of the catalog":                        {"12016618d00f" + format1Members + "480050015801600068007000", 20},
	"received by a meta server":             {"12016618d00f" + format1Members + "480050005800600068007000", 20},
}

func TestFormat1Snapshots(t *testing.T) {
	members := Members{Index: 10, Voting: map[uint64]Target{1: "a"}, NonVoting: map[uint64]Target{4: "d"}, Removed: map[uint64]bool{2: true}}
	for name, tc := range format1Snapshots {
		got, err := DecodeFormat1Snapshot(fromHex(t, tc.text))
		require.NoError(t, err, name)
		require.Equal(t, Snapshot{Index: 20, Term: 2, DataIndex: tc.dataIndex, Members: members}, got, name)
	}
	for text, want := range map[string]string{"32022a00": "witness", "3205": "unexpected EOF", "2100": "wire type 1", "32031201ff": "unexpected EOF"} {
		_, err := DecodeFormat1Snapshot(fromHex(t, text))
		require.ErrorContains(t, err, want, text)
	}
}

var format1Bootstraps = map[string]Bootstrap{
	"0a0508011201610a05080212016210001803": {Members: map[uint64]Target{1: "a", 2: "b"}},
	"10011801":                             {Join: true},
}

func TestFormat1Bootstraps(t *testing.T) {
	for text, want := range format1Bootstraps {
		got, err := DecodeFormat1Bootstrap(fromHex(t, text))
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

// The log stores what it has read from format 1 again in the present encoding, so whatever a former
// decoder accepts must survive that.

func FuzzFormat1Entry(f *testing.F) {
	for text := range format1Entries {
		f.Add(fromHex(f, text))
	}
	fuzzDecoder(f, DecodeFormat1Entry, encodeEntry, DecodeEntry)
}

func FuzzFormat1Snapshot(f *testing.F) {
	for _, tc := range format1Snapshots {
		f.Add(fromHex(f, tc.text))
	}
	fuzzDecoder(f, DecodeFormat1Snapshot, Snapshot.AppendTo, DecodeSnapshot)
}

func FuzzFormat1Bootstrap(f *testing.F) {
	for text := range format1Bootstraps {
		f.Add(fromHex(f, text))
	}
	fuzzDecoder(f, DecodeFormat1Bootstrap, Bootstrap.AppendTo, DecodeBootstrap)
}
