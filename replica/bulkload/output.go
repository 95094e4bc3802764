package bulkload

import (
	"cmp"
	"errors"
	"hash/crc32"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// batchBytes of records share a version and a row of the feed, like the writes of a large log entry.
// Replicas must agree on it.
const batchBytes = 256 << 10

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// output writes sorted records into the tables that a replica ingests.
type output struct {
	records, changes table
	// header has the version of the batch, the time of the load's start, and the default expiry. Versions
	// count down, since rows of the feed are stored the newest first.
	header record.Header
	goOn   func(bytes int) error // is asked before each batch is written

	entry command.Load
	batch engine.Batch
	row   feed.Writer
}

// add appends a record, which must sort after the previous one. A record without an expiry gets the
// load's default.
func (o *output) add(stored, value []byte, expire uint32) error {
	if o.batch.Len() == 0 {
		o.row.Reset(o.header.WriteTimeMS)
	}
	h := o.header
	h.Expire = cmp.Or(expire, h.Expire)
	if h.Expire > 0 && o.entry.Plan.Follow {
		// One that has expired deletes. With its own expiry that might be forgotten at once, and an
		// older write of another cluster would win here and lose there. See apply.State.Remembers.
		h.Expire = max(h.Expire, record.SecondsAt(h.WriteTimeMS))
	}
	o.batch.PutHeader(stored, h, value)
	if o.entry.Plan.Follow {
		o.row.Put(stored, value, h.Expire, false)
		o.row.End()
	}
	if o.batch.Size() < batchBytes {
		return nil
	}
	return o.flush()
}

// flush writes the batch and its feed row, adds them to the totals of the entry, and moves on to
// the next lower version.
func (o *output) flush() error {
	if err := o.goOn(o.batch.Size()); err != nil || o.batch.Len() == 0 {
		return err
	}
	o.entry.Records += uint64(o.batch.Len())
	o.entry.Sum = crc32.Update(o.entry.Sum, castagnoli, o.batch.Repr())
	err := o.records.take(&o.batch)
	if row := o.row.Bytes(); err == nil && row != nil {
		o.entry.ChangesBytes += uint64(len(row))
		o.batch.Put(apply.ChangesKey(o.header.Index), row)
		err = o.changes.take(&o.batch)
	}
	o.header.Index--
	return err
}

// finish returns the entry that ingests the tables.
func (o *output) finish() (command.Load, error) {
	if err := o.flush(); err != nil {
		return command.Load{}, err
	}
	return o.entry, errors.Join(o.records.finish(), o.changes.finish())
}

// table is an output file. It is created with its first row, because a table file cannot be empty.
type table struct {
	path  string
	shard Shard
	w     engine.TableWriter
}

// take appends a batch and empties it.
func (t *table) take(b *engine.Batch) (err error) {
	defer b.Reset()
	if t.w == nil {
		if t.w, err = t.shard.NewTable(t.path); err != nil {
			return err
		}
	}
	return t.w.Append(b)
}

func (t *table) finish() error {
	if t.w == nil {
		return nil
	}
	return t.w.Finish()
}

func (t *table) close() {
	if t.w != nil {
		t.w.Close()
	}
}
