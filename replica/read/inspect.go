package read

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
)

// affordFrom is the minimum size at which the results of an Inspect are charged to the client's memory. A
// client can have many Inspects outstanding at once.
const affordFrom = 32 << 10

// inspect executes a kv.Inspect. The Version field of the returned row is reused for another purpose: it holds
// the duration that View.Recent reports, in microseconds.
func (r *Reader) inspect(v View, q *kv.Inspect) (kv.Rows, error) {
	ops, rehearses := object.CutRehearsal(q.Ops)
	traits, ok := object.Check(ops)
	if !ok || traits.Writes && !rehearses || len(q.HashKey) > key.MaxHashKeyLen {
		return kv.Rows{Status: kv.Invalid}, nil
	}
	in := inspections.Get().(*inspected)
	defer in.release()
	in.v, in.hashKey, in.prefix = v, q.HashKey, key.AppendStored(in.prefix[:0], q.HashKey, nil)
	if !v.Slots.Owns(in.prefix) {
		return kv.Rows{}, kv.ErrForeign
	}
	in.shard = shard{reader: r, src: v.Engine}
	if !traits.Brief {
		in.timer = r.timer(v.Time)
	}
	var err error
	if env := (object.Env{NowMS: v.NowMS, KeyLen: len(q.HashKey)}); rehearses {
		err = in.rehearse(ops, env)
	} else {
		err = in.run(ops, traits, env)
	}
	if v.Watch.stale() {
		return kv.Rows{}, errStaleDrops
	}
	out := newRows(&q.Want, false, v.Afford)
	if n := len(in.results); err == nil && n >= affordFrom && v.Afford != nil && !v.Afford(replyCopies*n) {
		return out.answer(true, nil)
	}
	if err == nil {
		if out.rec = (kv.Record{Value: in.results}); v.Recent != nil {
			ofTransactions, ofWrites := v.Recent.Quiet(binary.BigEndian.Uint16(in.prefix))
			out.rec.Version, out.rec.WriteTimeMS = uint64(ofTransactions.Microseconds()), uint64(ofWrites.Milliseconds())
		}
		out.add(nil)
	}
	rows, err := out.answer(false, err)
	rows.Work = in.shard.work
	return rows, err
}

// inspected is the object.Source that an Inspect reads from.
type inspected struct {
	v       View
	shard   shard
	timer   timer
	hashKey []byte
	prefix  []byte // the stored key for the empty sort key
	key     []byte
	stored  []byte // buffer with the result of the last Get
	results []byte
	fetched map[string][]byte // stored rows by field name, nil for a missing field; see Fetch
}

var inspections = sync.Pool{New: func() any { return new(inspected) }}

func (in *inspected) release() {
	in.shard.close()
	if cap(in.key)+cap(in.stored)+cap(in.results) <= maxIdleScratch {
		*in = inspected{prefix: in.prefix, key: in.key, stored: in.stored, results: in.results}
		inspections.Put(in)
	}
}

func (in *inspected) run(ops []byte, traits object.Traits, env object.Env) (err error) {
	var src object.Source = in
	if traits.Ops > 1 {
		if src, err = object.SnapshotFor(in, ops, env); err != nil {
			return err
		}
	}
	in.results, _, err = object.Run(in.results[:0], src, ops, env)
	return err
}

// rehearse executes the encoded operations as a dry run, which stores no changes. It needs no snapshot, because
// a transaction has locked the hash key. If the operations exceed a limit, they produce no results.
func (in *inspected) rehearse(ops []byte, env object.Env) (err error) {
	if in.results, err = object.Rehearse(in.results[:0], in, eval.NewBuffer(in, env.NowMS), ops, env); errors.Is(err, object.ErrTooMuch) {
		return nil
	}
	return err
}

func (*inspected) Fieldless() bool { return false }

func (*inspected) EagerLimit(bool) int { return 1 }

func (in *inspected) Get(name []byte) (object.Record, bool, error) {
	in.key = append(append(in.key[:0], in.prefix...), name...)
	if stored, ok := in.fetched[string(name)]; ok {
		if stored == nil {
			return object.Record{}, false, nil
		}
		return in.v.objectRecord(in.key, stored)
	}
	stored, found, err := in.v.Engine.Get(in.key, in.stored[:0])
	if err != nil {
		return object.Record{}, false, fmt.Errorf("get %x: %w", in.key, err)
	}
	if !found {
		return object.Record{}, false, nil
	}
	in.stored = stored
	return in.v.objectRecord(in.key, stored)
}

// Fetch reads the named fields with a single engine call.
func (in *inspected) Fetch(names object.List) error {
	n := 0
	for range names.All() {
		n++
	}
	if n < 2 {
		return nil
	}
	if n*len(in.prefix) > object.MaxWork {
		return object.ErrTooMuch
	}
	keys := make([][]byte, 0, n)
	for name := range names.All() {
		keys = append(keys, append(in.prefix[:len(in.prefix):len(in.prefix)], name...))
	}
	var page engine.Page
	if err := in.v.Engine.MultiGet(keys, &page); errors.Is(err, engine.ErrTooMuch) {
		return object.ErrTooMuch
	} else if err != nil {
		return fmt.Errorf("get %d keys: %w", n, err)
	}
	in.fetched = make(map[string][]byte, n)
	for i, k := range keys {
		var stored []byte
		if page.Found(i) {
			stored = page.Value(i)
		}
		in.fetched[string(k[len(in.prefix):])] = stored
	}
	return nil
}

func (in *inspected) Walk(from []byte, values bool, visit func([]byte, object.Record) bool) error {
	_, err := in.walk(from, in.v.objectOptions(values), visit)
	return err
}

// Count implements object.Counter. The count may come from the row cache, unless a wipe hides some records.
func (in *inspected) Count(visit func([]byte, object.Record) bool) (int, error) {
	o := in.v.objectOptions(false)
	o.Counts = in.v.Drops == nil
	return in.walk(nil, o, visit)
}

// walk visits the live fields, starting at the given sort key. It returns the number of additional live fields
// that the engine counted without returning them.
func (in *inspected) walk(from []byte, o engine.IterOptions, visit func([]byte, object.Record) bool) (int, error) {
	rows := stream{shard: &in.shard, options: o, span: kv.ObjectSpan(in.hashKey, from)}
	err := rows.each(in.timer, func(k, row []byte) (bool, error) {
		rec, live, err := in.v.objectRecord(k, row)
		return !live || visit(k[len(in.prefix):], rec), err
	})
	if errors.Is(err, errLate) {
		err = object.ErrTooMuch
	}
	return rows.counted, err
}

// objectRecord decodes a row, and reports whether it is live at the view's time, with millisecond precision.
func (v *View) objectRecord(k, stored []byte) (rec object.Record, live bool, err error) {
	h, value, err := decodeRecord(k, stored)
	if err != nil || !eval.VisibleAtMS(v.NowMS, v.Drops, k, &h) {
		return rec, false, err
	}
	return object.Record{Value: value, Expiry: h.Expiry(), Version: h.Index}, true, nil
}

// objectOptions returns iterator options for walks that check expiry with millisecond precision. If values is
// false, the rows are truncated, and only their headers are complete.
func (v *View) objectOptions(values bool) engine.IterOptions {
	o := engine.IterOptions{GoneAtMS: v.NowMS, Cached: true, Direct: true, Label: "read"}
	if !values {
		o.ValuePrefix = record.MaxHeaderLen
	}
	return o
}
