package read

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

const (
	// selectWork is the maximum kv.Work.Cost of one page, however few records its filter matches. It
	// corresponds to a few milliseconds.
	selectWork = 8 << 20
	// countWork replaces selectWork for an unfiltered count of a whole hash key, and is enough for about two
	// million records. It is higher because the row cache stores a count only if a walk reaches the end.
	countWork = 64 * selectWork
	// keysWork replaces selectWork for listing keys through an index, and is enough for about 14,000 small
	// records. It is higher because a filtered update or delete must fall back to a scan unless it gets each
	// shard's keys in one page.
	keysWork = 8 * selectWork
	// maxStreams limits the open iterators of one page. A shard is not added to the page if it would exceed the
	// limit.
	maxStreams = 256
	// maxSharedPositions is the maximum size of Select.Positions for which a page reads several shards, because
	// each iterator copies the positions.
	maxSharedPositions = 16 << 10
)

// selectRows executes a kv.Select.
func (r *Reader) selectRows(v View, q *kv.Select) (kv.Rows, error) {
	if !v.Slots.Has(uint16(q.Slots.From)) {
		return kv.Rows{}, kv.ErrForeign
	}
	s := selection{view: v, request: q, walk: r.newWalk(&v)}
	w := s.walk
	defer w.release()
	w.home.slots = key.Slots{From: q.Slots.From, To: min(q.Slots.To, v.Slots.To)}
	if err := s.prepare(); err != nil {
		return kv.Rows{Status: statusOf(err)}, fmt.Errorf("select: %w", err)
	}
	answer := &s.query.Answer
	if w.source == nil {
		return kv.Rows{Selected: answer, Work: w.work()}, nil
	}
	err := w.run(v.Afford)
	if err == nil {
		s.finish()
	}
	rows, err := w.answer(err)
	if err == nil {
		rows.Status, rows.Selected = kv.OK, answer
	}
	return rows, err
}

// A selection translates a kv.Select, as planned by package query, into the plan for a walk.
type selection struct {
	view    View
	request *kv.Select
	query   *query.Plan
	walk    *walk

	probeErr error
	entry    []byte
	accepted []byte // the stored key of the last record that a kv.SelectFirsts has accepted
}

// prepare builds the walk's plan. It leaves the walk's source nil if there is nothing to read.
func (s *selection) prepare() error {
	s.query = query.PlanFor(s.request, s.view.Slots, s.view.Declared, s)
	p := s.query
	if s.probeErr != nil || p.Answer.Obstacle != kv.NoObstacle {
		return s.probeErr
	}
	if p.Used != nil {
		p.Answer.Built = s.view.builtTo(p.Used.ID())
	}
	if s.request.Mode == kv.SelectProgress {
		return nil
	}
	if p.Used != nil {
		ready, err := s.openIndex(&s.walk.home, &s.view)
		if !ready {
			p.Answer.Obstacle = kv.IndexNotReady
			return err
		}
	}
	if s.request.Mode == kv.SelectPlan {
		return nil
	}
	s.planPage()
	if s.request.Mode == kv.SelectStale {
		return s.planStaleEntries()
	}
	if p.ByIndex() {
		return s.planEntries()
	}
	return s.planRecords()
}

// builtTo returns the slot up to which the shard has built the given index.
func (v *View) builtTo(id uint64) uint32 {
	x := v.Indexes.Find(id)
	switch {
	case x == nil:
		return 0
	case x.Ready:
		return key.SlotCount
	}
	slot, _ := kv.SlotOfKey(x.Next)
	return min(uint32(slot), v.Slots.To-1)
}

// Ready implements query.Shard.
func (s *selection) Ready(id uint64) bool { return s.view.builtTo(id) == key.SlotCount }

// Probe implements query.Shard.
func (s *selection) Probe(id uint64, spans []expr.Span, most int) int {
	if s.view.Shows != nil { // otherwise the choice of index and its explanation would reveal hidden records
		return most
	}
	return s.countKeys(id, spans, most)
}

// Has implements query.Shard.
func (s *selection) Has(stored []byte) bool {
	only := []expr.Span{{From: stored, To: slices.Concat(stored, []byte{0})}}
	return (s.view.Shows == nil || s.view.Shows(stored, new(kv.Record))) && s.countKeys(0, only, 1) > 0
}

func (s *selection) countKeys(id uint64, spans []expr.Span, most int) (count int) {
	home := &s.walk.home
	s.probeErr = cmp.Or(s.probeErr, s.freeze(home, &s.view))
	if s.probeErr != nil {
		return 0
	}
	rows := stream{shard: home, options: home.entryOptions(false), rest: engineSpans(id, spans)}
	defer rows.close()
	for count < most {
		s.probeErr = rows.fill(most-count, pageBytes)
		if s.probeErr != nil || rows.page.Len() == 0 {
			break
		}
		count += rows.page.Len()
	}
	return count
}

