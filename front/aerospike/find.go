package aerospike

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// find is a secondary index query in progress. A shard has one index for all of its partitions, so
// their records arrive interleaved, whereas the client keeps a cursor per partition. The query
// therefore reads each shard's index from the start of the range and skips the entries that a
// partition's cursor has already passed.
type find struct {
	query
	index   uint64
	search  bins.Search
	from    kv.Find
	value   []byte // of the record at hand
	several bool   // it has further entries in the range
	// sent has the records of this shard that have been sent and have further entries.
	sent map[[aerospike.DigestLen]byte]struct{}
}

// maxSent bounds find.sent to a few megabytes.
const maxSent = 100_000

// readIndex parses the query's index condition, selects the index and prepares f.search. Exactly
// one range is supported.
func (f *find) readIndex(m *aerospike.Message) (code uint8) {
	r := cursor.New(m.Fields.Get(aerospike.FieldIndexRange), aerospike.ErrMessage)
	// Number of ranges u8, name of the bin n u8 +, type u8, begin and end with their lengths u32.
	bound := func() []byte {
		return []byte(r.Text(int(binary.BigEndian.Uint32([]byte{r.Byte(), r.Byte(), r.Byte(), r.Byte()}))))
	}
	ranges, bin := r.Byte(), r.Text(int(r.Byte()))
	particle, begin := r.Byte(), bound()
	var end []byte
	if r.Len() > 0 || particle == bins.ParticleInteger { // a plan has only one bound for other types
		end = bound()
	}
	if r.Finish() != nil || ranges != 1 {
		return aerospike.Parameter
	}
	of := bins.Whole
	if t := m.Fields.Get(aerospike.FieldIndexType); len(t) == 1 {
		of = bins.Part(t[0])
	}
	index := chooseIndex(f.session.front.o.Inventory.Indexes(f.session.front.table(f.namespace)), string(m.Fields.Get(aerospike.FieldIndexName)), bins.Index{
		Set: string(f.set), Bin: bin, Type: particle, Of: of,
		Context: string(m.Fields.Get(aerospike.FieldIndexContext)), Expression: string(m.Fields.Get(aerospike.FieldIndexExpression)),
	})
	if index == nil {
		return aerospike.NoIndex
	}
	f.index = index.ID()
	f.search, code = index.Search(begin, end)
	return code
}

// chooseIndex finds an index by its name, or else by its definition; nil if there is none. One of the
// whole namespace serves for a set that has none of its own.
func chooseIndex(all []setting.Index, name string, wanted bins.Index) *setting.Index {
	for _, wanted.Set = range [...]string{wanted.Set, ""} {
		for i, x := range all {
			if x.Of != bins.Members && ((x.Name == name && x.Type == wanted.Type) || (name == "" && x.SameSource(wanted))) {
				return &all[i]
			}
		}
	}
	return nil
}

// readCursors parses the requested partitions. Those listed by number start at the beginning. Those
// listed by digest resume after that record, and each needs a matching index value.
func (f *find) readCursors(fields aerospike.Fields) uint8 {
	f.cursors.setAll(fields.Get(aerospike.FieldPartitions))
	digests, values := fields.Get(aerospike.FieldDigests), fields.Get(aerospike.FieldResumeValues)
	if len(digests)/aerospike.DigestLen != len(values)/8 {
		return aerospike.Parameter
	}
	for ; len(digests) > 0; digests, values = digests[aerospike.DigestLen:], values[8:] {
		f.resumeAfter(appendStored(nil, digests[:aerospike.DigestLen]), values)
	}
	return aerospike.OK
}

// run answers an index query one shard at a time, always taking the shard of the lowest partition
// that is still wanted. The shard is looked up anew in each round, so the query follows splits.
func (f *find) run() error {
	if f.code = f.read(f.request); f.code == aerospike.OK {
		f.code = cmp.Or(f.readIndex(f.request), f.readCursors(f.request.Fields))
	}
	for f.cursors.count > 0 && f.left > 0 && f.code == aerospike.OK {
		sent, err := f.repeat(func() (bool, error) {
			f.part = f.shardAt(f.cursors.first()).Slots
			return f.sendShard()
		})
		switch {
		case err != nil:
			return err
		case sent:
			f.until = time.Time{}
			f.cursors.forget(f.part)
		case f.code == aerospike.OK:
			f.tellUnavailable()
		}
	}
	f.session.last(f.code)
	return nil
}

