package aerospike

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/front/aerospike/udf"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// A function is applied to a record in three steps: read it, run the function, write
// what that has changed if the record still has the version that was read; else begin again. See
// docs/design/0048-redis-scripts.md.

// functions holds the semaphores that limit Lua execution on a server. A call acquires them in the
// order records, calls, interpreters.
type functions struct {
	// records is a lock striped by digest. It only saves concurrent calls on a record from
	// retrying; correctness comes from the version check of the write.
	records      [1024]semaphore
	calls        semaphore // that hold a copy of a record
	interpreters semaphore // of those, the ones that run a script
	scans        semaphore // aggregations, which keep an interpreter for long
}

func (f *functions) init() {
	for i := range f.records {
		f.records[i] = make(semaphore, 1)
	}
	f.calls, f.scans = make(semaphore, 128), make(semaphore, 8)
	f.interpreters = make(semaphore, min(max(runtime.GOMAXPROCS(0), 4), 16))
}

type semaphore chan struct{}

// acquire takes a token and reports whether it got one before the deadline.
func (s semaphore) acquire(until time.Time) bool {
	wait := time.Until(until)
	if wait <= 0 { // else select would choose at random
		return false
	}
	select {
	case s <- struct{}{}:
		return true
	case <-time.After(wait):
		return false
	}
}

func (s semaphore) release() { <-s }

// callOf is the function that a request names.
func (f *Front) callOf(fields aerospike.Fields) *udf.Call {
	return &udf.Call{
		Modules: f.o.Modules(), Module: string(fields.Get(aerospike.FieldModule)), Function: string(fields.Get(aerospike.FieldFunction)),
		Arguments: fields.Get(aerospike.FieldArguments), Now: time.Now(),
	}
}

// callForm checks a command that applies a function.
func (c *command) callForm() uint8 {
	m := &c.request
	if !c.writes() || len(m.Ops) > 0 || m.Fields.Get(aerospike.FieldFunction) == nil {
		return aerospike.Parameter
	}
	if len(m.Fields) > maxCallBytes {
		return aerospike.TooBig
	}
	c.calls = true
	return aerospike.OK
}

const (
	// callsAtOnce limits the concurrent function calls of one batch. It lets their writes share log
	// syncs without using up functions.calls.
	callsAtOnce = 32
	// callsTimeout is when the rest of a batch of slow functions is refused.
	callsTimeout = 30 * time.Second
	// maxCallBytes bounds the fields of a call, with its arguments.
	maxCallBytes = 2 * bins.MaxBytes
)

// enterCalls starts the function calls among commands, and returns the commands that the caller
// still has to submit. All commands on a record that has a call, plain ones included, are put in
// one queue and run in request order.
func (s *session) enterCalls(commands []*command, now time.Time, timeout time.Duration) (others []*command) {
	byRecord := map[string][]*command{}
	for _, c := range commands {
		if c.calls {
			byRecord[string(c.digest)] = nil
		}
	}
	for _, c := range commands {
		if queue, ok := byRecord[string(c.digest)]; ok && len(c.answer) == 0 {
			byRecord[string(c.digest)] = append(queue, c)
		} else {
			others = append(others, c)
		}
	}
	queues := make(chan []*command, len(byRecord))
	for _, queue := range byRecord {
		queues <- queue
	}
	close(queues)
	s.running.Go(func() {
		pool := s.interpreters
		if pool == nil && len(commands) > 1 {
			pool = new(udf.Pool)
			defer pool.Close()
		}
		work := func() {
			for queue := range queues {
				s.inOrder(queue, pool, now, timeout)
			}
		}
		var workers sync.WaitGroup
		for range min(len(byRecord), callsAtOnce) - 1 {
			workers.Go(work)
		}
		work()
		workers.Wait()
	})
	return others
}

