package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

// The test reads a log by docs/formats/raft.md alone. If it fails, logs of earlier builds cannot be read.
func TestFilesAreAsDocumented(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(Options{Dir: dir, maxSegment: 64 << 10})
	require.NoError(t, err)
	entry := proto.Entry{Index: 1, Term: 5, Kind: proto.EntryCommand, Cmd: []byte("command")}
	require.NoError(t, s.SaveRaftState([]proto.Update{{ShardID: 7, ReplicaID: 2, State: proto.State{Term: 5, Vote: 3, Commit: 1}, EntriesToSave: []proto.Entry{entry}}}))
	require.NoError(t, errors.Join(s.RemoveNodeData(7, 2), s.Close()))

	u32, u64 := binary.LittleEndian.Uint32, binary.LittleEndian.Uint64
	sum := func(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }
	data, err := os.ReadFile(filepath.Join(dir, "0000000000000001.log"))
	require.NoError(t, err)
	require.Equal(t, "arionlog\x02\x00\x00\x00", string(data[:12]))
	require.Equal(t, []uint64{1, uint64(len(data))}, []uint64{u64(data[16:]), u64(data[24:])})
	list, err := os.ReadFile(filepath.Join(dir, "MANIFEST"))
	require.NoError(t, err)
	line := fmt.Appendf(nil, `{"format":2,"segments":[{"seq":1,"size":%d}]}`+"\n", len(data))
	require.Equal(t, fmt.Sprintf("%s%08x\n", line, sum(line)), string(list))

	var items []string
	for rec, pos := data[4096:], u64(data[4096+16:]); string(rec[:4]) == "ANRL"; {
		require.Equal(t, []uint64{1, pos}, []uint64{u64(rec[8:]), u64(rec[16:])})
		require.LessOrEqual(t, u64(rec[24:]), pos)
		end, headers := 40+u32(rec[4:]), bytes.Clone(rec[:32])
		for it := rec[40:end]; len(it) > 0; it = it[40+(u32(it[4:])+7)/8*8:] {
			payload := it[40 : 40+u32(it[4:])]
			require.Equal(t, sum(payload), u32(it[36:]))
			headers = append(headers, it[:40]...)
			items = append(items, fmt.Sprintf("kind %d, flags %d of %d.%d, %d+%d: %x", u32(it)&0xffff, u32(it)>>16, u64(it[8:]), u64(it[16:]), u64(it[24:]), u32(it[32:]), payload))
		}
		require.Equal(t, sum(headers), u32(rec[32:]))
		rec, pos = rec[end:], pos+uint64(end)
	}
	require.Equal(t, []string{
		"kind 7, flags 0 of 0.0, 0+0: ",
		fmt.Sprintf("kind 1, flags 2 of 7.2, 1+1: 0a000000010105%x", "command"),
		"kind 3, flags 0 of 7.2, 0+0: 0500000000000000030000000000000001000000000000000000000000000000",
		"kind 6, flags 0 of 7.2, 0+0: ",
	}, items)
}
