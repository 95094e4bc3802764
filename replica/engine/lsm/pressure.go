package lsm

import (
	"cmp"
	"math"
	"time"

	"github.com/arionkv/arion/kv/setting"
)

// Writers are slowed by degrees when merges fall behind, and never stopped. There are two signs of that:
// the tables that wait in levels 0 and 1, and the overwritten records that still take space. Each has a first
// and a second mark. A third of the way between them, writes are admitted at the rate that the merges are measured
// to sustain. Towards the first mark the rate grows without bound, and at the second it is a small part of that.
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
	// A job runs alone if its output would take the third sign beyond aloneFill. That leaves room for flushes, and
	// for a job that has begun already.
	aloneFill = 0.25
	// leastBacklogTables is the size, in tables, against which the backlog of a smaller database is measured.
	// Level 0 alone would make most of it. Such databases on one disk also count together, as a pool.
	leastBacklogTables = 32
	// readPerWritten is about how many bytes merges read for each that is overwritten.
	readPerWritten = 4
	// busyJobs is how many jobs a database keeps running: one below level 0, and one for level 0 half of the time.
	busyJobs = 1.5
	// leastPart is the part of the sustained rate that is left at a second mark.
	leastPart = 1.0 / 16
)

// Space is the use of a disk by one database or by several, in bytes.
type Space struct {
	Tables float64
	// Backlog is the part of Tables that newer records have overwritten, and Held is View.HeldBytes.
	Backlog, Held float64
}

// Plus returns the sum.
func (s Space) Plus(other Space) Space {
	return Space{s.Tables + other.Tables, s.Backlog + other.Backlog, s.Held + other.Held}
}

// backlogFill and excessFill are the second and third sign, for tables of at least some size.
func (s Space) backlogFill(least float64) float64 {
	return between(share(s.Backlog, max(s.Tables, least)), slowBacklog, overwhelmedBacklog)
}

func (s Space) excessFill(least float64) float64 {
	return between(share(s.Backlog+s.Held, max(s.Tables, least)+s.Held), slowExcess, mostExcess)
}

// between is 0 at the first mark and 1 at the second.
func between(sign, first, second float64) float64 { return (sign - first) / (second - first) }

// Pressure says how far the merges of a database are behind.
type Pressure struct {
	// Pool is for the caller to fill in: the sum of Pooled over the databases of the same disk.
	Pool Space

	own    Space
	least  float64 // leastBacklogTables in bytes
	level1 float64 // in tables of full size
	speed  float64 // bytes that one job reads in a second
}

// Pooled returns the space of a database that is too small for a ceiling of its own, and otherwise nothing.
func (p Pressure) Pooled() Space {
	if p.own.Tables >= p.least {
		return Space{}
	}
	return p.own
}

// ofSpace returns a sign of space. A small database is judged by its true size as far as its pool shows the sign too.
func (p Pressure) ofSpace(sign func(Space, float64) float64) float64 {
	return max(sign(p.own, p.least), min(sign(p.own, 0), sign(p.Pool, p.least)))
}

// Fill is 0 or less up to the first marks, and 1 or more from a second mark on. level0 counts the tables
// of level 0, which change more often than the rest.
func (p Pressure) Fill(level0 int64) float64 {
	return max(between(float64(level0)+p.level1, SlowLevel0, OverwhelmedLevel0), p.ofSpace(Space.backlogFill))
}

// WriteRate returns the bytes per second that the database asks for at most, or 0 for any. jobs is how many of
// its jobs can run at a time; that is a fraction where databases take turns.
func (p Pressure) WriteRate(level0 int64, jobs float64) uint64 {
	fill := max(p.Fill(level0), p.ofSpace(Space.excessFill))
	if fill <= 0 {
		return 0
	}
	sustained := cmp.Or(p.speed, firstSpeed) * min(jobs, busyJobs) / readPerWritten
	// The signs rise and fall with each job and each sweep. The curve has a plateau, so that space absorbs these swings
	// and writers do not feel them.
	rise, plateau := (1-fill)/(2*fill), 1-fill*fill*fill
	return uint64(max(1, min(sustained*max(rise, plateau, leastPart), math.MaxInt64)))
}

// speed measures how fast jobs read their input.
type speed struct{ bytes, seconds float64 }

const (
	// firstSpeed is assumed until jobs have run for some seconds.
	firstSpeed = 100 << 20
	// speedMemory is the time of jobs after which the earlier ones count a third.
	speedMemory = 2 * time.Minute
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
	s := p.surveyOf(v)
	return Pressure{own: Space{s.bytes, s.backlog(), float64(v.HeldBytes)}, least: float64(leastBacklogTables * p.TableBytes), level1: level1, speed: p.speed.bytesPerSec()}
}

// behind reports whether writes go on, and a first mark has been passed.
func (p *Planner) behind(v *View) bool {
	return !v.Quiet && p.pressure(v).Fill(int64(len(tables(v.Tables).in(0, 0)))) > 0
}

// runsAlone reports whether there is no room for another job beside a running one. A job pins all tables of its
// beginning, so the other would add its output and free nothing. Slower writes would not prevent that.
func (p *Planner) runsAlone(v *View, running *Job) bool {
	atItsEnd := p.pressure(v)
	atItsEnd.own.Held += float64(tables(running.Inputs).bytes())
	return atItsEnd.ofSpace(Space.excessFill) > aloneFill
}

// backlog returns the bytes that newer records have overwritten. Expiry and deletes leave garbage
// too, but slower writes would not lessen it. So no more counts than there is above the oldest runs.
func (s *survey) backlog() float64 {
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
	return min(hidden, upper)
}
