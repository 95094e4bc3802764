package query

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// These constants limit the memory that a plan uses for keys. A plan can have a thousand key ranges, and each
// range has its own copy of its start and end keys.
const (
	// maxNarrowingBytes limits the copies of hash keys and sort keys. Above the limit, the spans are left
	// wider, and Plan.Concerns filters the keys instead.
	maxNarrowingBytes = 1 << 20
	// maxCursorBytes limits the copies of Select.Positions. Above the limit, the query is rejected.
	maxCursorBytes = 16 << 20
)

// Shard gives the planner the information that it needs about a shard's storage.
type Shard interface {
	// Ready reports whether the index with the given ID is fully built.
	Ready(id uint64) bool
	// Probe counts the entries of an index within spans, and stops counting at most. ID 0 means the stored
	// keys.
	Probe(id uint64, spans []expr.Span, most int) int
	// Has reports whether a record that the caller may see has the stored key. The record may have expired.
	Has(stored []byte) bool
	// TimeForms returns the forms of the strings in an index, or nil if they are not known.
	TimeForms(index *fieldindex.Index) *expr.TimeForms
}

// A Stream is a part of a shard's read that produces records in the query's order. The shard merges all streams
// of a plan by comparing the records' positions, ignoring the first Skip bytes of each position. The positions
// in Select.Positions and Selected.Next also omit those bytes.
type Stream struct {
	Skip int
	// Spans are listed in iteration order.
	Spans []expr.Span
}

// A Part is what a plan reads in one shard.
type Part struct {
	// Streams cover the positions of all matching records.
	Streams []Stream
	// Times rejects some entries within the streams.
	Times *expr.KeyTest
	// Ranking, if not nil, gives the order in which to return the entries. Select.Positions and Selected.Next are then
	// ranks.
	Ranking *expr.Ranking
}

// A Reducer consumes the records of a page instead of returning them directly, and reduces them to a top-N
// list or to groups.
type Reducer interface {
	// Add adds a matching record. It copies any data that it retains.
	Add(stored []byte, r *kv.Record)
	// Full reports whether the page should end.
	Full() bool
	// Rows calls emit for each row of the reply, and ends the use of the Reducer. emit must copy what it retains.
	Rows(emit func(key []byte, r *kv.Record)) error
}

// Plan describes how a shard executes a kv.Select. It does not access storage itself. Only Concerns and
// Passes are safe for concurrent use.
type Plan struct {
	*kv.Select
	// Answer is already filled in, except for the fields that depend on the read itself.
	Answer kv.Selected
	// Used is the index that the query uses, or nil.
	Used *fieldindex.Index
	// Part is for the shard that has received the request.
	Part
	// Backward is true if the iteration runs in reverse.
	Backward bool
	// Decided is true if the filter need not be evaluated: every entry in the streams for which Concerns and
	// Times.Admits are true belongs to a different record, and that record matches.
	Decided bool
	// Reducer is nil if the page returns plain records.
	Reducer Reducer

	slots    key.Slots
	hashKeys [][]byte // the hash keys that the query is restricted to, if any
	sortKeys kv.SortKeys
	order    *order
	ordering ordering
	fold     *fold
	allSpans []expr.Span     // ascending, and not narrowed by Positions
	wide     expr.Narrowing  // see candidate.wide
	rankings []*expr.Ranking // of all parts, if the plan resumes a sort
	scratch  []byte
	position []byte               // of the record at hand; see FoundAt
	shown    *expr.Document       // computes the fields
	compiled *expr.CompiledFilter // nil unless Compile was called

	ofHashKey bool // see candidate.ofHashKey
}

