package redis

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

const (
	// maxInFlight is the maximum number of concurrent router calls per connection, and also the maximum number
	// of commands in a batch.
	maxInFlight = 256
	// maxJoined is the maximum total size, in bytes, of the operations that are merged into one write. It is
	// below the smallest request size limit that a table can have.
	maxJoined = 64 << 10
	// maxIdle is the number of requests and units that a batch keeps for reuse.
	maxIdle = 32
	// fewUnits is the number of units up to which a linear search is faster than building a map.
	fewUnits = 16
	// unitCost is the approximate memory that each key of a command uses until the command has been answered.
	unitCost = 1 << 10
	// smallResult is the part of unitCost that covers the key's result.
	smallResult = 32
)

// A batch is a set of commands that run concurrently. The operations on each key are grouped into one unit. A
// batch can also run as a transaction (see atomic.go).
//
// The router does not preserve the order of concurrent calls. A command is therefore added to a batch only if
// the client cannot observe any reordering, or if the table's settings allow reordering; see batch.admits.
type batch struct {
	s        *session
	requests []*request
	units    []*unit
	byKey    map[string]*unit // index of units; built only if there are more than fewUnits
	reads    []*request       // commands queued after requests; see reads.go
	pipeline pipeline         // commands queued after reads

	omittedExpiries int // see addAll

	borrowed   *spares
	calls      []*route.Call
	running    atomic.Int32 // router calls in flight, plus one until await is called
	finished   chan struct{}
	replyBytes atomic.Int64 // bytes reserved from the session's memory until the replies are written

	// These callbacks are created once, because creating a method value for each call would allocate.
	onDone   func(*route.Call)
	onAfford func(int) bool
	nowMS    func() int64
}

// A unit holds all of a batch's operations on one key. They are applied atomically.
type unit struct {
	call    route.Call
	edit    kv.Edit
	inspect kv.Inspect

	key     []byte
	ops     []byte
	started bool  // already started by startEarly
	joins   bool  // more writes of the same kind may be merged into this unit
	large   bool  // see findLarge
	whole   bool  // see kv.Edit.Whole
	table   int32 // ID of the table that served the call; 0 after a transaction
	results object.Results
	err     string // the error reply, if there are no results
	limit   error  // the limitError that caused err, if any
	unknown bool   // the operations may have been applied despite err
}

func (b *batch) init(s *session) {
	b.s, b.finished = s, make(chan struct{}, 1)
	b.running.Store(1)
	b.onDone = func(*route.Call) {
		if b.running.Add(-1) == 0 {
			b.finished <- struct{}{}
		}
	}
	b.onAfford = func(n int) bool {
		ok := s.memory.take(n)
		if ok {
			b.replyBytes.Add(int64(n))
		}
		return ok
	}
	b.nowMS = func() int64 { return s.front.o.Now().UnixMilli() }
}

var errPlanMemory = "OOM " + errNoMemory.Error()

// plan translates a command and its arguments to a request.
func (b *batch) plan(c *command, args [][]byte) *request {
	q := reuse(&b.spare().requests)
	*q = request{cmd: c, op: c.op, steps: q.steps[:0], ops: q.ops[:0], nowMS: b.nowMS, reply: replyPlain, session: b.s}
	q.err = c.plan(q, args)
	q.oversized = q.hasTooManyKeys()
	switch {
	case q.err != "":
	case slices.ContainsFunc(q.steps, func(s step) bool { return len(s.key) > key.MaxHashKeyLen }):
		q.err = errLongKey
	case len(q.steps) > 1 && !b.onAfford(q.cost()):
		q.err = errPlanMemory
	}
	if q.err != "" {
		q.steps, q.oversized = q.steps[:0], false
	}
	return q
}

