package offline

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/raft/logread"
	"github.com/arionkv/arion/internal/raft/logtest"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/record"
)

// withRows is the node of stopped with these rows in its database, and a table of a model.
func withRows(t *testing.T, model string, fill func(*engine.Batch)) *Node {
	dir := stoppedWith(t, fill)
	told, err := json.Marshal(host.Obeyed{Format: 1, Tables: []*arion.TableConfig{{TableID: 2, Envs: map[string]string{setting.ModelName: model}}}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "obeyed.json"), told, 0o600))
	require.NoError(t, logtest.Write(filepath.Join(dir, "raft", "log"), []logread.Entry{{Shard: 0x99, Replica: 1, Index: 1, Term: 1}}))
	n, err := Open(dir)
	require.NoError(t, err)
	t.Cleanup(n.Close)
	return n
}

func verified(t *testing.T, n *Node) *Report {
	report, err := n.Verify("")
	require.NoError(t, err)
	return report
}

// Checksums do not find what was wrong before it was stored.
func TestVerifyJudgesEachRowByItsModel(t *testing.T) {
	misplaced, malformed, noRecord := key.AppendStored(nil, []byte("a"), nil), []byte{0, 0, 0, 9}, key.AppendStored(nil, []byte("b"), nil)
	misplaced[1]++
	for model, want := range map[string][][]byte{"records": {misplaced, malformed, noRecord}, "bins": {noRecord}} {
		report := verified(t, withRows(t, model, func(b *engine.Batch) {
			b.PutHeader(misplaced, record.Header{}, nil)
			b.PutHeader(malformed, record.Header{}, nil)
			b.Put(noRecord, []byte("?"))
			b.Put(append(bytes.Clone(engine.InternalPrefix), "other"...), []byte("?"))
		}))
		require.EqualValues(t, 3, report.Records)
		require.Len(t, report.Problems, len(want), model)
		for _, k := range want {
			require.Contains(t, fmt.Sprint(report.Problems), fmt.Sprintf(" %x", k))
		}
	}
}

func TestReportOfARuinIsBounded(t *testing.T) {
	n := withRows(t, "records", func(b *engine.Batch) {
		for i := range 2 * maxProblems {
			b.Put(key.AppendStored(nil, []byte("h"), []byte{byte(i)}), []byte("?"))
		}
	})
	report := verified(t, n)
	require.Equal(t, []int{maxProblems, 2 * maxProblems}, []int{len(report.Problems), int(report.Records)})
	require.ErrorContains(t, n.Records(Options{}), "shard 2.7: record", "a dump does not pass over damage")
}

func TestMissingDatabaseIsAProblemUnlessNeverBegun(t *testing.T) {
	n := withRows(t, "records", func(*engine.Batch) {})
	require.NoError(t, os.RemoveAll(durable.Glob(n.Dir, "shards/*/db-*")[0]))
	require.Len(t, verified(t, n).Problems, 1)
	require.Error(t, n.Records(Options{}))
	require.NoError(t, os.Remove(durable.Glob(n.Dir, "shards/*/CURRENT")[0]))
	require.Equal(t, &Report{Replicas: 1, Entries: 1}, verified(t, n))
	require.NoError(t, n.Records(Options{}))
}

// To pass over it would report a sound directory with one replica less.
func TestUnreadableDescriptionOfAReplicaFailsEveryCommand(t *testing.T) {
	dir := t.TempDir()
	replica := filepath.Join(dir, "shards", "2.7.1-4000000000001007")
	require.NoError(t, os.MkdirAll(replica, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(replica, "replica.json"), []byte(`{"form`), 0o600))
	n := &Node{Dir: dir, layout: disks.Single(dir)}
	_, err := n.Verify("")
	require.ErrorContains(t, err, replica)
	require.ErrorContains(t, n.Records(Options{}), replica)
	require.ErrorContains(t, n.Log(Options{Shard: "2.7"}), replica)
}
