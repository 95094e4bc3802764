package oxia

import (
	"context"
	"errors"
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// shardID is what Oxia calls a shard: the table id shifted left by 16 bits, plus the partition
// index. It is never 0, since table ids start at 1, and is exactly representable as a JavaScript
// number.
type shardID int64

func shardOf(table, partition int32) shardID { return shardID(table)<<16 | shardID(partition) }

func (s shardID) table() int32     { return int32(s >> 16) }
func (s shardID) partition() int32 { return int32(uint16(s)) }

// slot returns the first slot of the partition. That is the index with its bits reversed, which
// does not depend on the partition count.
func (s shardID) slot() uint16 { return bits.Reverse16(uint16(s)) }

// valid reports that there can be such a shard.
func (s shardID) valid() bool { return s > 0 && s>>16 <= 1<<31-1 }

// shardRequest is one operation on one partition. It implements gate.Caller and turns the gate's
// callbacks into a blocking call. request.Op selects which of write, key, query and lookup is used.
//
// From enter until done is signalled the request belongs to the gate, which may run found and the
// query's encoder on another goroutine. After that the handler can read the results, enter again to
// retry, or free the request.
type shardRequest struct {
	pass gate.Pass
	done chan struct{} // has room for one
	peer string

	request gate.Request
	write   kv.Update
	key     []byte
	query   kv.Range
	lookup  kv.Lookup
	wait    bool // if it is forwarded and finds no rows, the leader waits for the next write
	renew   bool // key is a session, whose time begins anew

	forwarded bool // another server has answered
	err       error
	out       kv.Outcome
	status    kv.Status
	found     func(*kv.Record)
	restart   func()        // if set, called before a read is repeated: the last attempt may have given rows
	timeout   time.Duration // of the session that is renewed
	more      bool          // of a query: a limit has left records behind
}

// newCall returns a pooled request on behalf of the client in ctx. Release it with free.
func (s *service) newCall(ctx context.Context, shard shardID, op load.Op) *shardRequest {
	c := s.take(shard.table(), shard.partition(), op)
	c.peer, c.request.Who = connectionOf(ctx).peer, callerOf(ctx)
	return c
}

func (s *service) take(table, partition int32, op load.Op) *shardRequest {
	c := s.calls.Get().(*shardRequest)
	c.request = gate.Request{Op: op, Table: table, Partition: partition, Model: setting.ModelOrdered}
	return c
}

// free returns c to the pool. The steps are cleared so that the retained slice does not keep the
// client's keys and values alive.
func (s *service) free(c *shardRequest) {
	clear(c.write.Steps)
	*c = shardRequest{pass: c.pass, done: c.done, write: kv.Update{Steps: c.write.Steps[:0]}}
	s.calls.Put(c)
}

// enter resets the result of any earlier attempt and submits c to the local gate. The caller must
// then receive from c.done exactly once.
func (c *shardRequest) enter() {
	c.err, c.status, c.more, c.forwarded = nil, kv.OK, false, false
	c.request.Heartbeat = c.renew
	c.pass.Enter(c.request, time.Now())
}

// update executes c.write and leaves one outcome per step in c.out.Steps. If a step stops at
// kv.MaxRemoved, the remainder is submitted as a further update with a new idempotency token. An
// error after the first update is reported as in doubt, because part of the write has been applied.
func (s *service) update(ctx context.Context, c *shardRequest) error {
	steps := c.write.Steps
	defer func() { c.write.Steps = steps }()
	var earlier []kv.StepOutcome
	for first := true; ; first = false {
		c.write.Once = kv.Once{ID: [2]uint64{rand.Uint64(), rand.Uint64()}, UntilMS: s.onceUntil(c)}
		if err := s.run(ctx, c); err != nil {
			if !first {
				return gate.InDoubt(err)
			}
			return err
		}
		last := len(c.out.Steps) - 1
		rest, more := c.write.Steps[last].Rest(&c.out.Steps[last])
		if !more {
			break
		}
		earlier = append(earlier, c.out.Steps[:last]...)
		c.write.Steps = c.write.Steps[last:]
		c.write.Steps[0] = rest
		// Requests behind an invalid step must not be applied, which the next update cannot know.
		end := slices.IndexFunc(c.write.Steps, func(s kv.Step) bool { return s.Act == kv.ActBoundary })
		if end >= 0 && slices.ContainsFunc(earlier, func(o kv.StepOutcome) bool { return o.Status == kv.Invalid }) {
			c.write.Steps = c.write.Steps[:end+1]
		}
	}
	if len(earlier) > 0 {
		c.out.Steps = append(earlier, c.out.Steps...)
	}
	return nil
}

// run executes the request here or at the leader of its partition, and retries for gate.Patience
// while there is no leader or it is busy. The server does the waiting because the Python and Node
// clients never retry. A write must have an id (kv.Once), which makes it safe to repeat after a
// lost answer.
//
// Errors are those of package kv, for refusal to convert. After a read without an error, the caller
// must still check c.status.
func (s *service) run(ctx context.Context, c *shardRequest) error {
	retry := gate.Retry{Until: time.Now().Add(gate.Patience), Stop: s.closing, Write: c.request.Op.Write(), Once: true, Busy: true}
	c.request.Attempts = new(gate.Attempts)
	defer func() { c.request.Attempts = nil }() // c may go on with other keys
	for {
		err := s.attempt(ctx, c)
		if errors.Is(err, errNoNamespace) {
			return retry.Outcome(s.gate.Hidden(c.request.Who))
		}
		if !retry.Again(ctx, err) {
			return retry.Outcome(err)
		}
	}
}

// attempt tries the local gate and, if the partition is led elsewhere, forwards the request once. A
// request served locally therefore never depends on the meta servers.
func (s *service) attempt(ctx context.Context, c *shardRequest) error {
	err := s.runHere(c)
	if err != nil && c.restart != nil {
		c.restart()
	}
	if !gate.Elsewhere(err) {
		return err
	}
	switch n, unknown := s.admitTo(ctx, c.shard(), c.hop); {
	case unknown == nil:
		return s.forward(ctx, c, n)
	case errors.Is(unknown, errNoNamespace):
		return unknown
	}
	return err // no meta server answers at present
}

// admitTo returns the namespace of a shard for a request. A caller without any right on it gets
// errNoNamespace, so that errors do not reveal which tables exist. hop describes the request for the
// audit log.
func (s *service) admitTo(ctx context.Context, shard shardID, hop func(namespace) gate.Hop) (namespace, error) {
	n, err := s.routes.byShard(ctx, shard)
	if err != nil {
		return n, err
	}
	if err := s.hides(ctx, n); err != nil {
		s.gate.AuditRefusedHop(new(hop(n)), err)
		return namespace{}, errNoNamespace
	}
	return n, nil
}

// hides returns the refusal for a caller who must not learn that a namespace exists, or else nil.
func (s *service) hides(ctx context.Context, n namespace) error {
	if err := s.gate.Knows(callerOf(ctx), n.name); errors.Is(err, kv.ErrForbidden) {
		return err
	}
	return nil
}

// runHere makes one attempt on the local gate and waits for it. On success it updates the session
// deadlines.
func (s *service) runHere(c *shardRequest) error {
	c.enter()
	if <-c.done; c.err == nil {
		s.sessions.note(c)
	}
	return c.err
}

func (c *shardRequest) shard() shardID { return shardOf(c.request.Table, c.request.Partition) }

// natural reports whether the keys of the request must be flattened. Clients and forwarding
// servers make them for the hierarchical order: only a replica is sure to know the table's.
func (c *shardRequest) natural() bool { return c.pass.KeyOrder() == setting.Natural }

// Write implements gate.Caller.
func (c *shardRequest) Write() (kv.Write, error) {
	if c.natural() {
		for i := range c.write.Steps {
			s := &c.write.Steps[i]
			key.Flatten(s.Key)
			key.Flatten(s.End)
			for _, x := range s.Indexes {
				key.Flatten(x.Key)
			}
		}
	}
	return &c.write, nil
}

// Key implements gate.Caller.
func (c *shardRequest) Key() ([]byte, error) {
	if c.natural() {
		key.FlattenRow(c.key)
	}
	return c.key, nil
}

// Query implements gate.Caller.
func (c *shardRequest) Query(key.Slots) (kv.Query, error) {
	if c.natural() {
		key.FlattenRow(c.query.Lower)
		key.FlattenRow(c.query.Upper)
		for _, k := range c.lookup.Keys {
			key.Flatten(k)
		}
	}
	if c.request.Op == load.BatchGet {
		return &c.lookup, nil
	}
	return &c.query, nil
}

// Written implements gate.Caller. kv.Late means that the write's id was outside the window in which
// the shard remembers outcomes. The shard cannot tell whether an earlier attempt was applied, so
// the outcome is unknown.
func (c *shardRequest) Written(out kv.Outcome) {
	switch c.out = out; out.Status {
	case kv.OK:
		if !outcomesFit(c.write.Steps, out.Steps) {
			c.err = kv.ErrInvalid
		}
	case kv.Late:
		c.err = kv.ErrTimeout
	default:
		c.err = kv.ErrInvalid
	}
}

// outcomesFit reports whether outcomes can be those of steps. They need not be: a client that
// reuses the id of a write (kv.Once) is given the stored outcomes of the other one.
func outcomesFit(steps []kv.Step, outcomes []kv.StepOutcome) bool {
	last := len(outcomes) - 1
	if last < 0 || last >= len(steps) {
		return false
	}
	for i := range outcomes {
		if steps[i].Act == kv.ActOpenSession && steps[i].Session > 0 && outcomes[i].Session == 0 {
			return false // sessions.note would change the timeout of session 0, whoever owns it
		}
	}
	_, stopped := steps[last].Rest(&outcomes[last])
	invalid := slices.ContainsFunc(outcomes, func(o kv.StepOutcome) bool { return o.Status == kv.Invalid })
	return stopped || invalid && steps[last].Act == kv.ActBoundary || last == len(steps)-1
}

// Found implements gate.Caller.
func (c *shardRequest) Found(status kv.Status, r *kv.Record, _ uint32) {
	c.status = status
	if status == kv.OK && c.renew && len(r.Value) >= 4 {
		c.timeout = timeoutOf(r)
	}
	if status == kv.OK && c.found != nil {
		c.found(r)
	}
}

// Rows implements gate.Caller. The records have already gone to the query's collect callback, so
// only the status is of interest.
func (c *shardRequest) Rows(rows kv.Rows) {
	c.status, c.more = rows.Status, rows.Status == kv.Incomplete
	if c.more {
		c.status = kv.OK
	}
	rows.Release()
}

// Refuse implements gate.Caller.
func (c *shardRequest) Refuse(err error) { c.err = err }

// End implements gate.Caller.
func (c *shardRequest) End() { c.done <- struct{}{} }

// Peer implements gate.Connection.
func (c *shardRequest) Peer() string { return c.peer }

// Overdrawn implements gate.Connection. grpc bounds what waits for a client: a stream
// goes on once its last page is on its way.
func (c *shardRequest) Overdrawn() bool { return false }

// Afford implements gate.Connection.
func (c *shardRequest) Afford(int) bool { return true }

// Queue implements gate.Connection.
func (c *shardRequest) Queue(task func()) { go task() }

// collect adapts a callback to kv.Encoder, without encoding anything. Its arguments are valid only
// during the call.
type collect func(k []byte, r *kv.Record)

// AppendRecord implements kv.Encoder.
func (f collect) AppendRecord(dst, k []byte, r *kv.Record) []byte {
	f(k, r)
	return dst
}

// Overhead implements kv.Encoder.
func (f collect) Overhead() int { return 0 }
