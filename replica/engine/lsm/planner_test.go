package lsm

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/skip"
)

const gigabyte = 1 << 10 // entries

func loaded(t *testing.T, entries int) *model {
	m := newModel(t)
	m.write(entries, put)
	return m
}

// compact orders a full compaction.
func (m *model) compact() uint64 {
	m.planner.Order(m.view, "", "", true)
	written := m.rest()
	require.False(m.t, m.planner.Ordered())
	return written
}

func ratio(a, b uint64) float64 { return float64(a) / float64(b) }

func TestLoadIsMergedFewTimesInLittleRoom(t *testing.T) {
	skip.IfShort(t)
	m := newModel(t)
	for size := 1; size <= 10; size++ {
		m.write(gigabyte, func(i int) entry { return put((size-1)*gigabyte + i) })
		t.Logf("%2d GB: merged %.2f, peak %.2f, %d runs", size, ratio(m.merged, m.flushed), ratio(m.peak, m.flushed), m.runs())
		require.Less(t, ratio(m.merged, m.flushed), 4.0)
		require.LessOrEqual(t, m.runs(), fullLevel0+LastLevel-crowdedLevel)
		if size >= 4 {
			require.Less(t, ratio(m.peak, m.flushed), 1.3)
		}
	}
	m.requireRight()
	require.Equal(t, []Reason{ForWrites}, reasonsOf(m))
}

func reasonsOf(m *model) []Reason {
	return slices.DeleteFunc(slices.Clone(Reasons), func(r Reason) bool { return m.reasons[r] == 0 })
}

// It slows writers, so it must not wait for them to fill level 0.
func TestLargeLevel1GoesDownByItself(t *testing.T) {
	m := loaded(t, 2*gigabyte)
	m.compact()
	for _, table := range m.view.Tables {
		table.Level = 1
	}
	m.planner = Planner{TableBytes: tableBytes}
	require.Positive(t, m.planner.Figures(m.view).Pressure.Fill(0))
	m.rest()
	require.Negative(t, m.planner.Figures(m.view).Pressure.Fill(0))
	m.requireRight()
}

func TestIdleDatabaseIsLeftAlone(t *testing.T) {
	m := loaded(t, 3*gigabyte)
	m.view.Now, m.view.Clock = m.view.Now.AddDate(10, 0, 0), 1<<31
	require.Zero(t, m.rest())
	require.Zero(t, m.planner.Figures(m.view).ExpiresAt)
}

func TestRunsAreMergedOnceWhenWritingStops(t *testing.T) {
	m := loaded(t, gigabyte+100)
	level0 := func() int { return len(tables(m.view.Tables).in(0, 0)) }
	require.Positive(t, level0())
	m.view.Quiet, m.view.Scenario = true, setting.ScenarioPreferWrite
	require.Zero(t, m.rest())
	m.view.Scenario = setting.ScenarioNormal
	require.LessOrEqual(t, ratio(m.rest(), m.flushed), 1.3)
	require.Zero(t, level0())
	require.LessOrEqual(t, m.runs(), 2)
	require.Zero(t, m.rest())
	m.requireRight()
}

func TestPlannerTellsWhenALaterClockMakesAMergeDue(t *testing.T) {
	m := newModel(t)
	m.write(200, func(i int) entry { return entry{key: keyOf(i), expiry: 1000} })
	require.False(t, m.planner.AwaitsClock(m.view, 1000))
	require.True(t, m.planner.AwaitsClock(m.view, 1001))
	m.view.Clock = 1001
	require.False(t, m.planner.AwaitsClock(m.view, 1002), "it is due already")
}

func TestFewChangesRewriteLittleHoweverMuchIsRead(t *testing.T) {
	skip.IfShort(t)
	m := loaded(t, 4*gigabyte)
	m.compact()
	before := m.merged
	for range 10 {
		m.write(40, func(int) entry { return put(m.rnd.IntN(4 * gigabyte)) })
		m.view.Reads += 1e9
		m.rest()
	}
	require.Less(t, ratio(m.merged-before, 400*entryBytes), 4.0)
	m.requireRight()
}

