package lsm

import (
	"slices"

	"github.com/arionkv/arion/kv/setting"
)

// nextLower returns the next step of the present sweep, or the first of a new one.
func (p *Planner) nextLower(v *View) *Job {
	top := 1 // the first level that the job of level 0 leaves alone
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

// endSweep forgets the sweep if nothing is left of it, or if the scenario forbids it. A sweep for reads may take
// minutes, in which no room is made and no newer garbage goes. So it gives way once writers are slowed.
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

// nextSweep returns the most urgent sweep among the levels from top on, or nil.
func (p *Planner) nextSweep(v *View, top int) *sweep {
	all := tables(v.Tables)
	switch {
	case p.order != nil && top > 1:
		return nil // level 0 goes first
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

// sweepOf merges some runs of one piece.
func sweepOf(reason Reason, runs []run) *sweep {
	s := &sweep{reason: reason, from: runs[0].level, to: runs[len(runs)-1].level, cursor: runs[0].tables[0].Smallest}
	for _, r := range runs {
		s.cursor = min(s.cursor, r.tables[0].Smallest)
		s.end = max(s.end, r.tables.largest()+"\x00")
		s.rewriteUpTo = max(s.rewriteUpTo, newest(r.tables))
	}
	return s
}

// sweepForRoom frees levels once the runs have reached crowdedLevel. It merges as many runs from the top as
// frees the most levels for each byte. So runs of like size are merged, and large ones seldom. Level 1 is
// left to the next merge of level 0, unless that job would be long.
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

// sweepForDeletes takes dense deletes down to the oldest run of their piece, where they end.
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

// sweepForReads merges as many runs from the top as the reads since their making have paid for. When
// writing has stopped, it does not wait for reads, which would then share the processors with the merge.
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
		for _, t := range own { // each takes its part of the reads
			probes += uint64(float64(v.Reads-t.ReadsBefore) * share(t.Bytes, bytes))
		}
	}
	return s
}

// left returns the tables that the sweep has yet to look at.
func (s *sweep) left(all tables) tables { return all.in(s.from, s.to).where(s.reaches) }

func (s *sweep) reaches(t *Table) bool {
	return t.Largest >= s.cursor && (s.end == "" || t.Smallest < s.end)
}

// wants reports whether there is a table that the sweep is to merge or rewrite.
func (s *sweep) wants(piece tables) bool {
	return slices.ContainsFunc(piece, func(t *Table) bool {
		return s.reaches(t) && (t.Level < s.to || t.Number <= s.rewriteUpTo)
	})
}

// step returns the next job of a sweep that has not ended.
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

// divide returns a job that helps to part the first bytes of a piece from the rest, or nil if nothing
// does. It rewrites one table that lies across a boundary of the largest run. That is needed for tables
// of earlier releases and of bulk loads, and for small runs. A range deletion cannot be parted, so each
// cut is tried once.
func (s *sweep) divide(piece tables, bytes uint64) *Job {
	// Only the largest run decides, so the cut stays where it is while the others are divided.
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