// inOrder executes the commands on one record sequentially. It uses a worker session because it
// runs as a member of s.running and so cannot wait on that group.
func (s *session) inOrder(queue []*command, pool *udf.Pool, began time.Time, timeout time.Duration) {
	defer panics.Contain("aerospike", nil)
	w := s.worker()
	w.ofJob, w.interpreters = s.ofJob, pool
	defer func() { s.owed.Add(w.owed.Load()) }()
	for _, c := range queue {
		c.refusal = nil
		switch {
		case time.Since(began) > callsTimeout || s.stopping.Load():
			c.refusal = kv.ErrBusy
		case c.calls:
			// The wait for a leader is out here, where it holds up no calls on other records.
			s.repeat(began.Add(timeout), func() bool {
				w.call(c, time.Now().Add(route.RetryTimeout))
				return !unreached(c.refusal)
			})
		default:
			c.session = w
			w.run([]*command{c}, time.Now(), time.Until(began.Add(timeout)))
			c.session = s
		}
		s.conclude(c)
	}
}

// worker returns a session without a connection, for another goroutine that acts for the same
// caller. It has its own wait group and memory balance. Its user must settle that balance or take
// it over.
func (s *session) worker() *session {
	return &session{front: s.front, who: s.who, remote: s.remote, pinned: s.pinned}
}

// call applies a function and leaves the command with an answer or a refusal. It needs the rights
// to read and to write, since a script may do either. If other writes keep changing the record
// until the deadline, the result is KeyBusy, and the function has changed nothing.
func (s *session) call(c *command, until time.Time) {
	if c.refusal = s.admit(load.Operate, acl.Read|acl.Write, c.request.Fields); c.refusal != nil {
		return
	}
	f := &s.front.functions
	turn := f.records[int(binary.BigEndian.Uint16(c.digest[2:]))%len(f.records)]
	for _, needed := range []semaphore{turn, f.calls} {
		if !needed.acquire(until) {
			c.refusal = kv.ErrBusy
			return
		}
		defer needed.release()
	}
	for s.tryCall(c, until); c.result() == row.Outdated; s.tryCall(c, until) {
		if time.Now().After(until) {
			c.refuse(aerospike.KeyBusy)
			return
		}
	}
}

// result is the code of the answer, or of the refusal.
func (c *command) result() uint8 {
	if len(c.answer) == 0 {
		return codeOf(c.refusal)
	}
	return c.answer[resultAt]
}

// tryCall makes one optimistic attempt: read the record, run the function, and write its changes on
// condition that the version is unchanged. A conflict leaves row.Outdated as the result. Only the
// resulting write is replicated, so the function need not be deterministic.
func (s *session) tryCall(c *command, until time.Time) {
	var rec kv.Record
	s.step(c, aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1NoBins}, func(read *command) {
		read.filter, read.copyTo = c.filter, &rec
	})
	if c.result() == aerospike.Timeout && !unreached(c.refusal) {
		c.refuse(aerospike.Overload) // nothing is written yet, so nobody need be in doubt
	}
	if code := c.result(); code != aerospike.OK && (code != aerospike.NotFound || modeOf(&c.request)&kv.MustExist != 0) {
		return
	}
	out, err := s.interpret(c, &rec, until)
	switch {
	case errors.Is(err, kv.ErrBusy), err == nil && !s.afford(len(out.Result.Data)):
		c.refuse(aerospike.Overload)
		return
	case err != nil:
		c.answerCall(aerospike.FunctionFailed, appendFailure(nil, err))
		return
	case out.Written:
		s.step(c, writeOf(&c.request, &out), func(write *command) {
			write.write.IfVersion, write.write.DropUserKey = &rec.Version, out.DropKey
		})
	}
	// A record that has no bins afterwards, and had none before, is no error of the function.
	if code := c.result(); code == aerospike.OK || code == aerospike.NotFound {
		c.answerCall(aerospike.OK, appendSuccess(nil, out.Result))
	}
}

