package redis

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
)

// maxQueued bounds the commands of a transaction, in bytes.
const maxQueued = 64 << 20

const (
	errAborted    = "EXECABORT Transaction discarded because of: "
	errAcrossKeys = errAborted + "Arion is atomic for one key only. To run such transactions key by key, give the table the setting " +
		setting.RedisTransactions + "=key_by_key"
	errWatchedKeys = errAborted + "Arion is atomic for one key only, so a transaction may use no other key than the one that it watches"
)

// transaction is the state of MULTI and WATCH. Commands are queued here, and sent as one batch by EXEC.
type transaction struct {
	open    bool
	spoilt  bool // a command could not be queued
	queue   []queued
	bytes   int // taken from the session's memory
	watch   *watch
	several bool // more keys than one are watched
}

type queued struct {
	cmd  *command
	args [][]byte
}

// watch is a key as WATCH has seen it. It holds nothing at the leader, and survives a change of leaders.
type watch struct {
	database    string
	key         []byte
	fingerprint int64
	failure     string // why there is none
}

func (s *session) endTransaction() {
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

func serveUnwatch(s *session, _ [][]byte) {
	s.txn.watch, s.txn.several = nil, false
	s.out.OK()
}

func serveWatch(s *session, args [][]byte) {
	if s.txn.open {
		s.out.Error("ERR WATCH inside MULTI is not allowed")
		return
	}
	if s.txn.watch == nil {
		s.txn.watch = s.look(args[1])
	}
	w := s.txn.watch
	if w.database != s.database || slices.ContainsFunc(args[1:], func(key []byte) bool { return !bytes.Equal(key, w.key) }) {
		s.txn.several = true
	}
	if w.failure != "" {
		s.out.Error(w.failure)
	} else {
		s.out.OK()
	}
}

// look takes the fingerprint of a key.
func (s *session) look(key []byte) *watch {
	w, b := &watch{database: s.database, key: bytes.Clone(key)}, &s.batch
	defer b.clear()
	q := b.plan(&fingerprintCommand, [][]byte{nil, key})
	b.add(q)
	b.run()
	w.fingerprint, w.failure = q.integer()
	return w
}

// integer returns the result of a request that is not answered to the client.
func (q *request) integer() (n int64, err string) {
	switch {
	case q.err != "":
		return 0, q.err
	case q.steps[0].unit.err != "":
		return 0, q.steps[0].unit.err
	}
	r := q.steps[0].next()
	if r.Kind == object.Failure {
		return 0, q.cmd.faultText(r.Fault)
	}
	return r.Int, ""
}

func serveExec(s *session, _ [][]byte) {
	txn, b := s.txn, &s.batch
	if !txn.open {
		s.out.Error("ERR EXEC without MULTI")
		return
	}
	defer s.endTransaction()
	defer b.clear()
	if txn.spoilt {
		s.out.Error("EXECABORT Transaction discarded because of previous errors.")
		return
	}
	if slices.ContainsFunc(txn.queue, func(q queued) bool { return q.cmd.is(scripted) }) {
		s.execOnView(&txn)
		return
	}
	guard := b.guard(txn.watch)
	requests := make([]*request, len(txn.queue)) // nil for what the session answers itself
	for i, c := range txn.queue {
		if c.cmd.plan != nil {
			requests[i] = b.plan(c.cmd, c.args)
			b.add(requests[i])
		}
	}
	if err := s.unfit(&txn); err != "" {
		s.out.Error(err)
		return
	}
	if b.run(); !s.passed(guard) {
		return
	}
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

// guard adds the step that compares a watched key, and returns its request. It returns nil without a watch.
func (b *batch) guard(w *watch) *request {
	if w == nil {
		return nil
	}
	q := reuse(&b.spareRequests)
	*q = request{cmd: &fingerprintCommand, op: fingerprintCommand.op}
	q.do(w.key, object.Guard, 0, w.fingerprint)
	b.add(q)
	return q
}

// unfit returns the error for a transaction that cannot be run as promised, whose batch has been made.
func (s *session) unfit(txn *transaction) string {
	keys := len(s.batch.units)
	switch w := txn.watch; {
	case w != nil && w.failure != "":
		return errAborted + "WATCH has failed: " + w.failure
	case w != nil && (txn.several || keys > 1 || w.database != s.database):
		return errWatchedKeys
	case keys <= 1:
		return ""
	}
	switch settings, err := s.tableSettings(); {
	case err != nil:
		return s.errorText(err)
	case settings.Transactions != setting.KeyByKey:
		return errAcrossKeys
	}
	return ""
}

// passed reports whether the commands of a transaction have replies of their own. If not, it has
// answered EXEC.
func (s *session) passed(guard *request) bool {
	if units := s.batch.units; len(units) == 1 && units[0].err != "" {
		s.out.Error(units[0].err)
		return false
	}
	if guard == nil {
		return true
	}
	switch r := guard.steps[0].next(); {
	case r.Kind != object.Failure:
		return true
	case r.Fault == object.Changed:
		s.out.NullArray()
	default:
		s.out.Error(guard.cmd.faultText(r.Fault))
	}
	return false
}
