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
	// maxInFlight bounds the calls that a connection has at the router, and the commands in a batch.
	maxInFlight = 256
	// maxJoined bounds the operations of commands that share a log entry, in bytes. It is below the
	// size of a request that every table takes.
	maxJoined = 64 << 10
	// maxIdle is the number of requests and units that a batch keeps for reuse.
	maxIdle = 32
	// fewUnits are searched one by one, which is faster than making a map.
	fewUnits = 16
	// unitCost is about the memory that a key of a command takes until the command is answered.
	unitCost = 1 << 10
)

// batch is the commands that run at the same time, grouped by key. Calls at the router have no order, so a
// command joins a batch only if that cannot be noticed, or if the table allows it; see admits. A batch can
// also run as a transaction (atomic.go).
type batch struct {
	s        *session
	requests []*request
	units    []*unit
	byKey    map[string]*unit // all units, if there are more than fewUnits
	reads    []*request       // the commands behind the requests; see reads.go
	pipeline pipeline         // the commands behind those

	borrowed   *spares
	calls      []*route.Call
	running    atomic.Int32 // calls at the router, and one more until await
	finished   chan struct{}
	replyBytes atomic.Int64 // taken from the session's memory until the batch is answered

	// Bound once, since a method value would allocate for each call.
	onDone   func(*route.Call)
	onAfford func(int) bool
	nowMS    func() int64
}

