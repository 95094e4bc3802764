package read

import (
	"bytes"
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

// affordFrom is the size from which the results of an Inspect are charged to the client's memory. A
// client may have many of them at once.
const affordFrom = 32 << 10

// inspect answers a kv.Inspect. In place of a version, the row has the microseconds of View.Recent.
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
	if !traits.Brief {
		in.timer = r.timer(v.Time)
	}
	var err error
	if env := (object.Env{NowMS: v.NowMS, KeyLen: len(q.HashKey)}); rehearses {
		err = in.rehearse(ops, env)
	} else {
		err = in.run(ops, traits, env)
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
	return out.answer(false, err)
}

// inspected is the object.Source of an Inspect.
type inspected struct {
	v       View
	timer   timer
	hashKey []byte
	prefix  []byte // the stored key of the empty sort key
	key     []byte
	stored  []byte // what the last Get has read
	results []byte
	counts  bool              // the only operation is countFields
	fetched map[string][]byte // stored bytes by name, nil for none; see Fetch
}

// countFields is the operation that needs nothing of a field but that it is there. anyField stands for one.
var (
	countFields = object.AppendOp(nil, object.CountFields, 0, 0)
	anyField    = []byte{0}
)

var inspections = sync.Pool{New: func() any { return new(inspected) }}

func (in *inspected) release() {
	if cap(in.key)+cap(in.stored)+cap(in.results) <= maxIdleScratch {
		*in = inspected{prefix: in.prefix, key: in.key, stored: in.stored, results: in.results}
		inspections.Put(in)
	}
}

func (in *inspected) run(ops []byte, traits object.Traits, env object.Env) (err error) {
	var src object.Source = in
	in.counts = bytes.Equal(ops, countFields)
	if traits.Ops > 1 {
		if src, err = object.SnapshotFor(in, ops, env); err != nil {
			return err
		}
	}
	in.results, _, err = object.Run(in.results[:0], src, ops, env)
	return err
}

// rehearse needs no snapshot, since the hash key is locked. At a limit it leaves no results.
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

// Fetch reads the names with one call of the engine.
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
	o := in.v.walkOptions(kv.ObjectSpan(in.hashKey, from), values)
	o.Counts = in.counts && in.v.Drops == nil
	return in.v.walkPages(o, func(p *engine.Page) (bool, error) {
		for i := range p.Len() {
			rec, live, err := in.v.objectRecord(p.Key(i), p.Value(i))
			if err != nil || live && !visit(p.Key(i)[len(in.prefix):], rec) {
				return false, err
			}
		}
		for range p.Counted {
			visit(anyField, object.Record{})
		}
		if p.Len() > 0 && in.timer.late() {
			return false, object.ErrTooMuch
		}
		return true, nil
	})
}

// objectRecord decodes a row, and reports whether it is alive in this millisecond.
func (v *View) objectRecord(k, stored []byte) (rec object.Record, live bool, err error) {
	h, value, err := decodeRecord(k, stored)
	if err != nil || !eval.Visible(v.NowSec, v.Drops, k, nil, h.Expire, h.Index, h.WriteTimeMS) || h.Exact.Over(v.NowMS) {
		return rec, false, err
	}
	return object.Record{Value: value, Expiry: h.Expiry(), Version: h.Index}, true, nil
}

// walkRows visits the rows of a span until visit returns false. Unless values is set, only the headers are whole.
func (v *View) walkRows(span kv.Span, values bool, visit func(k, stored []byte) (more bool, err error)) error {
	return v.walkPages(v.walkOptions(span, values), func(p *engine.Page) (bool, error) {
		for i := range p.Len() {
			if more, err := visit(p.Key(i), p.Value(i)); err != nil || !more {
				return false, err
			}
		}
		return true, nil
	})
}

func (v *View) walkOptions(span kv.Span, values bool) engine.IterOptions {
	o := engine.IterOptions{Lower: span.Lower, Upper: span.Upper, GoneAtMS: v.NowMS, Cached: true, Label: "read"}
	if !values {
		o.ValuePrefix = record.MaxHeaderLen
	}
	return o
}

// walkPages visits pages until visit returns false or has seen the empty one. Most such walks end at once, so the
// pages begin small.
func (v *View) walkPages(o engine.IterOptions, visit func(*engine.Page) (more bool, err error)) error {
	if bytes.Compare(o.Lower, o.Upper) >= 0 {
		return nil
	}
	it, err := v.Engine.NewIter(o)
	if err != nil {
		return fmt.Errorf("iterate: %w", err)
	}
	defer it.Close()
	s := getScratch()
	defer putScratch(s)
	for rows := 2; ; rows = min(8*rows, pageRows) {
		if err := it.Next(rows, pageBytes, &s.page); err != nil {
			return fmt.Errorf("iterate: %w", err)
		}
		s.filled()
		if more, err := visit(&s.page); err != nil || !more || s.page.Len() == 0 {
			return err
		}
	}
}