// step makes one attempt at the plain read or write m on c's record and copies its answer or refusal to c.
// adjust sets options on the parsed command that the wire format cannot express.
func (s *session) step(c *command, m aerospike.Message, adjust func(*command)) {
	plain := s.front.newCommand(s)
	defer s.front.release(plain)
	m.Fields, m.FieldCount = c.request.Fields.Without(aerospike.FieldModule, aerospike.FieldArguments)
	plain.request, plain.index = m, c.index
	if code := plain.read(c.digest, nil); code != aerospike.OK {
		plain.refuse(code)
	} else {
		if plain.txn != nil && c.txn != nil {
			plain.txn.table = c.txn.table
		}
		adjust(plain)
		s.enter([]*command{plain}, time.Now(), 0)
		if s.running.Wait(); gate.Elsewhere(plain.refusal) {
			s.forward([]*command{plain}, time.Now())
		}
	}
	c.answer, c.refusal = append(c.answer[:0], plain.answer...), plain.refusal
}

// interpret runs c's function on rec, whose Value is empty if the record does not exist. It stores
// nothing. The error is kv.ErrBusy if no interpreter becomes free in time.
func (s *session) interpret(c *command, rec *kv.Record, until time.Time) (udf.Outcome, error) {
	if !s.front.functions.interpreters.acquire(until) {
		return udf.Outcome{}, kv.ErrBusy
	}
	defer s.front.functions.interpreters.release()
	call := s.front.callOf(c.request.Fields)
	call.Pool = s.interpreters
	stored, _ := row.Decode(rec.Value) // the read has checked all but the bins
	r := udf.Record{
		Generation: stored.Generation, TTL: secondsLeft(expiryOf(stored.Expiry(rec.Expire)), call.Now),
		UpdatedMS: rec.WriteTimeMS, Set: c.set, Digest: c.digest, UserKey: c.userKey,
	}
	if len(stored.UserKey) > 0 {
		r.UserKey = stored.UserKey
	}
	whole := bins.Each(stored.Bins, func(name []byte, particle byte, data []byte) {
		r.Bins = append(r.Bins, udf.Bin{Name: string(name), Value: udf.Value{Particle: particle, Data: data}})
	})
	if !whole && len(rec.Value) > 0 {
		return udf.Outcome{}, row.ErrMalformed
	}
	out, err := call.Apply(&r)
	if err == nil && out.TTL != nil && (*out.TTL < -2 || *out.TTL > maxTTL) {
		err = fmt.Errorf("record.set_ttl: %d is not between -2 and %d seconds", *out.TTL, maxTTL)
	}
	return out, err
}

// secondsLeft converts an expiry in the protocol's epoch to a TTL. Since 0 means never, a record
// that expires gets at least 1.
func secondsLeft(expiry uint32, now time.Time) uint32 {
	if expiry == 0 {
		return 0
	}
	return uint32(max(int64(expiry)+aerospike.ExpiryEpochUnix-now.Unix(), 1))
}

// writeOf builds the write that stores a function's changes. If no bin changed, it is a touch.
func writeOf(call *aerospike.Message, out *udf.Outcome) aerospike.Message {
	m := aerospike.Message{Info2: call.Info2 &^ (aerospike.Info2Delete | aerospike.Info2RespondAllOps), Info4: call.Info4, Generation: call.Generation, TTL: call.TTL}
	if out.TTL != nil {
		m.TTL = uint32(*out.TTL) // -1 and -2 are the protocol's special values
	}
	for _, change := range out.Changes {
		m.Ops = aerospike.AppendOp(m.Ops, bins.OpWrite, change.Particle, change.Name, change.Data)
	}
	if len(m.Ops) == 0 {
		m.Ops = aerospike.AppendOp(nil, bins.OpTouch, bins.ParticleNone, "", nil)
	}
	return m
}

// answerCall turns the answer of the last step, which has no operations, into the function's reply.
// It patches the result code and the operation count in the encoded header and appends op.
func (c *command) answerCall(code uint8, op []byte) {
	c.answer[resultAt], c.answer[aerospike.MessageHeaderLen-1] = code, 1
	c.answer = append(c.answer, op...)
}

func appendSuccess(dst []byte, v udf.Value) []byte {
	return aerospike.AppendOp(dst, bins.OpRead, v.Particle, "SUCCESS", v.Data)
}

func appendFailure(dst []byte, err error) []byte {
	return aerospike.AppendOp(dst, bins.OpRead, bins.ParticleString, "FAILURE", bytes.ToValidUTF8([]byte(err.Error()), []byte("?")))
}
