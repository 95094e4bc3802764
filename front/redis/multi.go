package redis

import (
	"bytes"
	"errors"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
)

// maxQueued bounds the commands of a transaction, in bytes.
const maxQueued = 64 << 20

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
	size := unitCost
	for _, a := range args {
		size += 24 + 2*len(a) // it is copied here, and once more into its unit
	}
	switch err := c.checkSubcommand(args); {
	case err != "":
		s.reject(c, err)
		return
	case c.is(noMulti):
		s.reject(c, "ERR Command not allowed inside a transaction")
		return
	case s.txn.spoilt:
	case s.txn.bytes+size > maxQueued || !s.memory.take(size):
		s.reject(c, "OOM the transaction is too large")
		return
	default:
		own := make([][]byte, len(args))
		for i, a := range args {
			own[i] = append([]byte{}, a...)
		}
		s.txn.queue, s.txn.bytes = append(s.txn.queue, queued{c, own}), s.txn.bytes+size
	}
	s.out.Status("QUEUED")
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
	switch obstacle := txn.watches.check(s.database); {
	case txn.spoilt:
		s.out.Error("EXECABORT Transaction discarded because of previous errors.")
	case obstacle != "":
		s.abort(obstacle)
	case slices.ContainsFunc(txn.queue, func(q queued) bool { return q.cmd.is(scripted) || q.cmd.composes(q.args) }):
		s.execOnViews(&txn)
	default:
		s.execAsBatch(&txn)
	}
}

// abort answers an EXEC that Redis would have run. Some caches swallow the error, so the operator is told too.
func (s *session) abort(reason string) {
	s.out.Error(errAborted + reason)
	log := s.front.o.Log.WithFields(logrus.Fields{"remote": s.peer, "database": s.database, "reason": reason})
	s.front.throttle.Log(log, logrus.WarnLevel, "exec", "transaction of a Redis client rejected")
}

func (s *session) execAsBatch(txn *transaction) {
	b := &s.batch
	guard := b.guard(txn.watches.keys)
	requests := make([]*request, len(txn.queue)) // nil for what the session answers itself
	for i, c := range txn.queue {
		if c.cmd.plan != nil {
			requests[i] = b.plan(c.cmd, c.args)
			b.add(requests[i])
		}
	}
	switch err := b.runGuarded(guard); {
	case errors.Is(err, errConflict):
		s.out.NullArray()
	case isLimit(err) && len(guard.steps) == 0:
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
		if err := b.runOnOneKey(); err != nil {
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

// runOnOneKey runs a batch of at most one unit. A kv.Edit has wider limits than a transaction, and takes over at those.
func (b *batch) runOnOneKey() error {
	if len(b.units) == 0 {
		return nil
	}
	if b.s.mayLockFor(b.units[0].ops) && b.findLarge(b.units) {
		if err := b.transact(alone); !isLimit(err) {
			return err
		}
	}
	if b.run(); b.units[0].err != "" {
		return replyError(b.units[0].err)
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
