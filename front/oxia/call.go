package oxia

import (
	"context"
	"errors"
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/generation"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// shardID is what Oxia calls a shard: the table id shifted left by 16 bits, plus the partition
// index, below the table's generation. It is never 0, since table ids start at 1, and is exactly representable as a JavaScript
// number.
type shardID int64

func shardOf(table, partition int32) shardID { return shardID(table)<<16 | shardID(partition) }

func (s shardID) table() int32     { return int32(s >> 16 & (1<<31 - 1)) }
func (s shardID) partition() int32 { return int32(uint16(s)) }

// slot returns the first slot of the partition. That is the index with its bits reversed, which
// does not depend on the partition count.
func (s shardID) slot() uint16 { return bits.Reverse16(uint16(s)) }

// valid reports that there can be such a shard.
func (s shardID) valid() bool { return s > 0 && s.generation() < 1<<generation.Bits }

// shardRequest is one operation on one partition. It implements gate.Caller and turns the gate's
// callbacks into a blocking call. request.Op selects which of write, key, query and lookup is used.
//
// While it runs, the gate may call found and the query's encoder on another goroutine. After that the
// handler can read the results, run the request again, or free it.
type shardRequest struct {
	pass  gate.Pass
	done  chan struct{} // has room for one
	peer  string
	shard shardID

	request gate.Request
	write   kv.Update
	key     []byte
	query   kv.Range
	lookup  kv.Lookup
	wait    bool // if it is forwarded and finds no rows, the leader waits for the next write

	forwarded bool // another server has answered
	err       error
	out       kv.Outcome
	status    kv.Status
	found     func(*kv.Record)
	restart   func() // if set, called before a read is repeated: the last attempt may have given rows
	more      bool   // of a query: a limit has left records behind
}

// newCall returns a pooled request on behalf of the client in ctx. Release it with free.
func (s *service) newCall(ctx context.Context, shard shardID, op load.Op) *shardRequest {
	c := s.calls.Get().(*shardRequest)
	c.request = gate.Request{Op: op, Table: shard.table(), Partition: shard.partition(), Model: setting.ModelOrdered, Who: callerOf(ctx)}
	c.request.Deadline, _ = ctx.Deadline()
	c.peer, c.shard = connectionOf(ctx).peer, shard
	return c
}

// free returns c to the pool. The steps are cleared so that the retained slice does not keep the
// client's keys and values alive.
func (s *service) free(c *shardRequest) {
	clear(c.write.Steps)
	*c = shardRequest{pass: c.pass, done: c.done, write: kv.Update{Steps: c.write.Steps[:0]}}
	s.calls.Put(c)
}

// update executes c.write and leaves one outcome per step in c.out.Steps. If a step stops at
// a limit, the remainder is submitted as a further update with a new idempotency token. An
// error after the first update is reported as in doubt, because part of the write has been applied.
func (s *service) update(ctx context.Context, c *shardRequest) error {
	steps := c.write.Steps
	defer func() { c.write.Steps = steps }()
	var earlier []kv.StepOutcome
	for first := true; ; first = false {
		c.request.ID, c.write.Once = s.router.NewID(time.Now()), kv.Once{}
		if c.request.ID.IsZero() {
			c.write.Once = kv.Once{ID: [2]uint64{rand.Uint64(), rand.Uint64()}, UntilMS: s.onceUntil(c)}
		}
		if err := s.run(ctx, c); err != nil {
			if !first {
				return route.InDoubt(err)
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
		c.request.Stage = gate.Free // all its bytes have been counted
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

// onceUntil returns the Unix millisecond until which a write may be repeated under its id. The
// shard judges it by its own clock, which can be ahead of this node's, so the later of the two is used.
func (s *service) onceUntil(c *shardRequest) uint64 {
	return max(s.clock.UnixMS(time.Now()), s.inventory.ClockMS(c.request.Table, c.request.Partition)) + route.OnceMS
}

// maxForwardedReads limits the concurrent forwarded reads of one client connection. All clients
// share the connection to a leader, so a higher limit lets one of them delay the others.
const maxForwardedReads = 32

// run executes the request here, or else has the router take it to the leader of its partition. The router
// also waits while there is no leader or it is busy, because the Python and Node clients never retry.
// A write must have an id, which makes it safe to repeat after a lost answer.
//
// Errors are those of package kv, for refusal to convert. After a read without an error, the caller
// must still check c.status.
func (s *service) run(ctx context.Context, c *shardRequest) error {
	return workOf(ctx).step(c.request.Op.Write(), func(stage gate.Stage) error {
		if stage == gate.Further && c.request.Op == load.MultiRemove { // the same range again, whose bytes have been counted
			stage = gate.Free
		}
		c.request.Stage = max(c.request.Stage, stage)
		return s.send(ctx, c)
	})
}

// send is run for a request that has its stage.
func (s *service) send(ctx context.Context, c *shardRequest) error {
	conn := connectionOf(ctx)
	if conn.account != nil && !c.wait { // a long poll is no work
		conn.account.served.Add(1)
		defer conn.account.served.Add(-1)
	}
	name, err := s.nameOf(ctx, c.shard)
	if err != nil {
		return err
	}
	if c.runHere() == nil {
		return nil
	}
	if c.restart != nil {
		c.restart()
	}
	r, until := c.request, time.Now().Add(route.RetryTimeout)
	r.Wait = c.wait
	if turns := conn.forwarding; turns != nil && !r.Op.Write() && !r.Wait && !r.Heartbeat {
		select {
		case turns <- struct{}{}:
			defer func() { <-turns }()
		case <-ctx.Done():
			return kv.ErrBusy
		}
	}
	call := s.router.CallFor(r, c)
	defer call.Release()
	if s.gate.Knows(r.Who, name) == nil { // anyone else is refused by the id, which does not reveal the name
		call.WhileNamed(name)
	}
	call.Rejection, call.Until, call.Stopped, call.Once, call.Busy = c.err, until, s.isClosing, true, true
	err = s.forward(ctx, call)
	if c.forwarded = call.Leader != ""; errors.Is(err, route.ErrNoTable) || errors.Is(err, kv.ErrOutdated) {
		return s.gate.Hidden(r.Who)
	}
	return err
}

// runHere makes one attempt on the local gate and waits for it.
func (c *shardRequest) runHere() error {
	c.err, c.status, c.more, c.forwarded = nil, kv.OK, false, false
	c.pass.Enter(c.request, time.Now())
	<-c.done
	return c.err
}

// hides returns the refusal for a caller who must not learn that a namespace exists, or else nil.
func (s *service) hides(ctx context.Context, n namespace) error {
	if err := s.gate.Knows(callerOf(ctx), n.name); errors.Is(err, kv.ErrForbidden) {
		return err
	}
	return nil
}

// Write implements gate.Caller.
func (c *shardRequest) Write() (kv.Write, error) { return &c.write, nil }

// Key implements gate.Caller.
func (c *shardRequest) Key() ([]byte, error) { return c.key, nil }

// Query implements gate.Caller.
func (c *shardRequest) Query(key.Slots) (kv.Query, error) {
	if c.request.Op == load.BatchGet {
		return &c.lookup, nil
	}
	return &c.query, nil
}

// Written implements gate.Caller.
func (c *shardRequest) Written(out kv.Outcome) { c.out = out }

// Found implements gate.Caller.
func (c *shardRequest) Found(status kv.Status, r *kv.Record, _ uint32) {
	c.status = status
	if status == kv.OK && c.found != nil {
		c.found(r)
	}
}

// Rows implements gate.Caller. The records have already gone to the query's kv.Collector, so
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
