package query

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// Limits for a query with groups or aggregates.
const (
	MaxGroupPaths = 4
	MaxAggregates = 16
	// MaxGroups and maxGroupBytes limit the groups that a query returns.
	MaxGroups     = 10_000
	maxGroupBytes = 16 << 20
	// maxPageGroupBytes limits the memory for the groups of a shard's page. A page ends long before that, unless a
	// single record has a great many array elements.
	maxPageGroupBytes = 2 * maxGroupBytes
)

// errTooManyGroups is a shard's error at maxPageGroupBytes. Its text is part of the wire format.
var errTooManyGroups = fmt.Errorf("the result exceeds %d groups or %d MiB; narrow the filter, or group by fewer values",
	MaxGroups, maxGroupBytes>>20)

// A fold holds the grouping terms and the aggregates of a query. It is sent in kv.Select.Fold.
type fold struct {
	groupBy   *expr.Paths
	functions []expr.AggregateFunction
	arguments *expr.Paths // one term per function that takes an argument
}

func (f *fold) check() error {
	switch {
	case f.groupBy.Len() > MaxGroupPaths:
		return fmt.Errorf("a query can group by at most %d terms", MaxGroupPaths)
	case expr.Multivalued(f.groupBy) > 1:
		return errors.New("only one \"group by\" term can have [*]")
	case len(f.functions) > MaxAggregates:
		return fmt.Errorf("a query can have at most %d aggregates", MaxAggregates)
	}
	return nil
}

func (f *fold) encode() []byte {
	functions := make([]byte, len(f.functions))
	for i, function := range f.functions {
		functions[i] = byte(function)
	}
	return appendField(appendField(appendField(nil, f.groupBy.Encoded()), functions), f.arguments.Encoded())
}

func decodeFold(b []byte) (*fold, error) {
	c := cursor.New(b, kv.ErrWire)
	groupBy, functions, arguments := readPaths(&c, MaxGroupPaths), c.Field(), readPaths(&c, MaxAggregates)
	f := &fold{groupBy: groupBy, arguments: arguments}
	for _, function := range functions[:min(len(functions), MaxAggregates+1)] {
		f.functions = append(f.functions, expr.AggregateFunction(function))
	}
	switch {
	case slices.ContainsFunc(functions, func(function byte) bool { return function > byte(expr.CountDistinct) }),
		arguments.Len() != len(functions)-bytes.Count(functions, []byte{byte(expr.CountRecords)}):
		c.Fail("aggregates")
	case expr.ReadsClock(groupBy) || expr.ReadsClock(arguments): // the caller fixes the time for all shards
		c.Fail("now()")
	}
	return f, cmp.Or(c.Finish(), f.check())
}

// grouping computes the groups of a query. On a shard it aggregates records, and in a Run it merges the
// shards' partial results. The key of a group is the encoding of its groupBy values.
type grouping struct {
	*fold
	groups *groupTable
	bytes  int           // of the keys and of the accumulators' values
	only   []accumulator // the single group if there is no groupBy; nil until the first record

	// byBucket caches the groups if groupBy is a time bucket, so that each bucket's key is formatted only once.
	byBucket map[int64][]accumulator

	spread      int // index of the groupBy path that has [*], or -1
	scopes      []scope
	document    expr.Document
	ignoresKeys bool // no path reads a key, so keys need not be decoded
	key         []byte
	digits      [digitBytes]byte
}

func newGrouping(f *fold) *grouping {
	g := &grouping{
		fold: f, groups: newGroupTable(), spread: expr.FirstMultivalued(f.groupBy), scopes: f.findScopes(),
	}
	if expr.IsBucket(f.groupBy) {
		g.byBucket = map[int64][]accumulator{}
	}
	return g
}

// initialise prepares zeroed accumulators for the fold's aggregates, and returns them.
func (f *fold) initialise(group []accumulator) []accumulator {
	for i, function := range f.functions {
		group[i].function = function
	}
	return group
}

// groupOf returns the group with the given key, creating it if necessary.
func (g *grouping) groupOf(key []byte) []accumulator {
	group, created := g.groups.find(key, len(g.functions))
	if created {
		g.initialise(group)
		g.bytes += len(key)
	}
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

// accumulatorBytes is the approximate size of an accumulator, excluding its values.
const accumulatorBytes = 128

// size returns the approximate memory of the groups.
func (g *grouping) size() int { return g.bytes + g.groups.len()*(1+len(g.functions))*accumulatorBytes }

func (g *grouping) exceeded() bool { return g.size() > maxPageGroupBytes }

// appendKey appends the current record's values for the groupBy paths with indexes in [from, to).
func (g *grouping) appendKey(dst []byte, from, to int) []byte {
	for i := from; i < to; i++ {
		dst = appendValue(dst, g.document.Value(g.groupBy, i))
	}
	return dst
}

// accumulate adds the current record to a group, and updates the byte count.
func (g *grouping) accumulate(group []accumulator) {
	argument := 0
	for i := range group {
		a := &group[i]
		if a.function == expr.CountRecords {
			a.count++
			continue
		}
		g.bytes -= a.size()
		added := a.sums() && g.document.TryAdd(&a.sum, g.arguments, argument)
		switch {
		case added:
			a.count++
		case expr.Computes(g.arguments):
			g.addEachIn(a, argument)
		case expr.Multivalued(g.arguments) > 0:
			g.document.Each(g.arguments, argument, a.add)
		default:
			a.add(g.document.Value(g.arguments, argument))
		}
		g.bytes += a.size()
		argument++
	}
}

// addEachIn adds the values of an argument in the current record, or in the array element that is being visited.
func (g *grouping) addEachIn(a *accumulator, argument int) {
	g.document.EachIn(g.arguments, argument, func(v expr.Value) bool {
		if v.IsNull() && g.document.Failed(g.arguments, argument) {
			a.skipped++
		}
		return a.add(v)
	})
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

func (g *grouping) Full() bool { return g.size() >= reducedPageBytes }

func (g *grouping) Rows(emit func(key []byte, r *kv.Record)) error {
	if g.exceeded() {
		return errTooManyGroups
	}
	var r kv.Record
	for key, group := range g.groups.all() {
		r.Value = g.appendStates(r.Value[:0], group)
		emit(key, &r)
	}
	g.release()
	return nil
}

// release ends the use of g.
func (g *grouping) release() {
	g.groups.release()
	g.groups = nil
}

// mergeRow merges one row of partial results, as emitted by Rows on a shard.
func (g *grouping) mergeRow(key, states []byte) error {
	c := cursor.New(states, kv.ErrWire)
	g.update(g.groupOf(key), func(group []accumulator) {
		for i := range group {
			group[i].mergeState(&c)
		}
	})
	return c.Finish()
}
