package transfer

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/arionkv/arion/shell/warn"
)

// The compact form. Numbers are little endian, varints as encoding/binary has them:
//
//	file:   "ARIONEXP" | version u16 | records | end
//	record: kind u8 | hash key length varint | sort key length varint | value length varint |
//	        expiry varint (unix seconds, 0 = never) | hash key | sort key | value |
//	        crc32c u32 of all before it in the record
//	end:    0 u8 | number of records u64, of this run of the writer
//
// Version 1 has only records of kind 1. Version 2 is for exports with Marks, and adds kind 2 for a permanent record and
// kind 3 for a field of a hash that expires. In kind 3, the expiry is followed by those of the hash and of the field,
// as varints in unix milliseconds (0 = never).
//
// A file without end was cut off.
const (
	binaryMagic   = "ARIONEXP"
	binaryVersion = 1
	markedVersion = 2
	markRecord    = 1
	markPermanent = 2
	markField     = 3
	markEnd       = 0
)

// The lengths a reader believes before it allocates: those of the wire.
const (
	maxKey   = 1 << 16
	maxValue = 64 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type binaryWriter struct {
	out   *bufio.Writer
	buf   []byte
	count uint64
}

func newBinaryWriter(w io.Writer, marks Marks, resume bool) (*binaryWriter, error) {
	b := &binaryWriter{out: bufio.NewWriterSize(w, 1<<20)}
	if resume {
		return b, nil
	}
	version := uint16(binaryVersion)
	if marks != (Marks{}) {
		version = markedVersion
	}
	_, err := b.out.Write(binary.LittleEndian.AppendUint16([]byte(binaryMagic), version))
	return b, err
}

func (w *binaryWriter) Write(r Record) error {
	b := append(w.buf[:0], markRecord)
	for _, n := range []int{len(r.HashKey), len(r.SortKey), len(r.Value)} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	var at uint64
	if !r.Expires.IsZero() {
		at = uint64(max(1, r.Expires.Unix()))
	}
	b = binary.AppendUvarint(b, at)
	if r.Hash != nil {
		b[0] = markField
		b = binary.AppendUvarint(binary.AppendUvarint(b, toUnixMS(r.Hash.Key)), toUnixMS(r.Hash.Field))
	} else if r.Permanent {
		b[0] = markPermanent
	}
	b = append(append(append(b, r.HashKey...), r.SortKey...), r.Value...)
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	w.buf = b
	w.count++
	_, err := w.out.Write(b)
	return err
}

func toUnixMS(t time.Time) uint64 {
	if t.IsZero() {
		return 0
	}
	return uint64(max(1, t.UnixMilli()))
}

func (w *binaryWriter) Flush() error { return w.out.Flush() }

func (w *binaryWriter) End() error {
	_, err := w.out.Write(binary.LittleEndian.AppendUint64([]byte{markEnd}, w.count))
	return errors.Join(err, w.out.Flush())
}

type binaryReader struct {
	in *bufio.Reader
	// sum is the CRC of the current record's header, accumulated by ReadByte.
	sum    uint32
	offset int64
	count  int64
}

func newBinaryReader(r io.Reader) (*binaryReader, error) {
	b := &binaryReader{in: bufio.NewReaderSize(r, 1<<20)}
	var head [len(binaryMagic) + 2]byte
	if _, err := io.ReadFull(b.in, head[:]); err != nil || string(head[:len(binaryMagic)]) != binaryMagic {
		return nil, errors.New("the file is not an Arion binary export")
	}
	if v := binary.LittleEndian.Uint16(head[len(binaryMagic):]); v != binaryVersion && v != markedVersion {
		return nil, fmt.Errorf("unsupported binary export version %d", v)
	}
	b.offset = int64(len(head))
	return b, nil
}

func (r *binaryReader) Line() int64 { return r.count }

func (r *binaryReader) Warnings() []warn.Warning { return nil }

// ReadByte feeds the checksum and serves binary.ReadUvarint.
func (r *binaryReader) ReadByte() (byte, error) {
	c, err := r.in.ReadByte()
	if err == nil {
		r.sum = crc32.Update(r.sum, castagnoli, []byte{c})
		r.offset++
	}
	return c, err
}

var errCut = errors.New("the file was cut off: the end marker is missing")

func (r *binaryReader) Next() (Record, error) {
	r.sum = 0
	mark, err := r.ReadByte()
	switch {
	case errors.Is(err, io.EOF):
		return Record{}, errCut
	case err != nil:
		return Record{}, err
	case mark == markEnd:
		return Record{}, r.end()
	case mark > markField:
		return Record{}, r.damaged(fmt.Errorf("unknown record marker %d", mark))
	}
	return r.record(mark)
}

// end returns io.EOF if nothing follows the end mark. The mark has no checksum, so this is what
// tells it from a record whose first byte was damaged. Its count is not checked, since in a resumed
// export it covers only the last run.
func (r *binaryReader) end() error {
	if _, err := r.in.Discard(8); err != nil {
		return r.damaged(err)
	}
	if _, err := r.in.ReadByte(); err != nil {
		return err
	}
	return r.damaged(errors.New("unexpected bytes after the end marker"))
}

// damaged returns a fatal error for the current position. It never wraps io.EOF, which callers
// would mistake for the end of a complete file.
func (r *binaryReader) damaged(cause error) error {
	if errors.Is(cause, io.EOF) {
		cause = errCut
	}
	return fmt.Errorf("the file is damaged at record %d, byte %d: %w", r.count+1, r.offset, cause)
}

// record reads what follows a record's mark. The lengths have to be used before the checksum can be
// verified, so each is bounded first.
func (r *binaryReader) record(mark byte) (Record, error) {
	var n [6]uint64
	limits := []uint64{maxKey, maxValue, maxValue, 1 << 40, 1 << 50, 1 << 50}
	if mark != markField {
		limits = limits[:4]
	}
	for i, most := range limits {
		var err error
		if n[i], err = binary.ReadUvarint(r); err != nil {
			return Record{}, r.damaged(err)
		}
		if n[i] > most {
			return Record{}, r.damaged(fmt.Errorf("length %d", n[i]))
		}
	}
	// The buffer grows with what is there, not with what is claimed.
	var buf bytes.Buffer
	if _, err := io.CopyN(&buf, r.in, int64(n[0]+n[1]+n[2]+4)); err != nil {
		return Record{}, r.damaged(err)
	}
	body := buf.Bytes()
	r.offset += int64(len(body))
	data := body[:len(body)-4]
	if crc32.Update(r.sum, castagnoli, data) != binary.LittleEndian.Uint32(body[len(data):]) {
		return Record{}, r.damaged(errors.New("wrong checksum"))
	}
	r.count++
	record := Record{HashKey: data[:n[0]], SortKey: data[n[0] : n[0]+n[1]], Value: data[n[0]+n[1]:]}
	if n[3] > 0 {
		record.Expires = time.Unix(int64(n[3]), 0)
	}
	if record.Permanent = mark == markPermanent; n[4] > 0 {
		record.Hash = &HashExpiry{Key: fromUnixMS(int64(n[4])), Field: fromUnixMS(int64(n[5]))}
	}
	return record, nil
}