// unit is the operations of a batch on one key. They are applied atomically.
type unit struct {
	call    route.Call
	edit    kv.Edit
	inspect kv.Inspect

	key     []byte
	ops     []byte
	started bool  // by startEarly
	joins   bool  // further writes of the same kind may be added
	large   bool  // see findLarge
	table   int32 // the id of the table that has answered its call; 0 after a transaction
	results object.Results
	err     string // the reply if there are no results
	limit   error  // the limitError behind err, if there is one
	unknown bool   // they may have been applied nevertheless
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

// plan translates a command.
func (b *batch) plan(c *command, args [][]byte) *request {
	q := reuse(&b.spare().requests)
	*q = request{cmd: c, op: c.op, steps: q.steps[:0], ops: q.ops[:0], nowMS: b.nowMS, reply: replyPlain, session: b.s}
	q.err = c.plan(q, args)
	switch {
	case q.err != "":
	case slices.ContainsFunc(q.steps, func(s step) bool { return len(s.key) > key.MaxHashKeyLen }):
		q.err = errLongKey
	case len(q.steps) > 1 && !b.onAfford(len(q.steps)*unitCost):
		q.err = errPlanMemory
	}
	if q.err != "" {
		q.steps = q.steps[:0]
	}
	return q
}

// place adds a request behind those of the batch, and first finishes these if it has to.
func (b *batch) place(q *request) {
	if q.maxAge = b.s.maxAgeOf(q); b.holdRead(q) {
		return
	}
	atomically := len(q.steps) > 1 && q.maxAge == 0 && b.s.atomicAcrossKeys()
	apart := atomically || len(q.steps) > 1 && b.s.limited()
	if apart || !b.admits(q) {
		b.finishUnits()
	}
	switch b.add(q); {
	case atomically:
		b.runAtomically(q.op.Write())
		b.answer()
		b.clear()
	case apart:
		b.finishUnits()
	case len(b.requests) == 1 && len(q.steps) == 1 && !q.op.Write():
		b.startEarly(b.units[0])
	}
}

// startEarly starts a read that is first in its batch, and finishes the batch if the answer comes at once, as it
// does from memory. A pipeline of such reads thus keeps using one unit, which stays in the processor's cache.
func (b *batch) startEarly(u *unit) {
	u.started, u.joins = true, false
	b.running.Add(1)
	if b.s.front.o.Router.Start(b.prepare(u)); b.running.Load() == 1 {
		b.finishUnits()
	}
}

// await returns when all calls that were started are done.
func (b *batch) await() {
	if b.running.Add(-1) > 0 {
		<-b.finished
	}
	b.running.Store(1)
}

// admits reports whether q may run together with the commands before it. It may if it follows writes
// of its kind to the same key, since they are then applied in order as one.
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

// pipelinesKeyByKey is false after an error, which is left to the call.
func (s *session) pipelinesKeyByKey() bool {
	t, err := s.selectedTable()
	return err == nil && t.Settings.Redis.Pipelines == setting.KeyByKey
}

// joins reports whether q is a write whose work and result are small, so that many fit into the limits
// of one object.Run.
func (q *request) joins() bool { return q.cmd.is(light) && q.op == q.cmd.op }

// takes reports whether a pipelined command on the unit's key may be added to it.
func (u *unit) takes(q *request) bool {
	return u.joins && q.joins() && u.call.Op == q.op && len(u.ops)+len(q.ops) <= maxJoined &&
		!q.session.keepsOldValues() && !q.session.indexesArrays()
}

// keepsOldValues reports whether the table's feed has old values. They are limited for each write, so commands then
// share only a transaction, which is rejected at that limit.
func (s *session) keepsOldValues() bool {
	t, err := s.selectedTable()
	return err == nil && t.Settings.Changes.Keep > 0 && t.Settings.Changes.OldValues
}

// indexesArrays is like keepsOldValues for the limit on index entries, which short commands reach only with arrays.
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

// add appends the steps of q to the units of their keys.
func (b *batch) add(q *request) {
	b.requests = append(b.requests, q)
	for i := range q.steps {
		s := &q.steps[i]
		u := b.unitOf(s.key)
		switch {
		case u == nil:
			u = b.newUnit(s.key, q)
		case u.call.Op != q.op && (u.call.Op.Write() || q.op.Write()):
			u.call.Op = load.Txn
		}
		u.attach(q, s)
	}
}

func (u *unit) attach(q *request, s *step) {
	u.ops = append(u.ops, q.ops[s.from:s.to]...)
	u.call.Stage = min(u.call.Stage, q.stage)
	u.call.Needs |= gate.RightsFor(q.op)
	s.unit = u
}

func (b *batch) newUnit(key []byte, q *request) *unit {
	u := reuse(&b.spare().units)
	u.key, u.ops, u.joins, u.err, u.unknown = key, u.ops[:0], q.joins(), "", false
	u.call.Op, u.call.Needs, u.started, u.large = q.op, 0, false, false
	u.call.Stage, u.call.MaxAge, u.limit = q.stage, q.maxAge, nil
	u.table = 0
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

// finishUnits runs the batch, writes its replies and leaves it empty.
func (b *batch) finishUnits() {
	if len(b.requests) == 0 {
		return
	}
	if len(b.requests) == 1 && len(b.reads) > 0 && b.units[0].started { // that read joins their first round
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

// runPipelined runs the units of several commands, each of which counts against limits.
func (b *batch) runPipelined() {
	run := func() { b.runGroups(b.units, (*batch).runAtOnce) }
	if !slices.ContainsFunc(b.requests, func(q *request) bool { return len(q.steps) > 1 }) {
		run()
		return
	}
	if b.units[0].started { // this read has no pin, so it is sent again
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

// run sends all units to the gate, and waits for them. It sends no more once their results have used up
// the connection's memory.
func (b *batch) run() { b.runWith((*batch).runAtOnce) }

// runGroups gives units to runSome in groups, for as long as there is memory for their results.
func (b *batch) runGroups(all []*unit, runSome func(*batch, []*unit) (resultBytes int)) {
	resultBytes, exhausted := 0, false
	for units := range slices.Chunk(all, maxInFlight) {
		if exhausted = exhausted || resultBytes > 0 && !b.onAfford(resultBytes); !exhausted {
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
		u.edit = kv.Edit{HashKey: u.key, Ops: u.ops}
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
	case c.Err != nil && c.Op.Write() && errors.Is(c.Err, kv.ErrTooLarge) && b.s.front.o.Router.Transacts():
		// The table's limit on a request does not apply to a transaction, so one key takes what several take.
		if _, err := b.transactOn([]*unit{u}, alone); err != nil {
			u.fail(err)
		}
	case c.Err != nil || c.Status != kv.OK:
		u.err, u.unknown = b.s.callError(c), errors.Is(kv.Class(c.Err), kv.ErrTimeout)
	case c.Op.Write():
		u.results = c.Outcome.Results
	case len(c.Rows) == 1:
		u.results = c.Rows[0].Value
	default:
		u.results = nil // which reads as object.Malformed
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
	for _, u := range b.units {
		if len(spare.units) < maxIdle && cap(u.ops) <= idleBuffer && u.small() {
			u.key, u.results, u.edit, u.inspect = nil, nil, kv.Edit{}, kv.Inspect{}
			spare.units = append(spare.units, u)
		}
	}
	clear(b.calls)
	if b.replyBytes.Load() != 0 {
		b.s.memory.release(int(b.replyBytes.Swap(0)))
	}
	b.requests, b.units, b.byKey = emptied(b.requests), emptied(b.units), nil
}

// small reports whether the call holds little memory.
func (u *unit) small() bool {
	return len(u.call.Outcome.Results) <= idleBuffer && (len(u.call.Rows) == 0 || len(u.call.Rows[0].Value) <= idleBuffer)
}

func emptied[T any](s []*T) []*T {
	if clear(s); cap(s) > maxInFlight {
		return nil
	}
	return s[:0]
}