// PlanFor returns the plan for executing q on the shard that contains the first slot of q. The declared argument
// lists the table's indexes. If the query cannot be executed, the plan's Answer.Obstacle field gives the reason.
// Otherwise the caller must still check that the chosen index has been built.
func PlanFor(q *kv.Select, slots key.Slots, declared []setting.Index, shard Shard) *Plan {
	p := &Plan{
		Select:   q,
		Answer:   kv.Selected{Shard: slots, Extended: q.Extended()},
		Backward: q.Reverse,
		slots:    key.Slots{From: q.Slots.From, To: min(q.Slots.To, slots.To)},
		hashKeys: hashKeysOf(q),
		sortKeys: kv.SortKeys(expr.Span(q.SortKeys).And(q.Where.SortKeys())),
	}
	if err := p.decode(); err != nil {
		p.Answer.Obstacle, p.Answer.Reason = kv.Unanswerable, err.Error()
		return p
	}
	if expr.Computes(q.Fields) {
		p.shown = new(expr.Document)
	}
	p.continueAfterKey(shard)
	c := p.choose(declared, shard)
	switch {
	case c == nil && q.Index != "":
		p.Answer.Obstacle = kv.NoSuchIndex
	case q.Settled && q.Chosen != c.id():
		p.Answer.Obstacle = kv.IndexChanged
	case c == nil:
		p.Answer.Obstacle, p.Answer.Reason = kv.NoIndexFits, p.advice(declared)
	case q.Index != "" && !p.isPlain() && q.Where.NeedsMissing(c.index.Fields.Paths):
		p.Answer.Obstacle = kv.Unanswerable
		p.Answer.Reason = fmt.Sprintf(
			"index %s omits records without %s, but the filter needs those records; allow a scan instead",
			q.Index, c.paths()[0])
	case c.skip > 0 && len(c.Spans)*SizeOfSpan(q.Positions) > maxCursorBytes:
		p.Answer.Obstacle = kv.Unanswerable
		p.Answer.Reason = fmt.Sprintf("the cursor cannot hold keys of %d bytes for %d ranges of index %s; list fewer values",
			SizeOfSpan(q.Positions), len(c.Spans), c.index.Name)
	default:
		p.adopt(c, declared, shard)
	}
	return p
}

// continueAfterKey lets a caller page through one hash key by its sort keys; see expr.Filter.Continuing.
func (p *Plan) continueAfterKey(shard Shard) {
	if len(p.hashKeys) != 1 || p.Mode != kv.SelectRecords || p.ForChange || (p.order != nil && p.order.paths != nil) {
		return
	}
	where := p.Where.Continuing(p.Reverse, func(sortKey []byte) bool {
		return shard.Has(key.AppendStored(nil, p.hashKeys[0], sortKey))
	})
	if where != p.Where {
		p.Select = new(*p.Select)
		p.Where = where
	}
}

// isPlain reports whether the query lists or counts records without a sort order. Clients from earlier releases
// send such queries. If the requested index cannot contain any matching record, those clients expect an empty
// result rather than an error.
func (p *Plan) isPlain() bool { return p.order == nil && p.fold == nil && p.Mode != kv.SelectPlan }

func hashKeysOf(q *kv.Select) [][]byte {
	if len(q.HashKey) > 0 {
		return [][]byte{q.HashKey}
	}
	// The limit on a filter's size guarantees that its constants are within the length limit for hash keys.
	return q.Where.HashKeys()
}

func (p *Plan) decode() (err error) {
	switch {
	case p.Mode == kv.SelectFold, p.Mode == kv.SelectPlan && len(p.Fold) > 0:
		p.fold, err = decodeFold(p.Fold)
	case len(p.Order) > 0 && (p.Mode == kv.SelectRecords || p.Mode == kv.SelectPlan):
		p.order, err = decodeOrder(p.Order)
	}
	return err
}

// adopt completes the plan for the chosen candidate.
func (p *Plan) adopt(c *candidate, declared []setting.Index, shard Shard) {
	if c.index != nil {
		p.Used = c.index.Fields
		p.Answer.Index, p.Answer.IndexID = c.index.Name, c.id()
	}
	if p.NoValues && c.fixesPositions() { // only a Change uses this flag
		c.flags |= fixedPositions
	}
	p.ofHashKey = c.ofHashKey
	p.ordering, p.Answer.Ordering = c.ordering, c.encode()
	p.allSpans, p.wide = c.Spans, c.wide
	switch {
	case p.Mode == kv.SelectProgress:
		return
	case p.Mode == kv.SelectPlan:
		p.Answer.Reason = p.reasonFor(c, declared)
		return
	case p.Mode == kv.SelectMissing:
		c.Spans = p.storedSpans()
	case p.fold != nil:
		p.Reducer = newGrouping(p.fold)
	case c.has(needsSort):
		p.Reducer = newTopReducer(p)
	}
	p.Decided = p.ByIndex() && p.Where.DecidedBy(p.Used.Paths, &c.Narrowing)
	var forms *expr.TimeForms
	if c.ordered != 0 {
		forms = shard.TimeForms(p.Used)
	}
	p.Part = p.partOf(&c.Narrowing, forms)
}

