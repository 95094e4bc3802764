package redis

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/google/btree"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
)

// view is a copy of a key, on which commands run as they would at the leader. It is an object.Store, and notes the
// operations that change it. viewio.go reads the copy, and has the leader repeat those operations unless the key has changed.
type view struct {
	key         []byte
	fingerprint int64 // of the records as they were read
	env         object.Env
	records     *btree.BTreeG[namedRecord]

	changes int    // counts the calls of Put and Delete
	ops     []byte // the operations that have made them
	work    int    // about what these cost the leader
}

type namedRecord struct {
	name []byte
	object.Record
}

// maxViewWork bounds view.work. It keeps the leader's run within object.MaxWork and object.MaxResults.
const maxViewWork = 16 << 20

var errViewWork = fmt.Errorf("the script writes or deletes more than %d MB", maxViewWork>>20)

func newView(key []byte, env object.Env) *view {
	const degree = 8
	env.KeyLen = len(key)
	return &view{key: key, env: env, records: btree.NewG(degree, func(a, b namedRecord) bool { return bytes.Compare(a.name, b.name) < 0 })}
}

// save returns a function that takes back all later changes.
func (v *view) save() (restore func()) {
	saved := *v
	v.records = v.records.Clone() // which copies nodes only when they change
	return func() { *v = saved }
}

// execute runs a command that names no other key, and writes its reply. After an error the
// view must be restored.
func (v *view) execute(s *session, c *command, args [][]byte, w *resp.Writer) error {
	q := &request{cmd: c, op: c.op, nowMS: s.batch.nowMS, reply: replyPlain, session: s}
	if q.err = c.plan(q, args); q.err != "" {
		q.steps = nil
	}
	size := 0
	for i := range q.steps {
		step := &q.steps[i]
		results, err := v.run(q.ops[step.from:step.to])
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

var errLargeReply = fmt.Errorf("a reply in a script or its transaction may have %d MB", object.MaxResults>>20)

// run carries out one operation.
func (v *view) run(op []byte) (object.Results, error) {
	before := v.changes
	results, work, err := object.Run(nil, v, op, v.env)
	if err != nil || v.changes == before {
		return results, err
	}
	if v.ops, v.work = append(v.ops, op...), v.work+work+len(op)+len(results); v.work > maxViewWork {
		return nil, errViewWork
	}
	return results, nil
}

// commitOps are the operations for the leader: a guard, and the changes.
func (v *view) commitOps() []byte {
	ops := slices.Concat(object.AppendOp(nil, object.Guard, 0, v.fingerprint), v.ops)
	// An absolute expiry may be over when the leader sets it. The next operation would then make the key anew, for good.
	results, _, _ := object.Run(nil, v, object.AppendOp(nil, object.ExpiryOf, object.Absolute, 0), v.env) // a copy never fails
	if atMS := (*object.Results)(&results).Next().Int; atMS > 0 {
		ops = object.AppendOp(ops, object.Expire, object.Timed|object.Absolute|object.IfAbsent, atMS)
	}
	return ops
}

func (v *view) Get(name []byte) (object.Record, bool, error) {
	r, found := v.records.Get(namedRecord{name: name})
	return r.Record, found, nil
}

func (*view) Fetch(object.List) error { return nil }

func (v *view) Walk(from []byte, _ bool, visit func([]byte, object.Record) bool) error {
	v.records.AscendGreaterOrEqual(namedRecord{name: from}, func(r namedRecord) bool { return visit(r.name, r.Record) })
	return nil
}

func (v *view) Put(name, value []byte, e object.Expiry) {
	v.records.ReplaceOrInsert(namedRecord{bytes.Clone(name), object.Record{Value: value, Expiry: e}})
	v.changes++
}

func (v *view) Delete(name []byte) {
	v.records.Delete(namedRecord{name: name})
	v.changes++
}

func (*view) Fieldless() bool { return false }

// EagerLimit is 0, so DeleteFields and ExpireFields are never called.
func (*view) EagerLimit(bool) int { return 0 }

func (*view) DeleteFields() error       { return object.ErrTooMuch }
func (*view) ExpireFields(uint64) error { return object.ErrTooMuch }
