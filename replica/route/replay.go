package route

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

// A front's query may contain functions and an encoder, which cannot be sent to another server. The leader
// therefore runs the query without them, and this file applies them to the returned rows.

// filteredRows is the minimum number of rows requested from the leader when a filter is applied locally.
const filteredRows = 1024

// withoutLocalParts returns the query in a form that can be sent to the leader, without the filters and cursor
// that only this server can handle. The second result is true if the query's pages may be empty.
func withoutLocalParts(query kv.Query) (_ kv.Query, paged bool) {
	unfiltered := func(w kv.Want) kv.Want {
		if w.NoValues = false; w.MaxRows > 0 {
			w.MaxRows = max(w.MaxRows, filteredRows)
		}
		return w
	}
	switch q := query.(type) {
	case *kv.Range:
		r := *q
		if r.Open = false; q.Where != nil {
			r.Where, r.KeyFrom, r.Want = nil, 0, unfiltered(q.Want)
		}
		return &r, q.Open || q.Where != nil
	case *kv.Find:
		f := *q
		f.Wants, f.Where, f.KeyFrom, f.Want = nil, nil, 0, unfiltered(q.Want)
		return &f, true
	}
	return query, false
}

// replay converts the result into the rows that a Pass would have returned for query.
func (r *Result) replay(query kv.Query) kv.Rows {
	rows := kv.Rows{Status: r.Status, Next: bytes.Clone(r.Next)}
	switch q := query.(type) {
	case *kv.TxnGet:
		r.fillTxnGet(q)
	case *kv.Find:
		r.replayFind(q, &rows)
	case *kv.Range:
		r.replayRange(q, &rows)
	case *kv.Lookup:
		r.encode(&q.Want, false, &rows, nil)
	}
	return rows
}

func (r *Result) replayRange(q *kv.Range, rows *kv.Rows) {
	if q.Where == nil {
		r.encode(&q.Want, q.Reverse, rows, nil)
		return
	}
	left := r.encode(&q.Want, q.Reverse, rows, func(row *Row) ([]byte, bool) {
		return row.Key[min(q.KeyFrom, len(row.Key)):], q.Where(row.Key, &row.Record)
	})
	if left != nil {
		rows.Next = bytes.Clone(left.Key)
	}
}

// replayFind replays a kv.Find. The keys of the result's rows are index entries; see entryEncoder.
func (r *Result) replayFind(q *kv.Find, rows *kv.Rows) {
	var last []byte
	left := r.encode(&q.Want, false, rows, func(row *Row) ([]byte, bool) {
		last = row.Key
		if len(row.Key) < bins.IndexValueLen+q.KeyFrom {
			return nil, false
		}
		value, stored := row.Key[:bins.IndexValueLen], row.Key[bins.IndexValueLen:]
		return stored[q.KeyFrom:], (q.Wants == nil || q.Wants(value, stored)) && q.Where(value, stored, &row.Record)
	})
	if left == nil {
		last = r.last
	}
	rows.Last = bytes.Clone(last)
}

// encode passes the rows to want.As in the order in which they were read. The optional filter function selects
// rows and returns their keys. If there is a filter, encode also enforces want.MaxRows and want.MaxBytes, and
// returns the first row that did not fit.
func (r *Result) encode(want *kv.Want, reverse bool, rows *kv.Rows, filter func(*Row) ([]byte, bool)) (left *Row) {
	if want.As == nil {
		rows.Count, rows.CountOnly = r.Count, true
		return nil
	}
	if reverse {
		slices.Reverse(r.Rows)
	}
	var out encodedRows
	for i := range r.Rows {
		row := &r.Rows[i]
		k, wanted := row.Key, true
		if filter != nil {
			if want.MaxRows > 0 && len(out) >= want.MaxRows || want.MaxBytes > 0 && rows.Bytes >= want.MaxBytes {
				rows.Status, left = kv.Incomplete, row
				break
			}
			k, wanted = filter(row)
		}
		if wanted {
			encoded := want.As.AppendRecord(nil, k, &row.Record)
			// counted in the same way as in package read
			out, rows.Bytes = append(out, encoded), rows.Bytes+max(len(k)+len(row.Value), len(encoded)/2)
		}
	}
	if reverse {
		slices.Reverse(out)
	}
	if rows.Count = len(out); len(out) > 0 {
		rows.Encoded = out
	}
	return left
}

// encodedRows implements kv.Encoded, with one element for each record.
type encodedRows [][]byte

func (e encodedRows) AppendTo(dst []byte) []byte {
	for _, record := range e {
		dst = append(dst, record...)
	}
	return dst
}

func (encodedRows) Release() {}

// entryEncoder serves as the filter and encoder of a kv.Find on the leader. It sets each row's key to its
// index entry: the indexed value followed by the stored key.
type entryEncoder struct {
	kv.RowEncoder
	entry []byte
}

func (e *entryEncoder) where(value, stored []byte, _ *kv.Record) bool {
	e.entry = append(append(e.entry[:0], value...), stored...)
	return true
}

func (e *entryEncoder) AppendRecord(dst, _ []byte, r *kv.Record) []byte {
	return e.RowEncoder.AppendRecord(dst, e.entry, r)
}

// appendTxnGet encodes the result of a kv.TxnGet as one row, whose key holds the version and the state of the lock.
func appendTxnGet(dst []byte, q *kv.TxnGet) []byte {
	state := binary.BigEndian.AppendUint64(nil, q.Version)
	if q.Blocked {
		state = append(state, 1)
	}
	return kv.RowEncoder{}.AppendRecord(dst, state, &q.Record)
}

func (r *Result) fillTxnGet(q *kv.TxnGet) {
	if *q = (kv.TxnGet{Key: q.Key, ID: q.ID, NowSec: r.NowSec}); len(r.Rows) == 1 && len(r.Rows[0].Key) >= 8 {
		row := &r.Rows[0]
		q.Record, q.Version, q.Blocked = row.Record, binary.BigEndian.Uint64(row.Key), len(row.Key) > 8
		q.Record.Value = bytes.Clone(row.Value)
	}
}
