package parquet

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"slices"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/delta"
	"github.com/parquet-go/parquet-go/format"

	"github.com/arionkv/arion/shell/transfer"
)

// Parquet writers end a page only after a thousand values or more, so a column of images or documents can
// have pages of hundreds of megabytes. The library holds up to three copies of a page in memory. Such columns
// are therefore spooled: each page is decompressed into a temporary file (unpack.go), and its values are read
// from there one at a time.

// canSpool reports whether spooledColumn supports the page's type and encodings.
func (p *page) canSpool() bool {
	_, encoding := p.content()
	v1 := &p.header.DataPageHeader.V
	return p.leaf.Type.V == format.ByteArray &&
		(encoding == format.Plain || encoding == format.DeltaLengthByteArray || isIndexed(encoding)) &&
		(p.header.Type != format.DataPage ||
			(p.leaf.repetition == 0 || v1.RepetitionLevelEncoding == format.RLE) && (p.leaf.definition == 0 || v1.DefinitionLevelEncoding == format.RLE))
}

// spooledColumn reads a byte-array column of a row group one value at a time, without holding whole pages in
// memory.
type spooledColumn struct {
	page  page // the current page
	pages *io.SectionReader
	next  int64 // offset of the next page

	dictionaryFile, pageFile spoolFile
	dictionary               *io.SectionReader
	entries                  []int64 // start offset of each dictionary value, followed by the end offset

	left                   int32 // values left in the current page
	repetition, definition *runs // nil if all levels are 0
	indexes                *runs // dictionary indexes; nil if the values are in data
	lengths                []int32
	data                   *bufio.Reader
	value                  io.LimitedReader // the unread bytes of the current value
}

// advance moves to the next value and returns its levels, or io.EOF at the end. Call load to read the value's
// bytes.
func (c *spooledColumn) advance() (v parquetgo.Value, err error) {
	if c.value.N > 0 && c.indexes == nil {
		if _, err := c.data.Discard(int(c.value.N)); err != nil {
			return v, corrupt(err)
		}
	}
	for c.value.N = 0; c.left <= 0; {
		if c.next >= c.pages.Size() {
			return v, io.EOF
		}
		if err := c.readPage(); err != nil {
			return v, err
		}
	}
	c.left--
	repetition, repetitionErr := c.repetition.next()
	definition, definitionErr := c.definition.next()
	if leaf := c.page.leaf; repetition > leaf.repetition || definition > leaf.definition {
		err = errors.New("a level is out of range")
	} else if definition == leaf.definition {
		v, err = parquetgo.ByteArrayValue(nil), c.findValue()
	}
	if err := cmp.Or(repetitionErr, definitionErr, err); err != nil {
		return v, corrupt(err)
	}
	return v.Level(repetition, definition, c.page.leaf.column), nil
}

func (c *spooledColumn) findValue() (err error) {
	switch _, encoding := c.page.content(); {
	case c.indexes != nil:
		i, err := c.indexes.next()
		if err != nil || i < 0 || i >= len(c.entries)-1 {
			return cmp.Or(err, errors.New("a value is not in the dictionary"))
		}
		from := c.entries[i] + lengthBytes
		c.value = io.LimitedReader{R: io.NewSectionReader(c.dictionary, from, c.entries[i+1]-from), N: c.entries[i+1] - from}
	case encoding == format.Plain:
		c.value.R = c.data
		c.value.N, err = readLength(c.data)
	case len(c.lengths) == 0 || c.lengths[0] < 0:
		return errors.New("a value has no length")
	default:
		c.value, c.lengths = io.LimitedReader{R: c.data, N: int64(c.lengths[0])}, c.lengths[1:]
	}
	return err
}

// load reads the current value into buffer, growing the buffer if necessary.
func (c *spooledColumn) load(buffer *[]byte) (*parquetgo.Value, error) {
	*buffer = slices.Grow((*buffer)[:0], int(c.value.N))[:c.value.N]
	if _, err := io.ReadFull(&c.value, *buffer); err != nil {
		return nil, corrupt(err)
	}
	return new(parquetgo.ByteArrayValue(*buffer)), nil
}

// lengthBytes is the size of a length prefix. Such a prefix precedes each value in the PLAIN encoding, and the
// repetition and definition levels in a version 1 page.
const lengthBytes = 4

func readLength(in io.Reader) (int64, error) {
	var b [lengthBytes]byte
	_, err := io.ReadFull(in, b[:])
	return int64(binary.LittleEndian.Uint32(b[:])), err
}

func (c *spooledColumn) readPage() (err error) {
	p := &c.page
	p.header = format.PageHeader{}
	if c.next, err = p.readHeader(c.pages, c.next); err != nil {
		return err
	}
	if p.header.CRC != 0 {
		sum := crc32.NewIEEE()
		if _, err := io.Copy(sum, tail(p.body, 0)); err != nil || sum.Sum32() != uint32(p.header.CRC) {
			return corrupt("a page has the wrong checksum")
		}
	}
	var values *io.SectionReader
	switch p.header.Type {
	case format.DictionaryPage:
		return c.readDictionary()
	case format.DataPage:
		values, err = c.readLevels()
	case format.DataPageV2:
		values, err = c.readLevelsV2()
	default:
		return corrupt(fmt.Sprint("a page has the type ", p.header.Type))
	}
	if err != nil {
		return err
	}
	return c.beginValues(values)
}

