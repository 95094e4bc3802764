package lsm

import (
	"cmp"
	"math"
	"time"

	"github.com/arionkv/arion/kv/setting"
)

// This file slows writers gradually when merges fall behind, but never stops them. Two signals measure the
// lag: the number of tables waiting in levels 0 and 1, and the space taken by overwritten records (the
// backlog). Each signal has a lower and an upper threshold. A third of the way between them, writes are
// admitted at the measured rate that merges can sustain. Towards the lower threshold the admitted rate grows
// without bound, and at the upper threshold it is a small fraction of the sustainable rate.
//
// A third signal, the excess space, adds View.HeldBytes to the backlog. It also slows writers, but faster
// merges would not reduce it.
const (
	// SlowLevel0 is the number of tables waiting to be merged above which writes are slowed.
	SlowLevel0 = 12
	// OverwhelmedLevel0 is the number of waiting tables at which writes are slowed to the minimum rate.
	OverwhelmedLevel0 = 36
	// slowBacklog and overwhelmedBacklog are the lower and upper thresholds for the fraction of table bytes
	// that has been overwritten. Merges that keep up hold it below garbageShare. At the upper threshold, the
	// tables are 1.6 times the size of the live records.
	slowBacklog, overwhelmedBacklog = 0.22, 0.38
	// slowExcess and mostExcess are the lower and upper thresholds for the fraction of disk space taken by
	// overwritten records and held files. At the upper threshold, the files are 1.9 times the size of the live
	// records.
	slowExcess, mostExcess = 0.40, 0.48
	// A job runs alone if its output would raise excessFill above aloneFill. This leaves space for flushes, and
	// for a job that has already started.
	aloneFill = 0.25
	// leastBacklogTables is the minimum database size, in tables, used when computing the backlog fraction. In
	// a smaller database, level 0 alone would make up most of the backlog. The small databases on one disk are
	// also measured together, as a pool.
	leastBacklogTables = 32
	// readPerWritten is the approximate number of bytes that merges read per overwritten byte.
	readPerWritten = 4
	// busyJobs is the average number of jobs that a busy database runs: one below level 0 all the time, and one
	// for level 0 half of the time.
	busyJobs = 1.5
	// leastPart is the fraction of the sustainable write rate that is still admitted at an upper threshold.
	leastPart = 1.0 / 16
)

// Space is the disk usage of one or more databases, in bytes.
type Space struct {
	Tables float64
	// Backlog is the part of Tables that newer records have overwritten. Held is View.HeldBytes.
	Backlog, Held float64
}

// Plus returns the sum of s and other.
func (s Space) Plus(other Space) Space {
	return Space{s.Tables + other.Tables, s.Backlog + other.Backlog, s.Held + other.Held}
}

// backlogFill returns the fraction of the table data that has been overwritten, scaled so that 0 is the lower
// threshold and 1 is the upper threshold. excessFill is similar, but also counts table files that are no longer
// live and are still on disk. Both methods use their argument as a lower bound for the total size of the tables.
func (s Space) backlogFill(least float64) float64 {
	return between(share(s.Backlog, max(s.Tables, least)), slowBacklog, overwhelmedBacklog)
}

func (s Space) excessFill(least float64) float64 {
	return between(share(s.Backlog+s.Held, max(s.Tables, least)+s.Held), slowExcess, mostExcess)
}

// between scales a signal linearly, so that the result is 0 at the first threshold and 1 at the second
// threshold.
func between(sign, first, second float64) float64 { return (sign - first) / (second - first) }

// Pressure measures how far a database's merges have fallen behind its writes.
type Pressure struct {
	// Pool must be set by the caller to the sum of Pooled over all databases on the same disk.
	Pool Space

	own    Space
	least  float64 // leastBacklogTables in bytes
	level1 float64 // size of level 1, in full-size tables
	speed  float64 // bytes per second that one job reads
}

// Pooled returns the database's disk usage if the database is too small to be limited on its own. Otherwise
// it returns zero.
func (p Pressure) Pooled() Space {
	if p.own.Tables >= p.least {
		return Space{}
	}
	return p.own
}

// ofSpace evaluates a disk space signal for the database. A small database is normally treated as if it had a
// minimum size, which weakens its signal. However, many small databases can fill a disk together. The signal is
// therefore raised towards its value for the database's actual size, but no higher than the signal of the whole
// pool of small databases.
func (p Pressure) ofSpace(sign func(Space, float64) float64) float64 {
	return max(sign(p.own, p.least), min(sign(p.own, 0), sign(p.Pool, p.least)))
}

// Fill returns the size of the merge backlog on a linear scale. At 0, writes start to be slowed, and at 1 they
// are slowed the most. The result can be outside that range.
//
// The level0 argument is the current number of level 0 tables. It is passed separately because it changes more
// often than the other inputs.
func (p Pressure) Fill(level0 int64) float64 {
	return max(between(float64(level0)+p.level1, SlowLevel0, OverwhelmedLevel0), p.ofSpace(Space.backlogFill))
}

// WriteRate returns the maximum write rate that the database should admit, in bytes per second, or 0 for no
// limit. The jobs argument is the number of merge jobs that the database can run at once. That number can be
// fractional, because databases share workers.
func (p Pressure) WriteRate(level0 int64, jobs float64) uint64 {
	fill := max(p.Fill(level0), p.ofSpace(Space.excessFill))
	if fill <= 0 {
		return 0
	}
	sustained := cmp.Or(p.speed, firstSpeed) * min(jobs, busyJobs) / readPerWritten
	// The signals fluctuate with every job and sweep. The curve has a plateau, so that disk space absorbs these
	// fluctuations and writers do not notice them.
	rise, plateau := (1-fill)/(2*fill), 1-fill*fill*fill
	return uint64(max(1, min(sustained*max(rise, plateau, leastPart), math.MaxInt64)))
}

// speed is a moving average of the rate at which jobs read their input.
type speed struct{ bytes, seconds float64 }

const (
	// firstSpeed is the speed, in bytes per second, that is assumed until jobs have run for a few seconds.
	firstSpeed = 100 << 20
	// speedMemory is the time constant of the moving average: after this much job time, earlier jobs have about
	// a third of their original weight.
	speedMemory = 2 * time.Minute
)

func (s *speed) add(bytes uint64, took time.Duration) {
	kept := math.Exp(-took.Seconds() / speedMemory.Seconds())
	s.bytes, s.seconds = kept*s.bytes+float64(bytes), kept*s.seconds+took.Seconds()
}

func (s *speed) bytesPerSec() float64 {
	const assumed = 1 // weight of the initial estimate, in seconds at firstSpeed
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

// behind reports whether the database is being written to and its merge backlog is large enough to slow
// writers.
func (p *Planner) behind(v *View) bool {
	return !v.Quiet && p.pressure(v).Fill(int64(len(tables(v.Tables).in(0, 0)))) > 0
}

// runsAlone reports whether there is too little disk space to start a second job while the given job is running.
// A job pins all tables that existed when it started, so a second job would add its output without freeing
// anything. Slowing down writes would not prevent that growth.
func (p *Planner) runsAlone(v *View, running *Job) bool {
	atItsEnd := p.pressure(v)
	atItsEnd.own.Held += float64(tables(running.Inputs).bytes())
	return atItsEnd.ofSpace(Space.excessFill) > aloneFill
}

// backlog returns the number of bytes that newer records have overwritten. Expiry and deletes also create
// garbage, but slowing writes would not reduce it. The result is therefore capped at the size of all data
// above the oldest runs.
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
