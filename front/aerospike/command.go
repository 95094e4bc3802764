package aerospike

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/front/aerospike/ael"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// command is an operation on one record: a request of its own or a row of a batch. It implements
// gate.Caller and is pooled.
//
// A command is finished once answer is not empty. Until then, refusal says why the last attempt
// failed. Between entering the gate and the return of session.running.Wait, the gate's callbacks
// may modify the command from other goroutines.
type command struct {
	anyCaller
	pass    gate.Pass
	request aerospike.Message // aliases what the client sent
	index   uint32            // of a row; answers carry it

	deadline time.Time // when the client stops waiting; zero if it does not say, and for the server's own commands

	digest  []byte
	set     []byte
	userKey []byte
	stored  []byte // the key as it is stored
	ops     []bins.Op
	filter  *bins.Filter
	write   kv.Operate
	txn     *txnPart // nil outside of transactions

	calls   bool       // it applies a function, see function.go
	copyTo  *kv.Record // if set, gets a copy of what a read finds
	renewal renewal

	line *gate.Line // shared by the concurrent writes of a batch to one record

	cause  aerospike.Details // of the failure that the next answer reports; see fail
	answer []byte            // one message
}

// maxIdleAnswer is the largest answer buffer that a pooled command retains.
const maxIdleAnswer = 16 << 10

func (f *Front) newCommand(s *session) *command {
	c := f.commands.Get().(*command)
	c.session = s
	return c
}

// release returns c to the pool. Its answer must have been copied out. A field added to command
// must be reset here.
func (f *Front) release(c *command) {
	clear(c.ops)
	answer := c.answer[:0]
	if cap(answer) > maxIdleAnswer {
		answer = nil
	}
	c.calls, c.copyTo, c.renewal = false, nil, renewal{}
	// Not the whole structure: the pass is bound to it.
	c.session, c.request, c.index, c.digest, c.set, c.userKey, c.filter = nil, aerospike.Message{}, 0, nil, nil, nil, nil
	c.ops, c.write, c.refusal, c.answer = c.ops[:0], kv.Operate{}, nil, answer
	c.txn, c.deadline = nil, time.Time{}
	c.line, c.cause = nil, aerospike.Details{}
	f.commands.Put(c)
}

// message dispatches a data request. One that is not a batch and has no digest is a query.
func (s *session) message(body []byte) error {
	m, err := parseRequest(body)
	if err != nil {
		return err
	}
	s.compress, s.detailLevel = m.Info1&aerospike.Info1Compress != 0, m.DetailLevel()
	switch {
	case m.Info1&aerospike.Info1Batch != 0:
		return s.batch(&m)
	case m.Fields.Get(aerospike.FieldDigest) == nil:
		if m.Fields.Get(aerospike.FieldTransaction) != nil { // no range can be locked or verified
			s.last(aerospike.Unsupported)
			return nil
		}
		return s.clientQuery(new(m)) // a copy, so that the messages of gets and puts stay off the heap
	}
	s.single(&m)
	return nil
}

// single serves a request for one record. It takes the same path as a batch of one row, but its
// answer is not followed by a final message.
func (s *session) single(m *aerospike.Message) {
	c := s.front.newCommand(s)
	defer s.front.release(c)
	c.request = *m
	if code := c.read(m.Fields.Get(aerospike.FieldDigest), m.Fields.Get(aerospike.FieldFilter)); code != aerospike.OK {
		s.refuse(s.fail(code, c.cause))
		return
	}
	s.one[0] = c
	began := time.Now()
	s.runFor(m, s.one[:], began)
	s.tally(c).countSingle(c, time.Since(began))
	begin := s.beginFrame()
	s.out = append(s.out, c.answer...)
	s.endFrame(begin)
}

