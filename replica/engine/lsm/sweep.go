package lsm

import (
	"slices"

	"github.com/arionkv/arion/kv/setting"
)

// nextLower returns the next job of the current sweep, or the first job of a new sweep. It returns nil if
// there is nothing to start.
func (p *Planner) nextLower(v *View) *Job {
	top := 1 // the first level that the running level 0 job does not use
	if p.upper != nil {
		top = p.upper.Level + 1
	}
	if p.lower != nil {
		return nil
	}
	if p.sweep == nil {
		p.sweep = p.nextSweep(v, top)
		p.endSweep(v)
	}
	if p.sweep == nil || p.sweep.from < top {
		return nil
	}
	return p.step(v, p.sweep)
}

// endSweep discards the current sweep if it is finished or the scenario forbids it. A sweep that optimises
// reads is also abandoned once writers are being slowed, because it can take minutes, during which no levels
// are freed and no newer garbage is collected.
func (p *Planner) endSweep(v *View) {
	s := p.sweep
	switch {
	case s == nil || p.lower != nil:
	case s != p.order && v.Scenario == setting.ScenarioBulkLoad, s.reason == ForReads && p.behind(v):
		p.sweep = nil
	case !s.wants(tables(v.Tables).in(s.from, s.to)):
		if p.sweep = nil; s == p.order {
			p.order = nil
		}
	}
}

// nextSweep returns the most urgent sweep, or nil if none is needed. It considers only levels whose number is at
// least top.
func (p *Planner) nextSweep(v *View, top int) *sweep {
	all := tables(v.Tables)
	switch {
	case p.order != nil && top > 1:
		return nil // wait for the level 0 job to finish
	case p.order != nil:
		return p.order
	case v.Scenario == setting.ScenarioBulkLoad:
		return nil
	}
	if s := p.sweepForRoom(all, top); s != nil {
		return s
	}
	if runs := p.surveyOf(v).bestGarbage(v, top); runs != nil {
		return sweepOf(ForGarbage, runs)
	}
	if s := p.sweepForDeletes(v, top); s != nil {
		return s
	}
	if s := sweepForReads(v, top); s != nil {
		return s
	}
	for _, t := range all.in(top, LastLevel) {
		if t.outdated(v) {
			return sweepOf(ForUpgrade, []run{{tables: tables{t}, level: t.Level}})
		}
	}
	return nil
}

// sweepOf returns a sweep that merges the given runs of one piece.
func sweepOf(reason Reason, runs []run) *sweep {
	s := &sweep{reason: reason, from: runs[0].level, to: runs[len(runs)-1].level, cursor: runs[0].tables[0].Smallest}
	for _, r := range runs {
		s.cursor = min(s.cursor, r.tables[0].Smallest)
		s.end = max(s.end, r.tables.largest()+"\x00")
		s.rewriteUpTo = max(s.rewriteUpTo, newest(r.tables))
	}
	return s
}

// sweepForRoom returns a sweep that frees levels for new runs, once the stack of runs has grown up to
// crowdedLevel. It merges the topmost runs, and chooses how many so as to free the most levels per byte merged.
// As a result, runs of similar size are merged together and large runs are rarely rewritten. Level 1 is left for
// the next level 0 merge, unless level 1 is so large that the merge would take too long.
func (p *Planner) sweepForRoom(all tables, top int) *sweep {
	crowded := all.in(max(top, crowdedLevel), crowdedLevel)
	if level1 := all.in(top, 1); len(crowded) == 0 && level1.bytes() > fullLevel0*p.TableBytes {
		crowded = level1
	}
	if len(crowded) == 0 {
		return nil
	}
	s := &sweep{reason: ForWrites, from: crowded.levels()[0]}
	sizes, bytes, best := all.levelBytes(), crowded.bytes(), 0.0
	for level := crowdedLevel + 1; level <= LastLevel; level++ {
		bytes += sizes[level]
		if gain := float64(level-crowdedLevel) / float64(bytes); gain >= best {
			s.to, best = level, gain
		}
	}
	return s
}

