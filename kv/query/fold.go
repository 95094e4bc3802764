package query

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// Limits for a query with groups or aggregates.
const (
	MaxGroupPaths = 4
	MaxAggregates = 16
	MaxGroups     = 10_000
	// maxGroupBytes is the maximum total size of the keys and values of all groups.
	maxGroupBytes = 16 << 20
)

var errTooManyGroups = fmt.Errorf("the result exceeds %d groups or %d MiB; narrow the filter, or group by fewer values",
	MaxGroups, maxGroupBytes>>20)

// The aggregate functions. The values are part of the wire format.
const (
	countRecords = iota // count(*), which has no argument
	countValues
	sumOfValues
	leastValue
	greatestValue
	meanOfValues
)

var functionByName = map[string]byte{
	"count": countValues, "sum": sumOfValues, "min": leastValue, "max": greatestValue, "avg": meanOfValues,
}

// A fold holds the grouping paths and the aggregates of a query. It is sent in kv.Select.Fold.
type fold struct {
	groupBy   *expr.Paths
	functions []byte
	arguments *expr.Paths // one path per function that takes an argument
}

func (f *fold) check() error {
	switch {
	case f.groupBy.Len() > MaxGroupPaths:
		return fmt.Errorf("a query can group by at most %d paths", MaxGroupPaths)
	case expr.Multivalued(f.groupBy) > 1:
		return errors.New("only one \"group by\" path can have [*]")
	case len(f.functions) > MaxAggregates:
		return fmt.Errorf("a query can have at most %d aggregates", MaxAggregates)
	}
	return nil
}

func (f *fold) encode() []byte {
	return appendField(appendField(appendField(nil, f.groupBy.Encoded()), f.functions), f.arguments.Encoded())
}

func decodeFold(b []byte) (*fold, error) {
	c := cursor.New(b, kv.ErrWire)
	f := &fold{groupBy: readPaths(&c, MaxGroupPaths), functions: c.Field(), arguments: readPaths(&c, MaxAggregates)}
	unknown := slices.ContainsFunc(f.functions, func(function byte) bool { return function > meanOfValues })
	if unknown || f.arguments.Len() != len(f.functions)-bytes.Count(f.functions, []byte{countRecords}) {
		c.Fail("aggregates")
	}
	return f, cmp.Or(c.Finish(), f.check())
}

// An accumulator holds the partial result of one aggregate for one group.
type accumulator struct {
	function       byte
	count, skipped int64
	sum            expr.Sum
	best           expr.Value
}

func (a *accumulator) sums() bool { return a.function == sumOfValues || a.function == meanOfValues }

func (a *accumulator) compares() bool { return a.function == leastValue || a.function == greatestValue }

func (a *accumulator) size() int { return a.sum.Len() + a.best.Len() }

// add adds one value. It always returns true, so that it can be passed to expr.Document.Each.
func (a *accumulator) add(v expr.Value) bool {
	switch {
	case v.IsNull():
	case a.compares():
		a.offer(v, 1)
	case !a.sums():
		a.count++
	default:
		if ok := a.sum.Add(v); ok {
			a.count++
		} else {
			a.skipped++
		}
	}
	return true
}

// offer updates a running minimum or maximum with v. The value v may itself be the minimum or maximum of several
// values, and the count argument says how many. Strings are ignored if there is at least one number. Strings
// sort after numbers, so a stray "n/a" would otherwise become the maximum of a list of prices.
func (a *accumulator) offer(v expr.Value, count int64) {
	if !v.IsNumber() && (!v.IsText() || a.best.IsNumber()) {
		a.skipped += count
		return
	}
	if v.IsNumber() && a.best.IsText() {
		a.skipped += a.count
		a.count = 0
	}
	order := v.Compare(a.best)
	if a.count == 0 || order < 0 && a.function == leastValue || order > 0 && a.function == greatestValue {
		a.best = v.Clone()
	}
	a.count += count
}

// merge merges in the state of another accumulator, and reports whether that state is valid.
func (a *accumulator) merge(count, skipped int64, partial expr.Value) bool {
	a.skipped += skipped
	if a.compares() {
		a.offer(partial, count)
		return true
	}
	a.count += count
	return !a.sums() || a.sum.Merge(partial)
}

func (a *accumulator) partial() expr.Value {
	if a.sums() {
		return a.sum.Value()
	}
	return a.best
}

func (a *accumulator) result() expr.Value {
	switch {
	case !a.sums() && !a.compares():
		return expr.Integer(a.count)
	case a.count <= 0:
		return expr.Value{}
	case a.function == meanOfValues:
		return a.sum.Mean(a.count)
	}
	return a.partial()
}

// grouping computes the groups of a query. On a shard it aggregates records, and in a Run it merges the
// shards' partial results. The key of a group is the encoding of its groupBy values.
type grouping struct {
	*fold
	groups map[string][]accumulator
	bytes  int
	only   []accumulator // the single group if there is no groupBy; nil until the first record

	// The most recent result of groupOf. The records of a time series arrive in order, so it is often needed again.
	lastKey   []byte
	lastGroup []accumulator
	// byBucket caches the groups if groupBy is a time bucket, so that each bucket's key is formatted only once.
	byBucket map[int64][]accumulator

	spread       int // index of the groupBy path that has [*], or -1
	scopes       []scope
	document     expr.Document
	ignoresKeys  bool // no path reads a key, so keys need not be decoded
	key, scratch []byte
}

