package redis

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
)

const (
	// maxQueued is the memory limit for the commands queued in one transaction.
	maxQueued = 64 << 20
	// maxArgumentBytes is the maximum total size of the arguments in an atomic transaction. It leaves room for
	// encoding overhead.
	maxArgumentBytes = kv.MaxBatchBytes - 4<<20
)

var (
	errManyBytes = limitError(fmt.Sprintf("the arguments of a transaction may total at most %d MB", maxArgumentBytes>>20))
	errLongQueue = limitError(fmt.Sprintf("the commands of a transaction may use at most %d MB of memory", maxQueued>>20))
)

const errQueueMemory limitError = "the server currently has no memory for a transaction this large"

const (
	errAborted = "EXECABORT Transaction discarded because of: "
	// keyByKeyHint is appended to an error that explains why a transaction cannot run atomically.
	keyByKeyHint = ". To run such transactions key by key, give the table the setting " + setting.RedisTransactions + "=key_by_key"
)

// transaction holds a connection's MULTI and WATCH state. Commands are queued here until EXEC sends them as
// one batch.
type transaction struct {
	open    bool
	spoilt  bool // a command could not be queued, so EXEC will abort
	queue   []queued
	bytes   int // bytes reserved from the session's memory
	watches watches

	argumentBytes  int
	keys           keySet // distinct keys in queue[:counted], excluding watched keys
	counted, words int
	exceeded       error // the limit error that set spoilt, if any
}

type queued struct {
	cmd  *command
	args [][]byte
}

func (s *session) endTransaction() {
	s.unwatch()
	s.memory.release(s.txn.bytes)
	s.txn = transaction{}
}

// reject replies with err to a command that is not executed. If a transaction is open, it is marked as
// failed. c may be nil.
func (s *session) reject(c *command, err string) {
	if c != nil && c.name == "exec" {
		s.endTransaction()
		err = errAborted + string(bytes.TrimPrefix([]byte(err), []byte("ERR ")))
	}
	s.txn.spoilt = s.txn.open
	s.out.Error(err)
}

func (s *session) enqueue(c *command, args [][]byte) {
	switch err := c.checkSubcommand(args); {
	case err != "":
		s.reject(c, err)
		return
	case c.is(noMulti):
		s.reject(c, "ERR Command not allowed inside a transaction")
		return
	case s.txn.spoilt:
	default:
		// Report the limit now instead of at EXEC. Some clients assume that every reply to EXEC is an array and
		// would wait for its elements, but they do raise an error here.
		s.txn.exceeded = s.queueWithinLimits(c, args)
		if s.txn.exceeded != nil {
			s.noteLimit(rejectedTransaction, s.txn.exceeded.Error())
			s.reject(c, "OOM the transaction is too large: "+s.txn.exceeded.Error())
			return
		}
	}
	s.out.Status("QUEUED")
}

// queueWithinLimits adds a command to the open transaction. It returns an error if the transaction now
// exceeds a limit.
func (s *session) queueWithinLimits(c *command, args [][]byte) error {
	txn, length := &s.txn, lengthOf(args)
	size := unitCost + 24*len(args) + length
	switch {
	case txn.bytes+size > maxQueued:
		return errLongQueue
	case !s.memory.take(size):
		return errQueueMemory
	}
	own := make([][]byte, len(args))
	for i, a := range args {
		own[i] = append([]byte{}, a...)
	}
	txn.queue, txn.bytes, txn.words = append(txn.queue, queued{c, own}), txn.bytes+size, txn.words+len(args)
	if c.plan != nil {
		txn.argumentBytes += length
	}
	return s.checkAtomicLimits()
}

// checkAtomicLimits returns an error if the open transaction must be atomic and exceeds the limit on keys or
// on argument size.
func (s *session) checkAtomicLimits() error {
	err := checkKeyCount(s.txn.countKeys())
	if s.txn.argumentBytes > maxArgumentBytes {
		err = errManyBytes
	}
	if err == nil || len(s.txn.watches.keys) > 0 {
		return err
	}
	if t, missing := s.selectedTable(); missing == nil && t.Settings.Redis.Transactions == setting.KeyByKey {
		return nil
	}
	return limitError(err.Error() + keyByKeyHint)
}

func lengthOf(args [][]byte) (n int) {
	for _, a := range args {
		n += len(a)
	}
	return n
}

// countKeys returns the number of distinct keys in the transaction. To save work, it returns 0 while the
// transaction is too short to exceed the key limit.
func (t *transaction) countKeys() int {
	if len(t.watches.keys)+t.words <= kv.MaxTransactionKeys {
		return 0
	}
	for _, q := range t.queue[t.counted:] {
		for _, key := range q.cmd.keys(q.args) {
			if !t.watches.names[string(key)] && len(t.keys) <= kv.MaxBatchKeys {
				t.keys.add(key)
			}
		}
	}
	t.counted = len(t.queue)
	return len(t.watches.keys) + len(t.keys)
}

func serveMulti(s *session, _ [][]byte) {
	if s.txn.open {
		s.out.Error("ERR MULTI calls can not be nested")
		return
	}
	s.txn.open = true
	s.out.OK()
}

func serveDiscard(s *session, _ [][]byte) {
	if !s.txn.open {
		s.out.Error("ERR DISCARD without MULTI")
		return
	}
	s.endTransaction()
	s.out.OK()
}

