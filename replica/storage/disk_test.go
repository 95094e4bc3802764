package storage

import (
	"math"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
)

func TestDiskSwitch(t *testing.T) {
	d := &Disk{log: obs.Discard()}
	d.SetLowWater(800)
	for _, step := range []struct {
		available int64
		full      bool
	}{
		{1000, false}, {800, false}, {799, true},
		{850, true}, // not yet: within the hysteresis of an eighth
		{901, false}, {850, false}, {0, true},
	} {
		d.judge(step.available)
		require.Equal(t, step.full, d.Full(), "%d available", step.available)
	}
}

func TestDiskMeasuresARealFileSystem(t *testing.T) {
	d := NewDisk(t.TempDir(), 0, obs.Discard())
	capacity, available := d.Space()
	require.Positive(t, capacity)
	require.LessOrEqual(t, available, capacity)
}

func TestDiskIsLowBeforeItIsFull(t *testing.T) {
	d := NewDisk(t.TempDir(), 0, obs.Discard())
	require.False(t, d.Low())
	_, available := d.Space()
	d.SetLowWater(available / 10 * 7)
	require.True(t, d.Low())
	require.False(t, d.Full())
}

// A failed measurement is not one of zero bytes, which would refuse all writes, nor does it end a
// refusal.
func TestUnmeasurableDiskKeepsItsLastVerdict(t *testing.T) {
	for lowWater, full := range map[int64]bool{1: false, math.MaxInt64 / 2: true} {
		d := NewDisk(t.TempDir(), lowWater, obs.Discard())
		require.NoError(t, os.Remove(d.Dir()))

		d.Measure()
		require.Equal(t, full, d.Full())
		require.Equal(t, full, d.Trouble() != nil)
	}
}
