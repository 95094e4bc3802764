package lsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

const (
	// ManyDeletes is the number of adjacent tombstones that slows a range read by milliseconds.
	ManyDeletes = 16 << 10

	// Level 0 is merged when it has fullLevel0 tables, or fewLevel0 tables if they are small. One job merges at
	// most mostLevel0 tables, so that it finishes within seconds.
	fewLevel0, fullLevel0, mostLevel0 = 4, 8, 12
	// crowdedLevel is the level at which the stack counts as full: once it holds a run, runs are merged to free
	// levels. Level 1 receives new runs in the meantime.
	crowdedLevel = 2
	// bytesPerProbe is the number of bytes worth merging for each lookup in a run (a probe) that the merge
	// would avoid. A probe takes about as long as merging 128 bytes, but a client is waiting for it, so it is
	// weighted by a factor of four.
	bytesPerProbe = 512
	// readRatio limits merges that are done to speed up reads: a run is merged only with newer runs that are at
	// least a quarter of its size. This keeps the amount rewritten, and the amount that a backup uploads,
	// proportional to the amount written.
	readRatio = 4
	// piecesWanted is the target number of pieces (key ranges that are merged independently) in a large
	// database. A piece larger than 1/piecesLeast of the database needs too much temporary space to merge, and
	// is split.
	piecesWanted, piecesLeast = 24, 8
	// deletesPause sets the pause between merges of dense tombstones, as a multiple of the previous such
	// merge's duration.
	deletesPause = 10
	// One in every compressionTrial jobs tries to compress tables that have been incompressible so far, because
	// merging may bring similar records together. The value is coprime to piecesWanted, so that every piece is
	// eventually tried.
	compressionTrial = 11
)

// A Reason is the reason for a merge. The values are used as metric labels.
type Reason string

// The reasons for a Job.
const (
	ForWrites  Reason = "writes"  // level 0 or the stack of runs is full
	ForReads   Reason = "reads"   // reads search too many runs
	ForGarbage Reason = "garbage" // records are expired, deleted, overwritten or owned by another shard
	ForDeletes Reason = "deletes" // range reads skip many tombstones
	ForUpgrade Reason = "upgrade" // a table has no summary
	ForOrder   Reason = "manual"
)

// Reasons lists every Reason.
var Reasons = []Reason{ForWrites, ForReads, ForGarbage, ForDeletes, ForUpgrade, ForOrder}

// A View is the state of a database at one point in time, as input for the Planner.
type View struct {
	// Tables lists all live tables, with those of level 0 ordered newest first. The Planner may retain the
	// slice, so it must not be modified.
	Tables []*Table
	// HeldBytes is the size of the table files that are not in Tables: unfinished merge output, and replaced
	// tables that are still pinned.
	HeldBytes uint64
	// Clock and Owned are the time and the slot range that a job starting now would use to decide which records
	// to drop.
	Clock uint32
	Owned key.Slots
	// Reads is the number of lookups since the database was opened.
	Reads uint64
	// Quiet is set if there have been no writes for several seconds.
	Quiet    bool
	Scenario setting.Scenario
	Now      time.Time
}

// A Job is one merge of table files.
type Job struct {
	Inputs []*Table
	// Level is the output level. The output starts a new table at each key in Cuts.
	Level  int
	Cuts   []string
	Reason Reason
	// Incompressible is set if compressing the output is not worth the time.
	Incompressible bool

	began  time.Time
	sweep  *sweep // the sweep that this job is a step of, if any
	resume string // the value of sweep.cursor after this job
}

// A sweep merges a range of levels into the deepest level of that range, which is sweep.to. It works through its
// keys one piece (key range) at a time.
type sweep struct {
	reason   Reason
	from, to int
	// cursor is the smallest key not yet processed. end is the exclusive upper bound, or empty if there is
	// none.
	cursor, end string
	// rewriteUpTo is the highest file number of the tables that must be rewritten even if nothing is merged
	// into them.
	rewriteUpTo uint64
	cut         map[cut]bool // the cuts already attempted to split large pieces
}

type cut struct {
	level int
	key   string
}