// engineSpans converts spans of positions in an index into spans of engine keys. The ID 0 means the records
// themselves.
func engineSpans(id uint64, positions []expr.Span) []kv.Span {
	spans := make([]kv.Span, len(positions))
	for i, p := range positions {
		span := kv.Span{Lower: p.From, Upper: p.To}
		if id != 0 {
			span = kv.Span{Lower: apply.AppendFieldEntry(nil, id, p.From), Upper: apply.AppendFieldEntry(nil, id, p.To)}
			if p.To == nil {
				span.Upper = key.Successor(span.Upper)
			}
		}
		spans[i] = span
	}
	return spans
}

// verifies reports whether q is a consistency check of an index, which must not use caches or direct reads.
func verifies(q kv.Query) bool {
	s, ok := q.(*kv.Select)
	return ok && (s.Mode == kv.SelectMissing || s.Mode == kv.SelectStale)
}

func (s *selection) freeze(of *shard, v *View) error {
	return of.freeze(v.Engine, !verifies(s.request))
}

// openIndex takes a snapshot of a shard, and reports whether the query's index is ready in that snapshot. The
// index may have been dropped, or a bulk load applied, since the view was created.
func (s *selection) openIndex(of *shard, v *View) (bool, error) {
	id := s.query.Used.ID()
	if v.builtTo(id) != key.SlotCount {
		return false, nil
	}
	if err := s.freeze(of, v); err != nil {
		return false, err
	}
	var err error
	of.index, err = apply.StoredIndex(of.src, v.Indexes, id)
	return of.index != nil && of.index.Ready, err
}

// planPage fills in the walk's plan, except for its source.
func (s *selection) planPage() {
	q, w := s.request, s.walk
	w.plan = plan{
		reverse: s.query.Backward, shows: s.view.Shows, passes: s.query.Cost(), want: q.Want,
		limits: limits{maxCost: selectWork, maxRead: s.view.MaxRead, conceals: s.view.Shows != nil},
	}
	if q.Where != nil && !s.query.Decided { // otherwise it is enough that the record matches its index entry
		w.matches = s.query.Passes
	}
	if s.query.Used != nil || q.Fields != nil {
		w.accepts = s.accepts
	}
	switch {
	case s.query.Reducer != nil: // the reducer has its own limits
		w.reducer, w.want = s.query.Reducer, kv.Want{As: q.As}
		w.expected = s.query.Expected()
	case q.Mode == kv.SelectCount, q.Mode == kv.SelectStale:
		w.want = kv.Want{HashKey: q.HashKey, MaxRows: q.MaxRows}
	default:
		w.want.MaxBytes = min(cmp.Or(q.MaxBytes, pageBytes), pageBytes)
		if q.Strict {
			w.strictBytes = q.MaxBytes
		}
	}
}

func (s *selection) planRecords() error {
	q, w := s.request, s.walk
	var spans []kv.Span
	for _, stream := range s.query.Streams {
		spans = append(spans, engineSpans(0, stream.Spans)...)
	}
	switch {
	case len(q.HashKey) > 0: // the spans contain only this hash key's records
	case s.query.ConcernsAll():
		w.keeps = wellFormed
	default:
		w.keeps = s.query.Concerns
	}
	w.compiler = s.query
	o := w.home.recordOptions(w.needs(), w.reverse)
	o.Bulk = len(spans) == 1 && spans[0].Slots().To > spans[0].Slots().From+1
	o.Cached, o.Direct = !verifies(s.request), !verifies(s.request)
	if o.Counts && len(q.SortKeys.From)+len(q.SortKeys.To)+query.SizeOfSpan(q.Positions) == 0 {
		w.maxCost = countWork
	}
	if q.Mode == kv.SelectFirsts {
		return s.planFirsts(o, spans)
	}
	w.walkRecords(o, kv.Span{}, spans)
	if len(spans) > 1 {
		return s.freeze(&w.home, &s.view)
	}
	return nil
}

func wellFormed(stored []byte) bool {
	_, _, err := key.Decode(stored[min(key.SlotLen, len(stored)):])
	return err == nil
}

// planEntries sets the walk's source to merge the index entries of the home shard with those of the neighbour
// shards that can be read without waiting.
func (s *selection) planEntries() error {
	p, w := s.query, s.walk
	confined, err := s.confineToShortlist()
	if err != nil {
		return err
	}
	if p.Mode == kv.SelectRecords && p.NoValues && p.MaxRows == 0 {
		w.maxCost = keysWork
	}
	e := &entries{headLen: engine.FieldEntryHeadLen, recordAt: fieldindex.RecordAt, wants: s.wantsEntry}
	e.countsOtherSlots = p.HasHashKeys() && !w.conceals
	w.source, w.home.part = e, p.Part
	shards := []*shard{&w.home}
	alone := confined || s.view.Neighbour == nil || query.SizeOfSpan(p.Positions) > maxSharedPositions
	for _, slots := range s.request.Also {
		if alone || (len(shards)+1)*len(p.Streams) > maxStreams {
			break
		}
		other, all, err := s.openNeighbour(slots)
		if err != nil {
			return err
		}
		p.Answer.Also = append(p.Answer.Also, all)
		if other != nil {
			shards = append(shards, other)
		}
	}
	if slices.ContainsFunc(shards, func(of *shard) bool { return !of.part.Ranking.InOrder() }) {
		w.source = newRankedEntries(e, w, shards, p.Positions)
		return nil
	}
	for _, of := range shards {
		for _, stream := range of.part.Streams {
			spans := engineSpans(p.Used.ID(), stream.Spans)
			e.add(of, of.entryOptions(w.reverse), spans, stream.Skip, s.stateOfEntries(of))
		}
	}
	return nil
}

