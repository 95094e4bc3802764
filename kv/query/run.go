package query

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
)

const (
	// maxCalls bounds the shards that are asked at once by an index, and maxScans those that are scanned at once.
	maxCalls = 64
	maxScans = 8
	// maxPageBytes bounds the records of a page, and also those that wait to be merged, beside one record for each shard.
	maxPageBytes = 16 << 20
)

// Table is what a Run needs of a table.
type Table struct {
	Name   string
	Layout *Layout
	// Ask takes a request to the shard of its first slot. It is called concurrently, and its results must stay valid.
	Ask func(context.Context, *kv.Select) (Answer, error)
}

// Answer is one shard's page.
type Answer struct {
	kv.Selected
	Rows []kv.Row
}

// Check returns the error of an answer to q that has an obstacle, or comes from the wrong shard.
func (a *Answer) Check(q *kv.Select) error {
	if a.Obstacle == kv.NoObstacle && q.Settled && q.Chosen != a.IndexID {
		a.Obstacle = kv.IndexChanged
	}
	if err := refusalOf(q, &a.Selected); err != nil {
		return err
	}
	if !a.Shard.Has(uint16(q.Slots.From)) {
		return fmt.Errorf("%w: the shard %v has answered for the slots %v", kv.ErrWire, a.Shard, q.Slots)
	}
	return nil
}

// Left returns those of the positions that a page with a Next has not examined.
func (a *Answer) Left(positions expr.Span, reverse bool) expr.Span {
	if reverse {
		positions.To = above(a.Next)
	} else {
		positions.From = bytes.Clone(a.Next)
	}
	return positions
}

// Record is a record that a query has found.
type Record struct {
	HashKey, SortKey []byte
	kv.Record
}

// Run is a query that is ready to run. Call one of its methods, once.
type Run struct {
	// Index is the name of the index that was used, and Examined the number of records or index entries that were tested.
	Index    string
	Examined int64

	table    Table
	request  kv.Select
	limit    int
	patience time.Duration
	lanes    []*lane
	count    int64
	built    uint32 // slots
	notReady error  // of an index that was passed over
}

// lane is some slots that are believed to lie in one shard.
type lane struct {
	slots key.Slots
	rows  []kv.Row  // that have not been delivered
	left  expr.Span // the positions behind them
	asked bool
	ended bool // nothing is left
}

func (l *lane) hungry() bool { return len(l.rows) == 0 && !l.ended }

// New checks a query, and keeps none of its memory. The error is a Refusal.
func New(t Table, q Query) (*Run, error) {
	request, err := compile(&q)
	r := &Run{table: t, request: request, limit: q.Limit, patience: q.Patience}
	if err == nil && q.Cursor != "" {
		err = r.resume(q.Cursor)
	}
	if err != nil {
		return nil, &Refusal{ErrInvalid, err}
	}
	r.restart()
	return r, nil
}

func (r *Run) restart() {
	r.lanes, r.count = nil, 0
	r.addLanes(r.table.Layout.cut(r.request.Slots), r.request.Positions)
}

func (r *Run) addLanes(pieces []key.Slots, left expr.Span) {
	for _, slots := range pieces {
		r.lanes = append(r.lanes, &lane{slots: slots, left: left})
	}
}

// byIndex reports whether positions are known to be those of an index.
func (r *Run) byIndex() bool {
	return (r.request.Index != "" || r.request.Chosen != 0) && r.request.Mode != kv.SelectMissing
}

// hungryLanes returns lanes that can be asked together.
func (r *Run) hungryLanes() (lanes []*lane) {
	most := maxScans
	if r.byIndex() {
		most = maxCalls
	}
	for _, l := range r.lanes {
		if l.hungry() && len(lanes) < most {
			lanes = append(lanes, l)
		}
	}
	return lanes
}

