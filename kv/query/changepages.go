package query

import (
	"context"

	"github.com/arionkv/arion/internal/panics"
)

// A pageReader reads the keys that a Change writes, page by page. During a scan in key order, it reads the next page
// while the caller writes the current one. That is safe because a write never changes a key, and checks the filter
// again.
type pageReader struct {
	*changeRun
	reading panics.WaitGroup
	cancel  context.CancelFunc // nil unless the next page has been requested

	// The page that is being read.
	run  *Run
	keys []Key
	next string
	err  error
}

// read returns the page at cursor, and the cursor that must be passed to the next call.
func (p *pageReader) read(ctx context.Context, cursor string) (run *Run, keys []Key, next string, err error) {
	if p.cancel == nil {
		p.fetch(ctx, p.queryAt(cursor))
	}
	p.reading.Wait()
	p.stop()
	run, keys = p.run, p.keys
	next, err = p.next, p.err
	inKeyOrder := err == nil && run.Index == "" && len(p.query.OrderBy) == 0
	// With a limit, the size of a page depends on the writes before it. With a small Batch, the caller limits the rate.
	if inKeyOrder && next != "" && p.batches() && p.query.Limit == 0 && p.batchSize() >= defaultPage {
		q := p.queryAt(next)
		ctx, p.cancel = context.WithCancel(ctx)
		p.reading.Go(func() { p.fetch(ctx, q) })
	}
	return run, keys, next, err
}

// stop abandons the page that is being read ahead, if any.
func (p *pageReader) stop() {
	if p.cancel != nil {
		p.cancel()
		p.reading.Wait()
		p.cancel = nil
	}
}

func (p *pageReader) queryAt(cursor string) Query {
	q := p.query
	q.Cursor, q.Patience = cursor, p.Timeout
	q.Limit = min(p.left(), p.step(max(defaultPage, p.largestBatch())))
	return q
}

func (p *pageReader) fetch(ctx context.Context, q Query) {
	p.run, p.err = NewWith(p.table, q, p.Options)
	if p.err != nil {
		return
	}
	var records []Record
	records, p.next, p.err = p.run.Page(ctx)
	p.keys = make([]Key, len(records))
	for i := range records {
		p.keys[i] = Key{records[i].HashKey, records[i].SortKey}
	}
}
