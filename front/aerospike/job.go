package aerospike

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/replica/load"
)

// job is this node's share of a background query, which writes to every matching record. If the
// node fails, no other takes over: it is unknown which writes were applied, and they need not be
// idempotent. jobstatus.go makes sure that clients learn of such a failure.
//
// request and seen belong to the job's goroutine and are released when it ends.
type job struct {
	id        planID
	plan      plan
	set, kind string // for its status
	request   aerospike.Message
	worker    *session
	// seen are the records that an index has led to. It can lead to one several times, also because
	// the job has changed it. Nil in a scan.
	seen map[[aerospike.DigestLen]byte]struct{}

	succeeded atomic.Int64
	failed    atomic.Int64          // the record or the function has refused the write
	missed    atomic.Int64          // the write was not carried out, or nobody knows
	aborted   atomic.Bool           // by a client
	done      atomic.Pointer[error] // what it ended with
	finished  sync.Map              // ids of the other nodes that are known to have done their share
}

const (
	// jobPatience is how long a job waits for a shard to have a leader, in milliseconds.
	jobPatience = uint32(5000)
	// jobStep is how many records a job writes to at once, so that clients do not wait behind it.
	jobStep = 128
	// busyPatience is how long a job repeats writes that were refused for the moment.
	busyPatience = time.Minute
	// maxSeen bounds job.seen to some 200 MB.
	maxSeen = 5_000_000
	// resultAt is where a message has its result.
	resultAt = 5
)

// background validates a job, agrees on a plan with the other nodes and starts this node's share.
// OK means only that it has started. The request is copied because the job outlives its buffer.
func (s *session) background(m *aerospike.Message) uint8 {
	j := &job{request: *m, worker: s.worker(), set: string(m.Fields.Get(aerospike.FieldSet)), kind: "background-ops"}
	j.worker.ofJob = true
	j.id = planID{string(m.Fields.Get(aerospike.FieldNamespace)), m.Fields.Uint64(aerospike.FieldQueryID)}
	j.request.Fields, j.request.Ops = bytes.Clone(m.Fields), bytes.Clone(m.Ops)
	// Nobody reads what the writes return, and no record is to come back by them.
	j.request.Info1, j.request.Info3 = 0, aerospike.Info3UpdateOnly
	j.request.Info2 |= aerospike.Info2Write
	if m.Fields.Get(aerospike.FieldModule) != nil {
		j.kind = "background-udf"
		j.request.Ops, j.request.OpCount = nil, 0 // the bins that the query selects
	}
	if m.Fields.Get(aerospike.FieldIndexRange) != nil {
		j.seen = map[[aerospike.DigestLen]byte]struct{}{}
	}
	code := j.check()
	if code == aerospike.OK {
		j.plan, code = s.agree(m.Fields)
	}
	if code != aerospike.OK {
		return code
	}
	return s.front.jobs.begin(j)
}

// check rejects a job that would fail for every record, by checking the caller's rights and parsing
// its write for a dummy digest. The function and the index must exist, too; the index is checked
// only if this node holds part of the table.
func (j *job) check() uint8 {
	f := j.worker.front
	if err := j.worker.admit(load.Operate, auth.Read|auth.Write, j.request.Fields); err != nil {
		return codeOf(err)
	}
	c := j.command(make([]byte, aerospike.DigestLen), nil)
	defer f.release(c)
	switch {
	case len(c.answer) > 0:
		return c.result()
	case c.calls && !f.callOf(c.request.Fields).Registered():
		return aerospike.FunctionFailed
	case j.seen != nil && f.table([]byte(j.id.namespace)) != 0:
		q := find{query: query{anyCaller: anyCaller{session: j.worker}, namespace: []byte(j.id.namespace), set: j.request.Fields.Get(aerospike.FieldSet)}}
		return q.readIndex(&j.request)
	}
	return aerospike.OK
}

// command is the write to a record. It aliases the digest.
func (j *job) command(digest, set []byte) *command {
	c := j.worker.front.newCommand(j.worker)
	c.request = j.request
	c.request.Fields, c.request.FieldCount = aerospike.AppendField(nil, aerospike.FieldSet, set), 1
	for _, t := range []aerospike.FieldType{aerospike.FieldNamespace, aerospike.FieldModule, aerospike.FieldFunction, aerospike.FieldArguments} {
		if value := j.request.Fields.Get(t); value != nil {
			c.request.AddField(t, value)
		}
	}
	if code := c.read(digest, j.request.Fields.Get(aerospike.FieldFilter)); code != aerospike.OK {
		c.refuse(code)
	}
	return c
}

// run scans the job's partitions and writes to each record. err is set in advance so that a
// recovered panic ends the job as a failure.
func (j *job) run() (err error) {
	err = errors.New("internal error, see the log of the server")
	defer j.worker.survive()
	selection := aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1NoBins, Fields: j.request.Fields}
	err = j.worker.walk(&selection, j.plan.partitionsOf(j.worker.front.o.NodeID), j.take)
	if n := j.missed.Load(); err == nil && n > 0 {
		return fmt.Errorf("%d writes were not carried out, or their outcome is unknown", n)
	}
	return err
}

// take writes to one page of scanned records. Each write evaluates the filter again, since the
// record may have changed after the scan.
func (j *job) take(records []aerospike.Message) error {
	size := min(jobStep, 1+maxCallBytes/len(j.request.Fields)) // each command has a copy of the arguments
	for step := range slices.Chunk(records, size) {
		switch {
		case j.worker.stopping.Load():
			return errStopped
		case len(j.seen) > maxSeen:
			return fmt.Errorf("the index leads to more than %d records on one node, use a scan with a filter", maxSeen)
		}
		var commands []*command
		for _, m := range step {
			if digest := m.Fields.Get(aerospike.FieldDigest); j.firstVisit([aerospike.DigestLen]byte(digest)) {
				commands = append(commands, j.command(digest, m.Fields.Get(aerospike.FieldSet)))
			}
		}
		for until := time.Now().Add(busyPatience); ; time.Sleep(lookAgain) {
			if commands = j.write(commands, until); len(commands) == 0 {
				break
			}
		}
	}
	return nil
}

// firstVisit records a digest and reports whether it is new. It is always true in a scan, which
// meets no record twice.
func (j *job) firstVisit(digest [aerospike.DigestLen]byte) bool {
	_, again := j.seen[digest]
	if j.seen != nil {
		j.seen[digest] = struct{}{}
	}
	return !again
}

// write carries commands out, counts them, and returns those that are to be tried again.
//
// Only results that prove that nothing was written are retried. A timeout counts as missed.
func (j *job) write(commands []*command, until time.Time) (again []*command) {
	defer j.worker.settle()
	j.worker.run(commands, j.request.Fields.Get(aerospike.FieldFilter), jobPatience)
	for _, c := range commands {
		switch c.result() {
		case aerospike.OK:
			j.succeeded.Add(1)
		case aerospike.NotFound, row.FilteredOut: // since the query saw it
		case aerospike.Overload, aerospike.QuotaExceeded, aerospike.KeyBusy, aerospike.Unavailable, txn.Blocked:
			if time.Now().Before(until) && !j.worker.stopping.Load() {
				c.answer, again = c.answer[:0], append(again, c)
				continue
			}
			j.missed.Add(1)
		case aerospike.Timeout, aerospike.ServerError, aerospike.OutOfSpace, aerospike.Forbidden, aerospike.RoleViolation:
			j.missed.Add(1)
		default:
			j.failed.Add(1)
		}
		j.worker.front.release(c)
	}
	return again
}
