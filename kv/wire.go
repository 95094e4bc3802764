package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/arionkv/arion/kv/bins"
)

// This file encodes queries, records and outcomes, for when one server forwards an operation to another. The
// encoding must stay compatible: servers of different releases exchange it during an upgrade, and outcomes
// are stored for retries. Numbers are unsigned varints, and byte strings are length-prefixed. Writes are sent
// in their raft log encoding.

// ErrWire is returned for bytes that are not a valid encoding of a query, rows or an outcome.
var ErrWire = errors.New("malformed message")

// The first byte of an encoded query.
const (
	wireLookup  = 1
	wireRange   = 2
	wireInspect = 3
	wireFind    = 4
	wireTxnGet  = 5
	wireSelect  = 6
)

// WantOf returns a pointer to the Want struct that is embedded in the query, or nil if that type of query has
// none.
func WantOf(q Query) *Want {
	if w, ok := q.(interface{ want() *Want }); ok {
		return w.want()
	}
	return nil
}

func (w *Want) want() *Want { return w }

// AppendQuery appends the encoding of q, which omits Want.As. It returns ErrInvalid if q is only meaningful
// in this process, because it contains a function or uses a server-side cursor.
func AppendQuery(dst []byte, q Query) ([]byte, error) {
	switch q := q.(type) {
	case *Lookup:
		dst = appendCount(appendText(q.appendTo(append(dst, wireLookup)), q.Prefix), q.KeyFrom)
		dst = appendCount(dst, len(q.Keys))
		for _, k := range q.Keys {
			dst = appendText(dst, k)
		}
		return dst, nil
	case *Inspect:
		return appendText(q.appendTo(append(dst, wireInspect)), q.Ops), nil
	case *Select:
		return q.appendTo(append(dst, wireSelect)), nil
	case *TxnGet:
		return binary.AppendUvarint(appendText(append(dst, wireTxnGet), q.Key), q.ID), nil
	case *Find:
		if q.Where == nil && q.Wants == nil {
			dst = binary.AppendUvarint(appendSlots(q.appendTo(append(dst, wireFind)), q.Slots), q.Index)
			return appendCount(appendText(append(append(dst, q.Lower[:]...), q.Upper[:]...), q.At), q.KeyFrom), nil
		}
	case *Range:
		if q.Where == nil && !q.Open {
			return q.appendTo(append(dst, wireRange)), nil
		}
	}
	return dst, fmt.Errorf("%w: this %T cannot be sent to another server", ErrInvalid, q)
}

func (q *Range) appendTo(dst []byte) []byte {
	dst = appendText(appendText(q.Want.appendTo(dst), q.Lower), q.Upper)
	dst = q.SortKeys.appendTo(q.HashKeys.appendTo(dst))
	dst = appendCount(appendCount(appendBool(appendBool(dst, q.Reverse), q.Firsts), q.MaxExamined), q.KeyFrom)
	if dst = appendBool(dst, q.Unhashed != nil); q.Unhashed != nil {
		dst = appendBool(appendText(appendText(dst, q.Unhashed.From), q.Unhashed.To), q.Unhashed.To == nil)
	}
	return dst
}

func (w *Want) appendTo(dst []byte) []byte {
	return appendCount(appendCount(appendBool(appendText(dst, w.HashKey), w.NoValues), w.MaxRows), w.MaxBytes)
}

func (f Filter) appendTo(dst []byte) []byte { return appendText(append(dst, byte(f.Match)), f.Pattern) }

// appendCount appends a length or a limit. A negative limit is encoded as 0, which means unlimited.
func appendCount(dst []byte, n int) []byte {
	return binary.AppendUvarint(dst, uint64(min(max(n, 0), math.MaxInt32)))
}

// QueryDecoder decodes queries into reusable fields, so that decoding the common kinds does not allocate.
type QueryDecoder struct {
	lookup   Lookup
	scan     Range
	unhashed SortKeys
	inspect  Inspect
}

// Decode decodes the output of AppendQuery. The result shares memory with b and with the decoder, and is
// valid until the next call to Decode. Errors wrap ErrWire.
func (d *QueryDecoder) Decode(b []byte) (q Query, err error) {
	f := fieldsOf(b)
	switch f.Byte() {
	case wireLookup:
		q = d.readLookup(&f)
	case wireRange:
		q = d.readRange(&f)
	case wireInspect:
		d.inspect = Inspect{Want: f.want(), Ops: f.Field()}
		q = &d.inspect
	case wireFind:
		q = f.find()
	case wireSelect:
		q = f.selection()
	case wireTxnGet:
		q = &TxnGet{Key: f.Field(), ID: f.Uint()}
	}
	if q == nil || !f.OK() || f.Len() > 0 {
		return nil, fmt.Errorf("%w: query of %d bytes", ErrWire, len(b))
	}
	return q, nil
}

func (d *QueryDecoder) readLookup(f *fields) *Lookup {
	q := &d.lookup
	clear(q.Keys)
	*q = Lookup{Want: f.want(), Prefix: f.Field(), KeyFrom: f.limit(), Keys: q.Keys[:0]}
	for n := f.limit(); n > 0 && f.OK(); n-- {
		k := f.Field()
		q.Keys = append(q.Keys, k)
		f.failIf(len(k) < q.KeyFrom)
	}
	return q
}