func TestOverwritesTakeBoundedRoom(t *testing.T) {
	skip.IfShort(t)
	const size = 4 * gigabyte
	m := loaded(t, size)
	m.flushed, m.merged, m.peak = 0, 0, 0
	m.write(2*size, func(int) entry { return put(m.rnd.IntN(size)) })
	t.Logf("merged %.2f, peak %.2f", ratio(m.merged, m.flushed), ratio(m.peak, size*entryBytes))
	require.Less(t, ratio(m.peak, size*entryBytes), 1.6)
	require.Less(t, ratio(m.merged, m.flushed), 7.0)
	f := m.planner.Figures(m.view)
	require.InEpsilon(t, size, f.Records, 0.05)
	require.InEpsilon(t, size*entryBytes, f.LiveBytes, 0.05)
	m.requireRight()
}

func TestGarbageGoesWithoutFurtherWrites(t *testing.T) {
	skip.IfShort(t)
	const size = 3 * gigabyte
	t.Run("expired", func(t *testing.T) {
		m := newModel(t)
		m.write(size, func(i int) entry { return entry{key: keyOf(i), expiry: uint32(1000 + i)} })
		for m.bytes() > 0 {
			at := m.planner.Figures(m.view).ExpiresAt
			require.Greater(t, at, m.view.Clock)
			m.view.Clock = at - 1
			require.Nil(t, m.planner.Next(m.view), "before the announced time")
			m.view.Clock = at
			m.rest()
		}
		require.LessOrEqual(t, m.view.Clock, uint32(1000+size))
	})
	t.Run("deleted", func(t *testing.T) {
		m := loaded(t, size)
		var deletes []entry
		for i := range size {
			deletes = append(deletes, entry{key: keyOf(i), deleted: true})
		}
		m.flush(deletes...)
		m.rest()
		require.Less(t, ratio(m.bytes(), size*entryBytes), 0.02)
		m.requireRight()
	})
	t.Run("of another shard", func(t *testing.T) {
		m := loaded(t, size)
		m.view.Owned = key.Slots{From: 0, To: key.SlotCount / 2}
		m.rest()
		require.Less(t, ratio(m.bytes(), size*entryBytes), 0.6)
		m.requireRight()
	})
}

func TestReadsPayForFewerRuns(t *testing.T) {
	skip.IfShort(t)
	for scenario, merges := range map[setting.Scenario]bool{setting.ScenarioNormal: true, setting.ScenarioPreferWrite: false} {
		m := loaded(t, 3*gigabyte+500)
		m.view.Scenario = scenario
		many := m.runs()
		require.Greater(t, many, 2)
		m.view.Reads += 1000
		require.Zero(t, m.rest(), "few reads")
		for range 2 {
			m.view.Reads += 1e8
			m.rest()
		}
		if merges {
			require.Equal(t, 1, m.runs())
		} else {
			require.Equal(t, many, m.runs())
		}
		m.requireRight()
	}
}

func TestBulkLoadMergesOnlyByOrder(t *testing.T) {
	m := newModel(t)
	m.view.Scenario = setting.ScenarioBulkLoad
	m.write(3*gigabyte, put)
	require.Zero(t, m.merged)
	m.compact()
	require.Equal(t, []int{LastLevel}, tables(m.view.Tables).levels())
	m.requireRight()
	require.Equal(t, m.bytes(), m.compact(), "each table once")
}

// Levelled compaction, by which earlier releases have written, cuts each level at other keys.
func TestTablesOfAnEarlierReleaseAreMergedInPieces(t *testing.T) {
	m := newModel(t)
	first := 0
	for level, size := range []int{6: 4 * gigabyte, 5: 900, 4: 200} {
		entries := map[string]entry{}
		for i := range size {
			m.version++
			entries[keyOf(first+i)] = entry{key: keyOf(first + i), version: m.version}
			m.want[keyOf(first+i)] = entries[keyOf(first+i)]
		}
		first += size
		for chunk := range slices.Chunk(inOrder(entries), 64) {
			table := m.newTable(level, chunk)
			table.Summary, table.RewriteAt = nil, m.view.Now.Add(time.Hour)
			m.view.Tables = append(m.view.Tables, table)
		}
	}
	size := m.bytes()
	require.Zero(t, m.rest())
	m.view.Now = m.view.Now.Add(time.Hour)
	require.Equal(t, size, m.rest(), "each is rewritten once, to get a summary")
	require.Less(t, ratio(m.compact(), size), 1.5)
	require.Less(t, ratio(m.peak, size), 1.25)
	m.requireRight()
}

