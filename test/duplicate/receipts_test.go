package duplicate

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

func TestSenderIsLostBeforeItsFirstReport(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		a, b := startIn(t, w, "a", 1, 1), startIn(t, w, "b", 1, 2)
		a.set("first", "", "v", 0)
		a.sendTo(1, b)
		equal(t, a, b)

		b.Stop(b.Replicas()[0])
		const payments = 4
		for i := range payments {
			_, err := a.table.Transaction().WithID(fmt.Sprint(i)).Then([]byte("ada"), client.IncrMutation(nil, 1)).Commit(t.Context())
			require.NoError(t, err)
		}
		a.Stop(a.Replicas()[0])
		b.Restart(b.Replicas()[0])
		cluster.Eventually(t, patience, "the duplicate", func() error {
			_, err := b.records(t.Context())
			return err
		})
		for i := range payments {
			_, err := b.table.TransactionOutcome(t.Context(), fmt.Sprint(i))
			require.ErrorContains(t, err, "cannot determine")
		}
	})
}