// place adds request q to the end of the batch. If q cannot run concurrently with the pending requests, place
// finishes those first.
func (b *batch) place(q *request) {
	if q.maxAge = b.s.maxAgeOf(q); b.holdRead(q) {
		return
	}
	if q.oversized {
		b.finishUnits()
		b.runOversized(q)
		return
	}
	atomically := len(q.steps) > 1 && q.maxAge == 0 && b.s.atomicAcrossKeys()
	apart := atomically || len(q.steps) > 1 && b.s.limited()
	if apart || !b.admits(q) {
		b.finishUnits()
	}
	switch b.add(q); {
	case atomically:
		b.runAtomically(q)
		b.answer()
		b.clear()
	case apart:
		b.finishUnits()
	case len(b.requests) == 1 && len(q.steps) == 1 && !q.op.Write():
		b.startEarly(b.units[0])
	}
}

// startEarly immediately starts a read that is the first request in its batch. If the result is available at
// once, as it is for data in memory, the batch is finished. A pipeline of such reads then keeps reusing one
// unit, which stays in the CPU cache.
func (b *batch) startEarly(u *unit) {
	u.started, u.joins = true, false
	b.running.Add(1)
	if b.s.front.o.Router.Start(b.prepare(u)); b.running.Load() == 1 {
		b.finishUnits()
	}
}

// await blocks until all started calls have completed.
func (b *batch) await() {
	if b.running.Add(-1) > 0 {
		<-b.finished
	}
	b.running.Store(1)
}

// admits reports whether q can run concurrently with the commands that are already in the batch. A write can
// always follow writes of the same kind to the same key, because they are merged and applied in order.
func (b *batch) admits(q *request) bool {
	if len(b.requests) >= maxInFlight || len(b.reads) > 0 {
		return false
	}
	if len(b.units) == 0 || len(q.steps) == 0 {
		return true
	}
	for i := range q.steps {
		u := b.unitOf(q.steps[i].key)
		if u != nil && !u.takes(q) {
			return false
		}
		if (u == nil || len(b.units) > 1) && !b.s.pipelinesKeyByKey() {
			return false
		}
	}
	return true
}

// pipelinesKeyByKey reports whether the selected table allows pipelined commands on different keys to run
// independently. It returns false if the table lookup fails; the call itself then reports the error.
func (s *session) pipelinesKeyByKey() bool {
	t, err := s.selectedTable()
	return err == nil && t.Settings.Redis.Pipelines == setting.KeyByKey
}

// joins reports whether q can be merged with other writes. This requires that it does little work and has a
// small result, so that many such writes fit within the limits of one object.Run.
func (q *request) joins() bool { return q.cmd.is(light) && q.op == q.cmd.op }

// takes reports whether q, a pipelined command on the unit's key, can be merged into the unit.
func (u *unit) takes(q *request) bool {
	return u.joins && q.joins() && u.call.Op == q.op && len(u.ops)+len(q.ops) <= maxJoined &&
		!q.session.keepsOldValues() && !q.session.indexesArrays()
}

// keepsOldValues reports whether the table's change feed records old values. Their total size is limited per
// write, so commands on such a table are not merged into one write. They can still share a transaction, which
// is rejected if it reaches the limit.
func (s *session) keepsOldValues() bool {
	t, err := s.selectedTable()
	return err == nil && t.Settings.Changes.Keep > 0 && t.Settings.Changes.OldValues
}

// indexesArrays reports whether the table has an index on array elements. Commands on such a table are not
// merged into one write, because even short commands could then reach the per-write limit on index entries;
// see also keepsOldValues.
func (s *session) indexesArrays() bool {
	t, err := s.selectedTable()
	return err == nil && slices.ContainsFunc(t.Settings.RecordIndexes, func(x setting.Index) bool {
		return expr.Multivalued(x.Fields.Paths) > 0
	})
}

func (b *batch) unitOf(key []byte) *unit {
	if b.byKey != nil {
		return b.byKey[string(key)]
	}
	for _, u := range b.units {
		if bytes.Equal(u.key, key) {
			return u
		}
	}
	return nil
}

