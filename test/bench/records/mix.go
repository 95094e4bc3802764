//go:build linux

package records

import (
	"context"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/report"
)

// mix is a load in which each call is a read or a put, by chance.
type mix struct {
	name       string
	read       operation
	putPercent int
	rate       float64 // calls a second; 0 = full speed
	lone       bool    // there is one caller
	flooded    bool    // another table is written at full speed
	replicated bool
}

func (m mix) String() string { return m.name }

func (m mix) arionOnly() bool { return m.flooded || m.replicated }

// mixes run in this order. Those that write come last, so that the others read the data as it was loaded.
var mixes = []mix{
	{name: "get", read: opGet},
	{name: "newest", read: opNewest},
	{name: "lone-get", read: opGet, lone: true},
	{name: "light-get", read: opGet, rate: lightRate},
	{name: "light-newest", read: opNewest, rate: lightRate},
	{name: "steady", read: opNewest, putPercent: 20, rate: 2000},
	{name: "get-mix", read: opGet, putPercent: 5},
	{name: "newest-mix", read: opNewest, putPercent: 10},
	{name: "half", read: opGet, putPercent: 50},
	{name: "lone-put", putPercent: 100, lone: true},
	{name: "put", putPercent: 100},
	{name: "flood-get", read: opGet, rate: lightRate, flooded: true},
	{name: "flood-newest", read: opNewest, rate: lightRate, flooded: true},
	{name: "replicated-lone-put", putPercent: 100, lone: true, replicated: true},
	{name: "replicated-put", putPercent: 100, replicated: true},
}

const (
	lightRate     = 200
	floodTable    = "flood"
	floodInFlight = 512
	// floodLead is the time that a flood gets to reach its speed.
	floodLead = 500 * time.Millisecond
)

// runMix measures a mix on one store, once.
func (f *feedsContest) runMix(ctx context.Context, m mix, s *feedStore, length time.Duration) (sample, error) {
	figures := sample{}
	used := s.server.CPU()
	calls := 0
	err := m.withNeighbour(ctx, s.server, figures, func() (err error) {
		calls, err = f.callMix(ctx, m, s.clients, length, figures)
		return err
	})
	if !m.flooded { // the time would be the flood's
		figures[serversTime] = microseconds(s.server.CPU()-used) / float64(calls)
	}
	return figures, err
}

// withNeighbour runs an action beside the mix's flood, if it has one. The flood comes from another process, so that
// the readers do not queue behind its goroutines.
func (m mix) withNeighbour(ctx context.Context, s *server, figures sample, action func() error) error {
	if !m.flooded {
		return action()
	}
	r, err := load.Flawless(s.BenchDuring(ctx, floodLead, action, floodTable, "set", "--in-flight", floodInFlight))
	figures[floodRate] = r.PerSecond
	return err
}

// callMix makes and checks the calls of a mix, and notes what the callers see in figures.
func (f *feedsContest) callMix(
	ctx context.Context, m mix, clients []feedClient, length time.Duration, figures sample,
) (calls int, err error) {
	plan := load.Plan{Callers: f.callers, Records: f.feeds, Length: length, Rate: m.rate}
	if m.lone {
		plan.Callers = 1
	}
	reads, puts := make([][]time.Duration, plan.Callers), make([][]time.Duration, plan.Callers)
	calling := context.WithoutCancel(ctx) // see runRow
	used := bench.ProcessCPU(os.Getpid())
	result, err := load.Flawless(plan.Run(ctx, func(c *load.Caller) error {
		var r reading
		return c.RepeatOnTime(func(feed int) error {
			op, latencies := m.read, &reads[c.Number]
			if rand.IntN(100) < m.putPercent {
				op, latencies = opPut, &puts[c.Number]
			}
			err := call(calling, clients[c.Number], &r, op, feed)
			*latencies = append(*latencies, time.Since(c.Due))
			return err
		})
	}))
	figures[callersTime] = microseconds(bench.ProcessCPU(os.Getpid())-used) / float64(result.Operations)
	figures[callRate] = result.PerSecond
	figures.noteLatencies(readMedian, readP99, slices.Concat(reads...))
	figures.noteLatencies(putMedian, putP99, slices.Concat(puts...))
	return int(result.Operations), err
}

func (s sample) noteLatencies(median, p99 quantity, latencies []time.Duration) {
	if len(latencies) > 0 {
		s[median] = microseconds(report.Quantile(latencies, 0.5))
		s[p99] = microseconds(report.Quantile(latencies, 0.99))
	}
}

func microseconds(d time.Duration) float64 { return d.Seconds() * 1e6 }
