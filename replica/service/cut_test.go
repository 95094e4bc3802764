package service

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
)

func (s *server) step(cut int64, step string) (held backup.Held, resp *arion.BackupResponse) {
	resp = s.backup(arion.BackupRequest{Backup: "b", Cut: &cut, Step: &step})
	_ = json.Unmarshal(resp.Manifest, &held) // only leaders' answers have one
	return held, resp
}

// onMonitor starts a step on the monitor of a transaction, and returns the channel of its version.
func (s *server) onMonitor(id byte, do kv.TxnAction) <-chan uint64 {
	done := make(chan uint64, 1)
	step := &kv.TxnStep{Do: do, ID: uint64(id), Key: append(make([]byte, key.SlotLen+kv.DigestLen-1), id)}
	s.replica(0).Write(step, func(out kv.Outcome, _ error) { done <- out.Version })
	return done
}

func TestNoTransactionCommitsDuringACut(t *testing.T) {
	s := serve(t, gatetest.Options{})
	<-s.onMonitor(1, kv.TxnOpen)
	<-s.onMonitor(2, kv.TxnOpen)
	s.onMonitor(1, kv.TxnCommit) // still on its way
	held, resp := s.step(7, backup.StepHold)
	require.Equal(t, []uint64{1}, held.Committed, resp.Hint)

	delayed := s.onMonitor(2, kv.TxnCommit)
	later := <-s.onMonitor(3, kv.TxnOpen)
	require.Empty(t, delayed, "other writes pass it")
	_, resp = s.step(8, backup.StepHold)
	require.Equal(t, code.Busy, resp.Err.Code())
	_, resp = s.step(8, backup.StepRelease)
	require.Contains(t, resp.Hint, "commits resumed too early")

	for _, step := range []string{backup.StepPin, backup.StepRelease} {
		_, resp = s.step(7, step)
		require.Equal(t, code.OK, resp.Err.Code(), resp.Hint)
	}
	require.Greater(t, <-delayed, later)
	var copied backup.Shard
	require.NoError(t, json.Unmarshal(s.save(arion.BackupRequest{Backup: "b", Cut: new(int64(7))}).Manifest, &copied))
	require.Equal(t, later, copied.At.Version, "the copy is that of the pin")
}

// A new checkpoint would be of another moment than those of the other shards.
func TestCopyOfACutNeedsItsPin(t *testing.T) {
	s := serve(t, gatetest.Options{})
	require.Contains(t, s.save(arion.BackupRequest{Backup: "b", Cut: new(int64(7))}).Hint, "no longer exists")
}
