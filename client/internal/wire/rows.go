package wire

import (
	"encoding/binary"
)

// Row is one record of a range reply. Slices alias what was decoded.
type Row struct {
	Key, Value []byte
	Expire     uint32 // seconds since 2016; 0 = never, or not asked for
}

// Rows is the reply to MULTI_GET, GET_SCANNER and SCAN, but for its records.
type Rows struct {
	Status int32
	// Context identifies the scan on its server if it is positive. Otherwise the server has kept
	// nothing to continue from.
	Context int64
	// EndSlot is the first slot that this scan will not cover. Only Arion sends it; 0 means that
	// the scan ends with its partition.
	EndSlot int32
	// Extent is the acl.Extent of a user who may read only parts of the table.
	Extent string
	// HashKeysExpire and DefaultTTL are as in kvcode.SelectReply.
	HashKeysExpire, DefaultTTL bool
}

const typeList = 15

// minRow is the least a row takes on the wire: two empty blobs and a STOP.
const minRow = 7 + 7 + 1

// RowReader reads a range reply row by row, so that the caller can build its own representation in
// a single pass. Call Next until it returns false, and then End. Until End has succeeded, the rows
// must not be used: it is the only method that reports a malformed reply.
type RowReader struct {
	f    fields
	left int
	done bool // the STOP was read
	rows Rows
}

// ReadRows begins a reply. Its records alias body.
func ReadRows(body []byte) RowReader {
	r := RowReader{f: fieldsOf(body)}
	r.toList()
	return r
}

// BehindBlob returns the fields that follow the blob with which a body begins.
func BehindBlob(body []byte) Rows {
	r := RowReader{f: fieldsOf(body)}
	r.f.blob()
	r.toList()
	return r.rows
}

// Len returns the number of rows left. It has been checked against the size of the reply, so it is
// safe to allocate for that many.
func (r *RowReader) Len() int { return r.left }

// Next reads a record; false after the last one, and when the reply is broken.
func (r *RowReader) Next(to *Row) bool {
	if r.left == 0 {
		return false
	}
	r.left--
	if rest := plainRow(r.f.b, to); rest != nil {
		r.f.b = rest
		return true
	}
	if *to = r.f.row(); r.f.bad {
		r.left = 0
	}
	return !r.f.bad
}

// End reads what follows the records. After an error they are worth nothing.
func (r *RowReader) End() (Rows, error) {
	r.toList()
	if r.left > 0 {
		r.f.bad = true // a second list
	}
	if err := r.f.err("rows"); err != nil {
		return Rows{}, err
	}
	return r.rows, nil
}

// toList reads fields up to the records in a list, or to the end.
func (r *RowReader) toList() {
	f := &r.f
	for r.left == 0 && !r.done {
		if r.done = !f.next(); r.done {
			return
		}
		switch {
		case f.id == 1 && f.typ == typeI32:
			r.rows.Status = f.i32()
		case f.id == 2 && f.typ == typeList:
			r.left = f.rows()
		// In a reply to MULTI_GET, field 3 is the table's ID. The type tells them apart.
		case f.id == 3 && f.typ == typeI64:
			r.rows.Context = f.i64()
		case f.id == 100 && f.typ == typeI32:
			r.rows.EndSlot = f.i32()
		case f.id == 101 && f.typ == typeString:
			r.rows.Extent = string(f.blob())
		case f.id == 102 && f.typ == typeBool:
			r.rows.HashKeysExpire = f.u8() != 0
		case f.id == 103 && f.typ == typeBool:
			r.rows.DefaultTTL = f.u8() != 0
		default:
			f.skip()
		}
	}
}

// rows reads the header of a list, its element type and length, and returns the length. It rejects
// one that the remaining bytes could not hold.
func (f *fields) rows() int {
	elem, n := f.u8(), int(f.i32())
	if n == 0 || f.bad {
		return 0
	}
	if elem != typeStruct || n < 0 || n > len(f.b)/minRow {
		f.bad = true
		return 0
	}
	return n
}

// plainRow is the fast path for a row as servers write it: key, value and perhaps the expiry, in
// this order. It returns the bytes after the row, or nil for any other form, which is then left to
// fields.row. See BenchmarkDecodeRows.
//
// Each length check leaves room for what is indexed next: the first for the value's header and the
// stop byte, the second for the stop byte.
func plainRow(b []byte, to *Row) (rest []byte) {
	const head = 7 // type, id, length
	if len(b) < minRow || b[0] != typeStruct || b[1] != 0 || b[2] != 1 {
		return nil
	}
	n := uint64(binary.BigEndian.Uint32(b[3:]))
	if n > uint64(len(b)-minRow) {
		return nil
	}
	key, b := b[head:head+n:head+n], b[head+n:]
	if b[0] != typeStruct || b[1] != 0 || b[2] != 2 {
		return nil
	}
	n = uint64(binary.BigEndian.Uint32(b[3:]))
	if n >= uint64(len(b)-head) {
		return nil
	}
	value, b := b[head:head+n:head+n], b[head+n:]
	expire := uint32(0)
	if b[0] == typeI32 && len(b) > head && b[1] == 0 && b[2] == 3 {
		expire, b = binary.BigEndian.Uint32(b[3:]), b[head:]
	}
	if b[0] != stop {
		return nil
	}
	to.Key, to.Value, to.Expire = key, value, expire
	return b[1:]
}

func (f *fields) row() (r Row) {
	var expire int32
	f.read(&r.Key, &r.Value, &expire)
	r.Expire = uint32(expire)
	return r
}

// Found is one record of a BATCH_GET reply.
type Found struct{ HashKey, SortKey, Value []byte }

// DecodeFound reads a BATCH_GET reply; its records alias body.
func DecodeFound(body []byte) (status int32, found []Found, err error) {
	f := fieldsOf(body)
	f.read(&status, &found)
	return status, found, f.err("batch_get_response")
}

func (f *fields) founds() []Found {
	all := make([]Found, f.rows())
	for i := range all {
		if f.read(&all[i].HashKey, &all[i].SortKey, &all[i].Value); f.bad {
			return nil
		}
	}
	return all
}

// Check is the reply to CHECK_AND_SET and CHECK_AND_MUTATE.
type Check struct {
	Status int32
	// Returned says that the reply describes the checked record. Exist and Value count only then.
	Returned, Exist bool
	Value           []byte // aliases what was decoded
}

// DecodeCheck reads the reply to a conditional write.
func DecodeCheck(body []byte) (c Check, err error) {
	f := fieldsOf(body)
	f.read(&c.Status, &c.Returned, &c.Exist, &c.Value)
	return c, f.err("check response")
}

// DecodeText reads a reply that is bare text.
func DecodeText(body []byte, to *string) error {
	f := fieldsOf(body)
	*to = string(f.blob())
	return f.err("text")
}
