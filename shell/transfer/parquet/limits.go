package parquet

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding/delta"
	"github.com/parquet-go/parquet-go/format"
)

// Limits on a Parquet file, documented in docs/reference/limits.md.
const (
	maxFooter = 16 << 20
	// maxPageHeader is large because a page header's statistics can contain long values.
	maxPageHeader = 16 << 20
	// maxPageMemory limits the memory for the data that is decoded at one time: the dictionary and one page of
	// every column, plus the copies that the library makes while it reads the largest page.
	maxPageMemory = 128 << 20
	// maxPageFiles limits the size of the temporary files that hold the dictionaries and pages of spooled
	// columns.
	maxPageFiles = 1 << 30
)

// spoolFrom is a memory threshold in bytes. A column that would need at least this much memory is read through
// temporary files instead, if its encoding allows that. The threshold is a variable so that tests can lower it.
var spoolFrom int64 = 8 << 20

const adviceOnPages = "write the file with smaller row groups or pages, or leave columns out with --ignore_columns"

var (
	errPageMemory = fmt.Errorf("the pages of the row group need more than the limit of %d MiB of memory; %s", maxPageMemory>>20, adviceOnPages)
	errPageFiles  = fmt.Errorf("the pages of the row group unpack to more than the limit of %d MiB; %s", maxPageFiles>>20, adviceOnPages)
)

// checkFooter verifies that the file's footer is safe to decode, and returns the schema.
func checkFooter(input *io.SectionReader) ([]format.SchemaElement, error) {
	var tail [8]byte // footer length and magic bytes
	if _, err := input.ReadAt(tail[:], input.Size()-int64(len(tail))); err != nil || string(tail[4:]) != "PAR1" {
		return nil, errors.New("the Parquet file was cut off: it has no footer")
	}
	size := int64(binary.LittleEndian.Uint32(tail[:]))
	if size > maxFooter {
		return nil, fmt.Errorf("the footer is larger than the limit of %d MiB; write the file with fewer row groups", maxFooter>>20)
	}
	data := make([]byte, size)
	if _, err := input.ReadAt(data, input.Size()-int64(len(tail))-size); err != nil {
		return nil, corrupt(err)
	}
	var footer struct {
		Schema []format.SchemaElement `thrift:"2,required"`
	}
	_, err := decodeStruct(data, &footer)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, corrupt("its footer is incomplete")
	}
	if err != nil {
		return nil, err
	}
	return footer.Schema, markFutureTypes(footer.Schema, data)
}

// pageBudget totals the memory and temporary disk space that the columns of a row group need, based on their
// page headers.
type pageBudget struct {
	input  *io.SectionReader
	codecs codecs
	// padded is true if the file's pages end with padding bytes. For each such page of byte arrays, the library
	// prints a message to standard error that cannot be turned off.
	padded bool

	memory, copies, files int64
}

// add adds a column to the budget, and returns an error if a limit is exceeded. It returns a spooledColumn if
// this package must read the column itself, or nil if the library will read it.
func (b *pageBudget) add(leaf *node, chunk *format.ColumnChunk) (spooled *spooledColumn, err error) {
	first := page{leaf: leaf}
	if first.codec, err = b.codecs.find(chunk.MetaData.Codec); err != nil {
		return nil, err
	}
	pages, err := pagesOf(b.input, chunk)
	if err != nil {
		return nil, err
	}
	size, err := measure(first, pages, func(p *page) (int64, error) { return p.statedMemory(), nil })
	if err != nil {
		return nil, err
	}
	canStream := first.codec == nil || streamers[first.codec.CompressionCodec()] != nil
	if size.canSpool && canStream && size.dictionary+size.largest >= spoolFrom {
		const perValue = 12 // bytes for the offset of a dictionary entry, or the length of a value
		spooled = &spooledColumn{page: first, pages: pages}
		b.files, b.memory = b.files+size.dictionary+size.largest, b.memory+perValue*size.listed
	} else {
		if size.canSpool && b.padded {
			inMemory := spoolFile{inMemory: true}
			spooled = &spooledColumn{page: first, pages: pages, dictionaryFile: inMemory, pageFile: inMemory}
		}
		if size.hasDeltas && size.largest <= maxPageMemory {
			size, err = measure(first, pages, (*page).memory)
		}
		b.memory, b.copies = b.memory+size.dictionary+size.largest, max(b.copies, size.copies)
	}
	switch {
	case b.files > maxPageFiles:
		return nil, errPageFiles
	case b.memory+b.copies > maxPageMemory:
		return nil, errPageMemory
	}
	return spooled, err
}

