package kv

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/bins"
)

// RecordLimit returns the maximum record size for a table of the bins model, given the table's
// setting.MaxValueSize.
func RecordLimit(maxValueSize int) int {
	return min(max(maxValueSize, bins.MaxBytes), bins.LargestBytes)
}

// LimitRecords stores a record size limit, as returned by RecordLimit, in a write to a table of the bins model.
// The limit must be part of the log entry, because the code that applies log entries has no access to table
// settings.
func LimitRecords(w Write, limit int) {
	if limit == bins.MaxBytes {
		limit = 0
	}
	switch w := w.(type) {
	case *Operate:
		w.MaxRecord = uint32(limit)
	case *TxnStep:
		if w.Do.Writes() {
			w.Write.MaxRecord = uint32(limit)
		}
	}
}

func (o *Operate) validLimit() bool {
	return o.MaxRecord == 0 || o.MaxRecord > bins.MaxBytes && o.MaxRecord <= bins.LargestBytes
}

// appendKind appends the kind byte, followed by MaxRecord if that is set.
func (o *Operate) appendKind(dst []byte) []byte {
	if o.MaxRecord == 0 {
		return append(dst, byte(KindOperate))
	}
	return binary.BigEndian.AppendUint32(append(dst, byte(KindLargeOperate)), o.MaxRecord)
}

// operateOf decodes an Operate whose kind byte has already been read. valid is false if kind is not one of
// the kinds of Operate.
func (f *fields) operateOf(kind Kind) (o Operate, valid bool) {
	if kind != KindLargeOperate {
		o, valid = f.operate()
		return o, valid && kind == KindOperate
	}
	limit := f.u32()
	o, valid = f.operate()
	o.MaxRecord = limit
	return o, valid && limit != 0 && o.validLimit()
}
