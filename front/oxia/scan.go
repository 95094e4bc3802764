package oxia

import (
	"bytes"

	"google.golang.org/grpc"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// List streams the keys in a range. If the request names a secondary index, the range is one of
// secondary keys and the primary keys are returned in index order.
func (s *service) List(q *wire.ListRequest, stream grpc.ServerStreamingServer[wire.ListResponse]) error {
	r, err := s.reader(stream.Context(), q.Shard)
	if err != nil {
		return err
	}
	return scan[string]{
		bounds: bounds{q.StartInclusive, q.EndExclusive, q.EndInclusive, q.SecondaryIndexName},
		want:   kv.Want{NoValues: true},
		record: func(k []byte, _ *kv.Record) (string, error) { return string(key.AppendUnordered(nil, k)), nil },
		indexed: func(_ *reader, e entry) (string, bool, error) {
			return string(key.AppendUnordered(nil, e.record)), true, nil
		},
		out: &messages[string]{size: func(k string) int { return len(k) }, send: func(keys []string) error {
			return stream.Send(&wire.ListResponse{Keys: keys, EndInclusive: q.EndInclusive})
		}},
	}.run(r)
}

// RangeScan streams the records in a range of primary or secondary keys. Through an index, each
// entry takes a separate read of its record.
func (s *service) RangeScan(q *wire.RangeScanRequest, stream grpc.ServerStreamingServer[wire.RangeScanResponse]) error {
	r, err := s.reader(stream.Context(), q.Shard)
	if err != nil {
		return err
	}
	trim := func(found *wire.GetResponse, err error) (*wire.GetResponse, error) {
		if found != nil && q.IncludeValues != nil && !*q.IncludeValues {
			found.Value = nil
		}
		return found, err
	}
	return scan[*wire.GetResponse]{
		bounds: bounds{q.StartInclusive, q.EndExclusive, q.EndInclusive, q.SecondaryIndexName},
		want:   kv.Want{MaxRows: messageRecords},
		record: func(k []byte, rec *kv.Record) (*wire.GetResponse, error) { return trim(response(k, rec)) },
		indexed: func(r *reader, e entry) (*wire.GetResponse, bool, error) {
			found, err := trim(r.recordOf(*q.SecondaryIndexName, e))
			return found, found != nil, err
		},
		out: &messages[*wire.GetResponse]{size: recordSize, send: func(records []*wire.GetResponse) error {
			return stream.Send(&wire.RangeScanResponse{Records: records, EndInclusive: q.EndInclusive})
		}},
	}.run(r)
}

// bounds are the keys that a request asks for: those of an index, if it names one.
type bounds struct {
	start, end string
	inclusive  bool // the end is
	index      *string
}

// scan answers a List or a RangeScan with items of the type T.
type scan[T any] struct {
	bounds
	want kv.Want
	// record and indexed make the item of a row. ok is false if the record has changed since.
	record  func(k []byte, rec *kv.Record) (T, error)
	indexed func(r *reader, e entry) (item T, ok bool, err error)
	out     *messages[T]
}

// run streams the whole result. For an inclusive end it first sends an empty message, which
// confirms to the client that the flag was understood even if the range has no records.
func (s scan[T]) run(r *reader) (err error) {
	r.memory = newReservation(r.ctx, 1)
	defer r.memory.release()
	s.out.limit = pageBytes
	if s.inclusive { // newer clients want to hear of it, also where there is nothing
		if err := s.out.send(nil); err != nil {
			return err
		}
	}
	switch {
	case r.shard.side():
	case s.index == nil && !r.shard.whole():
		err = s.direct(r)
	default:
		err = s.merged(r)
	}
	if err != nil {
		return err
	}
	return s.out.flush()
}

func (s scan[T]) query(r *reader) kv.Range {
	if s.index != nil {
		return kv.Range{Span: r.indexed(*s.index, s.start, s.end, s.inclusive), Want: s.want}
	}
	return kv.Range{Span: r.between(s.start, s.end, s.inclusive), Want: s.want}
}

// direct scans the records of a single partition. Rows are converted inside the read callback, but
// sent only after the page is complete, because the callback must not block.
func (s scan[T]) direct(r *reader) error {
	var items []T
	for _, err := range r.pages(new(s.query(r)), func(k []byte, rec *kv.Record) error {
		item, err := s.record(k, rec)
		items = append(items, item)
		return err
	}) {
		if err == nil {
			err = s.out.add(items...)
		}
		if items = items[:0]; err != nil {
			return err
		}
	}
	return nil
}

// merged serves scans of a whole namespace and scans of an index. Unlike direct it copies the rows
// first: they must wait for their turn in the merge, and resolving an index entry may take another
// read, which the callback of page must not do.
func (s scan[T]) merged(r *reader) (err error) {
	p := parts{r}
	if r.shard.whole() {
		if p, err = r.allParts(); err != nil {
			return err
		}
	}
	r.memory.weight = len(p) // a row of each shard is held
	return p.merge(s.query, s.index == nil, func(r *reader, row storedRow) error {
		item, ok, err := s.item(r, row)
		if !ok || err != nil {
			return err
		}
		return s.out.add(item)
	})
}

func (s scan[T]) item(r *reader, row storedRow) (item T, ok bool, err error) {
	if s.index == nil {
		item, err = s.record(row.key, &row.Record)
		return item, true, err
	}
	var e entry
	if e.secondary, e.record, err = key.DecodeIndex(row.key); err != nil {
		return item, false, unreadable(kv.Corrupt)
	}
	return s.indexed(r, e)
}

// between converts a request's bounds to a half-open span of stored keys. An empty exclusive end
// means no upper limit. An inclusive end is extended by a zero byte, which gives the next possible
// key.
func (r *reader) between(start, end string, inclusive bool) kv.Span {
	s := r.rows(key.RowRecord)
	if end != "" || inclusive {
		s.Upper = append(bytes.Clone(s.Lower), ordered(end)...)
	}
	if inclusive {
		s.Upper = append(s.Upper, 0)
	}
	s.Lower = append(s.Lower, ordered(start)...)
	return s
}

// storedRow is a copy of a row that outlives the read callback. Its key lacks the row prefix, so
// keys from different partitions can be compared.
type storedRow struct {
	key []byte
	kv.Record
}

// source is one shard in a merge.
type source struct {
	*reader
	q    kv.Range // what is left
	more bool
	rows []storedRow // read and not yet taken
}

// fill leaves rows empty only at the end of the range.
func (s *source) fill() (err error) {
	for len(s.rows) == 0 && s.more && err == nil {
		s.more, err = s.page(&s.q, func(k []byte, rec *kv.Record) error {
			row := storedRow{bytes.Clone(k), *rec}
			row.Value = bytes.Clone(rec.Value)
			s.rows = append(s.rows, row)
			return nil
		})
	}
	return err
}

// merge passes the rows of all partitions to take in key order. It buffers one page per partition
// and divides pageBytes among them. If the rows are records, superseded ones are left out.
func (p parts) merge(query func(*reader) kv.Range, records bool, take func(*reader, storedRow) error) error {
	var all []*source
	for _, r := range p {
		q := query(r)
		q.MaxBytes = pageBytes / len(p)
		all = append(all, &source{reader: r, q: q, more: true})
	}
	for {
		var first *source
		for _, s := range all {
			if err := s.fill(); err != nil {
				return err
			}
			if len(s.rows) > 0 && (first == nil || bytes.Compare(s.rows[0].key, first.rows[0].key) < 0) {
				first = s
			}
		}
		if first == nil {
			return nil
		}
		if records && p.skipSuperseded(all, first.rows[0].key) {
			continue
		}
		if err := take(first.reader, first.rows[0]); err != nil {
			return err
		}
		first.rows = first.rows[1:]
	}
}

// skipSuperseded drops the next row of a source if it is a superseded record of the key k, and
// reports whether it did. all has one source for each of p.
func (p parts) skipSuperseded(all []*source, k []byte) bool {
	var found []instance
	for _, s := range all {
		if len(s.rows) > 0 && bytes.Equal(s.rows[0].key, k) {
			found = append(found, instance{s.reader, &wire.Version{ModifiedTimestamp: s.rows[0].WriteTimeMS}})
		}
	}
	if len(found) < 2 {
		return false
	}
	at, _ := p.resolve(string(key.AppendUnordered(nil, k)), found)
	if at.superseded != nil {
		s := all[at.superseded.in.shard.partition()]
		s.rows = s.rows[1:]
	}
	return at.superseded != nil
}
