package lsm

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/arionkv/arion/kv/key"
)

const (
	// garbageShare is the part of some tables that must be dead before they are merged for it. Reclaiming a
	// byte then costs the writing of four at most, and the database is a quarter larger than its records.
	garbageShare = 0.2
	// localShare is the part of its whole piece that this garbage must be as well. A run whose records
	// expire one after the other is then rewritten once or twice, and not for every fifth.
	localShare = 0.1
	// leastGarbagePerTable sets the least garbage that is worth a merge: 64 KB with tables of 64 MB.
	leastGarbagePerTable = 1024
)

// run is the tables of one piece in one level, or a single table of level 0.
type run struct {
	tables tables
	level  int
	bytes  float64
	// hidden[n] is the share of its bytes that is overwritten or deleted by the n runs above it in
	// its piece. hiddenByAll includes level 0.
	hidden      []float64
	hiddenByAll float64
}

// dead estimates the bytes that a merge would free, if it hides that share. With last, the merge
// reaches the oldest version of each key, so that deletes go too.
func (r *run) dead(v *View, hidden float64, last bool) float64 {
	var kept float64
	for _, t := range r.tables {
		kept += float64(t.Bytes) * keptShare(t.Summary, v, last)
	}
	return r.bytes - kept*(1-hidden)
}

// keptShare is the part of a table that the compaction filter lets pass.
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

// hiddenShare estimates the part of the older tables that the newer ones overwrite or delete.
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

// compareSamples returns the stored bytes that t's samples stand for, and those of them whose keys
// the tables above have too. Only hashes that all of the tables would have sampled can tell.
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

// coveredShare is the part of a table that lies under range deletions of the tables above.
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

// survey is what follows from the tables alone, and holds until they change.
type survey struct {
	level0 []run   // newest first
	pieces [][]run // of the other levels, each from the top
	bytes  float64
	least  float64 // garbage that is worth a merge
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

// dead estimates the garbage of the whole database, and how much of it no merge can free before level
// 0 is merged.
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

// level0HoldsGarbage reports whether level 0 is to be merged for the sake of space.
func (s *survey) level0HoldsGarbage(v *View) bool {
	all, byLevel0 := s.dead(v)
	return all >= garbageShare*s.bytes && byLevel0 >= max(localShare*s.bytes, s.least, 1)
}

// bestGarbage returns the adjacent runs of a piece whose merge gains most, or nil if none is worth it.
// It leaves the levels above top alone.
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

// holdsGarbage reports whether any merge is due for the sake of space.
func (s *survey) holdsGarbage(v *View) bool {
	return s.level0HoldsGarbage(v) || s.bestGarbage(v, 1) != nil
}

// expiresAt returns the earliest clock at which expired records make a merge due, or 0 if they never will.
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

// records estimates the records that a read would find.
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
