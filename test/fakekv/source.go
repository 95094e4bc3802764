package fakekv

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/read"
	stored "github.com/arionkv/arion/replica/record"
)

// source shows a store to package read as an engine would, with the entries that its indexes would have. Cluster.mu is
// held for the whole call, so it is its own snapshot.
type source struct {
	store   *store
	slots   key.Slots
	indexes kv.Indexes
}

var indexesKey = slices.Concat(engine.InternalPrefix, []byte("indexes"))

// view returns some slots of a store as a shard. An index is ready as soon as it is declared.
func (r *request) view(s *store, slots key.Slots) read.View {
	src := &source{store: s, slots: slots}
	declared := r.settings().RecordIndexes
	for _, x := range declared {
		revised := fieldindex.Former(x.Fields) != nil
		src.indexes.All = append(src.indexes.All, kv.IndexState{Fields: x.Fields, Ready: true, Revised: revised})
	}
	return read.View{Engine: src, NowSec: r.now, Slots: slots, Indexes: &src.indexes, Declared: declared}
}

func (s *source) NewSnapshot(engine.SnapshotOptions) (engine.Snapshot, error) { return s, nil }

func (*source) Verbatim() bool { return true }

func (*source) Close() {}

func (s *source) Get(k, dst []byte) ([]byte, bool, error) {
	if bytes.Equal(k, indexesKey) {
		return stored.Append(dst, stored.Header{}, s.indexes.AppendTo(nil)), true, nil
	}
	isEntry := bytes.HasPrefix(k, engine.FieldIndexPrefix)
	if isEntry { // no entry of a record is ever missing
		k = fieldindex.RecordAt(k[engine.FieldEntryHeadLen:])
	}
	i, found := s.store.find(k[key.SlotLen:])
	if !found {
		return dst, false, nil
	}
	return s.store.records[i].appendRow(dst, isEntry), true, nil
}

func (s *source) MultiGet(keys [][]byte, p *engine.Page) error {
	p.Reset()
	for _, k := range keys {
		value, found, err := s.Get(k, nil)
		switch {
		case err != nil:
			return err
		case found:
			p.Append(nil, value)
		default:
			p.AppendMissing()
		}
	}
	return nil
}

func (s *source) NewIter(o engine.IterOptions) (engine.Iter, error) {
	span := kv.Span{Lower: o.Lower, Upper: o.Upper}
	it := &iterator{ofEntries: bytes.HasPrefix(o.Lower, engine.FieldIndexPrefix)}
	records := s.candidates(span)
	var k []byte
	for i := range records {
		k = key.AppendPlaced(k[:0], records[i].key)
		switch {
		case !s.slots.Owns(k):
		case it.ofEntries:
			it.rows = s.appendEntries(it.rows, span, k, &records[i])
		case span.Has(k):
			it.rows = append(it.rows, keyedRecord{bytes.Clone(k), &records[i]})
		}
	}
	slices.SortFunc(it.rows, func(a, b keyedRecord) int { return bytes.Compare(a.key, b.key) })
	if o.Reverse {
		slices.Reverse(it.rows)
	}
	return it, nil
}

// candidates returns the records that may have a row in a span. Within one slot they lie in the order of the store.
func (s *source) candidates(of kv.Span) []record {
	inOneSlot := len(of.Lower) >= key.SlotLen && bytes.HasPrefix(of.Upper, of.Lower[:key.SlotLen])
	if !inOneSlot || bytes.HasPrefix(of.Lower, engine.InternalPrefix) {
		return s.store.records
	}
	lo, hi := s.store.bounds(span{start: of.Lower[key.SlotLen:], startIncl: true, stop: of.Upper[key.SlotLen:]})
	return s.store.records[lo:hi]
}

func (s *source) appendEntries(rows []keyedRecord, span kv.Span, k []byte, rec *record) []keyedRecord {
	for _, x := range s.indexes.All {
		head := apply.AppendFieldEntry(nil, x.Fields.ID(), nil)
		if !bytes.HasPrefix(span.Lower, head) {
			continue
		}
		for position := range fieldindex.Positions(x.Fields, k, rec.value) {
			entry := slices.Concat(head, position)
			if span.Has(entry) {
				rows = append(rows, keyedRecord{entry, rec})
			}
		}
	}
	return rows
}

// appendRow appends the record as an engine stores it, or one of its index entries.
func (r *record) appendRow(dst []byte, isEntry bool) []byte {
	if isEntry {
		return stored.Append(dst, stored.Header{Expire: r.expire}, nil)
	}
	h := stored.Header{Expire: r.expire, Index: uint64(r.version), WriteTimeMS: uint64(r.writtenMS)}
	return stored.Append(dst, h, r.value)
}

type keyedRecord struct {
	key    []byte
	record *record
}

type iterator struct {
	rows      []keyedRecord
	ofEntries bool
}

func (it *iterator) Next(maxRows, maxBytes int, p *engine.Page) error {
	p.Reset()
	for len(it.rows) > 0 && (p.Len() == 0 || p.Len() < maxRows && p.Bytes() < maxBytes) {
		p.Append(it.rows[0].key, it.rows[0].record.appendRow(nil, it.ofEntries))
		it.rows = it.rows[1:]
	}
	return nil
}

func (*iterator) Close() {}
