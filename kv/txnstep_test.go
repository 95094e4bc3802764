package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Apply routes a step by these two questions. A step on a record that was taken for one on a
// monitor would leave its lock behind.
func TestWhatEachTxnActionWorksOn(t *testing.T) {
	var writing, onMonitor []TxnAction
	for do := TxnWrite; do <= TxnClose; do++ {
		if do.Writes() {
			writing = append(writing, do)
		}
		if do.OnMonitor() {
			onMonitor = append(onMonitor, do)
		}
	}
	require.Equal(t, []TxnAction{TxnWrite, TxnFirstWrite}, writing)
	require.Equal(t, []TxnAction{TxnOpen, TxnExtend, TxnCommit, TxnFence, TxnRetire, TxnClose}, onMonitor)
}
