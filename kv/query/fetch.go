package query

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/fieldindex"
)

// open sends the query's initial requests, which must complete before any record is returned. It waits for the
// reply to the first request before sending more, because the first shard chooses the index, and because a
// throttle may reject the query. It then asks the other shards, each of which confirms that it has built the
// chosen index.
func (r *Run) open(ctx context.Context) error {
	for {
		streams := r.batch(nil, (*shardStream).unasked)
		settled := r.request.Settled || r.request.Index != ""
		switch {
		case len(streams) == 0:
			return nil
		case !r.planned && (!settled || r.order != nil || r.turn == kv.TurnFirst):
			streams = []*shardStream{r.firstToAsk(streams)}
			if err := r.admitScan(ctx, streams[0]); err != nil {
				return err
			}
		case !r.byIndex():
			return nil
		}
		if err := r.fetch(ctx, streams, nil); err != nil {
			return err
		}
	}
}

// firstToAsk chooses the stream that receives the query's first request. Where possible, successive queries
// start at different shards in round-robin order. This spreads the queries over the servers, each of which
// enforces its own share of the table's rate limit.
func (r *Run) firstToAsk(unasked []*shardStream) *shardStream {
	for _, s := range r.streams {
		if len(r.refusals) > 0 && slices.Contains(s.slots, r.refusedBy) {
			i := slices.Index(s.slots, r.refusedBy)
			s.slots[0], s.slots[i] = s.slots[i], s.slots[0]
			return s
		}
	}
	switch {
	case !r.mayScanInOrder():
		return unasked[r.table.Layout.turns.Add(1)%uint32(len(unasked))]
	case r.request.Reverse:
		return r.streams[len(r.streams)-1]
	}
	return unasked[0]
}

// mayScanInOrder reports whether the query may end up as a scan that must read its shards in order.
func (r *Run) mayScanInOrder() bool {
	return !r.byIndex() && r.request.MayScan && r.listsRecords() && r.order == nil
}

// fetch requests the next page of several streams concurrently. The due argument is the stream whose next record
// the query is waiting for, or nil. That record is fetched regardless of its size. If the query switches to
// another index, fetch restarts the query and leaves r.planned false.
func (r *Run) fetch(ctx context.Context, streams []*shardStream, due *shardStream) error {
	requests := r.requestsFor(streams, due)
	ask := r.table.Ask
	if due != nil && r.mayReadAhead() { // due is then the only stream
		ask = r.askAhead
	}
	answers, errs := askAll(ctx, ask, requests)
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	for i := range answers {
		r.Examined += int64(answers[i].Examined)
		r.Repeated += int64(decodeOrdering(answers[i].Ordering).repeats)
		r.noteThrottle(&requests[i], &answers[i])
	}
	for i, s := range streams {
		a := &answers[i]
		r.description.Number = cmp.Or(a.Table, r.description.Number)
		if err := r.checkTable(); err != nil {
			return err
		}
		if err := a.Check(&requests[i]); err != nil {
			return r.chooseAgain(&requests[i], a, err)
		}
		if r.planned && a.IndexID != r.request.Chosen {
			return r.overrule(a)
		}
		if !r.planned {
			r.settle(a)
		}
		if r.fillsExternalSort() && len(a.Rows) >= r.keep { // the shard may have discarded rows, so ask for a shorter page
			r.maxReply = max(min(requests[i].MaxBytes, reducedPageBytes)/2, 1)
			continue
		}
		if err := r.take(s, a); err != nil {
			return err
		}
	}
	if !r.byIndex() {
		r.separateShards()
	}
	return nil
}

// askFunc is the type of Table.Ask.
type askFunc func(context.Context, *kv.Select) (Answer, error)

// askAll sends the requests concurrently, and waits for all of them.
func askAll(ctx context.Context, ask askFunc, requests []kv.Select) ([]Answer, []error) {
	answers, errs := make([]Answer, len(requests)), make([]error, len(requests))
	askOne := func(i int) {
		q := requests[i] // ask may modify its argument
		answers[i], errs[i] = ask(ctx, &q)
	}
	var others panics.WaitGroup
	for i := 1; i < len(requests); i++ {
		others.Go(func() { askOne(i) })
	}
	askOne(0)
	others.Wait()
	return answers, errs
}