func newGrouping(f *fold) *grouping {
	g := &grouping{
		fold: f, groups: map[string][]accumulator{}, spread: expr.FirstMultivalued(f.groupBy), scopes: f.findScopes(),
	}
	if expr.IsBucket(f.groupBy) {
		g.byBucket = map[int64][]accumulator{}
	}
	return g
}

func (g *grouping) newGroup() []accumulator {
	group := make([]accumulator, len(g.functions))
	for i, function := range g.functions {
		group[i].function = function
	}
	return group
}

// groupOf returns the group with the given key, creating it if necessary.
func (g *grouping) groupOf(key []byte) []accumulator {
	if g.lastGroup != nil && bytes.Equal(key, g.lastKey) {
		return g.lastGroup
	}
	group, ok := g.groups[string(key)]
	if !ok {
		group = g.newGroup()
		g.groups[string(key)] = group
		g.bytes += len(key)
	}
	g.lastKey, g.lastGroup = append(g.lastKey[:0], key...), group
	return group
}

// groupOfRecord returns the group of the current record.
func (g *grouping) groupOfRecord() []accumulator {
	g.key = g.appendKey(g.key[:0], 0, g.groupBy.Len())
	return g.groupOf(g.key)
}

// groupOfBucket is like groupOfRecord, but uses byBucket.
func (g *grouping) groupOfBucket() []accumulator {
	bucket := g.document.Bucket(g.groupBy)
	group, ok := g.byBucket[bucket]
	if !ok {
		group = g.groupOfRecord()
		g.byBucket[bucket] = group
	}
	return group
}

// update calls f on a group, and updates the byte count.
func (g *grouping) update(group []accumulator, f func(group []accumulator)) {
	for i := range group {
		g.bytes -= group[i].size()
	}
	f(group)
	for i := range group {
		g.bytes += group[i].size()
	}
}

func (g *grouping) exceeded() bool { return len(g.groups) > MaxGroups || g.bytes > maxGroupBytes }

func (g *grouping) appendValue(dst []byte, v expr.Value) []byte {
	g.scratch = v.AppendEncoded(g.scratch[:0])
	return appendField(dst, g.scratch)
}

// appendKey appends the current record's values for the groupBy paths with indexes in [from, to).
func (g *grouping) appendKey(dst []byte, from, to int) []byte {
	for i := from; i < to; i++ {
		dst = g.appendValue(dst, g.document.Value(g.groupBy, i))
	}
	return dst
}

// accumulate adds the current record to a group, and updates the byte count.
func (g *grouping) accumulate(group []accumulator) {
	argument := 0
	for i := range group {
		a := &group[i]
		if a.function == countRecords {
			a.count++
			continue
		}
		g.bytes -= a.size()
		added := a.sums() && g.document.TryAdd(&a.sum, g.arguments, argument)
		switch {
		case added:
			a.count++
		case expr.Multivalued(g.arguments) > 0:
			g.document.Each(g.arguments, argument, a.add)
		default:
			a.add(g.document.Value(g.arguments, argument))
		}
		g.bytes += a.size()
		argument++
	}
}

func (g *grouping) Add(stored []byte, r *kv.Record) {
	if g.ignoresKeys {
		g.document.Reset(expr.Row{Value: r.Value})
	} else {
		g.document.Reset(rowOf(stored, r.Value, r.Expire))
	}
	switch {
	case g.spread >= 0:
		g.addToElements()
	case g.exceeded():
	case g.byBucket != nil:
		g.accumulate(g.groupOfBucket())
	case g.groupBy != nil:
		g.accumulate(g.groupOfRecord())
	default:
		if g.only == nil {
			g.only = g.groupOf(nil)
		}
		g.accumulate(g.only)
	}
}

// accumulatorBytes is the approximate size of an accumulator, excluding its values.
const accumulatorBytes = 128

func (g *grouping) Full() bool {
	return g.bytes+len(g.groups)*(1+len(g.functions))*accumulatorBytes >= reducedPageBytes
}

func (g *grouping) Rows(emit func(key []byte, r *kv.Record)) error {
	if g.exceeded() {
		return errTooManyGroups
	}
	var r kv.Record
	for groupKey, group := range g.groups {
		r.Value = r.Value[:0]
		for i := range group {
			r.Value = binary.AppendUvarint(r.Value, uint64(group[i].count))
			r.Value = binary.AppendUvarint(r.Value, uint64(group[i].skipped))
			r.Value = g.appendValue(r.Value, group[i].partial())
		}
		emit([]byte(groupKey), &r)
	}
	return nil
}

// mergeRow merges one row of partial results, as emitted by Rows on a shard.
func (g *grouping) mergeRow(row *kv.Row) error {
	c := cursor.New(row.Value, kv.ErrWire)
	g.update(g.groupOf(row.Key), func(group []accumulator) {
		for i := range group {
			count, skipped := c.UpTo(math.MaxInt64), c.UpTo(math.MaxInt64)
			if ok := group[i].merge(int64(count), int64(skipped), readValue(&c)); !ok {
				c.Fail("sum")
			}
		}
	})
	if g.exceeded() {
		return &Refusal{ErrTooLarge, errTooManyGroups}
	}
	return c.Finish()
}
