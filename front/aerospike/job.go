package aerospike

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
)

// job is one share of a background query, which writes to every matching record. It is either this
// node's own share, or one that this node takes over if its owner fails; see jobresume.go. The
// writes are in jobwrite.go, and jobstatus.go tells clients how all shares are doing.
type job struct {
	id        planID
	plan      plan
	set, kind string // for its status
	noModule  bool   // its module was not registered when it began
	rate      uint32 // the client's limit on records per second, or 0
	began     time.Time
	worker    *session
	// deputyOf is the node whose share it is; 0 for this node.
	deputyOf int64
	// step goes with each write, and makes it idempotent. It is nil if the share is empty, and table
	// is then not set either.
	step  *kv.JobStep
	table int32

	// These belong to the job's goroutine. request is released when it ends.
	request   aerospike.Message
	restarted bool      // the job was read from disk, so the node may not have its tables yet
	last      []byte    // stored key up to which all records are dealt with
	progress  time.Time // when last was advanced
	passed    int       // writes that were answered with kv.JobPassed
	ended     uint8     // how a shard says that the job has ended; 0 if none does

	succeeded atomic.Int64
	failed    atomic.Int64          // the record or the function has refused the write
	missed    atomic.Int64          // the write was not carried out, or nobody knows
	aborted   atomic.Bool           // by a client
	suspended atomic.Bool           // by the shutdown of the server
	done      atomic.Pointer[error] // what it ended with
	endedAt   time.Time             // valid once done is set
	finished  sync.Map              // ids of the nodes whose shares are known to be done
}

// newJob makes a job of a request, which is copied because the job outlives its buffer.
func newJob(worker *session, m *aerospike.Message) *job {
	j := &job{request: *m, worker: worker, set: string(m.Fields.Get(aerospike.FieldSet)), kind: "background-ops"}
	j.worker.ofJob = true
	j.rate, j.began = m.Fields.Uint32(aerospike.FieldRecordsPerSec), time.Now()
	j.id = planID{string(m.Fields.Get(aerospike.FieldNamespace)), m.Fields.Uint64(aerospike.FieldQueryID)}
	j.request.Fields, j.request.Ops = bytes.Clone(m.Fields), bytes.Clone(m.Ops)
	// Clients send their whole write policy, but a job ignores most of it: its writes return nothing, check no
	// generation, and never create a record. The delete flag is kept so that meantForAll can refuse the request.
	j.request.Info1 = 0
	j.request.Info2 = aerospike.Info2Write | m.Info2&(aerospike.Info2Delete|aerospike.Info2DurableDelete)
	j.request.Info3 = aerospike.Info3UpdateOnly
	if m.Fields.Get(aerospike.FieldModule) != nil {
		j.kind = "background-udf"
		j.request.Ops, j.request.OpCount = nil, 0 // the bins that the query selects
	} else {
		j.request.Info3 |= m.Info3 & aerospike.Info3ReplaceOnly
	}
	return j
}

// background validates a job, agrees on a plan with the other nodes and starts this node's share.
// OK means only that it has started.
func (s *session) background(m *aerospike.Message) uint8 {
	f, j := s.front, newJob(s.worker(), m)
	code := j.check()
	if code == aerospike.OK {
		j.plan, code = s.agree(m.Fields)
	}
	if code != aerospike.OK {
		return s.fail(s.resultForAbsentSet(m.Fields, code), j.worker.cause)
	}
	if j.noModule = j.kind == "background-udf" && !f.callOf(j.request.Fields).Registered(); j.noModule {
		f.o.Log.WithFields(j.logFields()).Warn(
			"background job refers to an unregistered module and will not change any records")
	}
	if len(j.plan.slotsOf(f.o.NodeID)) == 0 {
		return s.beginJob(j)
	}
	j.table = f.table([]byte(j.id.namespace))
	j.step = &kv.JobStep{ID: rand.Uint64(), Until: uint32(time.Now().Add(markLife).Unix() - key.EpochUnix)}
	saved := j.saved()
	code = s.beginJob(j)
	if code == aerospike.OK {
		f.appointDeputies(saved)
	}
	return code
}

// beginJob calls jobs.begin, and explains the rejection of a used id.
func (s *session) beginJob(j *job) uint8 {
	code := s.front.jobs.begin(j)
	if code == aerospike.Parameter {
		return s.fail(code, aerospike.Details{Message: "a job with this id has already run; a new job needs a new id"})
	}
	return code
}

// owner returns the node whose share the job is.
func (j *job) owner() int64 {
	if j.deputyOf != 0 {
		return j.deputyOf
	}
	return j.worker.front.o.NodeID
}

