package lsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

const (
	// ManyDeletes is how many deletes close together slow a range read by milliseconds.
	ManyDeletes = 16 << 10

	// Level 0 is merged at fullLevel0 tables, or from fewLevel0 on if they are small. One job takes
	// mostLevel0 at most, so it lasts seconds.
	fewLevel0, fullLevel0, mostLevel0 = 4, 8, 12
	// crowdedLevel is the level at which runs are merged to make room. Level 1 takes new runs meanwhile.
	crowdedLevel = 2
	// bytesPerProbe is what may be merged for each look of a read into a run that the merge spares. A look
	// takes as long as merging about 128 bytes; a client waits for it, hence the factor of four.
	bytesPerProbe = 512
	// readRatio: for the sake of reads, a run is merged only with newer ones of at least a quarter of its
	// size. What is rewritten, and what a backup uploads, thus stays in proportion to what was written.
	readRatio = 4
	// piecesWanted is how many pieces a large database is cut into, and piecesLeast the number at
	// which a piece needs too much room and is cut again.
	piecesWanted, piecesLeast = 24, 8
	// deletesPause is how many times the duration of a merge for dense deletes passes before the next.
	deletesPause = 10
	// One of compressionTrial jobs compresses tables that have not shrunk so far, since merging may bring similar
	// records together. It has no factor in common with piecesWanted, so that each piece gets its turn.
	compressionTrial = 11
)

// Reason says why tables are merged. The values are labels of metrics.
type Reason string

// The reasons for a Job.
const (
	ForWrites  Reason = "writes"  // level 0 or the stack of runs is full
	ForReads   Reason = "reads"   // reads look into too many runs
	ForGarbage Reason = "garbage" // records are expired, deleted, overwritten or foreign
	ForDeletes Reason = "deletes" // range reads step over many deletes
	ForUpgrade Reason = "upgrade" // a table has no summary
	ForOrder   Reason = "manual"
)

// Reasons lists them all.
var Reasons = []Reason{ForWrites, ForReads, ForGarbage, ForDeletes, ForUpgrade, ForOrder}

// View is a database at one moment.
type View struct {
	// Tables has those of level 0 newest first. The Planner may keep the slice, which must not change.
	Tables []*Table
	// HeldBytes is the size of the other table files: unfinished output, and replaced tables that are still pinned.
	HeldBytes uint64
	// Clock and Owned are what a job that begins now would drop records by.
	Clock uint32
	Owned key.Slots
	// Reads counts lookups since the database was opened.
	Reads uint64
	// Quiet says that nothing has been written for some seconds.
	Quiet    bool
	Scenario setting.Scenario
	Now      time.Time
}

// Job is one merge.
type Job struct {
	Inputs []*Table
	// Level is where its output goes, which begins a new table at each of Cuts.
	Level  int
	Cuts   []string
	Reason Reason
	// Incompressible says that an attempt to compress the output is not worth its time.
	Incompressible bool

	began  time.Time
	sweep  *sweep // that it is a step of, if any
	resume string // sweep.cursor after it
}

// sweep merges some levels into the last of them, piece by piece over a range of keys.
type sweep struct {
	reason   Reason
	from, to int
	// cursor is the least key that is still to do. The range ends before end, unless that is empty.
	cursor, end string
	// rewriteUpTo is the number up to which tables are rewritten even if nothing is merged into them.
	rewriteUpTo uint64
	cut         map[cut]bool // what was tried to make pieces smaller
}

type cut struct {
	level int
	key   string
}

// Planner plans the merges of one database. At most two jobs run at a time: one that empties level 0,
// and one below it. It is not for concurrent use.
type Planner struct {
	// TableBytes is the size at which a job begins a new table.
	TableBytes uint64

	upper, lower *Job // running
	sweep        *sweep
	order        *sweep // until it is done; it becomes sweep once level 0 has no table up to orderUpTo
	orderUpTo    uint64
	deletesAfter time.Time
	speed        speed
	jobs         uint64 // planned so far

	surveyed tables
	survey   *survey
}

// Order has the present tables merged into the last level, as far as they have keys from from on and
// below to, whatever the scenario. With rewrite, that includes those which are there already. No job may be running.
func (p *Planner) Order(v View, from, to string, rewrite bool) {
	p.sweep, p.orderUpTo = nil, newest(v.Tables)
	p.order = &sweep{reason: ForOrder, from: 1, to: LastLevel, cursor: from, end: to}
	if rewrite {
		p.order.rewriteUpTo = p.orderUpTo
	}
}

// Ordered reports whether an order is still under way.
func (p *Planner) Ordered() bool { return p.order != nil }

// Withdraw gives the order up. Its jobs must still be reported to Done.
func (p *Planner) Withdraw() {
	if p.sweep == p.order {
		p.sweep = nil
	}
	p.order = nil
}

// Next returns a job to start now, or nil. It is worth asking again after a job has started or ended.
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

// Done reports the end of a job. One that has failed is planned again.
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

// PausedUntil returns when a merge that Next holds back at present may start.
func (p *Planner) PausedUntil() time.Time { return p.deletesAfter }

// AwaitsClock reports whether a merge that is not due in v would be due by a later clock.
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

// pieceBytes is the input that a step of a sweep aims at. It leaves the backlog out: a piece that has just been
// merged has none, and would be joined to its neighbour for being small.
func (p *Planner) pieceBytes(v *View) uint64 {
	s := p.surveyOf(v)
	return max(uint64(s.bytes-s.backlog())/piecesWanted, p.TableBytes)
}

// smallBytes is so little that it is merged without weighing the cost.
func (p *Planner) smallBytes() uint64 { return p.TableBytes / 4 }

// nextUpper makes a run of level 0, if that is due.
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

	// The levels of a sweep are taken, though it can share level 1 between its steps.
	deepest := LastLevel
	if p.sweep != nil {
		deepest = max(1, p.sweep.from-1)
	}
	if p.lower != nil {
		if deepest = min(deepest, tables(p.lower.Inputs).levels()[0]-1); deepest == 0 {
			return nil
		}
	}
	// Runs on the way down are taken along if that is cheap, or if they would be merged next anyway.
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

// level0Reason returns why level 0 is to be merged now, or "".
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

// Figures are estimates for metrics.
type Figures struct {
	// LiveBytes is what the tables would take after all garbage is gone.
	LiveBytes, Records uint64
	// DebtBytes is the input of the merges that are due or under way.
	DebtBytes uint64
	// ExpiresAt is the clock at which expired records will make a merge due, or 0.
	ExpiresAt uint32
	// Pressure is for the admission of writes.
	Pressure Pressure
}

// Figures estimates them.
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
