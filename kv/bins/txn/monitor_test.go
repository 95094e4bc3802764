package txn

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

// The deadline bounds how long a dead client blocks others. It is fixed when the monitor is opened,
// and no later step moves it.
func TestDeadlineIsSetOnce(t *testing.T) {
	const start = 1000
	for _, c := range []struct {
		name           string
		asked, granted uint32
	}{
		{"default", 0, 10},
		{"shortest", 1, 1},
		{"longest", 120, 120},
		{"too long", 121, 120},
	} {
		t.Run(c.name, func(t *testing.T) {
			deadline := start + c.granted
			m, _ := Monitor{}.After(&kv.TxnStep{Do: kv.TxnOpen, Seconds: c.asked}, start)
			require.Equal(t, deadline, m.Deadline)

			for _, do := range []kv.TxnAction{kv.TxnExtend, kv.TxnCommit, kv.TxnRetire} {
				var code uint8
				m, code = m.After(&kv.TxnStep{Do: do, Seconds: 60}, deadline)
				require.Equal(t, bins.OK, code, "step %d in the last second", do)
				require.Equal(t, deadline, m.Deadline)
			}
		})
	}
}

// Finished monitors are kept for an hour, and a list of records can take 80 KB.
func TestFinishedMonitorForgetsItsRecords(t *testing.T) {
	for from, do := range map[State]kv.TxnAction{StateOpen: kv.TxnFence, StateCommitted: kv.TxnRetire} {
		m, _ := Monitor{State: from, Digests: digests(0, 3)}.After(&kv.TxnStep{Do: do}, 0)
		require.True(t, m.Finished())
		require.Empty(t, m.Digests)
	}
}

// The limit on records also holds for the first step, which then has no effect.
func TestRefusedOpenLeavesNoMonitor(t *testing.T) {
	m, code := Monitor{}.After(&kv.TxnStep{Do: kv.TxnOpen, ID: 7, Digests: digests(0, MaxWrites+1)}, 0)
	require.Equal(t, TooManyWrites, code)
	require.Zero(t, m)
}
