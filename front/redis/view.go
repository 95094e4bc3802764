package redis

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	evaluator "github.com/arionkv/arion/replica/eval"
)

// A view is a local copy of a key, on which commands run exactly as they would at the leader. It records the
// operations that change it. The code in viewio.go reads the copy, and later replays those operations at the
// leader, provided that the key has not changed in the meantime.
type view struct {
	key         []byte
	fingerprint int64 // fingerprint of the records when they were read
	env         object.Env
	records     *evaluator.Buffer
	remote      *remoteKey // used instead of a copy if the key is too large
	large       bool       // the key had more than LargeFields fields when it was read

	ops  []byte // the operations that have changed the view
	work *int   // estimated work at the leader for the current job's changes; shared by all of its views

	expiry lastExpiry
}

type namedRecord struct {
	name []byte
	object.Record
}

// maxViewWork limits view.work, the estimated work that the leader needs to apply the changes made to local
// copies of keys. The limit applies both to each job and to the total of all jobs that are committed together.
// It ensures that the leader stays within object.MaxWork and object.MaxResults.
const maxViewWork = 16 << 20

var errViewWork = limitError(fmt.Sprintf("the command writes or deletes more than %d MB", maxViewWork>>20))

// views holds the views of a job, sorted by key.
type views []*view

// of returns the view of key, or nil if vs has none.
func (vs views) of(key []byte) *view {
	i, found := slices.BinarySearchFunc(vs, key, func(v *view, key []byte) int { return bytes.Compare(v.key, key) })
	if !found {
		return nil
	}
	return vs[i]
}

// only returns the subset of vs for the given keys, so that the cost of one command does not depend on the
// size of its transaction.
func (vs views) only(keys [][]byte) (some views) {
	for _, key := range sortedKeys(keys) {
		some = append(some, vs.of(key))
	}
	return some
}

// save takes a savepoint of all views. The returned function rolls back every change made after it.
func (vs views) save() (restore func()) {
	saved, points := make([]view, len(vs)), make([]evaluator.Savepoint, len(vs))
	for i, v := range vs {
		saved[i], points[i] = *v, v.records.Savepoint()
	}
	work := vs.work()
	return func() {
		for i, v := range vs {
			*v = saved[i]
			*v.work = work
			v.records.Rollback(points[i])
		}
	}
}

// opBytes returns the total size of the operations recorded in the views.
func (vs views) opBytes() (n int) {
	for _, v := range vs {
		n += len(v.ops)
	}
	return n
}

// work returns the estimated work at the leader for the current job's changes.
func (vs views) work() int {
	if len(vs) == 0 {
		return 0
	}
	return *vs[0].work
}

// execute runs a command on the views and writes its reply. vs must contain all of the command's keys. After
// an error, the caller must roll the views back.
func (vs views) execute(s *session, c *command, args [][]byte, w *resp.Writer) error {
	if c.composes(args) {
		return vs.only(c.keys(args)).compose(s, c, args, w)
	}
	return vs.runSteps(s, c, args, w)
}

func (vs views) compose(s *session, c *command, args [][]byte, w *resp.Writer) error {
	restore := vs.save()
	err := c.compose(s, vs, args, w)
	if reply, own := errors.AsType[replyError](err); own && reply != errKeyTooLarge {
		restore()
		w.Error(string(reply))
		return nil //nolint:nilerr // the error is the command's reply
	}
	return err
}

func (vs views) runSteps(s *session, c *command, args [][]byte, w *resp.Writer) error {
	q := &request{cmd: c, op: c.op, nowMS: s.batch.nowMS, reply: replyPlain, session: s}
	if q.err = c.plan(q, args); q.err != "" {
		q.steps = nil
	}
	if err := q.exceededLimit(); err != nil {
		return err
	}
	run, size := (*view).run, 0
	if q.expiry == replacesExpiry {
		run = (*view).replaceExpiry
	}
	for i := range q.steps {
		step := &q.steps[i]
		results, err := run(vs.of(step.key), q.ops[step.from:step.to])
		if err != nil {
			return err
		}
		if v := kv.VerdictOn(results, true); v.Status == kv.Invalid {
			return limitOf(v.Fault)
		}
		if size += len(results); size > object.MaxResults {
			return errLargeReply
		}
		step.unit = &unit{results: results}
	}
	q.answer(w)
	return nil
}

var errLargeReply = fmt.Errorf("a reply in a script or its transaction may be at most %d MB", object.MaxResults>>20)

// run applies one operation to the view, and records it if it changed anything.
func (v *view) run(op []byte) (object.Results, error) {
	before := v.records.Savepoint()
	results, work, err := object.Run(nil, v.records, op, v.env)
	if err != nil || !v.records.ChangedSince(before) {
		return results, err
	}
	v.ops = append(v.ops, op...)
	*v.work += max(work, len(op)) + len(results)
	if *v.work > maxViewWork {
		return nil, errViewWork
	}
	return results, nil
}

// write applies operations to the view and discards their results. It stops at the first one that fails, and
// returns a limitError or a replyError.
func (v *view) write(ops ...[]byte) error {
	for _, op := range ops {
		results, err := v.run(op)
		if err != nil {
			return err
		}
		switch fault := results.Next().Fault; {
		case fault == object.TooMuch:
			return errViewWork
		case fault.IsLimit():
			return limitOf(fault)
		case fault != object.None:
			return replyError(faultText(fault))
		}
	}
	return nil
}

// integer runs a read operation and returns its integer result.
func (v *view) integer(code object.Code, flags object.Flags) int64 {
	results, err := v.run(object.AppendOp(nil, code, flags, 0))
	if err != nil { // only a remoteKey can fail, and it records the error itself
		return 0
	}
	return results.Next().Int
}

func (v *view) exists() bool { return object.Type(v.integer(object.TypeOf, 0)) != object.Absent }

// commitOps returns the operations to send to the leader: a guard on the key's fingerprint, followed by the
// recorded changes.
func (v *view) commitOps() []byte {
	return v.appendChanges(object.AppendOp(nil, object.Guard, 0, v.fingerprint))
}