// sweepForDeletes returns a sweep that merges dense tombstones into the oldest run of their piece, where they
// are dropped.
func (p *Planner) sweepForDeletes(v *View, top int) *sweep {
	if v.Now.Before(p.deletesAfter) {
		return nil
	}
	for _, runs := range p.surveyOf(v).pieces {
		var below tables
		for n, r := range slices.Backward(runs) {
			if below = slices.Concat(below, r.tables); r.level >= top && denseDeletes(below) {
				return sweepOf(ForDeletes, runs[n:])
			}
		}
	}
	return nil
}

// sweepForReads returns a sweep that merges the topmost runs to speed up reads. It includes a run only if the
// reads since the runs were created have cost enough to justify the merge. If writes have stopped, it merges
// without waiting for such reads, so that later reads do not compete with the merge for CPU.
func sweepForReads(v *View, top int) (s *sweep) {
	if v.Scenario != setting.ScenarioNormal {
		return nil
	}
	all := tables(v.Tables)
	levels := all.in(top, LastLevel).levels()
	var above, probes uint64
	for _, level := range levels {
		own := all.in(level, level)
		bytes := own.bytes()
		if above > 0 && bytes <= readRatio*above && (v.Quiet || probes*bytesPerProbe >= above+bytes) {
			s = &sweep{reason: ForReads, from: levels[0], to: level}
		}
		above += bytes
		for _, t := range own { // attribute reads to each table in proportion to its size
			probes += uint64(float64(v.Reads-t.ReadsBefore) * share(t.Bytes, bytes))
		}
	}
	return s
}

// left returns the tables that the sweep has not processed yet.
func (s *sweep) left(all tables) tables { return all.in(s.from, s.to).where(s.reaches) }

func (s *sweep) reaches(t *Table) bool {
	return t.Largest >= s.cursor && (s.end == "" || t.Smallest < s.end)
}

// wants reports whether the sweep still has to merge or rewrite any of the given tables.
func (s *sweep) wants(piece tables) bool {
	return slices.ContainsFunc(piece, func(t *Table) bool {
		return s.reaches(t) && (t.Level < s.to || t.Number <= s.rewriteUpTo)
	})
}

// step returns the next job of an unfinished sweep.
func (p *Planner) step(v *View, s *sweep) *Job {
	all := tables(v.Tables)
	pieces := all.in(s.from, s.to).pieces()
	first := slices.IndexFunc(pieces, s.wants)
	inputs, aim := pieces[first], p.pieceBytes(v)
	if inputs.bytes() > max(all.bytes()/piecesLeast, 4*p.TableBytes) {
		if j := s.divide(inputs, aim); j != nil {
			return j
		}
	}
	for _, piece := range pieces[first+1:] {
		if !s.wants(piece) || inputs.bytes()+piece.bytes() > aim {
			break
		}
		inputs = slices.Concat(inputs, piece)
	}
	return &Job{Inputs: inputs, Level: s.to, Reason: s.reason, sweep: s, resume: inputs.largest() + "\x00"}
}

// divide returns a job that helps to split an oversized piece (key range), or nil if there is no such job. The
// first part should have roughly the given size. The cut is placed at a table boundary of the largest run, and
// the job rewrites one table that straddles the cut. This is needed for tables from earlier releases and bulk
// loads, and for small runs. A range deletion cannot be split, so each cut is attempted only once.
func (s *sweep) divide(piece tables, bytes uint64) *Job {
	// Choose the cut from the largest run only, so that it stays at the same key while the other runs are
	// split.
	own := piece.largestRun()
	aim, before := share(bytes, piece.bytes())*float64(own.bytes()), 0.0
	at := slices.IndexFunc(own, func(t *Table) bool {
		found := before >= aim
		before += float64(t.Bytes)
		return found
	})
	if at < 0 {
		return nil
	}
	key := own[at].Smallest
	for _, t := range piece {
		if c := (cut{t.Level, key}); t.straddles(key) && !s.cut[c] {
			if s.cut == nil {
				s.cut = map[cut]bool{}
			}
			s.cut[c] = true
			return &Job{Inputs: tables{t}, Level: t.Level, Cuts: []string{key}, Reason: s.reason}
		}
	}
	return nil
}
