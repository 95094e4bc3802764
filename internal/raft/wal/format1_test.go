package wal

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

// format1Log returns a log of format 1, with a bootstrap, a snapshot and three entries of one replica.
func format1Log(t *testing.T) *memDisk {
	payload := func(text string) []byte {
		b, err := hex.DecodeString(text)
		require.NoError(t, err)
		return b
	}
	items := appendBlob(nil, itemBootstrap, 0, 1, 2, 0, payload("0a0508021201611000"))
	start := len(items)
	items = beginItem(items, itemEntries, 0, 1, 2, 1, 3)
	for _, entry := range []string{"000101010201070b08001000180222016128017f", "000201027f", "0002010302020704007075747f"} {
		items = append(binary.LittleEndian.AppendUint32(items, uint32(len(entry)/2)), payload(entry)...)
	}
	items = appendState(endItem(items, start), 1, 2, format1Stored.State, 0)
	items = appendBlob(items, itemSnapshot, 0, 1, 2, 2, payload("20022802320908011205080212016148015803"))

	d := newMemDisk()
	s, err := openTiny(d)
	require.NoError(t, err)
	require.NoError(t, s.save(len(items), func() { s.buf = append(s.buf, items...) }))
	list := s.listLocked()
	list.Format = 1
	require.NoError(t, s.writeManifest(list))
	header := encodeHeader(1, s.cur.size)
	binary.LittleEndian.PutUint32(header[8:], 1)
	binary.LittleEndian.PutUint32(header[12:], headerSum(header))
	_, err = s.cur.file.WriteAt(header, 0)
	require.NoError(t, err)
	require.NoError(t, s.cur.file.Sync())
	return d
}

var (
	format1Members = map[uint64]proto.Target{2: "a"}
	format1Stored  = Stored{
		State: proto.State{Term: 2, Vote: 2, Commit: 3}, Last: 3, Bootstrap: &proto.Bootstrap{Members: format1Members},
		Snapshot: proto.Snapshot{Index: 2, Term: 2, Members: proto.Members{Index: 1, Voting: format1Members}},
	}
	format1Entries = append(proto.FoundingEntries(format1Members), proto.Entry{Index: 2, Term: 2}, proto.Entry{Index: 3, Term: 2, Kind: proto.EntryCommand, Cmd: []byte("put")})
)

func requireReplica(t *testing.T, s *Store, want Stored, entries []proto.Entry) {
	t.Helper()
	stored, _ := s.Describe(1, 2)
	require.Equal(t, want, stored)
	got, err := s.Entries(1, 2, 1, 100, 1<<20)
	require.NoError(t, err)
	require.Equal(t, entries, got)
}

func formatOf(t *testing.T, d *memDisk) int {
	raw, err := d.ReadFile(manifestFile)
	require.NoError(t, err)
	m, err := decodeManifest(raw)
	require.NoError(t, err)
	return m.Format
}

func TestFormat1IsReadWithoutAWrite(t *testing.T) {
	s, _ := newStore(Options{disk: &hookedDisk{format1Log(t), func(op string) error {
		require.Contains(t, []string{"open", "size", "read"}, op)
		return nil
	}}}, true)
	require.NoError(t, s.recover())
	requireReplica(t, s, format1Stored, format1Entries)
}

func TestManifestHasFormat2BeforeAnyItemHas(t *testing.T) {
	d, writes := format1Log(t), 0
	s, err := openTiny(&hookedDisk{d, func(op string) error {
		if op == "write" {
			writes++
			require.Equal(t, format, formatOf(t, syncedPart(d.kept)))
		}
		return nil
	}})
	require.NoError(t, err)
	save(t, s, putOf(1, 4, 1, 10))
	require.Positive(t, writes)
}

func TestFormat1ItemsAreContinuedAndMoved(t *testing.T) {
	d := format1Log(t)
	s, err := openTiny(d)
	require.NoError(t, err)
	fourth := proto.Entry{Index: 4, Term: 2, Kind: proto.EntryCommand, Cmd: []byte("new")}
	save(t, s, proto.Update{ShardID: 1, ReplicaID: 2, EntriesToSave: []proto.Entry{fourth}})
	want, entries := format1Stored, append(slices.Clone(format1Entries[:3]), fourth)
	want.Last = 4
	requireReplica(t, s, want, entries)
	requireReplica(t, afterPowerFailure(t, d), want, entries)

	nextSegment(t, s)
	require.NoError(t, s.empty(s.segs[0]))
	require.NoError(t, s.tidy())
	require.Nil(t, listed(s, 1))
	requireReplica(t, afterPowerFailure(t, d), want, entries)
}
