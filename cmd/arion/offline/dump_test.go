package offline

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/logread"
	"github.com/arionkv/arion/internal/raft/logtest"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// withLog is the node of stopped with a raft log. That of its shard has a term that falls and
// a command that is none; group 0x99 is sound and has no replica here.
func withLog(t *testing.T) *Node {
	dir := stopped(t, 1)
	const group = 0x4000000000001007
	require.NoError(t, logtest.Write(filepath.Join(dir, "raft", "log"), []logread.Entry{
		{Shard: 0x99, Replica: 1, Index: 1, Term: 9},
		{Shard: group, Replica: 1, Index: 1, Term: 3},
		{Shard: group, Replica: 1, Index: 2, Term: 2},
		{Shard: group, Replica: 1, Index: 3, Term: 3, Payload: []byte("?")},
	}))
	n, err := Open(dir)
	require.NoError(t, err)
	t.Cleanup(n.Close)
	return n
}

func TestLogIsSelectedByShardAndIndex(t *testing.T) {
	n := withLog(t)
	for want, o := range map[string]Options{
		`group 99 replica 1 index 1 .*\n2.7 replica 1 index 1 .*`: {Limit: 2},
		`2.7 replica 1 index 3 term 3 command unreadable: .*`:     {From: 3},
		`{.*"index":1,.*"log":"2.7".*}`:                           {Shard: "2.7", Limit: 1, JSON: true},
	} {
		var out strings.Builder
		o.Out = &out
		require.NoError(t, n.Log(o))
		require.Regexp(t, "^"+want+"\n$", out.String())
	}
}

func TestVerifyJudgesEachLogByItself(t *testing.T) {
	report, err := withLog(t).Verify("")
	require.NoError(t, err)
	require.EqualValues(t, 4, report.Entries)
	require.Regexp(t, "^log 2.7: entry 2 has term 2 after term 3\nlog 2.7: entry 3: .*$", strings.Join(report.Problems, "\n"))
}

func TestEntriesAreDescribedByWhatTheyDo(t *testing.T) {
	entry := func(kind command.Kind) []byte {
		envelope := []byte{0: 1, 16: 0}
		return command.AppendHeader(envelope, command.Header{Kind: kind, StampMS: 77})
	}
	stored := key.AppendStored(nil, []byte("h"), nil)
	put := command.AppendWrite(entry(command.KindWrites), &kv.Put{Key: stored}, nil)
	for want, payload := range map[string][]byte{
		`^put \(\d+ bytes\), remove \(\d+ bytes\)$`: command.AppendWrite(put, &kv.Remove{Key: stored}, nil),
		`^forget \(\d+ bytes\)$`:                    command.Forget{}.AppendTo(entry(command.KindForget)),
	} {
		what, stamp := describe(logread.Entry{Shard: 0x99, Kind: "command", Payload: payload})
		require.Regexp(t, want, what)
		require.EqualValues(t, 77, stamp)
		for n := range payload {
			cut, _ := describe(logread.Entry{Shard: 0x99, Kind: "command", Payload: payload[:n]})
			require.NotEqual(t, what, cut)
		}
	}
}

func TestDumpShowsExpiredRecordsAndNoBookkeeping(t *testing.T) {
	n := withRows(t, "bins", func(b *engine.Batch) {
		b.PutHeader([]byte("\x00\x00digest"), record.Header{Index: 3, Expire: 60, WriteTimeMS: 1500}, []byte("v"))
		b.Put(append(bytes.Clone(engine.InternalPrefix), "state"...), []byte("?"))
	})
	var out strings.Builder
	require.NoError(t, n.Records(Options{Out: &out, Quote: func(b []byte) string { return "<" + string(b) + ">" }}))
	require.Equal(t, "2.7 <digest> : <> => <v>  index 3, written 1970-01-01T00:00:01.5Z, expires 2016-01-01T00:01:00Z\n", out.String())
}

// A dump may serve to rescue data, and so must not leave out a row silently.
func TestDumpFailsAtAKeyThatCannotBeSplit(t *testing.T) {
	n := withRows(t, "records", func(b *engine.Batch) {
		b.PutHeader([]byte{0, 0, 0, 9}, record.Header{}, nil) // shorter than its hash key
	})
	require.ErrorContains(t, n.Records(Options{}), "shard 2.7: key 00000009")
}
