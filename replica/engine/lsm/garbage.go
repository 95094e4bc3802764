package lsm

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/arionkv/arion/kv/key"
)

const (
	// garbageShare is the fraction of a set of tables that must be garbage before they are merged to reclaim
	// space. Reclaiming one byte then rewrites at most four, and the database is at most a quarter larger than
	// its live records.
	garbageShare = 0.2
	// localShare is the minimum size of the garbage to reclaim, as a fraction of the whole piece (all runs in
	// that key range). With this second condition, a run whose records expire gradually is rewritten once or
	// twice, rather than each time another fifth has expired.
	localShare = 0.1
	// leastGarbagePerTable is the divisor of the table size that gives the minimum garbage worth a merge: 64 KB
	// for tables of 64 MB.
	leastGarbagePerTable = 1024
)

// A run is a sorted run of table files. It consists of either a single level 0 table, or the tables that one
// deeper level has in one piece (key range).
type run struct {
	tables tables
	level  int
	bytes  float64
	// hidden[n] is the fraction of the run's bytes that are overwritten or deleted by the n runs directly above
	// it in its piece. hiddenByAll also includes level 0.
	hidden      []float64
	hiddenByAll float64
}

// dead estimates the number of bytes that a merge would free from the sorted run r. The hidden argument is the
// fraction of r that is overwritten or deleted by newer runs in the same merge. The boolean argument is true if
// the merge includes the oldest version of each key, in which case tombstones are dropped too.
func (r *run) dead(v *View, hidden float64, last bool) float64 {
	var kept float64
	for _, t := range r.tables {
		kept += float64(t.Bytes) * keptShare(t.Summary, v, last)
	}
	return r.bytes - kept*(1-hidden)
}

// keptShare estimates the fraction of a table that the compaction filter would keep.
func keptShare(s *Summary, v *View, last bool) float64 {
	if s == nil {
		return 1
	}
	gone := s.expiredShare(v.Clock)
	if last {
		gone += share(s.DeleteBytes, s.Bytes)
	}
	return max(0, 1-gone) * (1 - foreignShare(s, v.Owned))
}

func foreignShare(s *Summary, owned key.Slots) float64 {
	if !owned.Valid() {
		return 0
	}
	foreign := 0
	for _, l := range s.Landmarks {
		if l.Slot != NoSlot && (l.Slot < owned.From || l.Slot >= owned.To) {
			foreign++
		}
	}
	return share(foreign, len(s.Landmarks))
}

// hiddenShare estimates the fraction of the older tables that the newer tables overwrite or delete.
func hiddenShare(older, newer tables) float64 {
	var sampled, rewritten, covered float64
	for _, t := range older {
		above := newer.where(func(u *Table) bool { return u.Summary != nil && u.overlaps(t) })
		if t.Summary == nil {
			sampled += float64(t.Bytes)
			continue
		}
		all, again := compareSamples(t, above)
		sampled, rewritten = sampled+all, rewritten+again
		covered += float64(t.Bytes) * coveredShare(t.Summary, above)
	}
	return 1 - (1-share(rewritten, sampled))*(1-share(covered, float64(older.bytes())))
}

// compareSamples estimates how much of t has been overwritten, by comparing t's key samples with the samples of
// the given newer tables. The first result is the number of stored bytes that t's samples represent. The second
// is how many of those bytes belong to keys that also occur in the newer tables. A key hash is compared only if
// every table would have sampled it.
func compareSamples(t *Table, above tables) (all, again float64) {
	below := t.Summary.sampledBelow()
	for _, u := range above {
		below = min(below, u.Summary.sampledBelow())
	}
	weight := (math.MaxUint32 + 1) / float64(below) * float64(t.Bytes) / float64(max(t.Summary.Bytes, 1))
	for _, s := range t.Summary.Samples {
		if uint64(s.Hash) >= below {
			break
		}
		all += weight * float64(s.Bytes)
		if slices.ContainsFunc(above, func(u *Table) bool { return hasSample(u.Summary, s.Hash) }) {
			again += weight * float64(s.Bytes)
		}
	}
	return all, again
}

func hasSample(s *Summary, hash uint32) bool {
	_, found := slices.BinarySearchFunc(s.Samples, hash, func(x Sample, h uint32) int { return cmp.Compare(x.Hash, h) })
	return found
}

// coveredShare estimates the fraction of the table summarised by s that is covered by range deletions in the
// given newer tables.
func coveredShare(s *Summary, above tables) float64 {
	covered := 0
	for _, l := range s.Landmarks {
		if slices.ContainsFunc(above, func(u *Table) bool { return u.deletesRange(l.Key) }) {
			covered++
		}
	}
	return share(covered, len(s.Landmarks))
}

func (t *Table) deletesRange(key string) bool {
	return t.Smallest <= key && key <= t.Largest &&
		slices.ContainsFunc(t.Summary.Ranges, func(r Range) bool { return r.From <= key && key < r.To })
}

