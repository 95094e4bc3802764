package apply

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// The first entry of a bulk load gives it its place among all writes: it replaces what was written
// before, and leaves alone what is written or deleted after, however late its records arrive. For that,
// each write leaves a mark until the load ends:
//
//	FF FF FF FF "m" │ id of the load u64 BE │ stored key  ─►  a header without a value
//
// Steps have their records in order, so one seek finds the marks that concern them. The marks also make
// it harmless to load a file twice, as a new leader does.
var (
	bulkLoadKey = append(bytes.Clone(engine.InternalPrefix), "load"...)
	markPrefix  = append(bytes.Clone(engine.InternalPrefix), 'm')
)

// BulkLoad is how far a shard is with its last bulk load. The zero BulkLoad is none.
type BulkLoad struct {
	ID, Position     uint64 // see command.Load
	Version, BeganMS uint64 // of its first entry
}

// Running reports whether it has begun and not ended.
func (l BulkLoad) Running() bool { return l.ID != 0 && l.Position != command.LoadEnd }

func (l BulkLoad) appendMark(dst, stored []byte) []byte {
	return append(binary.BigEndian.AppendUint64(append(dst, markPrefix...), l.ID), stored...)
}

// appendTo stores it as a record with the header of its first entry, and id and position as the value.
func (l BulkLoad) appendTo(b *engine.Batch) {
	value := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, l.ID), l.Position)
	b.PutHeader(bulkLoadKey, record.Header{Index: l.Version, WriteTimeMS: l.BeganMS}, value)
}

func readBulkLoad(r Reader) (BulkLoad, error) {
	stored, found, err := r.Get(bulkLoadKey, nil)
	if err != nil || !found {
		return BulkLoad{}, err
	}
	h, value, err := record.Decode(stored)
	if err != nil || len(value) != 16 {
		return BulkLoad{}, fmt.Errorf("read bulk load %x: %w", stored, engine.ErrCorruption)
	}
	return BulkLoad{binary.BigEndian.Uint64(value), binary.BigEndian.Uint64(value[8:]), h.Index, h.WriteTimeMS}, nil
}

// ForgetBulkLoad is for a table that begins with the data of another, whose load is not its own.
func ForgetBulkLoad(b *engine.Batch, st *State) {
	if st.BulkLoad.ID != 0 {
		st.BulkLoad = BulkLoad{}
		b.Delete(bulkLoadKey)
		deleteMarks(b)
	}
}

func deleteMarks(b *engine.Batch) { b.DeleteRange(markPrefix, key.Successor(markPrefix)) }

// bulkLoad carries out a step.
func (o *op) bulkLoad(body []byte) error {
	step, err := command.DecodeLoad(body)
	if err != nil {
		return err
	}
	l := &o.Applier.state.BulkLoad
	if step.ID > l.ID {
		*l = BulkLoad{ID: step.ID, Version: o.version, BeganMS: o.stampMS}
	}
	if step.ID < l.ID || step.Position < l.Position {
		return nil // of a former leader, and overtaken
	}
	l.Position = step.Position
	l.appendTo(o.batch)
	if !l.Running() {
		deleteMarks(o.batch)
		return nil
	}
	return o.storeLoaded(step)
}

func (o *op) storeLoaded(step command.Load) error {
	marked, err := o.marked(step)
	if err != nil {
		return err
	}
	st := &o.Applier.state
	for c := step.Cursor(); c.Next(); {
		skip := marked[string(c.Key)] || !st.Slots.Owns(c.Key) || st.Drops.Wiped(c.Key, st.BulkLoad.Version, st.BulkLoad.BeganMS)
		if !skip && step.Behind {
			if _, skip, err = o.lookup(c.Key); err != nil {
				return err
			}
		}
		if !skip {
			o.store(c.Key, c.Value, c.Expire)
			o.changes.feed.End()
		}
	}
	return nil
}

// Marks are read in pages of so many rows and bytes.
const markRows, markBytes = 1024, 64 << 10

// marked finds which records of a step were written since the load began, and perhaps some others.
func (o *op) marked(step command.Load) (map[string]bool, error) {
	c, l := step.Cursor(), o.Applier.state.BulkLoad
	if !c.Next() {
		return nil, nil
	}
	prefix, first, last := l.appendMark(nil, nil), c.Key, c.Key
	for c.Next() {
		last = c.Key
	}
	marked := map[string]bool{}
	for i := range o.run.writes {
		if stored, ok := bytes.CutPrefix(o.run.writes[i].key, prefix); ok {
			marked[string(stored)] = true
		}
	}
	it, err := o.state.NewIter(engine.IterOptions{Lower: l.appendMark(nil, first), Upper: append(l.appendMark(nil, last), 0), Label: "bulk load"})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	var page engine.Page
	for {
		if err := it.Next(markRows, markBytes, &page); err != nil || page.Len() == 0 {
			return marked, err
		}
		for i := range page.Len() {
			marked[string(page.Key(i)[len(prefix):])] = true
		}
	}
}

// mark notes that a client has written a record, if a load is running.
func (o *op) mark(stored []byte) {
	if o.marks {
		o.leaveMark(stored)
	}
}

func (o *op) leaveMark(stored []byte) {
	mark := o.run.keep(func(b []byte) []byte { return o.Applier.state.BulkLoad.appendMark(b, stored) })
	o.batch.PutHeader(mark, record.Header{Index: o.version, WriteTimeMS: o.stampMS}, nil)
	o.run.add(pending{key: mark, index: o.version, timeMS: o.stampMS})
}
