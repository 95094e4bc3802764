package query

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// Options are additional query options for callers within Arion.
type Options struct {
	// HashKeys and SortKeys exclude the records whose keys do not match.
	HashKeys, SortKeys kv.Filter
	// EmptyHashKey selects only the records with an empty hash key, which are spread across the whole table.
	EmptyHashKey bool
	// NoIndex allows a scan, and reads in stored key order without using an index.
	NoIndex bool
	// Part is the zero-based part of the table to read, when the table is divided among Parts workers.
	Part, Parts int
	// MaxBytes is the size of keys and values at which a page ends. 0 means 16 MiB. About the same amount again
	// may be buffered for merging.
	MaxBytes int
	// ExternalSort, if not nil, holds the rest of a sorted result between the calls to Run.Page.
	ExternalSort *ExternalSort

	forChange bool // see kv.Select.ForChange
}

// New validates a query and returns a Run for it. It does not retain any memory of q. Any error is a Refusal.
func New(t Table, q Query) (*Run, error) { return NewWith(t, q, Options{}) }

// NewWith is like New, but takes options. It retains the memory of o.
func NewWith(t Table, q Query, o Options) (*Run, error) {
	o.MaxBytes = max(cmp.Or(o.MaxBytes, maxPageBytes), 1)
	r := &Run{table: t, options: o, limit: q.Limit, timeout: q.Patience, turn: kv.TurnFirst}
	r.firsts = q.FirstPerHashKey
	r.options.NoIndex = o.NoIndex || r.firsts
	if q.Cursor != "" {
		r.turn = kv.TurnResumed
	}
	if err := r.compile(&q); err != nil {
		return nil, &Refusal{ErrInvalid, err}
	}
	return r, nil
}

func check(q *Query, o *Options) error {
	switch {
	case q.Limit < 0:
		return fmt.Errorf("the limit %d is negative", q.Limit)
	case len(q.HashKey) > key.MaxHashKeyLen:
		return fmt.Errorf("the hash key is %d bytes long; the limit is %d", len(q.HashKey), key.MaxHashKeyLen)
	case q.HashKey != nil && len(q.HashKey) == 0: // a missing ID must not turn into a query over all users' records
		return errors.New("the hash key is empty; omit it to query the whole table")
	case o.Parts < 0 || o.Parts > key.SlotCount || o.Part < 0 || o.Part >= max(o.Parts, 1):
		return fmt.Errorf("there is no part %d of %d; parts are numbered from 0, and there can be at most %d", o.Part,
			o.Parts, key.SlotCount)
	case q.FirstPerHashKey && (q.Index != "" || len(q.OrderBy)+len(q.GroupBy)+len(q.Aggregates) > 0):
		return errors.New("the first record of each hash key cannot be combined with an index, an order or aggregates")
	case o.NoIndex && q.Index != "":
		return errors.New("a listing cannot use an index")
	}
	return nil
}

// compile builds the request that is sent to every shard.
func (r *Run) compile(q *Query) (err error) {
	o, s := &r.options, &r.request
	if err := check(q, o); err != nil {
		return err
	}
	bounds := expr.Span{From: slices.Clone(q.SortKeyFrom), To: append([]byte(nil), q.SortKeyBelow...)}
	*s = kv.Select{
		SortKeys: kv.SortKeys(bounds.And(expr.WithPrefix(slices.Clone(q.SortKeyPrefix)))),
		Choice:   kv.Choice{Index: q.Index, MayScan: q.Scan || o.NoIndex, Settled: o.NoIndex},
		Reverse:  q.Reverse,
		Want:     kv.Want{HashKey: slices.Clone(q.HashKey), NoValues: q.NoValue},
	}
	var where *expr.Filter
	if q.Where != "" || len(q.Args) > 0 {
		if where, err = expr.ParseFilter(q.Where, q.Args...); err != nil {
			return err
		}
	}
	r.now = NowOf(*q)
	if s.Where, err = o.withKeyTests(where.At(r.now)); err != nil {
		return err
	}
	fields, err := expr.ParseFields(q.Fields...)
	if err != nil {
		return err
	}
	s.Fields, r.readsClock = fields.At(r.now), where.ReadsClock() || expr.ReadsClock(fields)
	if err := r.compileResult(q); err != nil {
		return err
	}
	r.findSlots()
	r.selection = r.identify()
	if q.Cursor == "" {
		return nil
	}
	return r.resume(q.Cursor)
}

// compileResult parses the query's sort order, grouping and aggregates.
func (r *Run) compileResult(q *Query) (err error) {
	s := &r.request
	switch {
	case len(q.GroupBy)+len(q.Aggregates) > 0:
		s.Reverse = false
		r.fold, r.groups, err = parseFold(q, r.now)
	case q.hasHaving():
		return errors.New(`"having" selects groups, so it needs "group by" terms or aggregates; use "where" for records`)
	case len(q.OrderBy) > 0:
		hashKeys := hashKeysOf(s)
		if len(hashKeys) == 1 {
			s.HashKey = hashKeys[0]
		}
		if r.order, err = parseOrder(q.OrderBy, s); err == nil && r.order != nil {
			r.readsClock = r.readsClock || expr.ReadsClock(r.order.paths)
			r.order.paths = r.order.paths.At(r.now)
		}
	}
	return err
}

var testOfMatch = [...]string{kv.MatchAnywhere: "contains", kv.MatchPrefix: "begins_with", kv.MatchSuffix: "ends_with"}

// WithKeyFilter adds a test on "$hash_key" or "$sort_key" to a filter.
func WithKeyFilter(where *expr.Filter, path string, f kv.Filter) (*expr.Filter, error) {
	if f.Trivial() {
		return where, nil
	}
	return withTest(where, testOfMatch[f.Match]+"("+path+", ?)", f.Pattern)
}

func withTest(where *expr.Filter, text string, operand []byte) (*expr.Filter, error) {
	test, err := expr.ParseFilter(text, operand)
	if err != nil {
		return nil, err
	}
	return expr.And(test, where)
}

func (o *Options) withKeyTests(where *expr.Filter) (*expr.Filter, error) {
	where, err := WithKeyFilter(where, sortKeyPath, o.SortKeys)
	if err == nil {
		where, err = WithKeyFilter(where, hashKeyPath, o.HashKeys)
	}
	if err == nil && o.EmptyHashKey {
		where, err = withTest(where, hashKeyPath+" = ?", nil)
	}
	return where, err
}

// findSlots restricts the request to the selected part of the table, and to the slots of the query's hash
// keys.
func (r *Run) findSlots() {
	s := &r.request
	part, parts := uint64(r.options.Part), uint64(max(r.options.Parts, 1))
	s.Slots = key.Slots{From: uint32(part * key.SlotCount / parts), To: uint32((part + 1) * key.SlotCount / parts)}
	for _, hashKey := range hashKeysOf(s) {
		r.hashSlots = append(r.hashSlots, key.SlotOf(key.Hash(hashKey, nil)))
	}
	if r.hashSlots != nil {
		s.MayScan = true // older servers do not extract hash keys from the filter
		s.Slots = overlap(s.Slots, key.Slots{From: uint32(slices.Min(r.hashSlots)), To: uint32(slices.Max(r.hashSlots)) + 1})
	}
}
