package query

import (
	"context"
	"strings"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// A filter with timestamps has two readings: it compares instants from release.Times on, and text before. A query keeps
// the reading of its first page, even if the cluster is finalized in between.

// readAsText switches the query to the reading that compares text, and reports whether that has changed anything.
func (r *Run) readAsText() bool {
	q := &r.request
	text := q.Where.AsText()
	if text == q.Where {
		return false
	}
	q.Where = text
	if r.orderBy != nil {
		q.Reverse = r.reverse
		r.order, _ = parseOrder(r.orderBy, q) // the other reading has validated the terms
	}
	r.selection = r.identify(q.Where)
	return true
}

// startsAsText reports whether the cluster's level, rather than a cursor, requires the reading as text.
func (r *Run) startsAsText() bool {
	return !r.hasCursor && release.Times.In(r.request.Where.Level()) && !release.Times.In(r.description.Level)
}

// neededLevel returns the release level that the query's expressions and mode require.
func (r *Run) neededLevel() int32 {
	if r.startsAsText() {
		r = new(*r) // the description may be stale, so the query itself must not switch yet
		r.readAsText()
	}
	level := max(r.request.Where.Level(), expr.LevelOf(r.request.Fields))
	if r.order != nil {
		level = max(level, expr.LevelOf(r.order.paths))
	}
	if r.fold != nil {
		level = max(level, expr.LevelOf(r.fold.groupBy), expr.LevelOf(r.fold.arguments))
	}
	if r.firsts {
		level = max(level, release.OnePerHashKey.Level())
	}
	return level
}

// fixReading chooses one reading for all queries and writes of a change.
func (r *changeRun) fixReading(ctx context.Context) error {
	if r.query.FirstPerHashKey {
		return refuse(ErrInvalid, "an update or delete by filter cannot be limited to the first record of each hash key")
	}
	text := r.filter.AsText()
	if text == r.filter {
		return nil
	}
	asText := *r.Change
	asText.Options.asText = true
	isText, err := r.beganAsText(ctx, asText.Options)
	if isText {
		r.Change, r.filter = &asText, text
	}
	return err
}

// beganAsText reports whether the change's cursor, or else the cluster's level, asks for the reading as text.
func (r *changeRun) beganAsText(ctx context.Context, asText Options) (bool, error) {
	q := r.query
	token, byKeys := strings.CutPrefix(q.Cursor, keyCursorMark)
	if byKeys {
		q.Cursor = ""
	}
	run, err := NewWith(r.table, q, asText)
	if byKeys && err == nil {
		_, err = DecodeToken(token, run.selection)
	}
	switch {
	case r.query.Cursor != "":
		return err == nil, nil // the change reports a cursor that fits neither reading
	case err != nil:
		return false, err
	}
	err = run.describeAfresh(ctx)
	if err == nil && !release.Times.In(run.description.Level) && r.table.Refresh != nil {
		r.table.Refresh(ctx) // a client that was idle has not seen the finalisation, and would change other records
		err = run.describe(ctx)
	}
	return !release.Times.In(run.description.Level), err
}
