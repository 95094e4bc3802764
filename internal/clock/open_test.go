package clock

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

// A zero would tell the alert that the clock is right.
func TestMetricIsUnknownUntilClocksAreCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		c, err := Open(t.TempDir(), nil, reg)
		require.NoError(t, err)
		ahead := func() float64 {
			families, err := reg.Gather()
			require.NoError(t, err)
			return families[0].Metric[0].Gauge.GetValue()
		}
		require.True(t, math.IsNaN(ahead()))
		c.Learn(time.Now(), &arion.ClockAnswer{Scale: 1, Clocks: Enough, TimeUs: time.Now().Add(-time.Minute).UnixMicro()})
		require.Equal(t, 60.0, ahead())
	})
}