// check rejects a job that would fail for every record, by checking the caller's rights and parsing
// its write for a dummy digest. The index must exist, too, which is checked only if this node holds
// part of the table. The module need not: as in the original, the function then fails for each record.
func (j *job) check() uint8 {
	f := j.worker.front
	if err := j.worker.admit(load.Operate, acl.Read|acl.Write, j.request.Fields); err != nil {
		return codeOf(err)
	}
	if !meantForAll(&j.request) {
		return aerospike.Parameter
	}
	c := j.command(make([]byte, aerospike.DigestLen), nil)
	defer f.release(c)
	switch {
	case len(c.answer) > 0:
		return j.worker.fail(c.result(), c.cause)
	case hasInvalidExpression(c.ops):
		return j.worker.fail(aerospike.Parameter, invalidExpression(errInvalidExpression))
	case j.request.Fields.Get(aerospike.FieldIndexRange) != nil && f.table([]byte(j.id.namespace)) != 0:
		_, code := j.search()
		return code
	}
	return aerospike.OK
}

var errInvalidExpression = errors.New("the expression of an operation is not valid")

// hasInvalidExpression reports whether one of the operations has an expression that does not compile. It reads each
// expression from an empty record, which fails with Parameter only in that case.
func hasInvalidExpression(ops []bins.Op) bool {
	const maxWork = int(time.Second) // far more than a write may use for one record
	var meter bins.Meter
	for _, op := range ops {
		if (op.Code != bins.OpExpRead && op.Code != bins.OpExpWrite) || meter.Work() > maxWork {
			continue
		}
		op.Code = bins.OpExpRead
		if _, _, code := bins.Apply(nil, []bins.Op{op}, bins.Env{Meter: &meter}); code == bins.Parameter {
			return true
		}
	}
	return false
}

// meantForAll reports whether a write without a digest asks for a job on all matching records. A put
// or a delete that merely lacks its digest does not, and neither does a request with limits that a job
// would not keep to.
func meantForAll(m *aerospike.Message) bool {
	for _, t := range []aerospike.FieldType{aerospike.FieldUserKey, aerospike.FieldPartitions, aerospike.FieldDigests} {
		if m.Fields.Get(t) != nil {
			return false
		}
	}
	return len(m.Fields.Get(aerospike.FieldQueryID)) == 8 && m.Fields.Uint64(aerospike.FieldMaxRecords) == 0 && m.Info2&aerospike.Info2Delete == 0
}

// search returns the condition of a job that selects its records by an index.
func (j *job) search() (*bins.Search, uint8) {
	q := find{query: query{anyCaller: anyCaller{session: j.worker}, namespace: []byte(j.id.namespace), set: []byte(j.set)}}
	code := q.readIndex(&j.request)
	return &q.search, code
}

// command is the write to a record. It aliases the digest.
func (j *job) command(digest, set []byte) *command {
	m := j.request
	m.Fields, m.FieldCount = nil, 0
	for _, t := range []aerospike.FieldType{aerospike.FieldModule, aerospike.FieldFunction, aerospike.FieldArguments} {
		if value := j.request.Fields.Get(t); value != nil {
			m.AddField(t, value)
		}
	}
	if j.step != nil {
		m.AddField(aerospike.FieldJob, j.step.AppendTo(nil))
	}
	return j.parse(j.worker, m, digest, set, j.request.Fields.Get(aerospike.FieldFilter))
}

// parse completes m with the namespace and the set. If it is not valid, the command has its answer.
func (j *job) parse(worker *session, m aerospike.Message, digest, set, filter []byte) *command {
	c := worker.front.newCommand(worker)
	c.request = m
	c.request.AddField(aerospike.FieldNamespace, []byte(j.id.namespace))
	c.request.AddField(aerospike.FieldSet, set)
	if code := c.read(digest, filter); code != aerospike.OK {
		c.refuse(code)
	}
	return c
}

// run carries the share out, or waits for its owner to do so. err is set in advance so that a
// recovered panic ends the job as a failure.
func (j *job) run() (err error) {
	err = errors.New("internal error; see the server log")
	defer panics.Contain("aerospike", nil)
	if j.step == nil {
		return j.writeAll()
	}
	if j.deputyOf != 0 {
		if state := j.standBy(); state != shareLost {
			return errorOf(state)
		}
	}
	j.awaitTable()
	return j.conclude(j.writeAll())
}

// hindrance returns the reason why the job must not go on, or nil.
func (j *job) hindrance() error {
	switch {
	case j.worker.stopping.Load():
		return errStopped
	case j.step == nil:
	case !j.hasTable():
		return errShareLost
	case time.Now().Unix()-key.EpochUnix >= int64(j.step.Until):
		return errors.New("the job did not finish within a week")
	}
	return nil
}

// hasTable reports whether the namespace is on this node, and is still the table that the job began on.
func (j *job) hasTable() bool { return j.worker.front.table([]byte(j.id.namespace)) == j.table }