// openNeighbour opens another shard on this server, which owns the given slots. It returns the shard and the
// shard's full slot range, or nil if the shard must be queried separately.
func (s *selection) openNeighbour(slots key.Slots) (*shard, key.Slots, error) {
	reader, v := s.view.Neighbour(uint16(slots.From))
	if reader == nil {
		return nil, key.Slots{}, nil
	}
	other := &shard{reader: reader, now: v.moment(), slots: key.Slots{From: slots.From, To: min(slots.To, v.Slots.To)}}
	s.walk.shards = append(s.walk.shards, other)
	ready, err := s.openIndex(other, &v)
	if !ready || v.Watch.stale() {
		return nil, key.Slots{}, err
	}
	other.part = s.query.PartIn(func() *expr.TimeForms { return other.timeForms(&v, s.query.Used) })
	return other, v.Slots, nil
}

// stateOfEntries returns the candidateState in which the index entries of the given shard start. Normally the
// record of each entry has to be fetched. A query that only counts records can skip that lookup if the index
// entries alone determine the result, which is not the case while there are wipes or deferred rules.
func (s *selection) stateOfEntries(of *shard) candidateState {
	if s.request.Mode == kv.SelectCount && s.query.Decided && of.now.drops == nil && of.snapshot.Verbatim() {
		return decided
	}
	return unfetched
}

// wantsEntry returns false for an index entry that the caller is not allowed to see. If the entry's record key
// or time is outside the query, the entry is marked as rejected instead of being dropped, so that it still
// counts as examined.
func (s *selection) wantsEntry(c *candidate) bool {
	if !s.query.Concerns(c.stored) || !c.shard.part.Times.Admits(c.position) {
		c.state = rejected
	}
	return !s.walk.conceals || !s.walk.hides(c)
}

// accepts reports whether a record that has passed the query's filter belongs in the result. If the record was
// found through an index, the index entry must match the record. A consistency check of an index accepts only
// records that lack an index entry.
//
// Unless the query aggregates its records, the method also replaces rec.Value with the query's projection of
// that value.
func (s *selection) accepts(c *candidate, rec *kv.Record) (bool, error) {
	if s.query.ByIndex() {
		position := c.position
		if c.entry != nil {
			position = c.entry
		}
		if !s.query.FoundAt(c.shard.index.FieldsFor(c.stored), position, c.stored, rec.Value) {
			return false, nil
		}
	}
	if verifies(s.request) {
		if missing, err := s.lacksEntry(c, rec.Value); !missing {
			return false, err
		}
	}
	if s.query.Reducer == nil {
		rec.Value = s.query.Shown(c.stored, rec)
	}
	return true, nil
}

// lacksEntry reports whether any of a record's entries is missing from the index.
func (s *selection) lacksEntry(c *candidate, value []byte) (bool, error) {
	for position := range fieldindex.Positions(c.shard.index.FieldsFor(c.stored), c.stored, value) {
		s.entry = apply.AppendFieldEntry(s.entry[:0], s.query.Used.ID(), position)
		c.shard.work.Lookups++
		if _, found, err := c.shard.src.Get(s.entry, nil); !found {
			return err == nil, err
		}
	}
	return false, nil
}

// finish fills in the answer's description of the page that was read, and adds the reducer's rows, if there
// is a reducer.
func (s *selection) finish() {
	answer, w := &s.query.Answer, s.walk
	switch {
	case s.query.Exhausted():
		w.next, w.stop = nil, kv.StopAtEnd
	case s.accepted != nil && bytes.Equal(w.next, above(s.accepted)): // the page has ended before a hidden record
		w.next = query.AfterHashKey(s.accepted, false).From
	case w.nextIsHidden:
		answer.Obstacle, w.next = kv.TooMuchHidden, nil
	}
	answer.Count, answer.Examined = w.taken, w.examined-w.hidden
	answer.Next, answer.Stop = w.next, w.stop
	if s.query.Reducer == nil {
		return
	}
	err := s.query.Reducer.Rows(func(key []byte, r *kv.Record) {
		w.out.rec = *r
		w.out.add(key)
	})
	if err != nil {
		answer.Obstacle, answer.Reason = kv.Unanswerable, err.Error()
	}
}