// read parses and validates c.request. It returns OK if the command can be executed. The digest and
// the filter are passed separately because a batch keeps them outside the row's fields.
func (c *command) read(digest, filter []byte) uint8 {
	if c.request.Fields.Get(aerospike.FieldQueryText) != nil {
		return c.fail(aerospike.Parameter, misplacedQueryText)
	}
	filter, err := c.session.compiler(ael.Filter).Expression(filter)
	if err == nil {
		err = c.session.compileOps(&c.request)
	}
	if err == nil {
		err = c.session.affordRequest(&c.request, filter)
	}
	if err != nil {
		return c.fail(textFailure(err))
	}
	f := c.request.Fields
	c.digest, c.set, c.userKey = digest, f.Get(aerospike.FieldSet), f.Get(aerospike.FieldUserKey)
	if len(c.digest) != aerospike.DigestLen || len(c.set) > maxSet {
		return aerospike.Parameter
	}
	if s := c.session; f.Get(aerospike.FieldJob) != nil && s.nc != nil && s.front.o.Guard.Enter(s.who, needs.Need{Scope: needs.ForNodes}) != nil {
		return aerospike.RoleViolation
	}
	c.stored = appendStored(c.stored[:0], c.digest)
	if code, done := c.readTxn(); done {
		return code
	}
	if filter != nil {
		if c.filter, err = bins.NewClientFilter(filter); err != nil {
			return c.fail(aerospike.Parameter, invalidExpression(err))
		}
	}
	if f.Get(aerospike.FieldModule) != nil {
		return c.callForm()
	}
	return c.form(filter)
}

// maxSet is the length of the longest name of a set.
const maxSet = 63

// appendStored appends the key under which a record is stored.
//
// The key is the first slot of the record's partition, followed by the digest. All records of a
// partition thus share one slot and are sorted by digest, which lets a scan resume from a digest.
func appendStored(dst, digest []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(aerospike.PartitionOf(digest)*slotsPerPartition))
	return append(dst, digest...)
}

const (
	// ownTimeout applies to requests whose timeout is 0, as the protocol prescribes.
	ownTimeout = time.Second
	// lookAgain is the pause between two tries.
	lookAgain = 20 * time.Millisecond
)

// patience returns how long a request may wait for a leader. It stays a tenth below the client's
// timeout so that the client is still there to receive the error.
func patience(timeoutMS uint32) time.Duration {
	if timeoutMS == 0 {
		return ownTimeout
	}
	return min(route.RetryTimeout, time.Duration(timeoutMS)*time.Millisecond*9/10)
}

// runFor is run for commands of a client's message, whose timeout is their deadline. Clients send the time that they
// wait for this attempt, or more. The end of a transaction is carried out even if its client has left.
func (s *session) runFor(m *aerospike.Message, commands []*command, now time.Time) {
	for _, c := range commands {
		if m.Timeout > 0 && (c.txn == nil || !c.writes() || !gate.EndsTransaction(&c.txn.step)) {
			c.deadline = now.Add(time.Duration(m.Timeout) * time.Millisecond)
		}
	}
	s.run(commands, now, patience(m.Timeout))
}

// run executes commands and returns when each has an answer. Those that are led elsewhere are forwarded,
// and wait for a leader until the timeout has passed.
func (s *session) run(commands []*command, now time.Time, timeout time.Duration) {
	s.bindToTables(commands, now, timeout)
	s.enter(commands, now, timeout)
	s.running.Wait()
	if left := unanswered(commands); len(left) > 0 {
		s.forward(left, now.Add(timeout))
		for _, c := range left {
			s.conclude(c)
		}
	}
	s.noteMonitors(commands)
	s.deleteInAnySet(commands, timeout)
	s.renew(commands)
}

// conclude makes the refusal of a command its answer, unless it has one.
func (s *session) conclude(c *command) {
	switch {
	case len(c.answer) > 0:
	case s.ofJob && unreached(c.refusal): // a job needs to know that it was not carried out
		c.refuse(aerospike.Unavailable)
	default:
		c.refuse(codeOf(c.refusal))
	}
}

