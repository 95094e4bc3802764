package lsm

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

// writeBesideJobs is write with jobs that take time: each reads three bytes while one is written. Writes pause while
// the planner is far behind. It returns the sizes of the jobs below level 0.
func (m *model) writeBesideJobs(n int, pick func(int) entry) (sizes []uint64) {
	const flushed, read = 32, 3 * 32 * entryBytes
	var running []*Job
	left := map[*Job]int64{}
	for i := 0; i < n || len(running) > 0; {
		if level0 := len(tables(m.view.Tables).in(0, 0)); i < n && (len(running) == 0 || m.planner.pressure(&m.view).Fill(int64(level0)) < 0.5) {
			var entries []entry
			for range flushed {
				entries, i = append(entries, pick(i)), i+1
			}
			m.flush(entries...)
		}
		running = slices.DeleteFunc(running, func(j *Job) bool {
			if left[j] -= read; left[j] <= 0 {
				m.run(j)
			}
			return left[j] <= 0
		})
		for j := m.planner.Next(m.view); j != nil; j = m.planner.Next(m.view) {
			bytes := tables(j.Inputs).bytes()
			if running, left[j] = append(running, j), int64(bytes); j == m.planner.lower {
				sizes = append(sizes, bytes)
			}
		}
	}
	return sizes
}

func TestJobsStaySmallWhenALoadIsOverwrittenWithoutRest(t *testing.T) {
	skip.IfShort(t)
	for _, size := range []int{1600, 3 * gigabyte} {
		m := newModel(t)
		m.writeBesideJobs(size, put)
		jobs := m.writeBesideJobs(size, func(int) entry { return put(m.rnd.IntN(size)) })
		require.Less(t, slices.Max(jobs), uint64(size*entryBytes/piecesLeast), "%d MB", size)
		m.requireRight()
	}
}

func TestALowerLimitOnlyAddsHalvings(t *testing.T) {
	var run tables
	for i, bytes := range []uint64{10, 10, 1, 19, 10, 30} {
		run = append(run, &Table{Smallest: "abcdef"[i : i+1], Bytes: bytes})
	}
	for most, want := range map[uint64][]string{80: nil, 40: {"e"}, 20: {"c", "e", "f"}, 0: {"b", "c", "d", "e", "f"}} {
		require.Equal(t, want, run.halvings(most), "at most %d bytes", most)
	}
}