// PartIn returns what the plan reads in another shard, through the same index.
func (p *Plan) PartIn(timeForms func() *expr.TimeForms) Part {
	if p.Times == nil && p.ordering.ordered == 0 {
		return p.Part
	}
	forms := timeForms()
	return p.partOf(new(p.wide.With(forms)), forms)
}

func (p *Plan) partOf(n *expr.Narrowing, forms *expr.TimeForms) Part {
	part, spans := Part{Times: n.Times}, n.Spans
	if o := &p.ordering; o.ordered != 0 {
		part.Ranking = &expr.Ranking{
			Paths: p.Used.Paths, Skip: o.skip, Ordered: o.ordered, Forms: forms, Times: n.Times,
			Reverse: p.Backward, Former: !p.order.exact,
		}
	}
	if p.ordering.has(resumesSort) { // the Reducer ranks the records
		spans = part.Ranking.Restrict(spans, p.order.ranks)
		p.rankings, part.Ranking = append(p.rankings, part.Ranking), nil
	}
	p.findStreams(&part, spans)
	return part
}

// findStreams divides ascending key ranges into the streams of a part. Ranges belong to the same stream if they have
// the same values for the leading index paths that the sort order ignores. The number of those paths is
// p.ordering.skip.
func (p *Plan) findStreams(part *Part, spans []expr.Span) {
	part.Streams = nil
	var unread expr.Span
	if part.Ranking.InOrder() {
		unread = p.Positions
	}
	var last []byte
	for _, s := range spans {
		prefix := s.From[:expr.KeyLen(s.From, p.ordering.skip)]
		s = s.And(unread.Prefixed(prefix))
		if s.Empty() {
			continue
		}
		if len(part.Streams) == 0 || !bytes.Equal(prefix, last) {
			part.Streams, last = append(part.Streams, Stream{Skip: len(prefix)}), prefix
		}
		stream := &part.Streams[len(part.Streams)-1]
		stream.Spans = append(stream.Spans, s)
	}
	if p.Backward {
		for _, stream := range part.Streams {
			slices.Reverse(stream.Spans)
		}
	}
}

// storedSpans returns, in ascending order, the spans of stored keys to read when no index is used.
func (p *Plan) storedSpans() (spans []expr.Span) {
	all := spanOfSlots(p.slots)
	if p.hashKeys == nil {
		return []expr.Span{all}
	}
	ranges := p.SortKeyRanges()
	if len(p.hashKeys) > 1 && len(p.hashKeys)*len(ranges)*SizeOfSpan(expr.Span(p.sortKeys)) > maxNarrowingBytes {
		ranges = []expr.Span{{}}
	}
	for _, hashKey := range p.hashKeys {
		prefix := slices.Clip(key.AppendStored(nil, hashKey, nil))
		for _, sortKeys := range ranges {
			if s := sortKeys.Prefixed(prefix).And(all); !s.Empty() {
				spans = append(spans, s)
			}
		}
	}
	slices.SortFunc(spans, func(a, b expr.Span) int { return bytes.Compare(a.From, b.From) })
	return spans
}

// SizeOfSpan returns the total length of a span's two bounds.
func SizeOfSpan(s expr.Span) int { return len(s.From) + len(s.To) }

func spanOfSlots(s key.Slots) expr.Span {
	lower, upper := s.Bounds()
	return expr.Span{From: lower, To: upper}
}

// ByIndex reports whether positions refer to the chosen index. Otherwise they are stored keys.
func (p *Plan) ByIndex() bool { return p.Used != nil && p.Mode != kv.SelectMissing }

