package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
)

// A batch is split into independent calls, its parts, each with its own retries. Reads are grouped
// by partition and writes by hash key. batch.open is a reference count: it is incremented before a
// part starts and decremented by end. The code that starts parts holds a reference too, so that an
// early reply cannot complete a batch that is only half started.

// batchKeys bounds one BATCH_GET call, so that its answer stays a small part of
// what a server may send.
const batchKeys = 500

var opBatchGet = opSpec{name: "batch-get", class: classRead, hedge: true}

// Key names a record of a table.
type Key struct{ HashKey, SortKey []byte }

// Entry is a record of a table, to be written; TTL 0 is the table's default TTL, or else none.
type Entry struct {
	HashKey, SortKey, Value []byte
	TTL                     time.Duration
}

// GetResult is one answer of a BatchGet: a value, or ErrNotFound, or what went
// wrong with this key.
type GetResult struct {
	Value []byte
	Err   error
}

// BatchError says that some items of a batch failed; which ones is in the results.
type BatchError struct {
	Op            string
	Table         string
	Failed, Total int
	// First is the first failure with an unknown outcome, or else the first of all.
	First error
}

func (e *BatchError) Error() string {
	return fmt.Sprintf("%s %s: %d of %d failed, first: %v", e.Op, e.Table, e.Failed, e.Total, e.First)
}

// Unwrap gives the first failure.
func (e *BatchError) Unwrap() error { return e.First }

// Timeout reports whether the first failure is a timeout, for os.IsTimeout.
func (e *BatchError) Timeout() bool { return timeouts.Is(e.First) }

// BatchGet reads records of any hash keys: one call per partition, all at the
// same time. Results come in the order of keys. The error is a *BatchError if an
// item failed for another reason than ErrNotFound. The reads are not one atomic
// step, as those of a Transaction are.
func (t *Table) BatchGet(ctx context.Context, keys []Key) ([]GetResult, error) {
	return waitOrCancel(ctx, t.BatchGetAsync(ctx, keys))
}

// BatchGetAsync is BatchGet without waiting.
func (t *Table) BatchGetAsync(ctx context.Context, keys []Key) *Deferred[[]GetResult] {
	t = t.Pinned()
	b := newBatch(ctx, t, "batch-get", false, make([]GetResult, len(keys)),
		func(r *GetResult) error {
			if errors.Is(r.Err, ErrNotFound) {
				return nil
			}
			return r.Err
		})
	g := &batchGet{batch: b, keys: cloneKeys(keys)}
	all := make([]int, 0, len(keys))
	for i, k := range keys {
		if err := checkKey("batch-get", t.name, k.HashKey, false); err != nil {
			b.out[i].Err = err
			continue
		}
		all = append(all, i)
	}
	g.send(all, byCaller)
	b.end()
	return b.d
}

// cloneKeys copies keys into one piece of memory. They are needed again when the answers come.
func cloneKeys(keys []Key) []Key {
	size := 0
	for _, k := range keys {
		size += len(k.HashKey) + len(k.SortKey)
	}
	own, arena := make([]Key, len(keys)), make([]byte, 0, size)
	for i, k := range keys {
		arena = append(append(arena[len(arena):], k.HashKey...), k.SortKey...)
		own[i] = Key{arena[:len(k.HashKey)], arena[len(k.HashKey):]}
	}
	return own
}

// batch waits for the parts of a call made of many. The parts write to distinct
// elements of out.
type batch[T any] struct {
	t     *Table
	op    string
	ctx   task
	stop  func(cause error)
	d     *Deferred[[]T]
	out   []T
	errOf func(*T) error

	// open counts the parts under way, and one for whoever is still starting them.
	open atomic.Int64
}

// newBatch returns a batch with one reference held. The caller must call end after it has started
// all parts. errOf says whether an item counts as failed.
func newBatch[T any](ctx context.Context, t *Table, op string, write bool, out []T, errOf func(*T) error) *batch[T] {
	b := &batch[T]{t: t, op: op, out: out, errOf: errOf}
	b.d = &Deferred[[]T]{chain: chain{exec: t.c.exec}}
	b.stop = b.ctx.start(ctx, &b.d.chain, write)
	b.ctx.join(t.c)
	b.open.Add(1)
	return b
}