// unanswered returns the commands that were refused for routing reasons and are safe to retry. It
// turns every other refusal into the final answer: these writes have no idempotency token, so
// retrying one with an unknown outcome could apply it twice.
func unanswered(commands []*command) (left []*command) {
	for _, c := range commands {
		switch {
		case len(c.answer) > 0:
		case gate.Elsewhere(c.refusal):
			left = append(left, c)
		default:
			c.refuse(codeOf(c.refusal))
		}
	}
	if len(left) == 0 || len(left) == len(commands) {
		return left
	}
	refuseOvertaken(commands)
	return slices.DeleteFunc(left, func(c *command) bool { return len(c.answer) > 0 })
}

// refuseOvertaken refuses the writes without an answer that come before one to the same record
// which was, or may have been, carried out. That happens when a leader is elected in the middle of
// a batch; another attempt would reverse their order.
func refuseOvertaken(commands []*command) {
	type recordID struct {
		table  int32
		stored string
	}
	written := map[recordID]bool{}
	for _, c := range slices.Backward(commands) {
		if !c.writes() {
			continue
		}
		record := recordID{c.session.front.table(c.request.Fields.Get(aerospike.FieldNamespace)), string(c.stored)}
		if len(c.answer) > 0 {
			written[record] = written[record] || slices.Contains(reachedRecord, c.result())
		} else if written[record] {
			c.refuse(aerospike.KeyBusy)
		}
	}
}

// reachedRecord lists the results after which refuseOvertaken assumes that a write was executed.
// NotFound counts, since a delete that found nothing must not be overtaken either.
var reachedRecord = []uint8{aerospike.OK, aerospike.NotFound, aerospike.Timeout}

// enter submits the unanswered commands to the local gate; the caller must then wait on s.running.
// Plain reads share a gate.Burst, and function calls are diverted to enterCalls.
func (s *session) enter(commands []*command, now time.Time, timeout time.Duration) {
	if slices.ContainsFunc(commands, func(c *command) bool { return c.calls }) {
		commands = s.enterCalls(commands, now, timeout)
	}
	var burst *gate.Burst
	for _, c := range commands {
		if len(c.answer) > 0 { // a row of a batch that was refused when it was read
			continue
		}
		c.refusal = nil
		s.running.Add(1)
		r := c.gateRequest()
		if c.txn != nil {
			c.txn.reached = r.Table
		}
		if c.writes() || c.txn != nil || len(commands) == 1 {
			c.pass.Enter(r, now)
			continue
		}
		if burst == nil {
			burst = gate.NewBurst(now)
		}
		burst.Enter(&c.pass, r)
	}
	if burst != nil {
		burst.Answer()
	}
}

func (c *command) writes() bool { return c.request.Info2&aerospike.Info2Write != 0 }

// gateRequest describes the command to the gate, including the rights that it needs. A write whose
// result can reveal the contents of bins also needs the right to read.
func (c *command) gateRequest() gate.Request {
	partition, namespace := aerospike.PartitionOf(c.digest), c.request.Fields.Get(aerospike.FieldNamespace)
	r := gate.Request{
		Op: load.Get, Table: c.session.localTable(namespace), Partition: int32(partition),
		Model: setting.ModelBins, Slots: slotsOf(partition),
		Bytes: len(c.request.Fields) + len(c.request.Ops), Who: c.session.who, Set: c.set, Named: namespace, Deadline: c.deadline,
		Line: c.line,
	}
	switch {
	case c.write.Mode&kv.RemoveRecord != 0:
		r.Op = load.Remove
		if c.filter != nil { // which tells of the bins
			r.Needs = acl.Read | acl.Write
		}
	case c.writes():
		r.Op = load.Operate
		if c.blind() {
			r.Needs = acl.Write
		}
		if c.txn != nil && !c.txn.step.Do.Writes() { // a roll, or a step of a monitor
			r.Needs, r.AnySet = acl.Write, c.txn.step.Do.OnMonitor()
		}
	case c.txn != nil:
		r.Op = load.MultiGet // of lock and record
		if c.verifies() {    // the first step of a commit, which returns no bins
			r.Stage = gate.Free
		}
	}
	switch t := c.txn; {
	case t == nil:
	case t.probes:
		r.Stage = gate.Free
	case c.ignoresName():
		r.Table, r.Named = t.table, nil
	case t.table != 0 && t.table != r.Table:
		r.Table = 0 // see forwardStep
	}
	return r
}