// A survey holds the estimates that depend only on the set of tables. It remains valid until the set changes.
type survey struct {
	level0 []run   // newest first
	pieces [][]run // the runs of levels 1 and below, by piece, top level first
	bytes  float64
	least  float64 // minimum garbage, in bytes, that is worth a merge
}

func newSurvey(all tables, tableBytes uint64) *survey {
	s := &survey{bytes: float64(all.bytes()), least: float64(tableBytes / leastGarbagePerTable)}
	level0 := all.in(0, 0)
	for i, t := range level0 {
		s.level0 = append(s.level0, run{tables: tables{t}, bytes: float64(t.Bytes), hiddenByAll: hiddenShare(tables{t}, level0[:i])})
	}
	for _, piece := range all.in(1, LastLevel).pieces() {
		var runs []run
		for n, level := range piece.levels() {
			own := piece.in(level, level)
			r := run{tables: own, level: level, bytes: float64(own.bytes()), hidden: []float64{0}}
			for _, above := range slices.Backward(runs) {
				r.hidden = append(r.hidden, hiddenShare(own, piece.in(above.level, level-1)))
			}
			if r.hiddenByAll = r.hidden[n]; len(level0) > 0 {
				r.hiddenByAll = max(r.hidden[n], hiddenShare(own, slices.Concat(level0, piece.in(1, level-1))))
			}
			runs = append(runs, r)
		}
		s.pieces = append(s.pieces, runs)
	}
	return s
}

// dead estimates the total garbage in the database, and how much of it can be freed only after level 0 has
// been merged.
func (s *survey) dead(v *View) (all, byLevel0 float64) {
	for i := range s.level0 {
		byLevel0 += s.level0[i].dead(v, s.level0[i].hiddenByAll, true)
	}
	all = byLevel0
	for _, runs := range s.pieces {
		for n := range runs {
			r := &runs[n]
			dead := r.dead(v, r.hiddenByAll, true)
			all, byLevel0 = all+dead, byLevel0+dead-r.dead(v, r.hidden[n], true)
		}
	}
	return all, byLevel0
}

// level0HoldsGarbage reports whether level 0 should be merged to reclaim space.
func (s *survey) level0HoldsGarbage(v *View) bool {
	all, byLevel0 := s.dead(v)
	return all >= garbageShare*s.bytes && byLevel0 >= max(localShare*s.bytes, s.least, 1)
}

// bestGarbage returns the adjacent runs of one piece (key range) whose merge would reclaim the most space for
// its cost, or nil if no merge is worthwhile. It considers only levels whose number is at least top.
func (s *survey) bestGarbage(v *View, top int) (best []run) {
	var bestGain float64
	for _, runs := range s.pieces {
		var whole float64
		for n := range runs {
			whole += runs[n].bytes
		}
		for from := range runs {
			if runs[from].level < top {
				continue
			}
			var bytes, dead, deadIfLast float64
			for to := from; to < len(runs); to++ {
				r := &runs[to]
				bytes += r.bytes
				dead += r.dead(v, r.hidden[to-from], false)
				if deadIfLast += r.dead(v, r.hidden[to-from], true); to == len(runs)-1 {
					dead = deadIfLast
				}
				if gain := dead - garbageShare*bytes; gain > bestGain && dead >= max(localShare*whole, s.least) {
					best, bestGain = runs[from:to+1], gain
				}
			}
		}
	}
	return best
}

// holdsGarbage reports whether any merge is needed to reclaim space.
func (s *survey) holdsGarbage(v *View) bool {
	return s.level0HoldsGarbage(v) || s.bestGarbage(v, 1) != nil
}

// expiresAt returns the earliest clock value at which enough records will have expired to justify a merge, or
// 0 if that will never happen.
func (s *survey) expiresAt(v View) uint32 {
	var times []uint32
	for _, t := range v.Tables {
		if t.Summary == nil {
			continue
		}
		for _, e := range t.Summary.Expiries {
			if e.Sec >= v.Clock && e.Sec < math.MaxUint32 {
				times = append(times, e.Sec+1)
			}
		}
	}
	slices.Sort(times)
	first := sort.Search(len(times), func(i int) bool {
		v.Clock = times[i]
		return s.holdsGarbage(&v)
	})
	if first == len(times) {
		return 0
	}
	return times[first]
}

// records estimates the number of live records.
func (s *survey) records(v *View) (n float64) {
	for _, runs := range append(s.pieces[:len(s.pieces):len(s.pieces)], s.level0) {
		for _, r := range runs {
			for _, t := range r.tables {
				puts := t.Puts
				if t.Summary != nil {
					puts = t.Summary.Records
				}
				n += float64(puts) * keptShare(t.Summary, v, false) * (1 - r.hiddenByAll)
			}
		}
	}
	return n
}
