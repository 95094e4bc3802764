package lsm

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

// overwrite offers so many megabytes a second, and keeps the rate that the database asks for. It returns the
// rate of each second. Merges take time: each does 60 MB a second, and together they get what the writer leaves of 110.
func (m *model) overwrite(records, seconds int, offered float64) (rates []float64) {
	const flushEntries, jobRate, diskRate = 38, 60.0, 110.0
	type running struct {
		job  *Job
		left float64
	}
	var jobs []*running
	var memtable, backlog float64
	plan := func() {
		for j := m.planner.Next(m.view); j != nil; j = m.planner.Next(m.view) {
			jobs = append(jobs, &running{j, 0.9 * ratio(tables(j.Inputs).bytes(), entryBytes)})
		}
		backlog = m.planner.backlog(&m.view)
	}
	for range seconds {
		rate := offered
		if asked := WriteRate(int64(len(tables(m.view.Tables).in(0, 0))), backlog); asked > 0 {
			rate = min(rate, ratio(asked, entryBytes))
		}
		rates = append(rates, rate)
		before := m.last
		for memtable += rate; memtable >= flushEntries; memtable -= flushEntries {
			entries := make([]entry, flushEntries)
			for i := range entries {
				entries[i] = put(m.rnd.IntN(records))
			}
			m.flush(entries...)
		}
		progress := min(jobRate, (diskRate-0.9*rate)/float64(max(len(jobs), 1)))
		jobs = slices.DeleteFunc(jobs, func(r *running) bool {
			if r.left -= progress; r.left <= 0 {
				m.run(r.job)
			}
			return r.left <= 0
		})
		if m.last != before {
			plan()
		}
	}
	for _, r := range jobs {
		m.run(r.job)
	}
	return rates
}

// Without regard to the backlog, the rate swings between 2 and 60, and the database takes three times its size.
func TestOverloadIsSlowedEvenly(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds; make test runs it")
	}
	const size = 4 * gigabyte
	m := loaded(t, size)
	rates := m.overwrite(size, 420, 60)[180:]
	t.Logf("%.1f to %.1f MB/s, peak %.2f", slices.Min(rates), slices.Max(rates), ratio(m.peak, size*entryBytes))
	require.Greater(t, slices.Min(rates), 10.0)
	require.Less(t, ratio(m.peak, size*entryBytes), 2.6)
	m.rest()
	require.Less(t, m.planner.Figures(m.view).Backlog, SlowBacklog, "merges end the slowing by themselves")
	m.requireRight()
}

func TestOnlyOverwritesThatAwaitAMergeAreABacklog(t *testing.T) {
	const size = 2 * gigabyte
	m := loaded(t, size)
	m.compact()
	compacted := m.view.Tables
	backlog := func(pick func(int) entry) float64 {
		entries := make([]entry, size)
		for i := range entries {
			entries[i] = pick(i)
		}
		m.view.Tables = compacted
		m.flush(entries...)
		return m.planner.Figures(m.view).Backlog
	}
	require.Zero(t, backlog(func(i int) entry { return put(size + i) }))
	require.Less(t, backlog(func(i int) entry { return entry{key: keyOf(i), deleted: true} }), 0.05)
	require.InDelta(t, 0.5, backlog(put), 0.05)
	m.view.Scenario = setting.ScenarioBulkLoad
	require.Zero(t, backlog(put))
}

func TestWriteRateFollowsTheWorseSign(t *testing.T) {
	require.Zero(t, WriteRate(SlowLevel0, SlowBacklog))
	require.InEpsilon(t, halfwayBytesPerSec, WriteRate(0, 0.4), 0.001)
	require.InEpsilon(t, halfwayBytesPerSec, WriteRate(54, 0.31), 0.001)
	require.EqualValues(t, LeastBytesPerSec, WriteRate(37, 0.9))
}
