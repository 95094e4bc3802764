package query

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

// Options are what Arion's own callers can add to a Query.
type Options struct {
	// HashKeys and SortKeys leave out the records whose keys do not pass.
	HashKeys, SortKeys kv.Filter
	// EmptyHashKey selects only the records without a hash key, which lie all over the table.
	EmptyHashKey bool
	// NoIndex reads in the order of the stored keys, and allows a scan.
	NoIndex bool
	// Part, from 0, is the share to read if the table is divided among Parts workers.
	Part, Parts int
	// MaxBytes of keys and values end a page; 0 means 16 MiB. About as much again may wait to be merged.
	MaxBytes int
	// Positions are the stored keys that are left, for a read with NoIndex that goes on by a cursor of another form.
	Positions expr.Span
}

// New checks a query, and keeps none of its memory. The error is a Refusal.
func New(t Table, q Query) (*Run, error) { return NewWith(t, q, Options{}) }

// NewWith is New with options, whose memory it keeps.
func NewWith(t Table, q Query, o Options) (*Run, error) {
	o.MaxBytes = max(cmp.Or(o.MaxBytes, maxPageBytes), 1)
	r := &Run{table: t, options: o, limit: q.Limit, timeout: q.Patience, turn: kv.TurnFirst}
	if q.Cursor != "" || o.Positions.From != nil || o.Positions.To != nil {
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
	case q.HashKey != nil && len(q.HashKey) == 0: // a missing id must not turn into a query on everybody's records
		return errors.New("the hash key is empty; omit it to query the whole table")
	case o.Parts < 0 || o.Parts > key.SlotCount || o.Part < 0 || o.Part >= max(o.Parts, 1):
		return fmt.Errorf("there is no part %d of %d; parts are numbered from 0, and there can be at most %d", o.Part,
			o.Parts, key.SlotCount)
	case o.NoIndex && q.Index != "":
		return errors.New("a listing cannot use an index")
	}
	return nil
}

// compile builds the request to all shards.
func (r *Run) compile(q *Query) (err error) {
	o, s := &r.options, &r.request
	if err := check(q, o); err != nil {
		return err
	}
	bounds := expr.Span{From: slices.Clone(q.SortKeyFrom), To: append([]byte(nil), q.SortKeyBelow...)}
	*s = kv.Select{
		SortKeys:  kv.SortKeys(bounds.And(expr.WithPrefix(slices.Clone(q.SortKeyPrefix)))),
		Choice:    kv.Choice{Index: q.Index, MayScan: q.Scan || o.NoIndex, Settled: o.NoIndex},
		Positions: o.Positions,
		Reverse:   q.Reverse,
		Want:      kv.Want{HashKey: slices.Clone(q.HashKey), NoValues: q.NoValue},
	}
	if q.Where != "" || len(q.Args) > 0 {
		if r.where, err = expr.ParseFilter(q.Where, q.Args...); err != nil {
			return err
		}
	}
	if s.Where, err = o.withKeyTests(r.where, release.Latest); err != nil {
		return err
	}
	if s.Fields, err = expr.ParsePaths(q.Fields...); err != nil {
		return err
	}
	if err := r.compileResult(q); err != nil {
		return err
	}
	r.findSlots()
	r.selection = r.identify(s.Where)
	if q.Cursor == "" {
		return nil
	}
	return r.resume(q.Cursor)
}

// compileResult takes the order, the groups and the aggregates.
func (r *Run) compileResult(q *Query) (err error) {
	s := &r.request
	switch {
	case len(q.GroupBy)+len(q.Aggregates) > 0:
		s.Reverse, r.aggregates = false, len(q.Aggregates)
		r.fold, r.groupOrder, err = parseFold(q)
	case len(q.OrderBy) > 0:
		hashKeys := hashKeysOf(s)
		if len(hashKeys) == 1 {
			s.HashKey = hashKeys[0]
		}
		r.order, err = parseOrder(q.OrderBy, s)
	}
	return err
}

var testOfMatch = [...]string{kv.MatchAnywhere: "contains", kv.MatchPrefix: "begins_with", kv.MatchSuffix: "ends_with"}

// WithKeyFilter adds a test of "$hash_key" or "$sort_key" to a filter. Below release.Arrays, a suffix is looked for
// anywhere in the key, so the caller has to test the records again.
func WithKeyFilter(where *expr.Filter, path string, f kv.Filter, level int32) (*expr.Filter, error) {
	if f.Trivial() {
		return where, nil
	}
	if f.Match == kv.MatchSuffix && !release.Arrays.In(level) {
		f.Match = kv.MatchAnywhere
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

func (o *Options) withKeyTests(where *expr.Filter, level int32) (*expr.Filter, error) {
	where, err := WithKeyFilter(where, sortKeyPath, o.SortKeys, level)
	if err == nil {
		where, err = WithKeyFilter(where, hashKeyPath, o.HashKeys, level)
	}
	if err == nil && o.EmptyHashKey {
		where, err = withTest(where, hashKeyPath+" = ?", nil)
	}
	return where, err
}

// findSlots confines the request to its part of the table, and to the slots of its hash keys.
func (r *Run) findSlots() {
	s := &r.request
	part, parts := uint64(r.options.Part), uint64(max(r.options.Parts, 1))
	s.Slots = key.Slots{From: uint32(part * key.SlotCount / parts), To: uint32((part + 1) * key.SlotCount / parts)}
	for _, hashKey := range hashKeysOf(s) {
		r.hashSlots = append(r.hashSlots, key.SlotOf(key.Hash(hashKey, nil)))
	}
	if r.hashSlots != nil {
		s.MayScan = true // older servers do not look for hash keys in the filter
		s.Slots = overlap(s.Slots, key.Slots{From: uint32(slices.Min(r.hashSlots)), To: uint32(slices.Max(r.hashSlots)) + 1})
	}
}

// checkLevel refuses what some servers may be unable to do.
func (r *Run) checkLevel() error {
	s := &r.request
	var feature string
	needed := release.Scans
	switch {
	case release.ElementWise.In(r.description.Level):
		return nil
	case release.ElementWise.In(r.where.Level()):
		feature, needed = "a test for null in the elements of an array", release.ElementWise
	case r.fold.elementWise():
		feature, needed = "an aggregate over the array that the query groups by", release.ElementWise
	case r.extended():
		return nil
	case s.Mode == kv.SelectPlan:
		feature = "explaining a query"
	case r.fold != nil:
		feature = "a query with groups or aggregates"
	case r.order != nil:
		feature = "a query with an order"
	case release.Arrays.In(max(r.where.Level(), expr.LevelOf(s.Fields))):
		feature = "a query with [*], size, nocase or a test for a suffix"
	default:
		return nil
	}
	return refuse(ErrNeedsUpgrade, "%s needs release level %d: upgrade all servers, and run `cluster finalize`",
		feature, needed.Level())
}

// fitLevel9 takes over the tests for suffixes of keys, which servers before release.Arrays lack.
func (r *Run) fitLevel9() (err error) {
	s := &r.request
	r.testsKeys = release.Arrays.In(s.Where.Level())
	if !r.testsKeys {
		return nil
	}
	if s.Mode == kv.SelectCount {
		s.Mode, s.NoValues = kv.SelectRecords, true
	}
	s.Where, err = r.options.withKeyTests(r.where, r.description.Level)
	return err
}
