package rocks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine/lsm"
)

func TestEachDiskHasItsOwnPool(t *testing.T) {
	on := func(device, bytes uint64) demand {
		planner := lsm.Planner{TableBytes: 1000}
		return demand{device: device, pressure: planner.Figures(lsm.View{Tables: []*lsm.Table{{Bytes: bytes}}}).Pressure}
	}
	all, behind := allot([]demand{on(1, 10), on(2, 200), on(1, 30)}, 2)
	require.False(t, behind)
	require.Equal(t, []allotment{{lsm.Space{Tables: 40}, 2}, {lsm.Space{Tables: 200}, 2}, {lsm.Space{Tables: 40}, 2}}, all)
}

func TestIdleDatabasesTakeNoWorkersFromABusyOne(t *testing.T) {
	busy, idle := demand{level0: lsm.SlowLevel0, written: 1 << 20}, demand{level0: lsm.SlowLevel0}
	all, behind := allot([]demand{busy, busy, idle, idle}, 4)
	require.True(t, behind)
	require.Equal(t, []allotment{{jobs: 2}, {jobs: 2}, {jobs: 1}, {jobs: 1}}, all)
}

func TestMergesAreUrgentOnlyWhenWritersDependOnThem(t *testing.T) {
	const behind = lsm.SlowLevel0 + 4
	worker, admitted := allotment{jobs: 1}, lsm.Pressure{}.WriteRate(behind, 1)
	require.False(t, demand{level0: lsm.SlowLevel0, written: 1 << 30}.urgent(worker))
	require.False(t, demand{level0: behind, written: admitted / 2}.urgent(worker))
	require.True(t, demand{level0: behind, written: admitted}.urgent(worker))
	require.True(t, demand{level0: lsm.OverwhelmedLevel0}.urgent(worker))
}
