package shard

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/engine"
)

// scraped registers new metrics for p. It returns a function that reads the counters and gauges
// which are not zero, by their names without the common prefix and with the values of their labels.
func scraped(t *testing.T, p *Shard) func() map[string]float64 {
	registry := prometheus.NewRegistry()
	var err error
	p.metrics, err = NewMetrics(registry)
	require.NoError(t, err)
	return func() map[string]float64 {
		families, err := registry.Gather()
		require.NoError(t, err)
		values := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				name := strings.TrimPrefix(f.GetName(), "arion_shard_")
				for _, label := range m.GetLabel() {
					name += " " + label.GetValue()
				}
				if v := m.GetCounter().GetValue() + m.GetGauge().GetValue(); v != 0 {
					values[name] = v
				}
			}
		}
		return values
	}
}

// An alert goes by the gauge, which all replicas of a node share. It must come down again, also if
// a replica closes in the middle of a stall.
func TestEachStallIsCountedOnceAndEnds(t *testing.T) {
	p := &Shard{log: quiet()}
	values := scraped(t, p)
	for _, stopped := range []bool{false, true, true, false, false, true} {
		p.stall.look(p, engine.Stats{WriteStopped: stopped, WriteDelayed: true})
	}
	require.Equal(t, map[string]float64{"write_stalls_total": 2, "write_stalled": 1}, values())

	p.stall.end(p)
	require.Equal(t, map[string]float64{"write_stalls_total": 2}, values())
}

func TestAStallIsAWarningIfCompactionsCauseItOrItLasts(t *testing.T) {
	logger, logged := logtest.NewNullLogger()
	p, start := &Shard{log: logrus.NewEntry(logger)}, time.Now()
	values := scraped(t, p)
	// warnings samples a stall at the given times, and then ends it.
	warnings := func(pending uint64, after ...time.Duration) (texts []string) {
		logged.Reset()
		for _, d := range after {
			p.stall.lookAtStop(p, engine.Stats{WriteStopped: true, PendingCompactionBytes: pending}, start.Add(d))
		}
		require.NotEmpty(t, logged.AllEntries(), "every stall is logged")
		p.stall.end(p)
		for _, e := range logged.AllEntries() {
			if text, _, _ := strings.Cut(e.Message, ";"); e.Level == logrus.WarnLevel {
				texts = append(texts, text)
			}
		}
		return texts
	}
	require.Empty(t, warnings(0, 0, 320*time.Millisecond))
	require.Equal(t, []string{"storage engine has stalled writes, although no compactions are pending"},
		warnings(0, 0, longStop, 2*longStop))
	require.Equal(t, []string{"storage engine has stalled writes until compactions catch up"},
		warnings(1<<30, 0, longStop))
	require.Equal(t, map[string]float64{"write_stalls_total": 3}, values())
}

// Operators tell harmless refusals from writes that may or may not have happened by these counters.
func TestWritesAreCountedByTheirFate(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		values := scraped(t, p.Shard)
		p.refusal = raft.ErrBusy
		p.count("refused by raft")
		p.refusal = nil
		p.count("applied", "in doubt", "in the same entry")
		p.commit(0)
		p.elect(2, 3)
		p.count("too late")
		p.pass(time.Minute)

		require.Equal(t, map[string]float64{
			"entries_proposed_total":          2,
			"writes_refused_total busy":       1,
			"writes_refused_total not_leader": 1,
			"writes_unknown_total":            2,
		}, values())
	})
}