// open lets the first shard choose the index, and has each shard confirm that it is built. An index that nobody has named is
// passed over while it is being built, so that creating an index fails no query that worked before.
func (r *Run) open(ctx context.Context, wanted int) error {
	free := r.request.Index == "" && !r.request.Settled
	for {
		var lanes []*lane
		for _, l := range r.lanes {
			if !l.asked && (r.byIndex() && len(lanes) < maxCalls || !r.request.Settled && len(lanes) == 0) {
				lanes = append(lanes, l)
			}
		}
		if len(lanes) == 0 {
			return nil
		}
		refused, err := r.fetch(ctx, lanes, wanted)
		switch {
		case err == nil:
		case free && refused.Obstacle == kv.IndexNotReady && refused.IndexID != r.request.OlderThan:
			r.request.Choice, r.notReady = kv.Choice{MayScan: r.request.MayScan, OlderThan: refused.IndexID}, err
			r.restart()
		case refused.Obstacle == kv.NoIndexFits:
			return cmp.Or(r.notReady, err)
		default:
			return err
		}
	}
}

// fetch asks for the next page of some lanes at once, when so many more records are wanted of all lanes; 0 is no limit.
// refused is the answer that has caused the error, if any.
func (r *Run) fetch(ctx context.Context, lanes []*lane, wanted int) (refused kv.Selected, _ error) {
	answers, errs := make([]Answer, len(lanes)), make([]error, len(lanes))
	ask := func(i int) {
		q, l := r.request, lanes[i]
		q.Slots, q.Positions, q.MaxRows, q.MaxBytes = l.slots, l.left, r.shareOf(l, wanted), maxPageBytes/len(r.lanes)
		answers[i], errs[i] = r.table.Ask(ctx, &q)
	}
	var others sync.WaitGroup
	for i := 1; i < len(lanes); i++ {
		others.Go(func() { ask(i) })
	}
	ask(0)
	others.Wait()
	for i, l := range lanes {
		if errs[i] != nil {
			return refused, errs[i]
		}
		if err := r.take(l, &answers[i]); err != nil {
			return answers[i].Selected, err
		}
	}
	return refused, nil
}

// shareOf returns the number of records to ask of a lane. Hashing spreads the records of an index evenly, so the first
// request is for the expected number and one standard deviation. Few lanes need a second request.
func (r *Run) shareOf(l *lane, wanted int) int {
	if l.asked || !r.byIndex() {
		return wanted
	}
	expected := float64(wanted) * float64(widthOf(l.slots)) / float64(widthOf(r.request.Slots))
	return min(wanted, int(min(math.Ceil(expected+math.Sqrt(expected)), math.MaxInt32)))
}

// take moves a lane on by its answer. Slots that the shard does not have become new lanes.
func (r *Run) take(l *lane, a *Answer) error {
	q, asked := &r.request, r.request
	asked.Slots = l.slots
	if err := a.Check(&asked); err != nil {
		return err
	}
	q.Settled, q.Chosen, r.Index = true, a.IndexID, a.Index
	r.table.Layout.learn(a.Shard)
	if a.Shard.To < l.slots.To {
		r.addLanes(guessShards(key.Slots{From: a.Shard.To, To: l.slots.To}, a.Shard), l.left)
		l.slots.To = a.Shard.To
	}
	r.Examined, r.count = r.Examined+int64(a.Examined), r.count+int64(a.Count)
	r.built += min(max(a.Built, l.slots.From), l.slots.To) - l.slots.From
	l.rows, l.asked, l.ended, l.left = a.Rows, true, len(a.Next) == 0, a.Left(l.left, q.Reverse)
	return nil
}

func (r *Run) recordOf(row *kv.Row) (Record, error) {
	stored := row.Key
	if r.byIndex() {
		stored = fieldindex.RecordAt(stored)
	}
	_, hashKey, sortKey, err := key.DecodeStored(stored)
	if err != nil {
		return Record{}, fmt.Errorf("%w: %w", kv.ErrWire, err)
	}
	return Record{slices.Clip(hashKey), slices.Clip(sortKey), row.Record}, nil
}
