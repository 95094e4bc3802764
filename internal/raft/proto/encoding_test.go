package proto

import (
	"encoding/hex"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	sampleEntry     = Entry{Index: 300, Term: 3, Kind: EntryCommand, Cmd: []byte("put")}
	sampleChange    = Change{Kind: AddNonVoter, ReplicaID: 4, Target: "d", After: 3}
	sampleBootstrap = Bootstrap{Members: map[uint64]Target{2: "b", 1: "a"}}
	sampleSnapshot  = Snapshot{Index: 20, Term: 2, DataIndex: 18, Received: true, Members: Members{
		Index: 10, Voting: map[uint64]Target{3: "c", 1: "a"}, NonVoting: map[uint64]Target{4: "d"}, Removed: map[uint64]bool{2: true},
	}}
)

func encodeEntry(e Entry, dst []byte) []byte { return e.AppendTo(dst) }

// requireEncoding checks the bytes of v, as docs/formats/raft.md gives them, and the way back.
func requireEncoding[T any](t *testing.T, want string, v T, encode func(T, []byte) []byte, decode func([]byte) (T, error)) []byte {
	t.Helper()
	require.Equal(t, "ff"+want, hex.EncodeToString(encode(v, []byte{0xff})))
	data := fromHex(t, want)
	got, err := decode(data)
	require.NoError(t, err)
	require.Equal(t, v, got)
	return data
}

// requireWholeOrNothing checks that neither a part of data nor more than data is accepted.
func requireWholeOrNothing[T any](t *testing.T, data []byte, decode func([]byte) (T, error)) {
	t.Helper()
	for n := range len(data) {
		got, err := decode(data[:n])
		require.Error(t, err, "%d bytes of %x", n, data)
		require.Zero(t, got)
	}
	_, err := decode(append(data, 0))
	require.ErrorContains(t, err, "trailing bytes")
}

func TestStoredEncodings(t *testing.T) {
	requireEncoding(t, "01ac0203707574", sampleEntry, encodeEntry, DecodeEntry)
	requireEncoding(t, "000402", Entry{Index: 4, Term: 2}, encodeEntry, DecodeEntry)
	requireWholeOrNothing(t, requireEncoding(t, "020004030164", sampleChange, Change.AppendTo, DecodeChange), DecodeChange)
	requireWholeOrNothing(t, requireEncoding(t, "0002010161020162", sampleBootstrap, Bootstrap.AppendTo, DecodeBootstrap), DecodeBootstrap)
	requireWholeOrNothing(t, requireEncoding(t, "140212010a"+"02010161030163"+"01040164"+"010201", sampleSnapshot, Snapshot.AppendTo, DecodeSnapshot), DecodeSnapshot)
}

func TestEntryOverheadIsTheWorstCase(t *testing.T) {
	require.Len(t, encodeEntry(Entry{Index: math.MaxUint64, Term: math.MaxUint64}, nil), EntryOverhead)
}

func TestNonsenseIsNotDecoded(t *testing.T) {
	_, err := DecodeEntry([]byte{3, 1, 1})
	require.ErrorContains(t, err, "entry cannot be decoded: malformed: unknown kind or flag 3")
	_, err = DecodeChange([]byte{3, 0, 1, 1, 0})
	require.ErrorContains(t, err, "unknown kind")
	for text, want := range map[string]string{
		"0200":                     "unknown kind or flag 2",
		"0002020161020162":         "ascending order",
		"00ffffffffffffffffff01":   "truncated",
		"000101ffffffffffffffff7f": "truncated",
		"00ffffffffffffffffff7f":   "too large",
	} {
		_, err := DecodeBootstrap(fromHex(t, text))
		require.ErrorContains(t, err, want, text)
	}
}

// fuzzDecoder checks that decode never panics, and that what it accepts is encoded and read back unchanged.
func fuzzDecoder[T any](f *testing.F, decode func([]byte) (T, error), encode func(T, []byte) []byte, readBack func([]byte) (T, error)) {
	f.Fuzz(func(t *testing.T, data []byte) {
		v, err := decode(data)
		if err != nil {
			return
		}
		again, err := readBack(encode(v, nil))
		require.NoError(t, err)
		require.Equal(t, v, again)
	})
}

func FuzzEntry(f *testing.F) {
	f.Add(sampleEntry.AppendTo(nil))
	fuzzDecoder(f, DecodeEntry, encodeEntry, DecodeEntry)
}

func FuzzChange(f *testing.F) {
	f.Add(sampleChange.AppendTo(nil))
	fuzzDecoder(f, DecodeChange, Change.AppendTo, DecodeChange)
}

func FuzzSnapshot(f *testing.F) {
	f.Add(sampleSnapshot.AppendTo(nil))
	fuzzDecoder(f, DecodeSnapshot, Snapshot.AppendTo, DecodeSnapshot)
}

func FuzzBootstrap(f *testing.F) {
	f.Add(sampleBootstrap.AppendTo(nil))
	fuzzDecoder(f, DecodeBootstrap, Bootstrap.AppendTo, DecodeBootstrap)
}