// add adds q to the batch, appending each of its steps to the unit for that step's key.
func (b *batch) add(q *request) {
	b.requests = append(b.requests, q)
	b.addSteps(q, q.steps)
}

func (b *batch) addSteps(q *request, steps []step) {
	for i := range steps {
		s := &steps[i]
		b.unitFor(q, s.key).attach(q, s, q.ops[s.from:s.to])
	}
}

// unitFor returns the unit to which q's operations on key are added, and creates it if necessary.
func (b *batch) unitFor(q *request, key []byte) *unit {
	u := b.unitOf(key)
	switch {
	case u == nil:
		u = b.newUnit(key, q)
	case u.call.Op != q.op && (u.call.Op.Write() || q.op.Write()):
		u.call.Op = load.Txn
	}
	return u
}

func (u *unit) attach(q *request, s *step, ops []byte) {
	u.ops = append(u.ops, ops...)
	u.call.Stage = min(u.call.Stage, q.stage)
	u.call.Needs |= gate.RightsFor(q.op)
	s.unit = u
}

func (b *batch) newUnit(key []byte, q *request) *unit {
	u := reuse(&b.spare().units)
	u.key, u.ops, u.joins, u.err, u.unknown = key, u.ops[:0], q.joins(), "", false
	u.call.Op, u.call.Needs, u.started, u.large = q.op, 0, false, false
	u.call.Stage, u.call.MaxAge, u.limit = q.stage, q.maxAge, nil
	u.table, u.whole = 0, false
	b.units = append(b.units, u)
	if b.byKey != nil {
		b.byKey[string(key)] = u
	} else if len(b.units) > fewUnits {
		b.byKey = make(map[string]*unit, 4*fewUnits)
		for _, each := range b.units {
			b.byKey[string(each.key)] = each
		}
	}
	return u
}

// finishUnits runs the batch, writes its replies and clears it.
func (b *batch) finishUnits() {
	if len(b.requests) == 0 {
		return
	}
	// the read that was started early joins the first round of queued reads
	if len(b.requests) == 1 && len(b.reads) > 0 && b.units[0].started {
		b.reads, b.requests = slices.Insert(b.reads, 0, b.requests[0]), b.requests[:0]
		b.finishReads()
		return
	}
	if len(b.requests) == 1 {
		b.run()
	} else {
		b.runPipelined()
	}
	b.answer()
	b.clear()
	if len(b.reads) > 0 {
		b.finishReads()
	}
}

// runPipelined runs the units of a batch that contains several commands. Each command is counted separately
// against rate limits.
func (b *batch) runPipelined() {
	run := func() { b.runGroups(b.units, (*batch).runAtOnce) }
	if !slices.ContainsFunc(b.requests, func(q *request) bool { return len(q.steps) > 1 }) {
		run()
		return
	}
	if b.units[0].started { // this read was not pinned to a table, so send it again
		b.await()
		b.units[0].started = false
	}
	b.runOnOneTable(run)
}

func (b *batch) answer() {
	for _, q := range b.requests {
		q.answer(&b.s.out)
		b.s.flushIfLong()
	}
}

// run sends all units to the gate and waits for their results. It stops sending units once the results have
// used up the connection's memory budget.
func (b *batch) run() { b.runWith((*batch).runAtOnce) }

// runGroups divides the units (the batch's operations, one unit per key) into groups of at most maxInFlight, and
// executes each group with the given function. Once there is no memory left for results, the remaining units
// fail.
func (b *batch) runGroups(all []*unit, runSome func(*batch, []*unit) (resultBytes int)) {
	resultBytes, exhausted := 0, false
	for units := range slices.Chunk(all, maxInFlight) {
		exhausted = exhausted || (resultBytes > maxInFlight*smallResult && !b.onAfford(resultBytes))
		if !exhausted {
			resultBytes = runSome(b, units)
			continue
		}
		for _, u := range units {
			u.err = errReplyMemory
		}
	}
}

