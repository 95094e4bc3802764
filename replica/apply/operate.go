package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/release"
)

// operate carries out the operations of a request on a record of named values.
//
// It is a write outside any transaction, and is answered with txn.Blocked if one has locked the
// record.
func (o *op) operate(w *kv.Operate, out *kv.Outcome) error {
	if w.Job != nil {
		return o.jobStep(w, out)
	}
	return o.operateOnRecord(w, out)
}

// operateOnRecord is operate without regard to w.Job.
func (o *op) operateOnRecord(w *kv.Operate, out *kv.Outcome) error {
	if l, err := o.lock(w.Key); err != nil || l != nil {
		out.Operated = &kv.Operated{Code: txn.Blocked}
		return err
	}
	rec, exists, err := o.lookup(w.Key)
	var deleted uint16
	if err == nil && !exists {
		deleted, err = o.keptGeneration(w.Key)
	}
	if err != nil {
		return err
	}
	after, err := o.evaluate(w, rec, exists, deleted, out)
	switch {
	case err != nil:
		return err
	case after.Keep:
	case after.Remove:
		if w.Durable && exists {
			generation, err := o.generationOfDelete(w.Key, &rec)
			if err != nil {
				return err
			}
			o.keepGeneration(w.Key, generation)
		}
		o.changeCounted(&change{key: w.Key, removes: true, before: rec.value, read: true}, &rec, exists)
	default:
		value, header := o.run.keep(after.Row.AppendTo), o.header(after.Expire)
		o.changeCounted(&change{key: w.Key, value: value, header: header, before: rec.value, read: true}, &rec, exists)
		if deleted != 0 {
			return o.forgetGeneration(w.Key)
		}
	}
	return nil
}

// evaluate answers w and returns what it makes of a record. It stores nothing. deleted is as in row.Now.
func (o *op) evaluate(w *kv.Operate, rec found, exists bool, deleted uint16, out *kv.Outcome) (row.After, error) {
	var before *kv.Record
	if exists {
		before = &kv.Record{Value: rec.value, Expire: rec.Expire, Version: rec.Index, WriteTimeMS: rec.WriteTimeMS}
	}
	now := row.Now{MS: o.stampMS, Sec: o.nowSec, DefaultTTL: o.defaultTTL, Drops: o.state.Drops, Level: o.level}
	now.Deleted = deleted
	if o.has(release.MeteredPatterns) {
		o.binsWork = bins.Meter{}
		now.Meter = &o.binsWork
	}
	after, operated, err := row.Write(w, before, now)
	o.made += now.Meter.Work() / workPerMadeByte
	if err != nil {
		return after, corrupt("record", w.Key, err)
	}
	if !after.Keep && !after.Remove && !o.binsFit(w.Key, &after.Row) {
		after, operated = row.After{Keep: true}, kv.Operated{Code: bins.TooBig}
	}
	out.Operated = own(operated)
	return after, nil
}

// own copies the result values into one new buffer. They alias the log entry and the record, which
// the outcome outlives.
func own(o kv.Operated) *kv.Operated {
	size := 0
	for i := range o.Results {
		size += len(o.Results[i].Value)
	}
	b := make([]byte, 0, size)
	for i := range o.Results {
		v, from := &o.Results[i].Value, len(b)
		b = append(b, *v...)
		*v = b[from:len(b):len(b)]
	}
	return &o
}
