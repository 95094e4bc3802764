package gateway

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// Read prepares a query.Run that reads the selection from one table, and passes the query.Run to the callback.
//
// Memory is reserved as records arrive. If no more memory is available, the request releases all the memory that
// it has reserved, waits until there is enough for a short page, and starts over. A request therefore never
// holds memory while it waits for more.
func (r *Request) Read(ctx context.Context, s *Selection, use func(*query.Run, *ShardReader) error) error {
	s.MaxBytes = min(cmp.Or(s.MaxBytes, MaxPageBytes), int(r.maxBytes/16))
	var reading time.Duration
	err := r.OnOneTable(ctx, s.Cursor != "", func(t *route.Description) error {
		first := r.NewShardReader(t, s)
		err := first.run(use)
		reading += first.readingTime()
		if err == nil || !first.starved.Load() {
			return err
		}
		s.MaxBytes = min(s.MaxBytes, PageBytes)
		if r.Memory.ReserveAnew(ctx, 4*(PageBytes+first.largestRecord())) != nil {
			return ErrNoMemory
		}
		second := r.NewShardReader(t, s)
		err = second.run(use)
		reading += second.readingTime()
		return err
	})
	if err != nil && ctx.Err() != nil && !errors.Is(err, ErrNoMemory) {
		return outOfTime(reading)
	}
	return err
}

// outOfTime returns the error for a read that exceeded its deadline. It reports the selection as too large
// only if records kept arriving for most of the time. Otherwise the request was waiting in a queue or for a
// shard, and a retry may succeed.
func outOfTime(reading time.Duration) error {
	if reading < RequestTimeout/2 {
		return Unavailable.Because("the request timed out while waiting in a queue or for a shard; try again")
	}
	return TooLarge.Because("the records could not be read within %v; narrow the selection, split it with the HTTP "+
		"parameters part and parts, or use the shell", RequestTimeout)
}

// A ShardReader sends the requests of a query.Run to the shards, and accounts for the memory of their
// responses.
type ShardReader struct {
	*Request
	target   *route.Description
	selected *Selection
	first    atomic.Pointer[route.Call]
	starved  atomic.Bool // memory for a response could not be reserved

	answersMu sync.Mutex
	largest   int // size of the largest response
	retained  int // total size of the responses that the run may still hold

	firstAnswerAt, lastAnswerAt time.Time // guarded by answersMu
}

// NewShardReader returns a reader for one run of a selection.
func (r *Request) NewShardReader(t *route.Description, s *Selection) *ShardReader {
	reader := &ShardReader{Request: r, target: t, selected: s}
	reader.beginExtent()
	return reader
}

func (r *ShardReader) run(use func(*query.Run, *ShardReader) error) error {
	first := firstCalls.Get().(*route.Call)
	defer firstCalls.Put(first)
	r.first.Store(first)
	run, err := query.NewWith(r.QueryTable(), r.selected.Query, r.selected.Options)
	if err == nil {
		err = use(run, r)
	}
	return FromQuery(err)
}

// QueryTable returns the query.Table through which a run accesses the table.
func (r *ShardReader) QueryTable() query.Table {
	t := query.Table{Name: r.Table, Describe: r.describeTable, SealKey: r.sealKey}
	t.Reserve = func(bytes int) bool { return r.Memory.Reserve(bytes) }
	t.Note = r.cursorNote()
	if r.byRanges() {
		t.Ask, t.Layout = r.askRange, new(query.Layout)
		return t
	}
	byteQuota := !math.IsInf(r.gate.Guard().Meter(r.Who).BytesPerSecond(), 1)
	t.Ask, t.Layout = r.ask, r.layouts.of(layoutKey{table: r.target.ID, byteQuota: byteQuota})
	t.ServerOf = func(slot uint16) string { return cmp.Or(r.router.ShardAt(r.target.ID, slot).Leader, "this server") }
	return t
}

func (r *ShardReader) describeTable(ctx context.Context) (query.Description, error) {
	number, err := r.router.NumberOf(ctx, r.target)
	if err != nil {
		return query.Description{}, FromGate(err)
	}
	return query.Description{Number: number, Level: r.gate.ReleaseLevel()}, nil
}

