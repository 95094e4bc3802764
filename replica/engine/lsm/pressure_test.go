package lsm

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/skip"
)

// running is a job of the model that takes time.
type running struct {
	job        *Job
	pinned     tables
	done, left float64 // megabytes
}

// noteHeld counts the output of unfinished jobs, and the replaced tables that they pin.
func (m *model) noteHeld(jobs []*running) {
	m.view.HeldBytes = 0
	counted := map[*Table]bool{}
	for _, r := range jobs {
		m.view.HeldBytes += uint64(r.done * entryBytes)
		for _, t := range r.pinned {
			if m.content[t] == nil && !counted[t] {
				counted[t] = true
				m.view.HeldBytes += t.Bytes
			}
		}
	}
	m.peak = max(m.peak, m.bytes()+m.view.HeldBytes)
}

// overwrite offers so many megabytes a second, and keeps the rate that the database asks for. It returns the
// rate of each second. Merges take time: each does 150 MB a second, and together they get what the writer leaves of 300.
// As in RocksDB, a job pins all tables of its beginning.
func (m *model) overwrite(records, seconds int, offered float64) (rates []float64) {
	const flushEntries, jobRate, diskRate = 60, 150.0, 300.0
	var jobs []*running
	var memtable float64
	var pressure Pressure
	plan := func() {
		for j := m.planner.Next(m.view); j != nil; j = m.planner.Next(m.view) {
			jobs = append(jobs, &running{job: j, pinned: m.view.Tables, left: 0.9 * ratio(tables(j.Inputs).bytes(), entryBytes)})
		}
		pressure = m.planner.pressure(&m.view)
	}
	for range seconds {
		m.view.Now = m.view.Now.Add(time.Second)
		rate := offered
		if asked := pressure.WriteRate(int64(len(tables(m.view.Tables).in(0, 0))), 2); asked > 0 {
			rate = min(rate, ratio(asked, entryBytes))
		}
		rates = append(rates, rate)
		for memtable += rate; memtable >= flushEntries; memtable -= flushEntries {
			entries := make([]entry, flushEntries)
			for i := range entries {
				entries[i] = put(m.rnd.IntN(records))
			}
			m.flush(entries...)
		}
		progress := min(jobRate, (diskRate-4*rate)/float64(max(len(jobs), 1)))
		jobs = slices.DeleteFunc(jobs, func(r *running) bool {
			r.done += progress
			if r.left -= progress; r.left <= 0 {
				m.run(r.job)
			}
			return r.left <= 0
		})
		m.noteHeld(jobs)
		plan()
	}
	for _, r := range jobs {
		m.run(r.job)
	}
	m.noteHeld(nil)
	return rates
}

// Without regard to the backlog, the rate swings between 2 and 60, and the database takes three times its size.
func TestOverloadIsSlowedEvenly(t *testing.T) {
	skip.IfShort(t)
	const size = 6 * gigabyte
	m := loaded(t, size)
	m.planner.speed = speed{} // the jobs of the load took no time
	rates := m.overwrite(size, 420, 60)[180:]
	var mean float64
	for _, rate := range rates {
		mean += rate / float64(len(rates))
	}
	t.Logf("%.1f to %.1f MB/s, mean %.1f, peak %.2f", slices.Min(rates), slices.Max(rates), mean, ratio(m.peak, size*entryBytes))
	require.Greater(t, mean, 25.0)
	require.Greater(t, slices.Min(rates), 0.6*mean)
	require.GreaterOrEqual(t, len(m.planner.surveyOf(&m.view).pieces), piecesWanted*2/3, "pieces do not grow together")
	require.Less(t, ratio(m.peak, size*entryBytes), 1.8)
	m.rest()
	require.Negative(t, m.planner.pressure(&m.view).Fill(0), "merges end the slowing by themselves")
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
		own := m.planner.Figures(m.view).Pressure.own
		return share(own.Backlog, own.Tables)
	}
	require.Zero(t, backlog(func(i int) entry { return put(size + i) }))
	require.Less(t, backlog(func(i int) entry { return entry{key: keyOf(i), deleted: true} }), 0.05)
	require.InDelta(t, 0.5, backlog(put), 0.05)
	m.view.Scenario = setting.ScenarioBulkLoad
	require.Zero(t, backlog(put))
}

