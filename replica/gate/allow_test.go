package gate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

func TestOnlyEndsOfTransactionsPassDenial(t *testing.T) {
	var passed []kv.TxnAction
	for do := kv.TxnWrite; do <= kv.TxnClose; do++ {
		if endsTransaction(&kv.TxnStep{Do: do}) {
			passed = append(passed, do)
		}
	}
	require.Equal(t, []kv.TxnAction{kv.TxnRollForward, kv.TxnRollBack, kv.TxnFence, kv.TxnRetire, kv.TxnClose}, passed)
	require.False(t, endsTransaction(&kv.Operate{}))
}