// tellUnavailable reports the wanted partitions of the current shard as unavailable and gives them
// up.
func (f *find) tellUnavailable() {
	for slot := range f.cursors.in(f.part) {
		f.session.unavailable(uint32(slot) / slotsPerPartition)
	}
	f.cursors.forget(f.part)
}

// sendShard sends the matching records of the shard f.part. If it returns false, the shard may be
// retried unless f.code is set. An error ends the connection.
func (f *find) sendShard() (all bool, err error) {
	f.from = kv.Find{
		Slots: f.part, Index: f.index, KeyFrom: key.SlotLen, Wants: f.wanted, Where: f.matches,
		Want: kv.Want{As: f, MaxBytes: pageBytes},
	}
	left := f.left
	clear(f.sent)
	for spans := f.search.Spans; len(spans) > 0 && f.left > 0; {
		f.from.Lower, f.from.Upper = spans[0].Lower, spans[0].Upper
		if !f.page() {
			// Records that were sent have not advanced f.cursors, so another attempt would repeat them.
			// The client resumes from its own cursors instead.
			begun := f.left != left && f.code == aerospike.OK
			if begun {
				f.tellUnavailable()
			}
			return begun, nil
		}
		f.from.At = f.rows.Last
		if f.rows.Status == kv.OK {
			spans, f.from.At = spans[1:], nil
		}
		if err := f.sendPage(); err != nil {
			return true, err
		}
	}
	return true, nil
}

// Query implements gate.Caller.
func (f *find) Query(key.Slots) (kv.Query, error) {
	f.nowMS = uint64(f.began.UnixMilli())
	f.from.MaxRows = f.maxRows()
	return &f.from, nil
}

// wanted filters index entries before their records are read. It rejects partitions that were not
// requested, and entries at or before their partition's cursor.
func (f *find) wanted(value, stored []byte) bool {
	after, ok := f.cursors.get(binary.BigEndian.Uint16(stored))
	if !ok || len(after) == 0 {
		return ok
	}
	n := bytes.Compare(value, after[:bins.IndexValueLen])
	return n > 0 || n == 0 && bytes.Compare(stored, after[bins.IndexValueLen:]) > 0
}

// matches rechecks the record that an index entry points to. The record may have changed, and
// entries for strings, blobs and locations are lossy. It also saves the value for AppendRecord.
func (f *find) matches(value, stored []byte, rec *kv.Record) bool {
	if _, again := f.sent[[aerospike.DigestLen]byte(stored[key.SlotLen:])]; again {
		return false
	}
	r, err := row.Decode(rec.Value)
	if err != nil || !f.search.Matches(value, r.Bins) {
		f.checkBins(stored, r.Bins)
		return false
	}
	if f.search.MayRepeat() && f.repeats(value, stored, r.Bins) {
		return false
	}
	f.value = append(f.value[:0], value...)
	return f.wants(stored, rec)
}

// repeats reports whether a lower entry in the range stands for a record. Within a request f.sent tells
// that, so that a record which gains a lower value meanwhile is not missed. An entry that the client's
// cursor has passed was met by an earlier request.
func (f *find) repeats(value, stored, all []byte) bool {
	least, count := f.search.Least(all)
	f.several = count > 1
	return !bytes.Equal(least[:], value) && (len(f.sent) >= maxSent || !f.wanted(least[:], stored))
}

// AppendRecord implements kv.Encoder. Each record carries its index value, which the client needs
// along with the digest to resume the query.
func (f *find) AppendRecord(dst, digest []byte, rec *kv.Record) []byte {
	if f.several && len(f.sent) < maxSent {
		if f.sent == nil {
			f.sent = map[[aerospike.DigestLen]byte]struct{}{}
		}
		f.sent[[aerospike.DigestLen]byte(digest)] = struct{}{}
	}
	f.resume = binary.LittleEndian.AppendUint64(f.resume[:0], binary.BigEndian.Uint64(f.value)^1<<63)
	return f.query.AppendRecord(dst, digest, rec)
}

// resumeAfter moves a partition's cursor behind a record. Clients have its value in the index as a
// signed little-endian number; the index has it so that it sorts by its bytes.
func (f *find) resumeAfter(stored, value []byte) {
	entry := binary.BigEndian.AppendUint64(nil, binary.LittleEndian.Uint64(value)^1<<63)
	f.cursors.set(binary.BigEndian.Uint16(stored), append(entry, stored...))
}