func TestWriteRateFollowsTheWorseSignAndTheSpeedOfMerges(t *testing.T) {
	const speed, sustained = 40 << 20, 10 << 20
	rate := func(level0 int64, level1, backlog, jobs float64) uint64 {
		return Pressure{level1: level1, own: Space{1, backlog, 0}, speed: speed}.WriteRate(level0, jobs)
	}
	require.Zero(t, rate(SlowLevel0, 0, slowBacklog, 1))
	require.InEpsilon(t, sustained, rate(0, 0, 0.27333, 1), 0.001)
	require.InEpsilon(t, sustained, rate(20, 0, 0.23, 1), 0.001)
	require.InEpsilon(t, sustained, rate(4, 16, 0, 1), 0.001, "level 1 waits too")
	require.InEpsilon(t, 1.5*sustained, rate(20, 0, 0, 8), 0.001, "a database cannot use more workers")
	require.InEpsilon(t, 2*sustained, rate(0, 0, 0.252, 1), 0.001)
	require.InEpsilon(t, 0.875*sustained, rate(24, 0, 0, 1), 0.001, "it falls less steeply than it rises")
	require.InEpsilon(t, sustained/2, rate(0, 0, 0.347, 1), 0.001)
	require.InEpsilon(t, sustained/4, rate(20, 0, 0, 0.25), 0.001, "it shares a worker with three others")
	require.EqualValues(t, sustained/16, rate(SlowLevel0+1, 0, 0.9, 1))
}

func TestHeldFilesCountTowardsTheCeiling(t *testing.T) {
	const speed, sustained = 40 << 20, 10 << 20
	rate := func(backlog, held float64) uint64 {
		return Pressure{own: Space{1, backlog, held}, speed: speed}.WriteRate(0, 1)
	}
	require.Zero(t, rate(0, 0.6))
	require.Zero(t, rate(0.2, 0.3))
	require.InEpsilon(t, sustained, rate(0.14, 0.5), 0.001)
	require.EqualValues(t, sustained/16, rate(0.2, 0.6), "at twice the size of the records")
}

func TestNoJobStartsBesideOneThatPinsTooMuch(t *testing.T) {
	const size = 2 * gigabyte
	m := loaded(t, size)
	m.compact()
	m.planner.Order(m.view, "", "", true)
	first := m.planner.Next(m.view)
	require.NotNil(t, first)
	for i := range fullLevel0 {
		m.flush(put(i))
	}
	m.view.HeldBytes = size * entryBytes
	require.Nil(t, m.planner.Next(m.view))
	m.view.HeldBytes /= 4
	second := m.planner.Next(m.view)
	require.NotNil(t, second)
	m.run(first)
	m.run(second)
	m.view.HeldBytes = size * entryBytes
	require.NotNil(t, m.planner.Next(m.view), "one job runs, whatever a backup pins")
}

func TestALargeJobRunsAloneFromItsBeginning(t *testing.T) {
	const size = 2 * gigabyte
	m := loaded(t, size)
	m.compact()
	all := m.view.Tables
	require.False(t, m.planner.runsAlone(&m.view, &Job{Inputs: all[:len(all)/2]}))
	require.True(t, m.planner.runsAlone(&m.view, &Job{Inputs: all}), "though it holds nothing yet")
}

func TestASweepForReadsGivesWayToSlowedWriters(t *testing.T) {
	const size = 2 * gigabyte
	m := loaded(t, size)
	m.view.Quiet = true
	for m.planner.sweep == nil {
		m.run(m.planner.Next(m.view))
	}
	begun := m.planner.sweep
	require.Equal(t, ForReads, begun.reason)
	m.view.Quiet = false
	for i := range SlowLevel0 + 1 {
		m.planner.endSweep(&m.view)
		require.Same(t, begun, m.planner.sweep)
		m.flush(put(size + i))
	}
	j := m.planner.Next(m.view)
	require.Nil(t, m.planner.sweep)
	m.run(j)
	m.view.Quiet = true
	m.rest()
	require.LessOrEqual(t, len(tables(m.view.Tables).in(1, LastLevel).levels()), 2, "it is taken up again")
	m.requireRight()
}

func TestSmallDatabasesOfADiskShareACeiling(t *testing.T) {
	const least = 2000
	behind, tidy := Pressure{own: Space{100, 40, 0}, least: least}, Pressure{own: Space{100, 5, 0}, least: least}
	for n := 1; n <= 20; n++ {
		behind.Pool = behind.Pool.Plus(behind.Pooled())
		require.Equal(t, 40*n > slowBacklog*least, behind.WriteRate(0, 1) > 0, "%d databases", n)
	}
	require.GreaterOrEqual(t, behind.Fill(0), 1.0)
	tidy.Pool = behind.Pool
	require.Zero(t, tidy.WriteRate(0, 1), "it has no part in the backlog")
	require.Zero(t, Pressure{own: Space{least, 700, 0}, least: least}.Pooled(), "a large database slows only itself")
}

func TestSpeedFollowsTheRecentJobs(t *testing.T) {
	var s speed
	require.InDelta(t, firstSpeed, s.bytesPerSec(), 0)
	for _, bytesPerSec := range []uint64{400 << 20, 30 << 20} {
		for range 10 * speedMemory / time.Second {
			s.add(bytesPerSec, time.Second)
		}
		require.InEpsilon(t, bytesPerSec, s.bytesPerSec(), 0.1)
	}
}
