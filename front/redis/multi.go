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
	// maxQueued bounds the memory of a transaction's commands.
	maxQueued = 64 << 20
	// maxArgumentBytes bounds the arguments of an atomic transaction. It leaves room for their encoding.
	maxArgumentBytes = kv.MaxBatchBytes - 4<<20
)

var (
	errManyBytes = limitError(fmt.Sprintf("the arguments of a transaction may total at most %d MB", maxArgumentBytes>>20))
	errLongQueue = limitError(fmt.Sprintf("the commands of a transaction may use at most %d MB of memory", maxQueued>>20))
)

const errQueueMemory limitError = "the server currently has no memory for a transaction this large"

const (
	errAborted = "EXECABORT Transaction discarded because of: "
	// keyByKeyHint follows the reason why a transaction cannot be atomic.
	keyByKeyHint = ". To run such transactions key by key, give the table the setting " + setting.RedisTransactions + "=key_by_key"
)

// transaction is the state of MULTI and WATCH. Commands are queued here, and sent as one batch by EXEC.
type transaction struct {
	open    bool
	spoilt  bool // a command could not be queued
	queue   []queued
	bytes   int // taken from the session's memory
	watches watches

	argumentBytes  int
	keys           keySet // of the first counted commands, without the watched ones
	counted, words int
	exceeded       error // the limit that has spoilt it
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

// reject answers a command that is not executed, which spoils an open transaction. c may be nil.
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
		// Some clients take any reply to EXEC for an array, and would wait for its elements. They raise this error.
		s.txn.exceeded = s.queueWithinLimits(c, args)
		if s.txn.exceeded != nil {
			s.noteLimit(rejectedTransaction, s.txn.exceeded.Error())
			s.reject(c, "OOM the transaction is too large: "+s.txn.exceeded.Error())
			return
		}
	}
	s.out.Status("QUEUED")
}

// queueWithinLimits adds a command to the transaction, and returns the limit that it has passed, if any.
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

// checkAtomicLimits returns the limit on keys or arguments that the open transaction has passed, if it is to be atomic.
func (s *session) checkAtomicLimits() error {
	err := s.checkKeyCount(s.txn.countKeys())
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

// countKeys returns the number of different keys, or 0 for as long as there cannot be too many.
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

// abort answers an EXEC that Redis would have run. Some caches swallow the error, so the operator is told too.
func (s *session) abort(reason string) {
	s.out.Error(errAborted + reason)
	s.noteLimit(rejectedTransaction, reason)
}

func (s *session) execAsBatch(txn *transaction) {
	b := &s.batch
	guard := b.guard(txn.watches.keys)
	requests := make([]*request, len(txn.queue)) // nil for what the session answers itself
	for i, c := range txn.queue {
		if c.cmd.plan != nil {
			requests[i] = b.plan(c.cmd, c.args)
			b.add(requests[i])
			if requests[i].err == errPlanMemory { // the others must not run without it
				s.abort(errQueueMemory.Error())
				return
			}
		}
	}
	s.memory.add(txn.argumentBytes) // their copies in the units
	defer s.memory.release(txn.argumentBytes)
	switch err := b.runGuarded(guard); {
	case errors.Is(err, errConflict), txn.watches.endedBy(err):
		s.out.NullArray()
	case isLimit(err) && len(guard.steps) == 0 && len(b.units) > 1:
		s.abort(err.Error() + keyByKeyHint)
	case isLimit(err):
		s.abort(err.Error())
	case err != nil:
		s.out.Error(errorReply(err))
	default:
		s.out.Array(len(requests))
		for i, q := range requests {
			if q != nil {
				q.answer(&s.out)
			} else {
				txn.queue[i].cmd.serve(s, txn.queue[i].args)
			}
			s.flushIfLong()
		}
	}
}

// runGuarded runs the batch of a transaction. Unless it returns an error, the commands have replies of their own.
func (b *batch) runGuarded(guard *request) error {
	if len(b.units) <= 1 {
		if err := b.runOnOneKey(len(guard.steps) > 0); err != nil {
			return err
		}
		return guard.verdict()
	}
	switch t, err := b.s.selectedTable(); {
	case err != nil:
		return replyError(b.s.errorText(err))
	case len(guard.steps) == 0 && t.Settings.Redis.Transactions == setting.KeyByKey:
		b.runWith((*batch).runLockingLarge)
		return nil
	}
	if err := b.s.checkKeyCount(len(b.units)); err != nil {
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

// readsValues reports whether a command may return much. A kv.Edit would store that with its outcome.
func readsValues(q *request) bool {
	switch q.cmd.name {
	case "get", "mget", "getrange", "substr", "hget", "hmget", "hgetall", "hkeys", "hvals", "hrandfield", "hscan":
		return true
	}
	return q.op == swaps
}

// purposeOnOneKey is for a transaction that takes the place of a kv.Edit. Large results make it lock its key, so it
// joins a convoy, unless a throttle or a quota has to count it by itself.
func (s *session) purposeOnOneKey() purpose {
	if s.limited() {
		return alone
	}
	return unconditional
}

// runOnOneKey runs a batch of at most one unit. A kv.Edit has wider limits than a transaction, and takes over at those.
func (b *batch) runOnOneKey(guarded bool) error {
	if len(b.units) == 0 {
		return nil
	}
	if b.s.mayLockFor(b.units[0].ops) && (b.findLarge(b.units) || slices.ContainsFunc(b.requests, readsValues)) {
		p := alone
		if !guarded && !b.units[0].large {
			p = b.s.purposeOnOneKey()
		}
		if err := b.transact(p); !isLimit(err) {
			return err
		}
	}
	if b.run(); b.units[0].err != "" {
		return cmp.Or[error](b.units[0].limit, replyError(b.units[0].err))
	}
	return nil
}

// verdict takes the results of a request of guards.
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
