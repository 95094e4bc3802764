package client

import (
	"context"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// Below release.Times, a filter compares timestamps as text. This file adapts filters to the table's cluster.

// levelFor returns the level at which to read a filter that needs the given level. Only if that matters does it wait
// for the table's first routing, or for a check of the level. If the routing is unavailable, the request that follows
// reports it.
func (t *Table) levelFor(ctx context.Context, needed int32) int32 {
	if !release.Times.In(needed) {
		return needed
	}
	described, err := t.describeForQuery(ctx)
	if err == nil && !release.Times.In(described.Level) {
		t.route.AwaitRecheck(ctx)
		described, err = t.describeForQuery(ctx)
	}
	if err != nil {
		return needed
	}
	return described.Level
}

func (t *Table) filterAt(ctx context.Context, f *expr.Filter) *expr.Filter {
	return f.At(t.levelFor(ctx, f.Level()))
}

func (t *Table) conditionsAt(ctx context.Context, list []kv.Condition) []kv.Condition {
	var needed int32
	for _, c := range list {
		if c.Test == kv.IfMatch {
			needed = max(needed, expr.EncodedLevel(c.Operand))
		}
	}
	return kv.ConditionsAt(list, t.levelFor(ctx, needed))
}

func (t *Table) txnAt(ctx context.Context, txn *kv.Txn) *kv.Txn {
	if kv.HasFilter(txn.If) {
		txn = new(*txn)
		txn.If = t.conditionsAt(ctx, txn.If)
	}
	return txn
}

func (t *Table) partsAt(ctx context.Context, parts []kv.Part) []kv.Part {
	if !slices.ContainsFunc(parts, func(p kv.Part) bool { return kv.HasFilter(p.If) }) {
		return parts
	}
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].If = t.conditionsAt(ctx, parts[i].If)
	}
	return parts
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