func (b *batch) runAtOnce(units []*unit) (resultBytes int) {
	b.calls = b.calls[:0]
	for _, u := range units {
		if !u.started {
			b.calls = append(b.calls, b.prepare(u))
		}
	}
	if len(b.calls) > 0 {
		b.running.Add(int32(len(b.calls)))
		b.s.front.o.Router.Start(b.calls...)
	}
	b.await()
	for _, u := range units {
		b.conclude(u)
		resultBytes += len(u.results)
	}
	return resultBytes
}

func (b *batch) prepare(u *unit) *route.Call {
	c := &u.call
	b.s.address(c)
	c.Done, c.Afford = b.onDone, b.onAfford
	if c.Op.Write() {
		u.edit = kv.Edit{HashKey: u.key, Ops: u.ops, Whole: u.whole}
		c.Write, c.Query = &u.edit, nil
	} else {
		u.inspect = kv.Inspect{Ops: u.ops, Want: kv.Want{HashKey: u.key}}
		c.Write, c.Query = nil, &u.inspect
	}
	return c
}

func (b *batch) conclude(u *unit) {
	if u.call.Err == nil {
		u.table = u.call.TableID()
	}
	switch c := &u.call; {
	case c.Err != nil && c.Op.Write() && errors.Is(c.Err, kv.ErrTooLarge):
		// Retry as a transaction, to which the table's request size limit does not apply. A single-key write is
		// then allowed to be as large as a multi-key one.
		if b.transactAlone(u); errors.Is(u.limit, errLongValue) && !u.whole {
			u.err = faultText(object.TooLarge) // as for a smaller request
		}
	case c.Err == nil && c.Status == kv.Invalid && u.whole:
		// A transaction may still succeed, because it is charged less for the expiry of a medium-sized hash.
		b.transactAlone(u)
	case c.Err != nil || c.Status != kv.OK:
		u.err, u.unknown = b.s.callError(c), errors.Is(kv.Class(c.Err), kv.ErrTimeout)
	case c.Op.Write():
		u.results = c.Outcome.Results
	case len(c.Rows) == 1:
		u.results = c.Rows[0].Value
	default:
		u.results = nil // decodes as object.Malformed
	}
}

// clear empties the batch. It keeps a few small requests and units for the next one.
func (b *batch) clear() {
	spare := b.spare()
	for _, q := range b.requests {
		if len(spare.requests) < maxIdle && cap(q.ops) <= idleBuffer && cap(q.steps) <= maxIdle {
			clear(q.steps)
			q.pattern = nil
			spare.requests = append(spare.requests, q)
		}
	}
	b.requests, b.omittedExpiries = emptied(b.requests), 0
	b.clearUnits()
	b.releaseDownTo(0)
}

func (b *batch) clearUnits() {
	spare := b.spare()
	for _, u := range b.units {
		if len(spare.units) < maxIdle && cap(u.ops) <= idleBuffer && u.small() {
			u.key, u.results, u.edit, u.inspect = nil, nil, kv.Edit{}, kv.Inspect{}
			spare.units = append(spare.units, u)
		}
	}
	clear(b.calls)
	b.units, b.byKey = emptied(b.units), nil
}

// releaseDownTo releases the memory that the batch has reserved since replyBytes had the given value.
func (b *batch) releaseDownTo(reserved int64) {
	if b.replyBytes.Load() != reserved {
		b.s.memory.release(int(b.replyBytes.Swap(reserved) - reserved))
	}
}

// small reports whether the unit's result buffers are small enough to keep for reuse.
func (u *unit) small() bool {
	return len(u.call.Outcome.Results) <= idleBuffer && (len(u.call.Rows) == 0 || len(u.call.Rows[0].Value) <= idleBuffer)
}

func emptied[T any](s []*T) []*T {
	if clear(s); cap(s) > maxInFlight {
		return nil
	}
	return s[:0]
}
