package oxia

import (
	"context"
	"errors"
	"math/bits"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// shardID names a partition among those of all tables. It is never 0, since tables count
// from 1, and fits in a number of JavaScript.
type shardID int64

func shardOf(table, partition int32) shardID { return shardID(table)<<16 | shardID(partition) }

func (s shardID) table() int32     { return int32(s >> 16) }
func (s shardID) partition() int32 { return int32(uint16(s)) }

// slot is the first one of the partition, however many there are.
func (s shardID) slot() uint16 { return bits.Reverse16(uint16(s)) }

// valid reports that there can be such a shard.
func (s shardID) valid() bool { return s > 0 && s>>16 <= 1<<31-1 }

// call is a request on its way through the gate, and the gate's Caller. It asks for one
// of write, key and query, and what takes the answer is called during the pass.
type call struct {
	pass gate.Pass
	done chan struct{} // has room for one
	peer string

	request gate.Request
	write   kv.Update
	order   []int // where in the request each step of write was; nil: at the same place
	key     []byte
	query   kv.Range
	renew   bool // key is a session, whose time begins anew

	err     error
	out     kv.Outcome
	status  kv.Status
	found   func(*kv.Record)
	timeout time.Duration // of the session that is renewed
	more    bool          // of a query: a limit has left records behind
}

func (s *service) newCall(ctx context.Context, shard shardID, op load.Op) *call {
	c := s.take(shard, op)
	c.peer, c.request.Who = peerOf(ctx), callerOf(ctx)
	return c
}

func (s *service) take(shard shardID, op load.Op) *call {
	c := s.calls.Get().(*call)
	c.request = gate.Request{Op: op, Table: shard.table(), Partition: shard.partition(), Model: setting.ModelOrdered}
	return c
}

func (s *service) free(c *call) {
	clear(c.write.Steps)
	*c = call{pass: c.pass, done: c.done, write: kv.Update{Steps: c.write.Steps[:0]}}
	s.calls.Put(c)
}

// enter begins the request.
func (c *call) enter() {
	c.err, c.status, c.more = nil, kv.OK, false
	c.request.Unmetered = c.renew // a session must not end because its user is busy
	c.pass.Enter(c.request, time.Now())
}

const (
	// patience is for how long a request waits here for a leader, which takes a second,
	// or for room. Some clients never try again.
	patience  = 5 * time.Second
	pauseMin  = 5 * time.Millisecond
	pauseMost = 100 * time.Millisecond
)

// run carries the request out, here or at the server that leads the partition. It tries
// again while that is busy, or not known, unless a write might be done twice.
func (s *service) run(ctx context.Context, c *call) error {
	if err := s.try(ctx, c); err != nil {
		return err
	}
	return s.finish(ctx, c)
}

// finish goes on with steps that had more to delete than one may.
func (s *service) finish(ctx context.Context, c *call) error {
	for i := range c.out.Steps {
		rest, more := c.write.Steps[i].Rest(&c.out.Steps[i])
		if !more {
			continue
		}
		next := s.newUpdate(ctx, shardOf(c.request.Table, c.request.Partition))
		next.write.Steps = append(next.write.Steps, rest)
		err := s.run(ctx, next)
		s.free(next)
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *service) try(ctx context.Context, c *call) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for pause := pauseMin; ; pause = min(2*pause, pauseMost) {
		c.enter()
		<-c.done
		if c.err == nil {
			s.sessions.note(c)
			return nil
		}
		if elsewhere(c.err) {
			if err := s.tryLeader(ctx, c); err != nil {
				return err
			}
		}
		if c.err == nil || !c.repeatable() || !s.pause(ctx, pause) {
			return c.err
		}
	}
}

// tryLeader forwards a request if another server is known to lead its partition, and leaves the
// outcome in c.err. An error is final.
func (s *service) tryLeader(ctx context.Context, c *call) error {
	shard := shardOf(c.request.Table, c.request.Partition)
	table, err := s.nameFor(ctx, shard)
	switch {
	case errors.Is(err, errNoNamespace):
		return s.gate.Hidden(c.request.Who)
	case err != nil:
		return nil // nobody knows at present
	}
	leader := s.routes.leader(ctx, shard)
	if leader == "" || leader == s.routes.self {
		return nil
	}
	var parts auth.Parts
	if parts, c.err = s.gate.Forward(&c.request, table, &c.write, c.key); c.err == nil {
		c.err = s.forward(ctx, leader, c, parts)
	}
	return nil
}

// nameFor is the name of a shard's table. For a caller without a right on it there is none.
func (s *service) nameFor(ctx context.Context, shard shardID) (string, error) {
	table, err := s.routes.nameOf(ctx, shard.table())
	if err == nil && errors.Is(s.gate.Knows(callerOf(ctx), table), kv.ErrForbidden) {
		return "", errNoNamespace
	}
	return table, err
}

func (c *call) repeatable() bool {
	switch kv.Class(c.err) {
	case kv.ErrBusy, kv.ErrNotLeader, kv.ErrUnknown, kv.ErrForeign:
		return true // nothing was done
	case kv.ErrTimeout:
		return !c.request.Op.Write() || c.write.Once != (kv.Once{})
	}
	return false
}

// Write implements gate.Caller.
func (c *call) Write() (kv.Write, error) { return &c.write, nil }

// Key implements gate.Caller.
func (c *call) Key() ([]byte, error) { return c.key, nil }

// Query implements gate.Caller.
func (c *call) Query(key.Slots) (kv.Query, error) { return &c.query, nil }

// Written implements gate.Caller.
func (c *call) Written(out kv.Outcome) {
	switch c.out = out; out.Status {
	case kv.OK:
	case kv.Late:
		c.err = kv.ErrTimeout
	default:
		c.err = kv.ErrInvalid
	}
}

// Found implements gate.Caller.
func (c *call) Found(status kv.Status, r *kv.Record, _ uint32) {
	c.status = status
	if status == kv.OK && c.renew && len(r.Value) >= 4 {
		c.timeout = timeoutOf(r)
	}
	if status == kv.OK && c.found != nil {
		c.found(r)
	}
}

// Rows implements gate.Caller.
func (c *call) Rows(rows kv.Rows) {
	c.status, c.more = rows.Status, rows.Status == kv.Incomplete
	if c.more {
		c.status = kv.OK
	}
	rows.Release()
}

// Refuse implements gate.Caller.
func (c *call) Refuse(err error) { c.err = err }

// End implements gate.Caller.
func (c *call) End() { c.done <- struct{}{} }

// Peer implements gate.Connection.
func (c *call) Peer() string { return c.peer }

// Overdrawn implements gate.Connection. grpc bounds what waits for a client: a stream
// goes on once its last page is on its way.
func (c *call) Overdrawn() bool { return false }

// Afford implements gate.Connection.
func (c *call) Afford(int) bool { return true }

// Queue implements gate.Connection.
func (c *call) Queue(task func()) { go task() }

// collect is a kv.Encoder that hands records over and writes nothing. What it is called
// with is valid during the call.
type collect func(k []byte, r *kv.Record)

// AppendRecord implements kv.Encoder.
func (f collect) AppendRecord(dst, k []byte, r *kv.Record) []byte {
	f(k, r)
	return dst
}

// Overhead implements kv.Encoder.
func (f collect) Overhead() int { return 0 }
