package client

import (
	"context"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// Below release.Times, a filter compares timestamps as text. This file adapts filters to the table's cluster.

// levelFor returns the level at which to read a filter that needs the given level. Only if that matters does it wait
// for the table's first routing. If the routing is unavailable, the request that follows reports it.
func (t *Table) levelFor(ctx context.Context, needed int32) int32 {
	if !release.Times.In(needed) {
		return needed
	}
	described, err := t.describeForQuery(ctx)
	if err != nil {
		return needed
	}
	return described.Level
}

func (t *Table) filterAt(ctx context.Context, f *expr.Filter) *expr.Filter {
	return f.At(t.levelFor(ctx, f.Level()))
}

func (t *Table) conditionsAt(list []kv.Condition) []kv.Condition {
	var needed int32
	for _, c := range list {
		if c.Test == kv.IfMatch {
			needed = max(needed, expr.EncodedLevel(c.Operand))
		}
	}
	return kv.ConditionsAt(list, t.levelFor(context.Background(), needed))
}

// readingOf returns the reading of the scanner's filter with which a cursor or token was issued, or nil if there is
// none. A scan keeps its reading if the cluster is finalized between two pages.
func (s *Scanner) readingOf(issued func(*expr.Filter) bool) *expr.Filter {
	for _, f := range [...]*expr.Filter{s.where, s.where.AsText()} {
		if issued(f) || issued(f.Former()) {
			return f
		}
	}
	return nil
}
