package lsm

import (
	"cmp"
	"math"
	"time"

	"github.com/arionkv/arion/kv/setting"
)

// Writers are slowed by degrees when merges fall behind, and never stopped. There are two signs of that:
// the tables that wait in levels 0 and 1, and the overwritten records that still take space. Each has a first
// and a second mark. Halfway between them, writes are admitted at the rate that the merges are measured to
// sustain. Towards the first mark the rate grows without bound, and at the second it is a small part of that.
// A third sign adds View.HeldBytes to the overwritten records. It slows writers too, but faster merges would not lessen it.
const (
	// SlowLevel0 is the first mark for the tables that wait.
	SlowLevel0 = 12
	// OverwhelmedLevel0 is the second.
	OverwhelmedLevel0 = 36
	// slowBacklog and overwhelmedBacklog are the marks for the overwritten share. Merges that keep up hold it
	// below garbageShare. At the second mark, the tables take 1.6 times the size of the records.
	slowBacklog, overwhelmedBacklog = 0.22, 0.38
	// slowExcess and mostExcess are the marks of the third sign. At the second, all files take 1.9 times the size of the records.
	slowExcess, mostExcess = 0.40, 0.48
	// leastBacklogTables is the size, in tables, against which the backlog of a smaller database is measured.
	// Level 0 alone would make most of it.
	leastBacklogTables = 32
	// readPerWritten is about how many bytes merges read for each that is overwritten.
	readPerWritten = 6
	// busyJobs is how many jobs a database keeps running: one below level 0, and one for level 0 half of the time.
	busyJobs = 1.5
	// leastPart is the part of the sustained rate that is left at a second mark.
	leastPart = 1.0 / 16
)

// Pressure says how far the merges of a database are behind.
type Pressure struct {
	level1  float64 // in tables of full size
	backlog float64
	held    float64 // in the unit of backlog
	speed   float64 // bytes that one job reads in a second
}

// Fill is 0 or less up to the first marks, and 1 or more from a second mark on. level0 counts the tables
// of level 0, which change more often than the rest.
func (p Pressure) Fill(level0 int64) float64 {
	waiting := (float64(level0) + p.level1 - SlowLevel0) / (OverwhelmedLevel0 - SlowLevel0)
	return max(waiting, (p.backlog-slowBacklog)/(overwhelmedBacklog-slowBacklog))
}

// WriteRate returns the bytes per second that the database asks for at most, or 0 for any. jobs is how many of
// its jobs can run at a time; that is a fraction where databases take turns.
func (p Pressure) WriteRate(level0 int64, jobs float64) uint64 {
	excess := (p.backlog + p.held) / (1 + p.held)
	fill := max(p.Fill(level0), (excess-slowExcess)/(mostExcess-slowExcess))
	if fill <= 0 {
		return 0
	}
	sustained := cmp.Or(p.speed, firstSpeed) * min(jobs, busyJobs) / readPerWritten
	// The signs rise and fall with each job. The root keeps the rate from falling far below its mean each time.
	room := max(0, 1-fill) / fill
	return uint64(max(1, min(sustained*max(room, math.Sqrt(room), leastPart), math.MaxInt64)))
}

// speed measures how fast jobs read their input.
type speed struct{ bytes, seconds float64 }

const (
	// firstSpeed is assumed until jobs have run for some seconds.
	firstSpeed = 100 << 20
	// speedMemory is the time of jobs after which the earlier ones count a third.
	speedMemory = 30 * time.Second
)

func (s *speed) add(bytes uint64, took time.Duration) {
	kept := math.Exp(-took.Seconds() / speedMemory.Seconds())
	s.bytes, s.seconds = kept*s.bytes+float64(bytes), kept*s.seconds+took.Seconds()
}

func (s *speed) bytesPerSec() float64 {
	const assumed = 1 // seconds at firstSpeed
	return (s.bytes + assumed*firstSpeed) / (s.seconds + assumed)
}

func (p *Planner) pressure(v *View) Pressure {
	if v.Scenario == setting.ScenarioBulkLoad {
		return Pressure{}
	}
	level1 := float64(tables(v.Tables).in(1, 1).bytes()) / float64(max(p.TableBytes, 1))
	return Pressure{level1: level1, backlog: p.backlog(v), held: p.shareOfTables(v, float64(v.HeldBytes)), speed: p.speed.bytesPerSec()}
}

// backlog returns the share of the tables that newer records have overwritten. Expiry and deletes leave garbage
// too, but slower writes would not lessen it. So no more counts than there is above the oldest runs.
func (p *Planner) backlog(v *View) float64 {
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
	return p.shareOfTables(v, min(hidden, upper))
}

func (p *Planner) shareOfTables(v *View, bytes float64) float64 {
	return bytes / max(p.surveyOf(v).bytes, float64(leastBacklogTables*p.TableBytes))
}