// HasHashKeys reports whether the query is restricted to specific hash keys.
func (p *Plan) HasHashKeys() bool { return p.hashKeys != nil }

// Cost returns the maximum number of passes that the plan makes over a record's value.
func (p *Plan) Cost() int {
	passes := p.Where.Cost() + expr.CostOf(p.Fields)
	if p.Used != nil {
		passes += expr.CostOf(p.Used.Paths)
	}
	if p.order != nil {
		passes += expr.CostOf(p.order.paths)
	}
	if p.fold != nil {
		passes += expr.CostOf(p.fold.groupBy)*max(len(p.fold.findScopes()), 1) + expr.CostOf(p.fold.arguments)
	}
	return passes
}

// Concerns reports whether a stored key is within the hash keys and the sort key range of the query.
func (p *Plan) Concerns(stored []byte) bool {
	_, hashKey, sortKey, err := key.DecodeStored(stored)
	listed := p.hashKeys == nil
	if !listed {
		_, listed = slices.BinarySearchFunc(p.hashKeys, hashKey, bytes.Compare)
	}
	return err == nil && listed && p.sortKeys.Has(sortKey)
}

// ConcernsAll reports whether Concerns holds for every well-formed key.
func (p *Plan) ConcernsAll() bool {
	return p.hashKeys == nil && len(p.sortKeys.From) == 0 && p.sortKeys.To == nil
}

// Passes reports whether a record matches the filter.
func (p *Plan) Passes(stored, value []byte, expire uint32) bool {
	if p.compiled == nil {
		return p.Where == nil || p.Where.Match(rowOf(stored, value, expire))
	}
	row := expr.Row{Value: value}
	if p.compiled.NeedsKeys() {
		row = rowOf(stored, value, expire)
	}
	return p.compiled.Match(&row)
}

func rowOf(stored, value []byte, expire uint32) expr.Row {
	_, hashKey, sortKey, _ := key.DecodeStored(stored) // already validated by Concerns
	return expr.Row{HashKey: hashKey, SortKey: sortKey, Value: value, Expire: expire}
}

// FoundAt reports whether a record that was found at the given index position should be returned. A record can
// have several positions within the query's key ranges. It is returned only at the lowest of those positions,
// even if that position belongs to another page. Duplicates are thus avoided without tracking what earlier pages
// returned. x is the index as the shard applies it to the record.
func (p *Plan) FoundAt(x *fieldindex.Index, position, stored, value []byte) bool {
	p.position = position
	if expr.Multivalued(p.Used.Paths) > 0 {
		return p.isLowest(position, slices.Collect(fieldindex.Positions(x, stored, value)))
	}
	var ok bool
	p.scratch, ok = x.AppendPosition(p.scratch[:0], stored, value)
	return ok && bytes.Equal(p.scratch, position)
}

// isLowest reports whether position is in the given sorted list of a record's positions, and no lower position
// in the list is within the query's spans.
func (p *Plan) isLowest(position []byte, all [][]byte) bool {
	i, found := slices.BinarySearchFunc(all, position, bytes.Compare)
	if !found || !slices.ContainsFunc(all[:i], p.withinSpans) {
		return found
	}
	p.ordering.repeats++
	p.Answer.Ordering = p.ordering.encode()
	return false
}

func (p *Plan) withinSpans(position []byte) bool {
	i, atStart := slices.BinarySearchFunc(p.wide.Spans, position, func(s expr.Span, position []byte) int {
		return bytes.Compare(s.From, position)
	})
	return atStart || i > 0 && p.wide.Spans[i-1].Has(position)
}

// Shown returns the part of a record's value that the query returns. The result is valid until the next call.
func (p *Plan) Shown(stored []byte, r *kv.Record) []byte {
	switch {
	case p.NoValues:
		return nil
	case p.Fields == nil:
		return r.Value
	case p.shown == nil:
		p.scratch = p.Fields.Project(p.scratch[:0], r.Value)
		return p.scratch
	}
	p.shown.Reset(rowOf(stored, r.Value, r.Expire))
	p.scratch = p.shown.Select(p.scratch[:0], p.Fields)
	return p.scratch
}