func pagesOf(input *io.SectionReader, chunk *format.ColumnChunk) (*io.SectionReader, error) {
	if chunk.FilePath != "" {
		return nil, errors.New("its data is in another file; import the parts of the data set, and not its _metadata")
	}
	meta := &chunk.MetaData
	start := cmp.Or(meta.DictionaryPageOffset, meta.DataPageOffset)
	if start < 0 || meta.TotalCompressedSize < 0 || meta.TotalCompressedSize > input.Size()-start {
		return nil, corrupt("its pages lie outside the file")
	}
	return io.NewSectionReader(input, start, meta.TotalCompressedSize), nil
}

// columnSize describes the pages of one column in a row group. Sizes are uncompressed, in bytes.
type columnSize struct {
	dictionary, largest int64
	// copies is the maximum extra memory that the library needs: one compressed page plus the previous page.
	copies int64
	// listed is the maximum number of values for which a spooled column keeps offsets or lengths in memory.
	listed              int64
	canSpool, hasDeltas bool
}

func measure(first page, pages *io.SectionReader, memoryOf func(*page) (int64, error)) (size columnSize, err error) {
	size.canSpool = true
	for at, before := int64(0), int64(0); at < pages.Size(); {
		p := first
		if at, err = p.readHeader(pages, at); err != nil {
			return size, err
		}
		memory, err := memoryOf(&p)
		if err != nil {
			return size, err
		}
		values, encoding := p.content()
		if p.header.Type == format.DictionaryPage {
			size.dictionary, size.listed = size.dictionary+memory, size.listed+int64(max(0, values))
			size.copies = max(size.copies, p.body.Size()+memory)
		} else {
			size.largest, size.copies, before = max(size.largest, memory), max(size.copies, p.body.Size()+min(before, memory)), memory
		}
		if isDelta(encoding) {
			size.hasDeltas, size.listed = true, max(size.listed, int64(values))
		}
		size.canSpool = size.canSpool && p.canSpool()
	}
	return size, nil
}

type page struct {
	leaf   *node
	codec  compress.Codec // nil if uncompressed
	header format.PageHeader
	body   *io.SectionReader
}

// readHeader reads the page header at the given offset, and returns the offset of the next page.
func (p *page) readHeader(pages *io.SectionReader, at int64) (next int64, err error) {
	for window := int64(256); ; window *= 16 {
		data := make([]byte, min(window, pages.Size()-at))
		if _, err := pages.ReadAt(data, at); err != nil {
			return 0, corrupt(err)
		}
		n, err := decodeStruct(data, &p.header)
		switch size := int64(p.header.CompressedPageSize); {
		case errors.Is(err, io.ErrUnexpectedEOF) && int64(len(data)) == window && window < maxPageHeader:
			continue
		case errors.Is(err, io.ErrUnexpectedEOF), err == nil && (size < 0 || p.header.UncompressedPageSize < 0 || size > pages.Size()-at-int64(n)):
			return 0, corrupt("a page is incomplete")
		default:
			p.body = io.NewSectionReader(pages, at+int64(n), size)
			return at + int64(n) + size, err
		}
	}
}

// content returns the number of values in the page, and their encoding.
func (p *page) content() (int32, format.Encoding) {
	switch h := &p.header; h.Type {
	case format.DataPage:
		return h.DataPageHeader.V.NumValues, h.DataPageHeader.V.Encoding
	case format.DataPageV2:
		return h.DataPageHeaderV2.V.NumValues, h.DataPageHeaderV2.V.Encoding
	default:
		return h.DictionaryPageHeader.V.NumValues, format.Plain
	}
}

func isIndexed(e format.Encoding) bool {
	return e == format.PlainDictionary || e == format.RLEDictionary //nolint:staticcheck // files still use the deprecated one
}

func isDelta(e format.Encoding) bool {
	return e == format.DeltaBinaryPacked || e == format.DeltaLengthByteArray || e == format.DeltaByteArray
}