func (r *Run) requestsFor(streams []*shardStream, due *shardStream) []kv.Select {
	var width uint32 // total slots of the streams that hold or may hold buffered rows
	for _, s := range r.streams {
		if !s.exhausted() {
			width += s.width()
		}
	}
	if r.order != nil {
		o := *r.order
		o.keep, o.ranks = r.top.maxRows+1, r.top.ranks // the extra row shows whether a cursor is needed
		if r.fillsExternalSort() {
			o.keep, o.ranks = MaxSorted+1, r.options.ExternalSort.ranks
		}
		r.request.Order, r.keep = o.encode(), o.keep
	}
	requests := make([]kv.Select, len(streams))
	for i, s := range streams {
		q := r.request
		q.Slots, q.Also = s.slots[0], s.slots[1:]
		q.Positions = s.left
		q.MaxRows, q.MaxBytes = r.wanted, max(r.options.MaxBytes/len(streams), 1)
		if (r.byIndex() || !q.Settled) && !r.reduces() && s.width() < width {
			share := float64(s.width()) / float64(width)
			if !r.perShard {
				q.MaxRows = s.shareOf(r.wanted, share)
			}
			q.MaxBytes = max(int(share*float64(r.options.MaxBytes)), 1)
			q.Strict = s != due && r.listsRecords()
		}
		if r.order.sortsByTime() && (!r.planned || r.reduces()) && !r.perShard {
			q.MaxRows = s.shareOf(r.top.maxRows, float64(s.width())/float64(width))
		}
		if r.fillsExternalSort() {
			q.MaxBytes = min(q.MaxBytes, r.maxReply)
		}
		if q.MaxRows > math.MaxInt32/2 {
			q.MaxRows = 0
		}
		if r.ordering.has(tentative) && r.mayChoose && r.byIndex() && s.requests == 0 {
			q.Settled, q.Chosen = false, 0
		}
		q.Turn, r.turn = r.turn, kv.TurnFurther
		q.Scan = r.options.NoIndex
		requests[i] = q
	}
	return requests
}

// shareOf returns the number of records to request from the stream. The wanted argument is the number of records
// that the whole query needs, and the share argument is the fraction of them that this stream is expected to
// hold. Hashing spreads records evenly across shards, so the first request asks for the expected number plus one
// standard deviation. Each later request asks for twice as many as the previous request.
func (s *shardStream) shareOf(wanted int, share float64) int {
	expected := float64(wanted) * share
	return min(wanted, int(min(math.Ceil(math.Ldexp(expected+math.Sqrt(expected), s.requests)), math.MaxInt32)))
}

// settle adopts the plan from the first reply.
func (r *Run) settle(a *Answer) {
	if !r.request.Settled || r.reason == "" {
		r.reason = a.Reason
	}
	r.request.Settled, r.request.Chosen = true, a.IndexID
	r.Index, r.planned = a.Index, true
	r.ordering = decodeOrdering(a.Ordering)
	if r.order == nil {
		r.ordering.flags &= tentative | fixedPositions
	}
}

// overrule switches the query to the index named in the reply a, and restarts the query. It is used when the
// first choice of index was tentative, and a shard with more data has chosen a different index.
func (r *Run) overrule(a *Answer) error {
	if !r.mayChoose { // the name refers to different indexes in different shards
		return refusalOf(&r.request, &kv.Selected{Obstacle: kv.IndexChanged})
	}
	r.request.Chosen, r.reason = a.IndexID, a.Reason
	r.restart()
	return nil
}

// maxRefusals limits how often shards may reject the index that a query has chosen. It allows two rejections for
// each index that a table can have.
const maxRefusals = 2 * fieldindex.MaxPerTable

// chooseAgain handles an error from a shard. If the chosen index is not ready on that shard, chooseAgain
// restarts the query and lets that shard choose another index. Otherwise it returns err. Creating or dropping an
// index therefore never causes a query to fail if the query has an alternative. If the same index is rejected
// twice, only older indexes are considered from then on.
func (r *Run) chooseAgain(q *kv.Select, a *Answer, err error) error {
	if a.Obstacle == kv.NoIndexFits {
		return cmp.Or(r.notReady, err)
	}
	if !r.mayChoose || len(r.refusals) == maxRefusals || a.Obstacle != kv.IndexNotReady && a.Obstacle != kv.IndexChanged {
		return err
	}
	if a.Obstacle == kv.IndexNotReady {
		r.notReady = err
	}
	id := cmp.Or(q.Chosen, a.IndexID)
	if slices.Contains(r.refusals, id) {
		r.request.OlderThan = id
	}
	r.refusals, r.refusedBy = append(r.refusals, id), q.Slots
	r.request.Settled, r.request.Chosen = false, 0
	r.restart()
	return nil
}

// take advances a stream with the reply to its request.
func (r *Run) take(s *shardStream, a *Answer) error {
	if err := r.noteTear(a); err != nil {
		return err
	}
	r.keepServed(s, a)
	r.count += int64(a.Count)
	r.built += min(max(a.Built, s.slots[0].From), s.slots[0].To) - s.slots[0].From
	s.requests++
	s.unmatchedRows += max(a.Examined-a.Count, 0)
	s.ended, s.left = len(a.Next) == 0, a.Left(s.left, r.request.Reverse)
	s.oversized = len(a.Rows) == 0 && a.Stop == kv.StopAtBytes
	if !r.reduces() {
		s.rows = a.Rows
		return nil
	}
	if r.fillsExternalSort() {
		return r.options.ExternalSort.add(a.Rows)
	}
	if r.merger != nil {
		return r.merger.add(a.Rows)
	}
	r.sortsAll = r.sortsAll || !decodeOrdering(a.Ordering).has(resumesSort)
	for i := range a.Rows {
		r.top.add(a.Rows[i])
	}
	return nil
}