func (c *spooledColumn) readDictionary() (err error) {
	p := &c.page
	if c.dictionary, err = c.dictionaryFile.unpack(p.codec, p.body, int64(p.header.UncompressedPageSize)); err != nil {
		return err
	}
	c.entries = append(c.entries[:0], 0)
	for i := range p.header.DictionaryPageHeader.V.NumValues {
		length, err := readLength(tail(c.dictionary, c.entries[i]))
		if err != nil {
			return corrupt("its dictionary is incomplete")
		}
		c.entries = append(c.entries, c.entries[i]+lengthBytes+length)
	}
	return nil
}

// readLevels decompresses a version 1 data page, which is compressed as a whole. It sets up the level readers
// and returns the section that contains the values.
func (c *spooledColumn) readLevels() (rest *io.SectionReader, err error) {
	p := &c.page
	if rest, err = c.pageFile.unpack(p.codec, p.body, int64(p.header.UncompressedPageSize)); err != nil {
		return nil, err
	}
	cut := func(highest int) (levels *runs) {
		if highest > 0 && err == nil {
			var length int64
			length, err = readLength(rest)
			levels, rest = levelRuns(io.NewSectionReader(rest, lengthBytes, length), highest), tail(rest, lengthBytes+length)
		}
		return levels
	}
	if c.repetition, c.definition = cut(p.leaf.repetition), cut(p.leaf.definition); err != nil {
		return nil, corrupt(err)
	}
	return rest, nil
}

// readLevelsV2 is like readLevels for a version 2 data page, in which only the values are compressed.
func (c *spooledColumn) readLevelsV2() (*io.SectionReader, error) {
	p, h := &c.page, &c.page.header.DataPageHeaderV2.V
	repetition, definition := int64(max(0, h.RepetitionLevelsByteLength)), int64(max(0, h.DefinitionLevelsByteLength))
	c.repetition = levelRuns(io.NewSectionReader(p.body, 0, repetition), p.leaf.repetition)
	c.definition = levelRuns(io.NewSectionReader(p.body, repetition, definition), p.leaf.definition)
	values := tail(p.body, repetition+definition)
	if h.IsCompressed.Valid && !h.IsCompressed.V {
		return values, nil
	}
	return c.pageFile.unpack(p.codec, values, int64(p.header.UncompressedPageSize)-repetition-definition)
}

func (c *spooledColumn) beginValues(values *io.SectionReader) error {
	count, encoding := c.page.content()
	c.left, c.indexes, c.lengths, c.data = count, nil, nil, bufio.NewReader(values)
	switch {
	case values.Size() == 0: // all values are null
	case isIndexed(encoding):
		width, err := c.data.ReadByte()
		if err != nil || width > 32 {
			return corrupt("a page has an invalid bit width for dictionary indexes")
		}
		c.indexes = &runs{in: c.data, width: int(width)}
	case encoding == format.DeltaLengthByteArray:
		const largestBlock = 1 << 20 // including padding
		head := make([]byte, min(values.Size(), largestBlock+5*int64(max(0, count))))
		_, err := values.ReadAt(head, 0)
		s := scanner{rest: head, err: err}
		if skipDeltas(&s, uint64(max(0, count))); s.err != nil {
			return corrupt(s.err)
		}
		head = head[:len(head)-len(s.rest)]
		if c.lengths, err = new(delta.BinaryPackedEncoding).DecodeInt32(nil, head); err != nil {
			return corrupt(err)
		}
		c.data.Reset(tail(values, int64(len(head))))
	}
	return nil
}

func (c *spooledColumn) close() error {
	return errors.Join(transfer.Discard(c.dictionaryFile.file), transfer.Discard(c.pageFile.file))
}

func tail(r *io.SectionReader, from int64) *io.SectionReader {
	return io.NewSectionReader(r, from, max(0, r.Size()-from))
}

// runs decodes the RLE/bit-packing hybrid encoding that is used for levels and dictionary indexes. Each run
// starts with a varint, whose lowest bit gives the kind of run. The remaining bits hold a count: either of
// groups of eight bit-packed numbers, or of repetitions of a single number.
type runs struct {
	in    *bufio.Reader
	width int // bits per number

	left     uint64
	packed   bool
	repeated int
	bits     uint64 // bits that have been read but not yet used
	count    int    // number of valid bits in bits
}

func levelRuns(in io.Reader, highest int) *runs {
	if highest == 0 {
		return nil
	}
	return &runs{in: bufio.NewReader(in), width: bits.Len(uint(highest))}
}

func (r *runs) next() (n int, err error) {
	if r == nil {
		return 0, nil
	}
	for r.left == 0 && err == nil {
		var head uint64
		head, err = binary.ReadUvarint(r.in)
		if r.left, r.packed = head>>1, head&1 == 1; r.packed {
			r.left *= 8
		} else if err == nil {
			r.repeated, err = r.take((r.width + 7) &^ 7)
		}
	}
	if r.left--; !r.packed || err != nil {
		return r.repeated, err
	}
	return r.take(r.width)
}

func (r *runs) take(width int) (int, error) {
	for ; r.count < width; r.count += 8 {
		b, err := r.in.ReadByte()
		if err != nil {
			return 0, err
		}
		r.bits |= uint64(b) << r.count
	}
	n := r.bits & (1<<width - 1)
	r.bits, r.count = r.bits>>width, r.count-width
	return int(n), nil
}