func (d *QueryDecoder) readRange(f *fields) *Range {
	q := &d.scan
	*q = Range{
		Want: f.want(), Span: Span{Lower: f.Field(), Upper: f.Field()}, HashKeys: f.filter(), SortKeys: f.filter(),
		Reverse: f.flag(), Firsts: f.flag(), MaxExamined: f.limit(), KeyFrom: f.limit(),
	}
	if f.flag() {
		d.unhashed, q.Unhashed = SortKeys{From: f.Field(), To: f.Field()}, &d.unhashed
		if f.flag() {
			d.unhashed.To = nil
		}
	}
	return q
}

// find decodes a Find. The caller must set its Where field.
func (f *fields) find() *Find {
	q := &Find{Want: f.want(), Slots: f.slots(), Index: f.Uint()}
	copy(q.Lower[:], f.Bytes(bins.IndexValueLen))
	copy(q.Upper[:], f.Bytes(bins.IndexValueLen))
	q.At, q.KeyFrom = f.Field(), f.limit()
	return q
}

func (f *fields) want() Want {
	return Want{HashKey: f.Field(), NoValues: f.flag(), MaxRows: f.limit(), MaxBytes: f.limit()}
}

func (f *fields) filter() Filter { return Filter{Match: Match(f.Byte()), Pattern: f.Field()} }

// limit decodes a number written by appendCount.
func (f *fields) limit() int { return int(f.UpTo(math.MaxInt32)) }

// Row is a record together with the part of its key that the query returns.
type Row struct {
	Key []byte
	Record
}

// RowEncoder is an Encoder whose output can be decoded with DecodeRows.
type RowEncoder struct{}

// AppendRecord implements Encoder.
func (RowEncoder) AppendRecord(dst, key []byte, r *Record) []byte {
	return appendRecord(appendText(dst, key), r)
}

// Overhead implements Encoder. It covers two lengths, the expiry, the version and the write time.
func (RowEncoder) Overhead() int { return 3*binary.MaxVarintLen32 + 2*binary.MaxVarintLen64 }

func appendRecord(dst []byte, r *Record) []byte {
	dst = binary.AppendUvarint(appendText(dst, r.Value), uint64(r.Expire))
	return binary.AppendUvarint(binary.AppendUvarint(dst, r.Version), r.WriteTimeMS)
}

func (f *fields) record() Record {
	return Record{Value: f.Field(), Expire: uint32(f.Uint()), Version: f.Uint(), WriteTimeMS: f.Uint()}
}

// DecodeRows decodes the output of a RowEncoder and appends the rows to dst. The rows share memory with b.
// Errors wrap ErrWire.
func DecodeRows(dst []Row, b []byte) ([]Row, error) {
	f := fieldsOf(b)
	for f.Len() > 0 {
		dst = append(dst, Row{Key: f.Field(), Record: f.record()})
	}
	if !f.OK() {
		return dst[:0], fmt.Errorf("%w: rows of %d bytes", ErrWire, len(b))
	}
	return dst, nil
}

// AppendOutcome appends the encoded outcome of a client's write. It omits Status, and the fields that are
// only used within the shard.
func AppendOutcome(dst []byte, o *Outcome) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, o.Version), uint64(o.Sum))
	dst = appendText(appendBool(appendBool(dst, o.Shown.Asked), o.Shown.Exists), o.Shown.Value)
	dst = appendCount(appendText(dst, o.Results), len(o.Got))
	for i := range o.Got {
		dst = appendRecord(appendBool(dst, o.Got[i].Exists), &o.Got[i].Record)
	}
	dst = appendText(binary.AppendUvarint(dst, o.Seen), AppendStepOutcomes(nil, o.Steps))
	if dst = appendBool(dst, o.Operated != nil); o.Operated != nil {
		dst = o.Operated.appendTo(dst)
	}
	return dst
}

func (o *Operated) appendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(append(dst, o.Code), o.Generation), o.Expire)
	dst = appendCount(dst, len(o.Results))
	for _, r := range o.Results {
		dst = appendText(appendText(append(appendCount(dst, r.Op), r.Particle), []byte(r.Name)), r.Value)
	}
	if o.Subcode != 0 { // an optional trailing byte
		dst = append(dst, o.Subcode)
	}
	return dst
}

func (f *fields) operated() *Operated {
	o := &Operated{Code: f.Byte(), Generation: f.u16(), Expire: f.u32()}
	for n := f.limit(); n > 0 && f.OK(); n-- {
		o.Results = append(o.Results, bins.Result{
			Op: f.limit(), Particle: f.Byte(), Name: string(f.Field()), Value: f.Field(),
		})
	}
	if o.Code != bins.OK && f.Len() > 0 {
		o.Subcode = f.Byte()
		f.failIf(o.Subcode == 0)
	}
	return o
}

// DecodeOutcome decodes the output of AppendOutcome into o, reusing the memory of o.Got. Afterwards all of o
// except Steps shares memory with b. Errors wrap ErrWire.
func DecodeOutcome(o *Outcome, b []byte) (err error) {
	f := fieldsOf(b)
	*o = Outcome{
		Version: f.Uint(), Sum: int64(f.Uint()), Shown: Shown{Asked: f.flag(), Exists: f.flag(), Value: f.Field()},
		Results: f.Field(), Got: o.Got[:0],
	}
	for n := f.limit(); n > 0 && f.OK(); n-- {
		o.Got = append(o.Got, Got{Exists: f.flag(), Record: f.record()})
	}
	o.Seen = f.Uint()
	o.Steps, err = CutStepOutcomes(bytes.Clone(f.Field()))
	if f.flag() {
		o.Operated = f.operated()
	}
	if err != nil || !f.OK() || f.Len() > 0 {
		return fmt.Errorf("%w: outcome of %d bytes", ErrWire, len(b))
	}
	return nil
}
