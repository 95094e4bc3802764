package console

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCountersOfTheNodeHaveTheirUnits(t *testing.T) {
	c, got := newConsole(t), map[string]float64{}
	for _, x := range answer[struct{ Counters []counter }](t, c, "perf-counters").Counters {
		got[x.Name] = x.Value
	}
	const disk = "replica*eon.replica_stub*disk."
	require.InDelta(t, 100*got[disk+"available.total(MB)"]/got[disk+"capacity.total(MB)"], got[disk+"available.total.ratio"], 2)
	require.Positive(t, got["replica*server*memused.res(MB)"])
	require.Greater(t, got["replica*server*memused.virt(MB)"], got["replica*server*memused.res(MB)"])
	require.EqualValues(t, 3<<20, got["replica*app.pegasus*rdb.write_buffer_manager.memory_usage"])
}
