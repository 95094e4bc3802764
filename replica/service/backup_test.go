package service

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/gatetest"
)

func (s *server) backup(q arion.BackupRequest) *arion.BackupResponse {
	q.TableID, q.URL = gatetest.Table, cmp.Or(q.URL, "file://"+s.Stores.Dir)
	return ask(s, frame.RPCArionBackup, &q, arion.NewBackupResponse())
}

// save asks as the meta leader does, until the copy has ended.
func (s *server) save(q arion.BackupRequest) (last *arion.BackupResponse) {
	s.Await("the copy", func() bool {
		last = s.backup(q)
		return len(last.Manifest) > 0 || last.Err.Code() != code.OK
	})
	return last
}

func TestProbeShowsThatTheStoreIsShared(t *testing.T) {
	s := serve(t, gatetest.Options{Follows: true})
	probe := filepath.Join(s.Stores.Dir, "probe")
	require.NoError(t, os.WriteFile(probe, []byte("x"), 0o600))
	require.Equal(t, code.OK, s.backup(arion.BackupRequest{Probe: "probe"}).Err.Code())
	require.NoFileExists(t, probe, "by which the meta server sees that the node can write")

	got := s.backup(arion.BackupRequest{Probe: "probe"})
	require.Equal(t, code.FileOperationFailed, got.Err.Code())
	require.Contains(t, got.Hint, "cannot read the test file")
}

func TestProbeRemovesNothingOutsideTheBackupDirectory(t *testing.T) {
	s := serve(t, gatetest.Options{Follows: true})
	outside := filepath.Dir(s.Stores.Dir)
	require.NoError(t, os.WriteFile(filepath.Join(outside, "precious"), nil, 0o600))
	for _, q := range []arion.BackupRequest{{Probe: "../precious"}, {Probe: "precious", URL: "file://" + outside}} {
		require.NotEqual(t, code.OK, s.backup(q).Err.Code(), q)
		require.FileExists(t, filepath.Join(outside, "precious"))
	}
}

func TestCopyOfAnIdleShardReachesTheStartOfItsFeed(t *testing.T) {
	s := serve(t, gatetest.Options{})
	s.Set(setting.KeepChanges, "600")
	index := s.backup(arion.BackupRequest{}).Index
	_, at := s.replica(0).ChangesBegin()
	got := s.save(arion.BackupRequest{Backup: "b", Index: index})
	var copied backup.Shard
	require.NoError(t, json.Unmarshal(got.Manifest, &copied), got.Hint)
	at.Version = copied.At.Version
	_, err := s.replica(0).ChangesAfter(at, 1)
	require.NoError(t, err, "an archive can go on from the copy")
	require.Equal(t, index, s.backup(arion.BackupRequest{}).Index, "later backups write nothing")
}

func TestCopyHoldsWhatWasAcknowledged(t *testing.T) {
	s := serve(t, gatetest.Options{})
	written := make(chan kv.Outcome, 1)
	s.replica(1).Write(&kv.Put{Key: key.AppendStored(nil, []byte("abc"), nil)}, func(out kv.Outcome, _ error) { written <- out })
	version := (<-written).Version
	require.Positive(t, version)
	applied := s.replica(1).AppliedIndex()
	index := s.backup(arion.BackupRequest{Shard: 1}).Index
	require.GreaterOrEqual(t, uint64(index), applied)

	got := s.save(arion.BackupRequest{Backup: "b", Shard: 1, Index: index})
	var copied backup.Shard
	require.NoError(t, json.Unmarshal(got.Manifest, &copied), got.Hint)
	require.GreaterOrEqual(t, copied.At.Version, version)
	require.Equal(t, key.PartitionSlots(1, 2), copied.Slots)
	require.Positive(t, got.DoneBytes)
	require.Equal(t, got.TotalBytes, got.DoneBytes)
}

func TestFailedCopyIsReportedAndCanBeRepeated(t *testing.T) {
	faults := new(faulty.Plan)
	s := serve(t, gatetest.Options{Faults: faults})
	q := arion.BackupRequest{Backup: "b", Index: s.backup(arion.BackupRequest{}).Index}
	undo := faults.Add(faulty.Fault{Op: faulty.Checkpoint, Err: errors.New("too many links")})
	got := s.save(q)
	require.Equal(t, code.FileOperationFailed, got.Err.Code())
	require.Contains(t, got.Hint, "too many links")
	require.Empty(t, got.Manifest)
	undo()
	require.NotEmpty(t, s.save(q).Manifest)
}

// A follower's index may lack acknowledged writes.
func TestOnlyTheLeaderNamesTheIndexOfABackup(t *testing.T) {
	s := serve(t, gatetest.Options{Follows: true})
	require.Equal(t, code.InvalidState, s.backup(arion.BackupRequest{}).Err.Code())
	for _, name := range []string{"", "b"} {
		require.Equal(t, code.ObjectNotFound, s.backup(arion.BackupRequest{Backup: name, Shard: 2}).Err.Code())
	}
}