func serveExec(s *session, _ [][]byte) {
	txn := s.txn
	if !txn.open {
		s.out.Error("ERR EXEC without MULTI")
		return
	}
	defer s.endTransaction()
	defer s.batch.clear()
	defer s.pin(txn.watches.table)()
	switch obstacle := txn.watches.check(s.database); {
	case txn.exceeded != nil:
		s.out.Error(errAborted + txn.exceeded.Error())
	case txn.spoilt:
		s.out.Error("EXECABORT Transaction discarded because of previous errors.")
	case obstacle != "":
		s.abort(obstacle)
	case txn.watches.swapped:
		s.out.NullArray()
	case slices.ContainsFunc(txn.queue, func(q queued) bool { return q.cmd.is(scripted) || q.cmd.composes(q.args) }):
		s.execOnViews(&txn)
	default:
		s.execAsBatch(&txn)
	}
}

// abort rejects an EXEC that Redis would have executed. Some caching libraries swallow the error, so it is
// also reported to the operator as an incident.
func (s *session) abort(reason string) {
	s.out.Error(errAborted + reason)
	s.noteLimit(rejectedTransaction, reason)
}

func (s *session) execAsBatch(txn *transaction) {
	b := &s.batch
	guard := b.guard(txn.watches.keys)
	var requests []*request
	whole := len(guard.steps) > 0 || s.atomicAcrossKeys()
	for _, c := range txn.queue {
		if c.cmd.plan == nil {
			continue
		}
		q := b.plan(c.cmd, c.args)
		if err := b.checkQueued(q, whole); err != nil { // the other commands must not run without this one
			s.abort(err.Error())
			return
		}
		requests = append(requests, q)
	}
	b.addAll(requests)
	s.memory.add(txn.argumentBytes) // the units hold copies of the arguments
	defer s.memory.release(txn.argumentBytes)
	switch err := b.runGuarded(guard); {
	case errors.Is(err, errConflict), txn.watches.endedBy(err):
		s.out.NullArray()
	case errors.Is(err, errLongValue), errors.Is(err, errUnnamed): // running key by key would not help
		s.abort(err.Error())
	case isLimit(err) && len(guard.steps) == 0 && len(b.units) > 1:
		s.abort(err.Error() + keyByKeyHint)
	case isLimit(err):
		s.abort(err.Error())
	case err != nil:
		s.out.Error(errorReply(err))
	default:
		s.out.Array(len(txn.queue))
		for _, c := range txn.queue {
			if c.cmd.plan == nil {
				c.cmd.serve(s, c.args)
			} else {
				requests[0].answer(&s.out)
				requests = requests[1:]
			}
			s.flushIfLong()
		}
	}
}

// checkQueued returns a limitError if a request of a transaction would fail because of a limit. The Boolean
// argument is false if the transaction runs key by key.
func (b *batch) checkQueued(q *request, whole bool) error {
	switch {
	case q.err == errPlanMemory, q.oversized && !b.onAfford(len(q.steps)*unitCost): // EXEC needs all units at once
		return errQueueMemory
	case whole:
		return q.exceededLimit()
	}
	return nil
}

// runGuarded runs the batch for an EXEC. The argument is the request that checks whether the watched keys have
// changed. If runGuarded returns nil, each command has its own result.
func (b *batch) runGuarded(guard *request) error {
	if len(b.units) <= 1 {
		if err := b.runOnOneKey(len(guard.steps) > 0); err != nil {
			return err
		}
		return guard.verdict()
	}
	switch t, err := b.s.selectedTable(); {
	case err != nil:
		return replyTo(err, b.s.errorText(err))
	case len(guard.steps) == 0 && t.Settings.Redis.Transactions == setting.KeyByKey:
		b.runWith((*batch).runEachAtomically)
		return nil
	}
	if err := checkKeyCount(len(b.units)); err != nil {
		return err
	}
	if !b.findLarge(b.units) && len(guard.steps) == 0 {
		return b.transact(unconditional)
	}
	if err := b.transact(alone); err != nil {
		return err
	}
	return guard.verdict()
}

// readsValues reports whether a command returns stored values, so that its result may be large. A kv.Edit
// would persist that result as part of its outcome.
func readsValues(q *request) bool {
	switch q.cmd.name {
	case "get", "mget", "getrange", "substr", "hget", "hmget", "hgetall", "hkeys", "hvals", "hrandfield", "hscan":
		return true
	}
	return q.op == swaps
}

// purposeOfRead chooses how a transaction that reads values handles lock contention. Such a transaction may lock its
// keys. To reduce contention, it is normally merged with other transactions on the same keys; see txnMerger.
// It is not merged if a throttle or a quota has to count it individually.
func (s *session) purposeOfRead() purpose {
	if s.limited() {
		return alone
	}
	return unconditional
}

// runOnOneKey runs a batch that has at most one unit. If a transaction exceeds its limits, the batch falls back to a
// kv.Edit, which has higher limits.
func (b *batch) runOnOneKey(guarded bool) error {
	if len(b.units) == 0 {
		return nil
	}
	u := b.units[0]
	if mayLockFor(u.ops) {
		large, reading := b.findLarge(b.units), slices.ContainsFunc(b.requests, readsValues)
		p := alone
		if reading && !guarded && !large {
			p = b.s.purposeOfRead()
		}
		u.keepWhole(guarded)
		if large || reading {
			if err := b.transact(p); !isLimit(err) {
				return err
			}
		}
	}
	if b.run(); b.units[0].err != "" {
		return cmp.Or[error](b.units[0].limit, replyError(b.units[0].err))
	}
	return nil
}

// verdict consumes the results of a request that checks watched keys. It returns errConflict if any of them
// has changed.
func (q *request) verdict() error {
	for i := range q.steps {
		switch r := q.steps[i].next(); {
		case r.Fault == object.Changed:
			return errConflict
		case r.Kind == object.Failure:
			return replyError(faultText(r.Fault))
		}
	}
	return nil
}