// end releases one reference, and the last one fires the Deferred. An item with an unknown outcome
// is preferred as BatchError.First, so that IsUnknownOutcome is true of the whole batch.
func (b *batch[T]) end() {
	if b.open.Add(-1) > 0 {
		return
	}
	b.stop(nil)
	failed := BatchError{Op: b.op, Table: b.t.name, Total: len(b.out)}
	for i := range b.out {
		if err := b.errOf(&b.out[i]); err != nil {
			if failed.Failed++; failed.First == nil || IsUnknownOutcome(err) && !IsUnknownOutcome(failed.First) {
				failed.First = err
			}
		}
	}
	if failed.Failed > 0 {
		b.d.fire(b.out, &failed)
		return
	}
	b.d.fire(b.out, nil)
}

// batchGet is a running BatchGet. keys is a private copy, indexed like the results.
type batchGet struct {
	*batch[GetResult]
	keys []Key
}

// send groups the keys of the indexes by partition, once the routing is known.
func (g *batchGet) send(indexes []int, by startedBy) {
	if len(indexes) == 0 {
		return
	}
	snap := g.t.route.Current()
	if snap == nil {
		g.open.Add(1)
		go g.sendWhenRouted(indexes)
		return
	}
	groups := map[int32][]int{}
	for _, i := range indexes {
		p := key.PartitionIndex(key.Hash(g.keys[i].HashKey, g.keys[i].SortKey), snap.Count)
		groups[p] = append(groups[p], i)
	}
	for _, group := range groups {
		for part := range slices.Chunk(group, batchKeys) {
			g.sendGroup(snap, part, by)
		}
	}
}

// sendWhenRouted waits for routing, as long as a single read would, and then sends the keys. It
// releases one reference to the batch.
func (g *batchGet) sendWhenRouted(indexes []int) {
	defer g.end()
	if _, err := g.t.routingForRead(&g.ctx); err != nil {
		g.deliver(indexes, nil, err)
		return
	}
	g.send(indexes, byClient)
}

// sendGroup reads keys that share a partition according to snap. If the partition count changes
// before the call succeeds, the keys are grouped again.
func (g *batchGet) sendGroup(snap *route.Snapshot, group []int, by startedBy) {
	req := &rrdb.BatchGetRequest{Keys: make([]*rrdb.FullKey, len(group))}
	full := make([]rrdb.FullKey, len(group))
	for n, i := range group {
		full[n] = rrdb.FullKey{HashKey: base.BlobOf(g.keys[i].HashKey), SortKey: base.BlobOf(g.keys[i].SortKey)}
		req.Keys[n] = &full[n]
	}
	first := g.keys[group[0]]
	p := prepare(g.t, &opBatchGet, key.Hash(first.HashKey, first.SortKey), frame.RPCBatchGet, req, decodeFound)
	// Keys that share a partition now may not after a split.
	p.op.c.sameCount = snap.Count
	g.open.Add(1)
	p.startPart(&g.ctx, by, func(found map[string][]byte, err error) {
		defer g.end()
		if errors.Is(err, errRecount) {
			g.send(group, byClient)
			return
		}
		g.deliver(group, found, err)
	})
}

// deliver stores the results of one group. The server omits missing records from its reply, so a
// key that is not in found gets ErrNotFound.
func (g *batchGet) deliver(group []int, found map[string][]byte, err error) {
	var buf []byte
	for _, i := range group {
		if err != nil {
			g.out[i].Err = err
			continue
		}
		buf = key.Append(buf[:0], g.keys[i].HashKey, g.keys[i].SortKey)
		if v, ok := found[string(buf)]; ok {
			g.out[i].Value = v
		} else {
			g.out[i].Err = &Error{Op: g.op, Table: g.t.name, Partition: -1, Kind: ErrNotFound}
		}
	}
}

// decodeFound returns the values of a reply, indexed by encoded key (see key.Append).
func decodeFound(c *pendingCall, body []byte) (map[string][]byte, error) {
	status, list, err := wire.DecodeFound(c.keep(body))
	if err := c.check(status, err); err != nil {
		return nil, err
	}
	found := make(map[string][]byte, len(list))
	for _, f := range list {
		if len(f.HashKey) <= key.MaxHashKeyLen {
			found[string(key.Append(nil, f.HashKey, f.SortKey))] = f.Value
		}
	}
	return found, nil
}

// BatchSet writes records of any hash keys, all at the same time. Records of one
// hash key with the same TTL go together in one atomic step; nothing else is
// atomic or ordered. The results hold an error per entry, nil for those written; the error
// is a *BatchError if there is one. Cancelling gives up the parts that wait; the
// batch ends with what became of each.
//
// At most 500 records form one atomic step; a larger group is split. Records with an empty hash key
// are written one by one. A step beyond the table's limit on values is ErrTooLarge; see WithMaxBatchBytes.
func (t *Table) BatchSet(ctx context.Context, entries []Entry) ([]error, error) {
	return waitOrCancel(ctx, t.BatchSetAsync(ctx, entries))
}

