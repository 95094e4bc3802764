package query

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// A Change sends the keys of a shard in groups, each as one kv.Batch. A server rejects a whole batch if the table is
// throttled, or if the user may not change one of its records, for example. The run then continues with one write for
// each record, which finds out exactly which records are affected.

// These constants limit one kv.Batch, so that applying it takes a few milliseconds.
const (
	groupKeys     = 256
	groupKeyBytes = 64 << 10
)

const (
	// deletePage is the maximum number of records that a delete reads and writes at a time. It amounts to many batches,
	// so that a shard applies one while its log syncs the next.
	deletePage = 16 * groupKeys
	// leastBatches is the number of batches in flight, unless a page spans more shards. It bounds the wait of other
	// writes to a shard.
	leastBatches = 8
)

// Result is the result of writing one record of a kv.Batch.
type Result struct {
	Outcome Outcome
	Err     error
}

// ResultsOf decodes the kv.Outcome.Results of a kv.Batch. explain returns the error for a rejected record.
func ResultsOf(encoded []byte, explain func(object.Fault) error) []Result {
	results := make([]Result, len(encoded))
	for i, b := range encoded {
		switch result := kv.BatchResult(b); result {
		case kv.BatchChanged:
			results[i].Outcome = Changed
		case kv.BatchSkipped:
			results[i].Outcome = Skipped
		case kv.BatchIDTaken:
			results[i] = Result{Failed, kv.ErrIDTaken}
		default:
			results[i] = Result{Rejected, explain(result.Fault())}
		}
	}
	return results
}

// batches reports whether the records are written in batches.
func (r *changeRun) batches() bool { return r.WriteBatch != nil && !r.unbatched }

// writeBatches writes the records in batches, and records the outcomes in w. It returns the keys that have no outcome,
// because their batch was rejected or not sent, in their original order. Once it has started, only a failed write stops
// it, so that an interrupted update normally has no keys to list in its cursor.
func (r *changeRun) writeBatches(ctx context.Context, keys []Key, w *writeQueue) (rejected []Key) {
	writing, cancel := withGrace(ctx)
	defer cancel()
	stored := make([][]byte, len(keys))
	for i, k := range keys {
		stored[i] = k.stored()
	}
	groups, shards := groupByShard(r.table.Layout, slices.SortedFunc(slices.Values(stored), bytes.Compare))
	var taken atomic.Int64
	var workers panics.WaitGroup
	for range min(len(groups), max(shards, leastBatches), maxWrites) {
		workers.Go(func() {
			for i := taken.Add(1) - 1; i < int64(len(groups)); i = taken.Add(1) - 1 {
				groups[i] = r.writeGroup(writing, groups[i], w)
			}
		})
	}
	workers.Wait()
	left := slices.Concat(groups...)
	for i, k := range keys {
		if _, found := slices.BinarySearchFunc(left, stored[i], bytes.Compare); found {
			rejected = append(rejected, k)
		}
	}
	return rejected
}

// groupByShard divides sorted stored keys into the groups for one kv.Batch each, and counts their shards. A group is
// cut at a repeated key too, which a page can contain if a writer has moved the record within an index.
func groupByShard(layout *Layout, keys [][]byte) (groups [][][]byte, shards int) {
	for _, shard := range layout.cut([]key.Slots{key.AllSlots}) {
		if len(keys) > 0 && shard.Owns(keys[0]) {
			shards++
		}
		for len(keys) > 0 && shard.Owns(keys[0]) {
			n, size := 1, len(keys[0])
			for n < min(len(keys), groupKeys) && shard.Owns(keys[n]) && !bytes.Equal(keys[n-1], keys[n]) {
				size += len(keys[n])
				if size > groupKeyBytes {
					break
				}
				n++
			}
			groups = append(groups, keys[:n])
			keys = keys[n:]
		}
	}
	return groups, shards
}

// writeGroup sends batches until a shard has processed each of the stored keys, a batch is rejected, or the run has
// stopped. It returns the keys that it has not counted.
func (r *changeRun) writeGroup(ctx context.Context, keys [][]byte, w *writeQueue) (left [][]byte) {
	for len(keys) > 0 && !w.stopped() {
		d := doubt{sent: time.Now(), batched: true, keys: keys}
		results, outcome, err := r.writeBatch(ctx, keys, &d.id)
		switch {
		case err != nil && outcome == Rejected:
			return keys
		case err != nil && outcome == Unknown:
			w.addDoubt(d)
			fallthrough
		case err != nil:
			results = slices.Repeat([]Result{{outcome, err}}, len(keys))
		}
		w.recordAll(keys, results)
		keys = keys[len(results):]
	}
	return keys
}

func (r *changeRun) writeBatch(ctx context.Context, keys [][]byte, id *kv.WriteID) ([]Result, Outcome, error) {
	batch := &kv.Batch{Filter: r.filter.Encoded(), Keys: keys}
	if r.Update != nil {
		batch.Update = r.Update.Encoded()
	}
	results, outcome, err := r.WriteBatch(ctx, batch, id)
	if err == nil && (len(results) == 0 || len(results) > len(keys)) {
		return nil, Unknown, fmt.Errorf("%w: %d results for %d keys", kv.ErrWire, len(results), len(keys))
	}
	return results, outcome, err
}
