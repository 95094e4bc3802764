package redis

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
	evaluator "github.com/arionkv/arion/replica/eval"
)

// view is a copy of a key, on which commands run as they would at the leader. It notes the
// operations that change it. viewio.go reads the copy, and has the leader repeat those operations unless the key has changed.
type view struct {
	key         []byte
	fingerprint int64 // of the records as they were read
	env         object.Env
	records     *evaluator.Buffer
	remote      *remoteKey // in place of the copy, if the key is too large for one
	large       bool       // it had more than LargeFields when it was read

	ops  []byte // the operations that have changed it
	work *int   // about what the changes of the present job cost the leader; all its views share it
}

type namedRecord struct {
	name []byte
	object.Record
}

// maxViewWork bounds view.work, also for all jobs of a group together. It keeps the leader's run within object.MaxWork and object.MaxResults.
const maxViewWork = 16 << 20

var errViewWork = limitError(fmt.Sprintf("the command writes or deletes more than %d MB", maxViewWork>>20))

// views are those of a job, in the order of their keys.
type views []*view

// of returns the view of a key, or nil if it is not among them.
func (vs views) of(key []byte) *view {
	i, found := slices.BinarySearchFunc(vs, key, func(v *view, key []byte) int { return bytes.Compare(v.key, key) })
	if !found {
		return nil
	}
	return vs[i]
}

// only returns the views of some of their keys, so that the cost of a command does not grow with its transaction.
func (vs views) only(keys [][]byte) (some views) {
	for _, key := range sortedKeys(keys) {
		some = append(some, vs.of(key))
	}
	return some
}

// save returns a function that takes back all later changes.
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

// opBytes returns the size of their changes.
func (vs views) opBytes() (n int) {
	for _, v := range vs {
		n += len(v.ops)
	}
	return n
}

// work returns what the changes of the present job cost the leader.
func (vs views) work() int {
	if len(vs) == 0 {
		return 0
	}
	return *vs[0].work
}

// execute runs a command that names no other keys, and writes its reply. After an error the
// views must be restored.
func (vs views) execute(s *session, c *command, args [][]byte, w *resp.Writer) error {
	if c.composes(args) {
		return vs.only(c.keys(args)).compose(s, c, args, w)
	}
	return vs.runSteps(s, c, args, w)
}

func (vs views) compose(s *session, c *command, args [][]byte, w *resp.Writer) error {
	restore := vs.save()
	err := c.compose(s, vs, args, w)
	if reply, own := errors.AsType[replyError](err); own {
		restore()
		w.Error(string(reply))
		return nil
	}
	return err
}

func (vs views) runSteps(s *session, c *command, args [][]byte, w *resp.Writer) error {
	q := &request{cmd: c, op: c.op, nowMS: s.batch.nowMS, reply: replyPlain, session: s}
	if q.err = c.plan(q, args); q.err != "" {
		q.steps = nil
	}
	size := 0
	for i := range q.steps {
		step := &q.steps[i]
		results, err := vs.of(step.key).run(q.ops[step.from:step.to])
		if err != nil {
			return err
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

// run carries out one operation.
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

// write runs operations whose results do not matter. The first that fails ends them with a replyError.
func (v *view) write(ops ...[]byte) error {
	for _, op := range ops {
		results, err := v.run(op)
		if err != nil {
			return err
		}
		switch fault := results.Next().Fault; fault {
		case object.None:
		case object.TooMuch:
			return errViewWork
		default:
			return replyError(faultText(fault))
		}
	}
	return nil
}

// integer returns the result of an operation that reads a number.
func (v *view) integer(code object.Code, flags object.Flags) int64 {
	results, err := v.run(object.AppendOp(nil, code, flags, 0))
	if err != nil { // only a remoteKey fails, which keeps the error
		return 0
	}
	return results.Next().Int
}

func (v *view) exists() bool { return object.Type(v.integer(object.TypeOf, 0)) != object.Absent }

// commitOps are the operations for the leader: a guard, and the changes.
func (v *view) commitOps() []byte {
	ops := slices.Concat(object.AppendOp(nil, object.Guard, 0, v.fingerprint), v.ops)
	// An absolute expiry may be over when the leader sets it. The next operation would then make the key anew, for good.
	if atMS := v.integer(object.ExpiryOf, object.Absolute); atMS > 0 && len(v.ops) > 0 {
		ops = object.AppendOp(ops, object.Expire, object.Timed|object.Absolute|object.IfAbsent, atMS)
	}
	return ops
}