// statedMemory estimates the page's decoded size in bytes from its header.
func (p *page) statedMemory() int64 {
	values, encoding := p.content()
	perValue := int64(2 + 4) // two levels, plus an offset or an index
	if !isIndexed(encoding) && p.leaf.Type.V != format.ByteArray {
		perValue = 2 + max(8, int64(p.leaf.TypeLength.V))
	}
	return int64(max(p.header.UncompressedPageSize, p.header.CompressedPageSize)) + int64(max(0, values))*perValue
}

// memory returns statedMemory plus the number of bytes by which delta-encoded values expand.
func (p *page) memory() (int64, error) {
	memory := p.statedMemory()
	values, encoding := p.content()
	if !isDelta(encoding) {
		return memory, nil
	}
	data, err := p.encodedValues()
	if err != nil {
		return 0, corrupt(err)
	}
	expansion, err := deltaExpansion(data, uint64(max(0, values)), encoding == format.DeltaByteArray)
	return memory + expansion, err
}

// encodedValues returns the decompressed content of a data page, without its repetition and definition
// levels.
func (p *page) encodedValues() (data []byte, err error) {
	data, size := make([]byte, p.body.Size()), int(p.header.UncompressedPageSize)
	if _, err := io.ReadFull(p.body, data); err != nil {
		return nil, err
	}
	s := scanner{rest: data}
	if v2 := &p.header.DataPageHeaderV2.V; p.header.Type == format.DataPageV2 {
		if s.skip(uint64(v2.RepetitionLevelsByteLength) + uint64(v2.DefinitionLevelsByteLength)); p.codec == nil || v2.IsCompressed.Valid && !v2.IsCompressed.V {
			return s.rest, s.err
		}
		return p.codec.Decode(make([]byte, max(0, size-len(data)+len(s.rest))), s.rest)
	}
	if p.codec != nil {
		if s.rest, err = p.codec.Decode(make([]byte, size), data); err != nil {
			return nil, err
		}
	}
	for _, level := range []int{p.leaf.repetition, p.leaf.definition} {
		if level > 0 && len(s.rest) >= 4 {
			s.skip(4 + uint64(binary.LittleEndian.Uint32(s.rest)))
		}
	}
	return s.rest, s.err
}

// deltaExpansion checks that delta-encoded data contains no more than the given number of values, and returns
// the number of bytes that decoding adds. The boolean parameter is true if each value is stored without the
// prefix that it shares with the previous value. The result is then the total length of the omitted prefixes.
// Otherwise the result is 0.
func deltaExpansion(data []byte, values uint64, prefixes bool) (bytes int64, err error) {
	if len(data) == 0 {
		return 0, nil
	}
	s := scanner{rest: data}
	skipDeltas(&s, values)
	prefixLengths := data[:len(data)-len(s.rest)]
	if prefixes {
		skipDeltas(&s, values)
	}
	if s.err != nil {
		return 0, corrupt(s.err)
	}
	if !prefixes {
		return 0, nil
	}
	lengths, err := new(delta.BinaryPackedEncoding).DecodeInt32(nil, prefixLengths)
	if err != nil {
		return 0, corrupt(err)
	}
	for _, n := range lengths {
		bytes += int64(max(0, n))
	}
	return bytes, nil
}

// skipDeltas skips a sequence of integers in DELTA_BINARY_PACKED encoding, and fails if there are more integers
// than the given maximum. The encoding is a header with the first value, followed by blocks. Each block contains
// a minimum delta, the bit widths of its miniblocks, and the miniblocks.
func skipDeltas(s *scanner, most uint64) {
	blockSize, miniblocks, count := s.varint(), s.varint(), s.varint()
	s.varint()
	if count > most || miniblocks == 0 || blockSize < miniblocks || blockSize > 1<<16 {
		s.fail(errors.New("a page has more values than its header states"))
	}
	for left := int64(count) - 1; left > 0 && s.err == nil; {
		s.varint()
		widths := s.rest[:min(uint64(len(s.rest)), miniblocks)]
		s.skip(miniblocks)
		for ; len(widths) > 0 && left > 0; widths, left = widths[1:], left-int64(blockSize/miniblocks) {
			// the last miniblock may not be padded
			s.skip(min(uint64(len(s.rest)), uint64(widths[0])*(blockSize/miniblocks)/8))
		}
	}
}