// A Planner chooses the merges for one database. At most two jobs run at a time: one that empties level 0,
// and one in the levels below. A Planner is not safe for concurrent use.
type Planner struct {
	// TableBytes is the target size of a job's output tables.
	TableBytes uint64

	upper, lower *Job // the running jobs, or nil
	sweep        *sweep
	// the unfinished manual compaction; it becomes the current sweep once level 0 has no table numbered
	// orderUpTo or lower
	order        *sweep
	orderUpTo    uint64
	deletesAfter time.Time
	speed        speed
	jobs         uint64 // number of jobs planned so far

	surveyed tables
	survey   *survey
}

// Order requests a manual compaction of the key range [from, to). The current tables that overlap the range are
// merged into the last level, regardless of the database's usage scenario. If the rewrite argument is true,
// tables that are already in the last level are rewritten too. No job may be running when Order is called.
func (p *Planner) Order(v View, from, to string, rewrite bool) {
	p.sweep, p.orderUpTo = nil, newest(v.Tables)
	p.order = &sweep{reason: ForOrder, from: 1, to: LastLevel, cursor: from, end: to}
	if rewrite {
		p.order.rewriteUpTo = p.orderUpTo
	}
}

// Ordered reports whether a manual compaction requested by Order is still in progress.
func (p *Planner) Ordered() bool { return p.order != nil }

// Withdraw cancels the manual compaction requested by Order. Its running jobs must still be reported to Done.
func (p *Planner) Withdraw() {
	if p.sweep == p.order {
		p.sweep = nil
	}
	p.order = nil
}

// Next returns a job to start now, or nil. Call it again whenever a job has started or finished.
func (p *Planner) Next(v View) *Job {
	p.endSweep(&v)
	if running := cmp.Or(p.upper, p.lower); running != nil && p.runsAlone(&v, running) {
		return nil
	}
	j := p.nextUpper(&v)
	if j != nil {
		p.upper = j
	} else if j = p.nextLower(&v); j != nil {
		p.lower = j
	} else {
		return nil
	}
	p.jobs++
	j.began = v.Now
	j.Incompressible = j.Reason != ForOrder && p.jobs%compressionTrial != 0 && !slices.ContainsFunc(j.Inputs, (*Table).mayCompress)
	j.Cuts = append(j.Cuts, tables(v.Tables).seams(p.pieceBytes(&v)*2/3)...)
	slices.Sort(j.Cuts)
	return j
}

// Done records that a job has finished. A failed job will be planned again.
func (p *Planner) Done(j *Job, succeeded bool, now time.Time) {
	if j == p.upper {
		p.upper = nil
	} else {
		p.lower = nil
	}
	if succeeded {
		p.speed.add(tables(j.Inputs).bytes(), now.Sub(j.began))
	}
	if succeeded && j.sweep != nil {
		j.sweep.cursor = j.resume
	}
	if j.Reason == ForDeletes && j.sweep != nil {
		p.deletesAfter = now.Add(deletesPause * now.Sub(j.began))
	}
}

// PausedUntil returns the earliest time at which Next may start another merge of dense tombstones.
func (p *Planner) PausedUntil() time.Time { return p.deletesAfter }

// AwaitsClock reports whether a merge to reclaim space is not due at v.Clock, but would become due if the clock
// advanced to the given value, because more records would have expired.
func (p *Planner) AwaitsClock(v View, clock uint32) bool {
	if clock <= v.Clock || v.Scenario == setting.ScenarioBulkLoad {
		return false
	}
	s, later := p.surveyOf(&v), v
	later.Clock = clock
	return !s.holdsGarbage(&v) && s.holdsGarbage(&later)
}

func (p *Planner) surveyOf(v *View) *survey {
	if p.survey == nil || !slices.Equal(p.surveyed, v.Tables) {
		p.surveyed, p.survey = v.Tables, newSurvey(v.Tables, p.TableBytes)
	}
	return p.survey
}

// pieceBytes returns the target input size for one step of a sweep. The target is derived from the size of the
// database without its overwritten data. A piece that has just been merged contains no overwritten data, so it
// would otherwise fall short of the target and be joined to its neighbour.
func (p *Planner) pieceBytes(v *View) uint64 {
	s := p.surveyOf(v)
	return max(uint64(s.bytes-s.backlog())/piecesWanted, p.TableBytes)
}

// smallBytes returns the input size up to which a merge is so cheap that its cost is ignored.
func (p *Planner) smallBytes() uint64 { return p.TableBytes / 4 }

