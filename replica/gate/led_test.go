package gate_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

func TestWriteWakesThoseWhoWaitForItsPartition(t *testing.T) {
	n := node(t, gatetest.Options{})
	require.Nil(t, n.Inventory.Applied(gatetest.Table, 1))
	applied := n.Inventory.Applied(gatetest.Table, 0)
	require.NoError(t, put("root", "a", "v").at(t, n).err)
	select {
	case <-applied:
	case <-time.After(gatetest.Patience):
		t.Fatal("a write before the wait was missed")
	}
}