// table returns the table id of a namespace, or 0 if this node has no replica of it. Zero does not
// mean that the namespace does not exist.
func (f *Front) table(namespace []byte) int32 {
	id, _ := f.o.Inventory.Table(namespace, setting.ModelBins)
	return id
}

// Write implements gate.Caller.
func (c *command) Write() (kv.Write, error) {
	if c.txn == nil {
		c.write.Durable = c.request.Info2&aerospike.Info2DurableDelete != 0
		return &c.write, nil
	}
	c.txn.step.Write = c.write
	return &c.txn.step, nil
}

// Key implements gate.Caller.
func (c *command) Key() ([]byte, error) { return c.stored, nil }

// Written implements gate.Caller.
func (c *command) Written(out kv.Outcome) {
	if out.Operated == nil { // the gate has found the write invalid
		c.refuse(aerospike.Parameter)
		return
	}
	if c.txn != nil {
		c.txn.written(&out)
	}
	if !c.session.affordAnswer(out.Operated, 0) {
		c.refuse(aerospike.Timeout) // it is done, and clients take this for "may have been"
		return
	}
	c.reply(out.Operated)
}

// Found implements gate.Caller. It evaluates the filter and the read operations on the record. A
// read of all bins bypasses bins.Apply and is encoded straight from the stored value.
func (c *command) Found(s kv.Status, r *kv.Record, now uint32) {
	if s != kv.OK {
		c.refuse(statusCodes[s])
		return
	}
	ops := c.ops
	if c.readsAll() {
		ops = nil
	}
	out, err := row.Read(r, &row.Request{
		Key: c.stored, Set: c.setToExpect(r), UserKey: c.userKey, Filter: c.filter, Ops: ops, NowMS: c.readTime(r, now),
	})
	switch {
	case errors.Is(err, row.ErrOpUndecided): // out.Code reports it
	case errors.Is(err, row.ErrUndecided):
		c.refuse(c.fail(c.session.front.undecided(c.request.Fields.Get(aerospike.FieldNamespace), c.set, c.digest, err)))
		return
	case err != nil:
		c.session.front.throttledError(err, "failed to read a record")
		c.refuse(aerospike.ServerError)
		return
	}
	if out.Code == aerospike.OK && len(c.ops) == 0 && c.request.Info1&aerospike.Info1NoBins == 0 {
		c.refuse(aerospike.Parameter) // it names no bin
		return
	}
	if c.copyTo != nil {
		*c.copyTo = *r
		c.copyTo.Value = slices.Clone(r.Value)
	}
	if out.Code == aerospike.OK {
		c.renewal = renewalOf(r, c.request.TTL, now)
		c.renewal.generation = out.Generation
	}
	if !c.session.affordAnswer(&out, len(r.Value)) {
		out = kv.Operated{Code: aerospike.Overload}
	}
	if c.reply(&out); out.Code == aerospike.OK && c.readsAll() {
		c.appendAllBins(r.Value)
	}
}

// readTime returns the current time for expressions, in Unix milliseconds. The shard supplies only
// the second by which it judged expiry, so the local clock is clamped to that second. The result is
// never before the record's write time.
func (c *command) readTime(r *kv.Record, second uint32) uint64 {
	ms := (uint64(second) + key.EpochUnix) * 1000
	if c.filter != nil || !c.readsAll() { // a plain get does not pay for the clock
		ms = min(max(ms, uint64(time.Now().UnixMilli())), ms+999)
	}
	return max(ms, r.WriteTimeMS)
}

// afford reserves bytes of the front's memory budget until the next settle, and reports whether
// they were available. It does not block and may be called from any goroutine.
func (s *session) afford(bytes int) bool {
	if !s.front.budget.TryAcquire(s.owed.Load(), int64(bytes), true) {
		return false
	}
	s.owed.Add(int64(bytes))
	return true
}

func (f *Front) throttledError(err error, what string) {
	f.throttle.Log(f.o.Log.WithError(err), logrus.ErrorLevel, what, what)
}
