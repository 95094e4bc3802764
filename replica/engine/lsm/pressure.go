package lsm

import (
	"math"

	"github.com/arionkv/arion/kv/setting"
)

// Writers are slowed by degrees when merges fall behind, and never stopped. There are two signs of that:
// the tables in level 0, and the overwritten records that still take space. Between a first and a second
// mark of either, the rate that a database asks for falls from any to LeastBytesPerSec, so that writing
// settles at what the merges sustain.
const (
	// SlowLevel0 is the first mark for the tables in level 0.
	SlowLevel0 = 36
	// OverwhelmedLevel0 is the second.
	OverwhelmedLevel0 = 72
	// SlowBacklog and overwhelmedBacklog are the marks for Figures.Backlog. Merges that keep up hold it near garbageShare.
	SlowBacklog, overwhelmedBacklog = 0.3, 0.5
	// leastBacklogTables is the size, in tables, against which the backlog of a smaller database is measured.
	// Level 0 alone would make most of it.
	leastBacklogTables = 64
	// halfwayBytesPerSec is the rate halfway between two marks.
	halfwayBytesPerSec = 32 << 20
	// LeastBytesPerSec is the lowest rate.
	LeastBytesPerSec = 2 << 20
)

// WriteRate returns the bytes per second that a database asks for at most, or 0 for any. backlog is that of Figures.
func WriteRate(level0 int64, backlog float64) uint64 {
	rate := min(rateBetween(SlowLevel0, OverwhelmedLevel0, float64(level0)), rateBetween(SlowBacklog, overwhelmedBacklog, backlog))
	if rate > math.MaxInt64 {
		return 0
	}
	return uint64(rate)
}

func rateBetween(first, second, now float64) float64 {
	if now <= first {
		return math.Inf(1)
	}
	return max(halfwayBytesPerSec*(second-now)/(now-first), LeastBytesPerSec)
}

// backlog returns the share of the tables that newer records have overwritten. Expiry and deletes leave garbage
// too, but slower writes would not lessen it. So no more counts than there is above the oldest runs.
func (p *Planner) backlog(v *View) float64 {
	if v.Scenario == setting.ScenarioBulkLoad {
		return 0
	}
	s := p.surveyOf(v)
	var hidden, upper float64
	for _, r := range s.level0 {
		hidden, upper = hidden+r.bytes*r.hiddenByAll, upper+r.bytes
	}
	for _, runs := range s.pieces {
		for n, r := range runs {
			if hidden += r.bytes * r.hiddenByAll; n < len(runs)-1 {
				upper += r.bytes
			}
		}
	}
	return min(hidden, upper) / max(s.bytes, float64(leastBacklogTables*p.TableBytes))
}
