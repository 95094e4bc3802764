package httpapi

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// read prepares a run of the selection on one table, and hands it to use.
//
// The run takes memory as its records arrive. If there is none, the request gives back all that it has, waits for
// enough to read a short page, and starts over. Requests thus never hold memory while they wait for more.
func (r *request) read(ctx context.Context, s *selection, use func(*query.Run, *shardReader) error) error {
	r.reads = true
	s.MaxBytes = min(cmp.Or(s.MaxBytes, maxPageBytes), int(r.maxBytes/16))
	err := r.onOneTable(ctx, func(t *route.Description) error {
		first := r.newShardReader(t, s)
		err := first.run(use)
		if err == nil || !first.starved.Load() {
			return err
		}
		s.MaxBytes = min(s.MaxBytes, pageBytes)
		if err := r.reserveAnew(ctx, 4*(pageBytes+first.largestRecord())); err != nil {
			return err
		}
		return r.newShardReader(t, s).run(use)
	})
	if err != nil && ctx.Err() != nil && !errors.Is(err, errNoMemory) {
		return errTooLarge.because("the records could not be read within %v; narrow the selection, "+
			"divide it with part and parts, or use the shell", requestTimeout)
	}
	return err
}

// shardReader takes the requests of a query.Run to the shards, and accounts for the memory of their answers.
type shardReader struct {
	*request
	target   *route.Description
	selected *selection
	level    int32
	first    atomic.Pointer[route.Call]
	starved  atomic.Bool // an answer has found no memory

	answersMu sync.Mutex
	largest   int          // the bytes of the largest answer
	retained  int          // the bytes of answers that the run may still hold
	last      query.Answer // see formerCursor
}

func (r *request) newShardReader(t *route.Description, s *selection) *shardReader {
	return &shardReader{request: r, target: t, selected: s, level: r.gate.ReleaseLevel()}
}

func (r *shardReader) run(use func(*query.Run, *shardReader) error) error {
	first := firstCalls.Get().(*route.Call)
	defer firstCalls.Put(first)
	r.first.Store(first)
	run, err := query.NewWith(r.queryTable(), r.selected.Query, r.selected.Options)
	if err == nil {
		err = use(run, r)
	}
	return fromQuery(err)
}

func (r *shardReader) queryTable() query.Table {
	t := query.Table{Name: r.table, Describe: r.describeTable, SealKey: r.sealKey, DropsHints: true}
	if r.byRanges() {
		t.Ask, t.Layout = r.askRange, new(query.Layout)
		return t
	}
	byteQuota := !math.IsInf(r.gate.Guard().Meter(r.who).BytesPerSecond(), 1)
	t.Ask, t.Layout = r.ask, r.layouts.of(layoutKey{table: r.target.ID, byteQuota: byteQuota})
	t.ServerOf = func(slot uint16) string { return cmp.Or(r.router.ShardAt(r.target.ID, slot).Leader, "this server") }
	return t
}

func (r *shardReader) describeTable(ctx context.Context) (query.Description, error) {
	number, err := r.router.NumberOf(ctx, r.target)
	if err != nil {
		return query.Description{}, fromGate(err)
	}
	return query.Description{Number: number, Level: r.level}, nil
}

func (r *shardReader) sealKey(ctx context.Context, fresh bool) []byte {
	return r.router.SealKey(ctx, r.target.ID, fresh)
}

// firstCalls has calls whose buffers are used again. Most runs make only one call.
var firstCalls = sync.Pool{New: func() any { return new(route.Call) }}

// newCall returns a call whose results stay valid until the run ends.
func (r *shardReader) newCall(q *kv.Select) *route.Call {
	c := r.first.Swap(nil)
	if c == nil {
		c = new(route.Call)
	}
	c.Op, c.Query = load.Scan, q
	c.Stage, c.CountOnly = gate.StageOfSelect(q), false
	return c
}

func (r *shardReader) ask(ctx context.Context, q *kv.Select) (a query.Answer, err error) {
	c := r.newCall(q)
	if err := r.fetch(ctx, c); err != nil {
		return a, err
	}
	return query.Answer{Selected: *c.Selected, Rows: c.Rows}, nil
}

// fetch runs a call. The memory that it has needed on its way is given back, and its rows are charged instead.
func (r *shardReader) fetch(ctx context.Context, c *route.Call) error {
	var taken atomic.Int64
	r.address(ctx, c)
	c.Stopped = r.starved.Load
	c.Afford = func(bytes int) bool {
		ok := r.charge(bytes)
		if ok {
			taken.Add(int64(bytes))
		}
		return ok
	}
	err := r.do(ctx, c)
	r.refund(taken.Load())
	if err == nil && !r.retain(c.Rows) {
		return errNoMemory
	}
	return err
}

func (r *shardReader) charge(bytes int) bool {
	ok := r.afford(bytes)
	if !ok {
		r.starved.Store(true)
	}
	return ok
}

// retain charges for rows, up to what a run holds at once: a page, and as much again that waits to be merged.
func (r *shardReader) retain(rows []kv.Row) bool {
	size := 0
	for i := range rows {
		size += len(rows[i].Key) + len(rows[i].Value)
	}
	r.answersMu.Lock()
	defer r.answersMu.Unlock()
	r.largest = max(r.largest, size)
	more := min(size, 2*r.selected.MaxBytes+r.largest-r.retained)
	r.retained += more
	return r.charge(more)
}

// largestRecord estimates the bytes of the largest record in the table.
func (r *shardReader) largestRecord() int64 { return max(int64(r.target.Settings.MaxValueSize), 1<<20) }

var failureOfRefusal = map[error]failure{
	query.ErrNoIndex: errNoIndex, query.ErrIndexNotReady: errIndexNotReady, query.ErrNeedsUpgrade: errNotSupported,
	query.ErrHidden: errTooLarge, query.ErrTooLarge: errTooLarge,
}

func fromQuery(err error) error {
	if errors.Is(err, query.ErrTableChanged) {
		return errTableReplaced
	}
	if refusal, ok := errors.AsType[*query.Refusal](err); ok {
		return cmp.Or(failureOfRefusal[refusal.Reason], errInvalid).because("%v", refusal)
	}
	return err
}

// layouts remembers the shards of the tables that are queried. It forgets all at maxLayouts, since tables come and go.
type layouts struct {
	mu    sync.Mutex
	byKey map[layoutKey]*query.Layout
}

// layoutKey keeps the users with a quota on bytes apart. A layout also remembers whether a scan may be admitted by a
// server that does not read for it, and such a server cannot enforce their quota.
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