// BatchSetAsync is BatchSet without waiting.
func (t *Table) BatchSetAsync(ctx context.Context, entries []Entry) *Deferred[[]error] {
	type group struct {
		hashKey string
		ttl     time.Duration
	}
	t = t.Pinned()
	b := newWriteBatch(ctx, t, "batch-set", len(entries))
	groups := groupBy(len(entries), func(i int) (group, bool) {
		return group{string(entries[i].HashKey), entries[i].TTL}, len(entries[i].HashKey) > 0
	})
	groups = divideGroups(groups, t.c.cfg.batchBytes, func(i int) int {
		return len(entries[i].SortKey) + len(entries[i].Value)
	})
	for _, indexes := range groups {
		first := entries[indexes[0]]
		if len(indexes) == 1 {
			t.set(first.HashKey, first.SortKey, first.Value, first.TTL).startPart(&b.ctx, byCaller, b.part(indexes))
			continue
		}
		records := make([]Record, len(indexes))
		for n, i := range indexes {
			records[n] = Record{entries[i].SortKey, entries[i].Value}
		}
		t.multiSet(first.HashKey, records, first.TTL).startPart(&b.ctx, byCaller, b.part(indexes))
	}
	b.end()
	return b.d
}

// BatchDel deletes records of any hash keys, all at the same time; as BatchSet.
func (t *Table) BatchDel(ctx context.Context, keys []Key) ([]error, error) {
	return waitOrCancel(ctx, t.BatchDelAsync(ctx, keys))
}

// BatchDelAsync is BatchDel without waiting.
func (t *Table) BatchDelAsync(ctx context.Context, keys []Key) *Deferred[[]error] {
	t = t.Pinned()
	b := newWriteBatch(ctx, t, "batch-del", len(keys))
	groups := groupBy(len(keys), func(i int) (string, bool) {
		return string(keys[i].HashKey), len(keys[i].HashKey) > 0
	})
	for _, indexes := range groups {
		if first := keys[indexes[0]]; len(indexes) == 1 {
			t.del(first.HashKey, first.SortKey).startPart(&b.ctx, byCaller, b.part(indexes))
			continue
		}
		sortKeys := make([][]byte, len(indexes))
		for n, i := range indexes {
			sortKeys[n] = keys[i].SortKey
		}
		t.multiDel(keys[indexes[0]].HashKey, sortKeys).startPart(&b.ctx, byCaller, b.part(indexes))
	}
	b.end()
	return b.d
}

// writeGroup bounds the records of one multi-record write of a batch.
const writeGroup = 500

// groupBy collects the indexes 0..n-1 by a key, in their order, cutting groups
// that grow too large. Those that must not be together with others (records under
// an empty hash key, which belong to different partitions) stay alone.
func groupBy[K comparable](n int, of func(int) (k K, together bool)) [][]int {
	open, groups := make(map[K]int, n), make([][]int, 0, n)
	firsts := make([]int, n) // holds the groups until they get a second member
	for i := range n {
		k, together := of(i)
		at, ok := open[k]
		if together && ok && len(groups[at]) < writeGroup {
			groups[at] = append(groups[at], i)
			continue
		}
		if together {
			open[k] = len(groups)
		}
		firsts[i] = i
		groups = append(groups, firsts[i:i+1:i+1])
	}
	return groups
}

// divideGroups cuts groups so that each has at most maxBytes, or else one record. With 0 they stay whole.
func divideGroups(groups [][]int, maxBytes int, sizeOf func(int) int) (divided [][]int) {
	if maxBytes == 0 {
		return groups
	}
	for _, group := range groups {
		from, bytes := 0, 0
		for n, i := range group {
			if n > from && bytes+sizeOf(i) > maxBytes {
				divided = append(divided, group[from:n])
				from, bytes = n, 0
			}
			bytes += sizeOf(i)
		}
		divided = append(divided, group[from:])
	}
	return divided
}

type writeBatch struct{ *batch[error] }

func newWriteBatch(ctx context.Context, t *Table, op string, n int) writeBatch {
	return writeBatch{newBatch(ctx, t, op, true, make([]error, n), func(e *error) error { return *e })}
}

// part takes a reference for the call that writes the entries at indexes. The function that it
// returns stores the outcome of that call and releases the reference.
func (b writeBatch) part(indexes []int) func(nothing, error) {
	b.open.Add(1)
	return func(_ nothing, err error) {
		for _, i := range indexes {
			b.out[i] = err
		}
		b.end()
	}
}
