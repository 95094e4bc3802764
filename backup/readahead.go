package backup

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv/feed"
)

// A window limits the number and total size of the pages that are prefetched. One page is always allowed,
// whatever its size.
type window struct {
	pages int
	bytes int64
}

// replayWindow is the prefetch limit for reading a single series.
var replayWindow = window{store.Parallel, 32 << 20}

// mergeWindow returns the prefetch limit for each of n series that are read concurrently.
func mergeWindow(n int) window {
	return window{min(store.Parallel, 4*store.Parallel/n), 64 << 20 / int64(n)}
}

// A download is a page that is being fetched. The fields content and err are valid once done is closed.
type download struct {
	page
	content []byte
	err     error
	done    chan struct{}
}

// downloads prefetches the pages and yields them in order, with their contents. Errors are also delivered in
// order, so a reader that stops before the failed page never sees the error. The number of prefetched pages
// grows by one for each page consumed. If the reader stops early, it has therefore downloaded no more unused
// pages than used ones.
func (w window) downloads(ctx context.Context, at store.Store, pages iter.Seq2[page, error]) iter.Seq2[*download, error] {
	return func(yield func(*download, error) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var queue []*download
		bytes, consumed := int64(0), 0
		deliverWhile := func(full func() bool) (more bool) {
			for len(queue) > 0 && full() {
				d := queue[0]
				queue = slices.Delete(queue, 0, 1)
				bytes -= d.Size
				consumed++
				<-d.done
				if !yield(d, d.err) || d.err != nil {
					return false
				}
			}
			return true
		}
		for p, err := range pages {
			if !deliverWhile(func() bool { return err != nil || len(queue) >= min(w.pages, consumed+1) || bytes+p.Size > w.bytes }) {
				return
			}
			if err != nil {
				yield(nil, err)
				return
			}
			d := &download{page: p, done: make(chan struct{})}
			running.Go(func() {
				defer close(d.done)
				defer panics.Contain("archive", func() { d.err = panics.ErrInternal })
				d.content, d.err = readSummed(ctx, at, d.Name)
			})
			queue = append(queue, d)
			bytes += p.Size
		}
		deliverWhile(func() bool { return true })
	}
}

// read calls visit for each batch of the series that follows the given version and has a timestamp of at most
// untilMS. It returns a *gap if versions are missing.
func (s archived) read(ctx context.Context, at store.Store, w window, after, untilMS uint64, visit func(uint64, []byte) error) error {
	for d, err := range w.downloads(ctx, at, s.pages(ctx, at, after)) {
		if err != nil {
			return err
		}
		if over, err := visitPage(d.Name, d.content, d.after, untilMS, visit); over || err != nil {
			return err
		}
	}
	return nil
}

// visitPage calls visit for each batch in a page that follows the given version. At the first batch with a
// timestamp later than untilMS, it stops and returns true.
func visitPage(name string, content []byte, after, untilMS uint64, visit func(uint64, []byte) error) (over bool, err error) {
	for err == nil && len(content) > 0 {
		var version uint64
		var batch []byte
		if version, batch, content, err = feed.CutBatch(content); err != nil {
			return false, fmt.Errorf("%w: %s: %w", ErrDamaged, name, err)
		}
		if feed.Stamp(batch) > untilMS {
			return true, nil
		}
		if version > after {
			err = visit(version, batch)
		}
	}
	return false, err
}
