package records

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
)

const (
	// firstPage is the number of records in a query's first page. Later pages grow to longestPage while they arrive
	// within quickPage, so that the rows of a slow query still appear promptly.
	firstPage, longestPage = 1000, 4000
	quickPage              = 100 * time.Millisecond
	// sortedPage is the size of all pages of a sorted query that has no external sort, because without an index
	// the servers read every match again for each page. They also limit the bytes of a page.
	sortedPage = 100_000
)

// queryPages reads the pages of a query. If the next page is certain to be needed, it is read while the caller prints
// the current one.
type queryPages struct {
	command *cli.Run
	ctx     context.Context
	cancel  context.CancelFunc
	table   *client.Table
	timeout time.Duration
	limit   int // of all pages together; 0 = none
	// readsAhead is false if the output determines how many records are needed.
	readsAhead bool
	options    query.Options
	spool      transfer.Spool

	// The fields below belong to the read in progress, if there is one.
	reading       panics.WaitGroup
	query         client.Query // for the next page
	size, maxSize int          // of the next page, and of any page
	started       bool         // a read has been started whose page next has not returned
	page          client.QueryPage
	err           error
	spoolErr      error // why the external sort was abandoned, until next has reported it
}

func newQueryPages(ctx context.Context, c *cli.Run, t *client.Table, q client.Query) *queryPages {
	p := &queryPages{command: c, table: t, timeout: c.Session.Timeout, limit: q.Limit}
	p.size, p.maxSize = firstPage, longestPage
	p.ctx, p.cancel = context.WithCancel(ctx)
	p.query = q
	p.query.Patience = p.timeout / 10 // a selective filter then returns short pages instead of timing out
	printer := c.Session.Printer
	fillsScreen, hides := printer.Pager != nil && printer.View.Sort == "", printer.View.Like != nil
	p.readsAhead = !fillsScreen && (!hides || p.limit == 0)
	isLong := hides || (!fillsScreen && (p.limit == 0 || p.limit > query.MaxSorted))
	switch {
	case len(q.OrderBy) == 0:
	case isLong && c.Session.Allow == nil: // the web console must not create files on its server
		p.options.ExternalSort = &query.ExternalSort{Spool: &p.spool}
		p.size, p.maxSize = query.MaxSorted, query.MaxSorted
		if !hides {
			p.options.ExternalSort.Limit = p.limit
		}
	default:
		p.size, p.maxSize = sortedPage, sortedPage
	}
	if fillsScreen {
		p.maxSize = min(p.size, printer.Pager.Lines()-1)
		p.size = p.maxSize
	}
	return p
}

// next returns the next page, given the number of records that have been shown.
func (p *queryPages) next(shown int) (client.QueryPage, error) {
	if !p.started {
		p.read(shown)
	}
	p.reading.Wait()
	if e, ok := errors.AsType[*client.Error](p.spoolErr); ok {
		p.command.Note("the servers read every match again for each page: " + e.Cause.Error())
		p.spoolErr = nil
	}
	page, err := p.page, p.err
	shown += len(page.Records)
	p.started = p.readsAhead && err == nil && page.Cursor != "" && (p.limit == 0 || shown < p.limit)
	if p.started {
		p.reading.Go(func() { p.read(shown) })
	}
	return page, err
}

// read reads one page under the command timeout. For a sorted query the servers may have to read every match, so only
// the client's per-request timeout applies.
func (p *queryPages) read(shown int) {
	ctx, q := p.ctx, &p.query
	began := time.Now()
	p.page, p.err = client.QueryPage{}, ctx.Err()
	if p.err != nil { // an external sort sends no request that would fail
		return
	}
	if len(q.OrderBy) == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.timeout)
		defer cancel()
	}
	q.Limit = p.size
	if p.limit > 0 {
		q.Limit = min(p.size, p.limit-shown)
	}
	p.page, p.err = toolapi.Of(p.table).QueryWith(ctx, *q, p.options)
	if p.options.ExternalSort != nil && errors.Is(p.err, query.ErrSpool) { // without a temporary file, sort in passes
		p.options.ExternalSort, p.spoolErr = nil, p.err
		_ = p.spool.Close() // frees the disk, which may be full
		p.read(shown)
		return
	}
	q.Cursor = p.page.Cursor
	if time.Since(began) < quickPage {
		p.size = min(2*p.size, p.maxSize)
	}
}

func (p *queryPages) close() {
	p.cancel()
	p.reading.Wait()
	_ = p.spool.Close() // the file was only temporary
}
