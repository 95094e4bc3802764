package httpapi

import (
	"context"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
)

// batchConcurrency is the maximum number of a batch's operations in flight. Running them concurrently lets
// them share log entries and lookups.
const batchConcurrency = 128

// maxReturningBytes limits the total size of the values that a batch's in-flight updates can return. The
// limit is needed because these values are charged to the memory budget only after they arrive.
const maxReturningBytes = 32 << 20

// runEach runs the operations of a non-atomic batch independently, all against the same table. Operations on
// the same record run in request order.
func (r *request) runEach(ctx context.Context, ops []*operation, outcomes []outcome, errs []error) error {
	writes := map[string]int{} // write count per hash key
	for i, o := range ops {
		if o.kind != kv.KindGet {
			o.id = r.writeID(o.hashKey, i, writes[string(o.hashKey)])
			writes[string(o.hashKey)]++
		}
	}
	return r.onOneTable(ctx, func(t *route.Description) error {
		b := batchRun{request: r, ops: ops, outcomes: outcomes, errs: errs}
		b.runAll(ctx, concurrencyOf(ops, t))
		if slices.ContainsFunc(errs, func(err error) bool { return !errors.Is(err, errTableReplaced) }) {
			return nil
		}
		return errTableReplaced
	})
}

func concurrencyOf(ops []*operation, t *route.Description) int {
	if slices.ContainsFunc(ops, func(o *operation) bool { return o.returns }) {
		return min(batchConcurrency, maxReturningBytes/max(t.Settings.MaxValueSize, 1))
	}
	return batchConcurrency
}

// batchRun is the state of a non-atomic batch in progress. Operations are identified by their index in ops.
type batchRun struct {
	*request
	ops      []*operation
	outcomes []outcome
	errs     []error

	next     []int // for each operation, the next operation on the same record, or 0
	ready    []int // operations that are ready to start
	inFlight map[*route.Call]int
	done     chan *route.Call
	owed     int // bytes of returned values that did not fit in the memory budget yet
}

func (b *batchRun) runAll(ctx context.Context, concurrency int) {
	b.chainByRecord()
	b.done = make(chan *route.Call, min(len(b.ops), concurrency))
	b.inFlight = make(map[*route.Call]int, cap(b.done))
	for b.startReady(ctx); len(b.inFlight) > 0; b.startReady(ctx) {
		b.collect(<-b.done)
		for len(b.done) > 0 {
			b.collect(<-b.done)
		}
	}
}

func (b *batchRun) chainByRecord() {
	b.next = make([]int, len(b.ops))
	last := make(map[[2]string]int, len(b.ops))
	for i, o := range b.ops {
		record := [2]string{string(o.hashKey), string(o.sortKey)}
		if previous, ok := last[record]; ok {
			b.next[previous] = i
		} else {
			b.ready = append(b.ready, i)
		}
		last[record] = i
	}
}

// startReady starts as many ready operations as the concurrency limit allows, and passes them to the router
// in one call.
func (b *batchRun) startReady(ctx context.Context) {
	var calls []*route.Call
	done := b.done
	report := func(c *route.Call) { done <- c }
	for len(b.ready) > 0 && len(b.inFlight) < cap(done) {
		i := b.ready[0]
		b.ready = b.ready[1:]
		if ctx.Err() != nil {
			b.finish(i, errOutOfTime)
			continue
		}
		if b.ops[i].returns && !b.pay(0) {
			b.finish(i, errNoMemory)
			continue
		}
		c := operationCalls.Get().(*route.Call)
		b.ops[i].prepare(c)
		b.address(ctx, c)
		c.Done = report
		b.inFlight[c] = i
		calls = append(calls, c)
	}
	b.router.Start(calls...)
}

func (b *batchRun) collect(c *route.Call) {
	i := b.inFlight[c]
	delete(b.inFlight, c)
	err := b.failureOf(c)
	if err == nil {
		b.outcomes[i], err = b.outcomeOf(b.ops[i], c)
	}
	operationCalls.Put(c)
	if b.ops[i].returns {
		b.pay(len(b.outcomes[i].Value))
	}
	b.finish(i, err)
}

// pay reserves memory for a returned value of the given size, plus any bytes that earlier calls failed to
// reserve. It reports whether it succeeded. An update that has already been applied returns its value even if
// the reservation fails.
func (b *batchRun) pay(bytes int) bool {
	b.owed += bytes
	if b.afford(b.owed) {
		b.owed = 0
	}
	return b.owed == 0
}

// finish records the result of operation i, and marks the next operation on the same record as ready to run. If
// operation i is a failed write, its error may prevent the later operations on the record from running (see
// blockedBy). In that case finish marks those operations as failed.
func (b *batchRun) finish(i int, err error) {
	b.errs[i] = err
	for later := b.next[i]; later != 0; later = b.next[later] {
		held := b.blockedBy(err)
		if held == nil || b.ops[i].kind == kv.KindGet {
			b.ready = append(b.ready, later)
			return
		}
		b.errs[later] = held
	}
}
