package store

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/arionkv/arion/internal/panics"
)

// Parallel is the number of small requests that one operation keeps in flight. At 100 ms per request, the
// rate stays well below Amazon S3's limit per prefix.
const Parallel = 64

// Each calls do for every item, with at most limit calls running concurrently. It returns the error of the
// earliest item that failed. No new calls start after an error, or after ctx is done.
func Each[T any](ctx context.Context, limit int, items []T, do func(i int, item T) error) error {
	errs := make([]error, len(items))
	var next atomic.Int64
	var workers panics.WaitGroup
	for range min(limit, len(items)) {
		workers.Go(func() {
			for i := int(next.Add(1) - 1); i < len(items); i = int(next.Add(1) - 1) {
				if errs[i] = ctx.Err(); errs[i] == nil {
					errs[i] = do(i, items[i])
				}
				if errs[i] != nil {
					next.Store(int64(len(items)))
				}
			}
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}