// Jobs last, fail and run beside each other, while flushes, reads and orders come in.
func TestJobsBesideEachOther(t *testing.T) {
	skip.IfShort(t)
	m := newModel(t)
	var running []*Job
	for range 2500 {
		switch dice := m.rnd.IntN(100); {
		case dice < 25:
			var entries []entry
			for range 1 + m.rnd.IntN(20) {
				e := entry{key: keyOf(m.rnd.IntN(2 * gigabyte)), deleted: m.rnd.IntN(8) == 0}
				if !e.deleted && m.rnd.IntN(4) == 0 {
					e.expiry = m.view.Clock + 1 + m.rnd.Uint32N(100)
				}
				entries = append(entries, e)
			}
			m.flush(entries...)
		case dice < 30:
			m.view.Clock++
			m.view.Reads += m.rnd.Uint64N(100_000)
		case dice < 31 && len(running) == 0:
			m.planner.Order(m.view, keyOf(dice), "", true)
		case dice < 70:
			if j := m.planner.Next(m.view); j != nil {
				for _, other := range running {
					require.NotEqual(t, other.Level, j.Level)
					require.False(t, slices.ContainsFunc(j.Inputs, func(t *Table) bool { return slices.Contains(other.Inputs, t) }))
				}
				running = append(running, j)
			}
		case len(running) > 0:
			i := m.rnd.IntN(len(running))
			if dice < 73 {
				m.planner.Done(running[i], false, m.view.Now)
			} else {
				m.run(running[i])
				m.requireRight()
			}
			running = slices.Delete(running, i, i+1)
		}
	}
	require.Subset(t, reasonsOf(m), []Reason{ForReads, ForGarbage, ForOrder})
}

func FuzzParseSummary(f *testing.F) {
	f.Add([]byte{1, 2, 30, 0, 0, 1, 5, 30, 1, 7, 30, 1, 1, 'k', 9, 1, 1, 'a', 1, 'b'})
	f.Add([]byte{1, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0x7f})
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := ParseSummary(b); err == nil {
			require.LessOrEqual(t, len(s.Samples)+len(s.Expiries)+len(s.Landmarks)+len(s.Ranges), len(b))
			new(Planner).Next(View{Tables: []*Table{{Bytes: 1, Level: 1, Summary: s}, {Bytes: 1, Summary: s}}})
		}
	})
}

func TestCompressionIsSkippedOnlyWhereNoInputHasShrunk(t *testing.T) {
	table := func(bytes uint64) *Table {
		return &Table{Bytes: bytes, Smallest: "a", Largest: "z", Summary: &Summary{Bytes: 1000, Records: 10}}
	}
	for name, c := range map[string]struct {
		last    *Table
		ordered bool
		skipped int
	}{
		"none has shrunk":    {last: table(1100), skipped: compressionTrial - 1},
		"one has shrunk":     {last: table(1050)},
		"one has no summary": {last: &Table{Bytes: 1100, Smallest: "a", Largest: "z"}},
		"by order":           {last: table(1100), ordered: true},
	} {
		p, v := Planner{TableBytes: 1 << 20}, View{Tables: tables{table(1100), table(1100), table(1100), c.last}}
		if c.ordered {
			p.Order(v, "", "", true)
		}
		skipped := 0
		for range compressionTrial {
			j := p.Next(v)
			if p.Done(j, false, v.Now); j.Incompressible {
				skipped++
			}
		}
		require.Equal(t, c.skipped, skipped, name)
	}
}
