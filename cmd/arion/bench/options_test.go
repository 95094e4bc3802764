package bench

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBothSidesOfEachLimit(t *testing.T) {
	for _, tc := range []struct {
		flag      string
		good, bad int
		set       func(*Options, int)
	}{
		{"--records", 1, 0, func(o *Options, n int) { o.Records = n }},
		{"--sort-keys", 1, 0, func(o *Options, n int) { o.SortKeys = n }},
		{"--value-size", 1 << 20, 1<<20 + 1, func(o *Options, n int) { o.Value.Max = n }},
		{"--value-size", 100, 101, func(o *Options, n int) { o.Value.Min = n }},
		{"--verify", 24, 23, func(o *Options, n int) { o.Verify, o.Value.Min = true, n }},
		{"--batch", 1, 0, func(o *Options, n int) { o.Batch = n }},
		{"--batch", 3000, 3001, func(o *Options, n int) { o.Batch = n }},
		{"--connections", 1, 0, func(o *Options, n int) { o.Connections = n }},
		{"--connections", 4096, 4097, func(o *Options, n int) { o.Connections, o.InFlight = n, n }},
		{"--in-flight", 1, 0, func(o *Options, n int) { o.InFlight = n }},
		{"--rate", 0, -1, func(o *Options, n int) { o.Rate = float64(n) }},
		{"--duration", 1, 0, func(o *Options, n int) { o.Duration = time.Duration(n) }},
		{"--ttl", 0, -1, func(o *Options, n int) { o.TTL = time.Duration(n) }},
		{"--operations", 0, -1, func(o *Options, n int) { o.Operations = n }},
		{"--reads", 0, -1, func(o *Options, n int) { o.ReadShare = float64(n) }},
	} {
		o := Defaults()
		o.Table = "temp"
		tc.set(&o, tc.good)
		require.NoError(t, o.Validate())
		tc.set(&o, tc.bad)
		require.ErrorContains(t, o.Validate(), tc.flag)
	}
}

// Figures under these names are compared with those of other stores.
func TestMixturesOfYCSB(t *testing.T) {
	const draws = 5000
	rng := rand.New(rand.NewPCG(1, 1))
	for name, want := range map[string]map[operation]float64{
		"ycsb-a": {opGet: 0.5, opSet: 0.5}, "ycsb-b": {opGet: 0.95, opSet: 0.05}, "ycsb-c": {opGet: 1},
		"ycsb-d": {opGet: 0.95, opInsert: 0.05}, "ycsb-e": {opRange: 0.95, opInsert: 0.05}, "ycsb-f": {opGet: 0.5, opRMW: 0.5},
	} {
		plan, got := (&Options{Workload: name}).plan(), map[operation]float64{}
		for range draws {
			got[plan.pick(rng)] += 1.0 / draws
		}
		require.InDeltaMapValues(t, want, got, 0.02, name)
		require.Equal(t, name != "ycsb-d", plan.distribution == Zipfian, name)
		require.Equal(t, Uniform, (&Options{Workload: name, Distribution: Uniform}).plan().distribution)
	}
}

// The formula for the Zipfian distribution divides by zero for two records.
func TestTinyKeySpaces(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for _, distribution := range []string{Uniform, Zipfian, Latest} {
		var total atomic.Int64
		for total.Add(1) <= 3 {
			c := newChooser(distribution, &total)
			for range 200 {
				n := c.pick(rng)
				require.True(t, 0 <= n && n < total.Load(), "%s chose %d of %d", distribution, n, total.Load())
			}
		}
	}
}