func (r *ShardReader) sealKey(ctx context.Context, fresh bool) []byte {
	return r.router.SealKey(ctx, r.target.ID, fresh)
}

// firstCalls pools the call used for a run's first request, so that its buffers are reused. Most runs make
// only one call.
var firstCalls = sync.Pool{New: func() any { return new(route.Call) }}

// newCall returns a call whose results stay valid until the run ends.
func (r *ShardReader) newCall(q *kv.Select) *route.Call {
	c := r.first.Swap(nil)
	if c == nil {
		c = new(route.Call)
	}
	c.Op, c.Query = load.Scan, q
	c.Stage, c.CountOnly = gate.StageOfSelect(q), false
	return c
}

func (r *ShardReader) ask(ctx context.Context, q *kv.Select) (a query.Answer, err error) {
	c := r.newCall(q)
	if err := r.fetch(ctx, c); err != nil {
		if level := r.gate.ReleaseLevel(); errors.Is(c.Err, kv.ErrInvalid) && level < query.LevelOf(q) {
			err = NotSupported.Because("this query needs release level %d, but the cluster is at level %d: "+
				"upgrade all servers, then run cluster finalize", query.LevelOf(q), level)
		}
		return a, err
	}
	return query.Answer{Selected: *c.Selected, Rows: c.Rows}, nil
}

// fetch runs a call. Afterwards it refunds the memory that the call used temporarily, and reserves memory for
// the returned rows instead.
func (r *ShardReader) fetch(ctx context.Context, c *route.Call) error {
	var taken atomic.Int64
	r.Address(ctx, c)
	c.Stopped = r.starved.Load
	c.Afford = func(bytes int) bool {
		ok := r.charge(bytes)
		if ok {
			taken.Add(int64(bytes))
		}
		return ok
	}
	err := r.do(ctx, c)
	r.Memory.Refund(taken.Load())
	if err == nil && !r.retain(c.Rows) {
		return ErrNoMemory
	}
	return cmp.Or(err, r.checkExtent())
}

func (r *ShardReader) charge(bytes int) bool {
	ok := r.Memory.Reserve(bytes)
	if !ok {
		r.starved.Store(true)
	}
	return ok
}

// retain reserves memory for rows. The total is capped at what a run holds at one time: one page, plus
// another page's worth waiting to be merged.
func (r *ShardReader) retain(rows []kv.Row) bool {
	size := 0
	for i := range rows {
		size += len(rows[i].Key) + len(rows[i].Value)
	}
	r.answersMu.Lock()
	defer r.answersMu.Unlock()
	r.lastAnswerAt = time.Now()
	r.firstAnswerAt = cmp.Or(r.firstAnswerAt, r.lastAnswerAt)
	r.largest = max(r.largest, size)
	more := min(size, 2*r.selected.MaxBytes+r.largest-r.retained)
	r.retained += more
	return r.charge(more)
}

// readingTime returns the time between the first and the last response.
func (r *ShardReader) readingTime() time.Duration {
	r.answersMu.Lock()
	defer r.answersMu.Unlock()
	return r.lastAnswerAt.Sub(r.firstAnswerAt)
}

// largestRecord estimates the size of the largest record in the table.
func (r *ShardReader) largestRecord() int64 { return max(int64(r.target.Settings.MaxValueSize), 1<<20) }

// layouts caches the shard layouts of queried tables. The whole cache is cleared when it exceeds maxLayouts,
// so that dropped tables do not accumulate.
type layouts struct {
	mu    sync.Mutex
	byKey map[layoutKey]*query.Layout
}

// A layoutKey identifies a cached shard layout. Users with a byte quota get a separate layout, because a layout
// also records whether a scan may be admitted by a server that does not read the data. Such a server cannot
// enforce a byte quota.
type layoutKey struct {
	table     int32
	byteQuota bool
}

const maxLayouts = 1024

func (l *layouts) of(k layoutKey) *query.Layout {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byKey == nil || len(l.byKey) > maxLayouts {
		l.byKey = map[layoutKey]*query.Layout{}
	}
	if l.byKey[k] == nil {
		l.byKey[k] = new(query.Layout)
	}
	return l.byKey[k]
}
