package store

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/arionkv/arion/internal/panics"
)

// Parallel is how many small requests one operation keeps in flight. At 100 ms each, that stays far
// below the rate that Amazon allows for one prefix.
const Parallel = 64

// Each calls do for the items, at most limit at once, and returns the error of the first item that has one.
// After an error, or when ctx has ended, it starts no further call.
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
