package duplicate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
)

// These fixed histories check the model itself, with states that last only between two readings.

// withHistory runs a test on a table that is duplicated from a to b.
func withHistory(t *testing.T, test func(h *history, a, b *historySite)) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		h := newHistory(t, w, 1, map[string]int{})
		defer h.logIfFailed()
		a, b := h.sites[0], h.sites[1]
		h.createTable(a, table)
		h.listTables()
		h.stepBegan = h.next()
		require.True(t, h.command(a, "dup add %s --to %s", table, b.MetaList()))
		h.settle()
		h.stepBegan = h.next()
		test(h, a, b)
	})
}

func TestBackupMayHoldARecordThatNoReadingHasSeen(t *testing.T) {
	withHistory(t, func(h *history, a, b *historySite) {
		v := value(h.next())
		h.setRecord(a.named(table), "x1", v, 0)
		time.Sleep(settleTime)
		b.used = true
		require.True(h.t, h.command(b, "backup create file:%s %s --wait", b.location(1), table))
		h.next()
		h.setRecord(a.named(table), "x1", 0, 0)
		h.settle()
		h.restoreAll()
		require.Equal(h.t, contents{"x1": v}, b.named("restored0").records)

		time.Sleep(time.Minute)
		h.settle()
		require.False(h.t, h.mayHaveComeAndGone(b.named(table), "x1", v, h.now(), h.now()), "in a later backup")
	})
}

func TestTableIsAdoptedWhileItIsBrieflyEmpty(t *testing.T) {
	withHistory(t, func(h *history, a, b *historySite) {
		sent := value(h.next())
		h.setRecord(a.named(table), "x1", sent, 0)
		h.createTable(b, "u")
		h.listTables()
		successor := b.named("u")
		h.setRecord(successor, "y1", value(h.next()), 0)
		require.True(h.t, h.command(b, "table swap %s u", table))
		time.Sleep(deliveryTime)
		h.settle()
		require.NotContains(h.t, a.named(table).sends[0].receivers, successor)

		h.next()
		h.setRecord(successor, "y1", 0, 0)
		time.Sleep(deliveryTime)
		own := value(h.next())
		h.setRecord(successor, "y2", own, 0)
		h.settle()
		require.Equal(h.t, contents{"x1": sent, "y2": own}, successor.records)
	})
}
