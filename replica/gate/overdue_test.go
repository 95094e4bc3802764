package gate_test

import (
	"io"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/gatetest"
)

func monitorStep(do kv.TxnAction) *probe {
	return put("root", "", "").but(func(p *probe) {
		p.Model, p.write = setting.ModelBins, &kv.TxnStep{Do: do, Key: make([]byte, key.SlotLen+kv.DigestLen), ID: 7, Seconds: 120}
	})
}

func TestOverdueTransactionIsFoundAndEndedDespiteADenial(t *testing.T) {
	var skew atomic.Int64
	faults := new(faulty.Plan)
	n := node(t, gatetest.Options{
		Shards: 2, Envs: map[string]string{setting.ModelName: "bins"}, Faults: faults, Skew: func() time.Duration { return time.Duration(skew.Load()) },
	})
	requireNone := func() {
		found, err := n.Inventory.Overdue()
		require.NoError(t, err)
		require.Empty(t, found)
	}
	require.NoError(t, monitorStep(kv.TxnOpen).at(t, n).err)
	requireNone()

	skew.Store(int64(time.Hour))
	undo := faults.Add(faulty.Fault{Op: faulty.NewIter, Dir: filepath.Join(n.Host.Route(gatetest.Table).At(0x8000).Dir(), "db-000001"), Err: io.ErrUnexpectedEOF})
	found, err := n.Inventory.Overdue()
	undo()
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	require.Len(t, found, 1, "one shard that fails does not keep the locks of the others")
	require.Equal(t, "t", found[0].Table)

	n.Set(setting.DenyClients, "standby*write")
	require.ErrorIs(t, monitorStep(kv.TxnCommit).at(t, n).err, kv.ErrDenied)
	require.NoError(t, monitorStep(kv.TxnFence).at(t, n).err)
	requireNone()
}