// nextUpper returns a job that merges level 0 into a sorted run, or nil if none is due.
func (p *Planner) nextUpper(v *View) *Job {
	all := tables(v.Tables)
	inputs := all.in(0, 0)
	if p.upper != nil || len(inputs) == 0 {
		return nil
	}
	reason := p.level0Reason(v, inputs)
	if reason == "" {
		return nil
	}
	inputs = inputs[max(0, len(inputs)-mostLevel0):]

	// Stay above the levels that a sweep is using. Level 1 is an exception, and can be used between the sweep's
	// steps.
	deepest := LastLevel
	if p.sweep != nil {
		deepest = max(1, p.sweep.from-1)
	}
	if p.lower != nil {
		if deepest = min(deepest, tables(p.lower.Inputs).levels()[0]-1); deepest == 0 {
			return nil
		}
	}
	// Include the runs in the next levels if that is cheap, or if they would be merged next anyway.
	everything := reason != ForWrites && reason != ForReads && all.bytes() <= 4*p.TableBytes
	level := 0
	for ; level < deepest; level++ {
		below := all.in(level+1, level+1)
		small := below.bytes() <= readRatio*inputs.bytes() && inputs.bytes()+below.bytes() <= p.smallBytes()
		if len(below) > 0 && level > 0 && !small && !everything {
			break
		}
		inputs = slices.Concat(inputs, below)
	}
	return &Job{Inputs: inputs, Level: level, Reason: reason}
}

// level0Reason returns the reason to merge level 0 now, or "" if there is none.
func (p *Planner) level0Reason(v *View, level0 tables) Reason {
	switch n := len(level0); {
	case p.order != nil && slices.ContainsFunc(level0, func(t *Table) bool { return t.Number <= p.orderUpTo }):
		return ForOrder
	case v.Scenario == setting.ScenarioBulkLoad:
		return ""
	case n >= fullLevel0 && v.Scenario == setting.ScenarioNormal, n >= mostLevel0, n >= fewLevel0 && level0.bytes() <= p.smallBytes():
		return ForWrites
	case p.surveyOf(v).level0HoldsGarbage(v):
		return ForGarbage
	case denseDeletes(level0) && !v.Now.Before(p.deletesAfter):
		return ForDeletes
	case slices.ContainsFunc(level0, func(t *Table) bool { return t.outdated(v) }):
		return ForUpgrade
	case v.Scenario != setting.ScenarioNormal:
	case v.Quiet && (n >= fewLevel0 || level0.bytes() > p.smallBytes()):
		return ForReads
	case n >= fewLevel0 || v.Quiet && n > 1:
		var probes uint64
		for _, t := range level0[:n-1] {
			probes += v.Reads - t.ReadsBefore
		}
		if probes*bytesPerProbe >= level0.bytes() {
			return ForReads
		}
	}
	return ""
}

func (t *Table) outdated(v *View) bool { return !t.RewriteAt.IsZero() && !v.Now.Before(t.RewriteAt) }

func denseDeletes(ts tables) bool {
	var n uint64
	for _, t := range ts {
		if t.Summary != nil {
			n += t.Summary.DenseDeletes
		}
	}
	return n >= ManyDeletes
}

func newest(ts tables) (number uint64) {
	for _, t := range ts {
		number = max(number, t.Number)
	}
	return number
}

// Figures holds estimates about a database, mainly for metrics.
type Figures struct {
	// LiveBytes is the size that the tables would have without garbage. Records is the number of live records.
	LiveBytes, Records uint64
	// DebtBytes is the input size of the merges that are due or in progress.
	DebtBytes uint64
	// ExpiresAt is the clock value at which enough records will have expired to justify a merge, or 0 if that
	// will never happen.
	ExpiresAt uint32
	// Pressure is used for admission control of writes.
	Pressure Pressure
}

// Figures returns the estimates for the database described by v.
func (p *Planner) Figures(v View) Figures {
	s, all := p.surveyOf(&v), tables(v.Tables)
	dead, _ := s.dead(&v)
	f := Figures{LiveBytes: uint64(max(0, s.bytes-dead)), Records: uint64(s.records(&v) + 0.5), ExpiresAt: s.expiresAt(v), Pressure: p.pressure(&v)}
	if level0 := all.in(0, 0); p.upper != nil || len(level0) >= fullLevel0 {
		f.DebtBytes = level0.bytes()
	}
	if p.sweep != nil {
		f.DebtBytes += p.sweep.left(all).bytes()
	}
	return f
}
