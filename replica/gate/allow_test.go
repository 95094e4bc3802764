package gate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
)

// writing is a Caller that is only asked for its write.
type writing struct {
	Caller
	w kv.Write
}

func (c writing) Write() (kv.Write, error) { return c.w, nil }

func TestOnlyEndsOfTransactionsPassDenial(t *testing.T) {
	ends := func(w kv.Write) bool {
		return (&Pass{Request: Request{Model: setting.ModelBins}, caller: writing{w: w}}).endsTransaction()
	}
	var passed []kv.TxnAction
	for do := kv.TxnWrite; do <= kv.TxnClose; do++ {
		if ends(&kv.TxnStep{Do: do}) {
			passed = append(passed, do)
		}
	}
	require.Equal(t, []kv.TxnAction{kv.TxnRollForward, kv.TxnRollBack, kv.TxnFence, kv.TxnRetire, kv.TxnClose}, passed)
	require.False(t, ends(&kv.Operate{}))
}
