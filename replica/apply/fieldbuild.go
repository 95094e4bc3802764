package apply

import (
	"bytes"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// maxBuildBytes limits the bytes that one step of an index build reads. The leader plans much smaller steps,
// but a bulk load may fill a step's key range before the step is applied. This value must never change.
const maxBuildBytes = 4 << 20

// buildReadAhead is the read-ahead size for index builds. It is small because one step reads only about a
// megabyte from all sorted runs combined.
const buildReadAhead = 64 << 10

// buildFields adds the rows in the key span s to the index x. It skips rows that a compaction may already have
// dropped on some replicas. If the method reaches a size limit before the end of the span, it sets x.Next to the
// key of the first row that it has not indexed.
func (o *op) buildFields(x *kv.IndexState, s kv.Span) error {
	multivalued := expr.Multivalued(x.Fields.Paths) != 0
	parser := rowParser{index: x}
	defer parser.finish(o)
	size := 0
	rows := engine.IterOptions{Lower: s.Lower, Upper: s.Upper, Bulk: true, ReadAhead: buildReadAhead}
	return o.walkRows(rows, func(stored []byte, rec found) (bool, error) {
		if !o.state.Remembers(rec.Header) {
			return true, nil
		}
		if size >= maxBuildBytes || (size > 0 && o.indexedBeyond(buildIndexBytes)) {
			x.Next, x.Ready = bytes.Clone(stored), false
			return false, nil
		}
		size += overhead + len(stored) + len(rec.value)
		if !multivalued {
			parser.add(stored, rec)
			return true, nil
		}
		// The size of multivalued entries determines where the step ends, so compute them synchronously.
		entries := fieldEntries(nil, &o.entries.after, x.FieldsFor(stored), stored, rec.value)
		size += entries.fanOut()
		o.chargeIndexes(indexCost{bytes: unionBytes(nil, entries)})
		for _, entry := range entries {
			o.putFieldEntry(entry, rec.Expire)
		}
		return true, nil
	})
}

// reviseFields gives the rows in the key span s the entries of release.RevisedTimeKeys. If it reaches a size limit
// before the end of the span, it sets x.RevisedTo to the key of the first row that it has not revised.
func (o *op) reviseFields(x *kv.IndexState, s kv.Span) error {
	size := 0
	rows := engine.IterOptions{Lower: s.Lower, Upper: s.Upper, Bulk: true, ReadAhead: buildReadAhead}
	return o.walkRows(rows, func(stored []byte, rec found) (bool, error) {
		if !o.state.Remembers(rec.Header) {
			return true, nil
		}
		if size >= maxBuildBytes || (size > 0 && o.indexedBeyond(buildIndexBytes)) {
			x.RevisedTo, x.Revised = bytes.Clone(stored), false
			return false, nil
		}
		before := fieldEntries(make(entrySet, 0, 1), &o.entries.before, fieldindex.Former(x.Fields), stored, rec.value)
		after := fieldEntries(make(entrySet, 0, 1), &o.entries.after, x.Fields, stored, rec.value)
		size += overhead + len(stored) + 2*len(rec.value) + before.fanOut() + after.fanOut()
		if !slices.EqualFunc(before, after, bytes.Equal) {
			o.chargeIndexes(indexCost{bytes: unionBytes(before, after)})
			o.replaceEntries(before, after, rec.Expire, rec.Expire)
		}
		return true, nil
	})
}

// A rowParser computes index entries for an index that has at most one entry per row. Helper goroutines parse
// chunks of rows while the iteration continues. The result is the same whichever goroutine parses a chunk.
type rowParser struct {
	index   *kv.IndexState
	chunks  []*rowChunk
	open    *rowChunk // the last element of chunks while it is being filled, otherwise nil
	helpers panics.WaitGroup
}

// A rowChunk is a group of rows that are parsed together. entries contains one index key per row, which is
// empty if the row is not indexed.
type rowChunk struct {
	rows, entries engine.Page
	expiries      []uint32
}

const chunkBytes = 64 << 10

var (
	rowChunks = sync.Pool{New: func() any { return new(rowChunk) }}
	// parsingHelpers counts the helper goroutines of all index builds. It is limited to half of GOMAXPROCS.
	parsingHelpers atomic.Int32
)

func (p *rowParser) add(stored []byte, rec found) {
	if p.open == nil {
		p.open = rowChunks.Get().(*rowChunk)
		p.chunks = append(p.chunks, p.open)
	}
	c := p.open
	c.rows.Append(stored, rec.value)
	c.expiries = append(c.expiries, rec.Expire)
	if c.rows.Bytes() < chunkBytes {
		return
	}
	p.open = nil
	helpers := int(parsingHelpers.Add(1))
	if helpers > runtime.GOMAXPROCS(0)/2 {
		parsingHelpers.Add(-1)
		c.parse(p.index)
		return
	}
	p.helpers.Go(func() {
		defer parsingHelpers.Add(-1)
		c.parse(p.index)
	})
}

func (c *rowChunk) parse(x *kv.IndexState) {
	var buf []byte
	for i := range c.rows.Len() {
		var entry [1][]byte
		fieldEntries(entry[:0], &buf, x.FieldsFor(c.rows.Key(i)), c.rows.Key(i), c.rows.Value(i))
		c.entries.Append(entry[0], nil)
	}
}

// finish waits for the helpers and adds all index entries to the batch, in row order.
func (p *rowParser) finish(o *op) {
	if p.open != nil {
		p.open.parse(p.index)
	}
	p.helpers.Wait()
	size := 0
	for _, c := range p.chunks {
		size += c.entries.Bytes() + c.entries.Len()*record.MaxHeaderLen
	}
	o.batch.Grow(size)
	for _, c := range p.chunks {
		for i, expire := range c.expiries {
			if entry := c.entries.Key(i); len(entry) > 0 {
				o.putFieldEntry(entry, expire)
			}
		}
		c.rows.Reset()
		c.entries.Reset()
		c.expiries = c.expiries[:0]
		rowChunks.Put(c)
	}
}
