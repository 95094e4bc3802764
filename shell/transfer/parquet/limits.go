package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding/delta"
	"github.com/parquet-go/parquet-go/format"
)

// The limits of a file. docs/reference/limits.md states them.
const (
	maxFooter = 16 << 20
	// maxPageHeader admits statistics with long values.
	maxPageHeader = 16 << 20
	// maxPageMemory bounds what is decoded at once: the dictionary and one page of every column.
	maxPageMemory = 128 << 20
)

var errPageMemory = fmt.Errorf("the pages of the row group need more than the limit of %d MiB when unpacked; "+
	"write the file with smaller row groups or pages, or leave columns out with --ignore_columns", maxPageMemory>>20)

// checkFooter returns the schema of a file whose footer is safe to decode.
func checkFooter(input *io.SectionReader) ([]format.SchemaElement, error) {
	var tail [8]byte // the length of the footer, and the magic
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
	return footer.Schema, err
}

// pageBudget adds up the memory that the columns of a row group need, from the headers of their pages.
type pageBudget struct {
	input  *io.SectionReader
	codecs codecs
	used   int64
}

func (b *pageBudget) add(leaf *node, chunk *format.ColumnChunk) error {
	meta := &chunk.MetaData
	codec, err := b.codecs.find(meta.Codec)
	if err != nil {
		return err
	}
	if chunk.FilePath != "" {
		return errors.New("its data is in another file; import the parts of the data set, and not its _metadata")
	}
	start := meta.DataPageOffset
	if meta.DictionaryPageOffset != 0 {
		start = meta.DictionaryPageOffset
	}
	if start < 0 || meta.TotalCompressedSize < 0 || meta.TotalCompressedSize > b.input.Size()-start {
		return corrupt("its pages lie outside the file")
	}
	pages := io.NewSectionReader(b.input, start, meta.TotalCompressedSize)
	var largest int64
	for at := int64(0); at < pages.Size(); {
		p := page{leaf: leaf, codec: codec}
		if at, err = p.readHeader(pages, at); err != nil {
			return err
		}
		memory, err := p.memory()
		if err != nil {
			return err
		}
		if p.header.Type == format.DictionaryPage {
			b.used += memory
		} else {
			largest = max(largest, memory)
		}
		if b.used+largest > maxPageMemory {
			return errPageMemory
		}
	}
	b.used += largest
	return nil
}

// page is a page of a column.
type page struct {
	leaf   *node
	codec  compress.Codec // nil: none
	header format.PageHeader
	body   *io.SectionReader
}

// readHeader reads the header at an offset, and returns the offset of the next one.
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

// memory returns about how many bytes the page takes when it is decoded.
func (p *page) memory() (int64, error) {
	h := &p.header
	values, encoding := h.DictionaryPageHeader.V.NumValues, format.Plain
	switch h.Type {
	case format.DataPage:
		values, encoding = h.DataPageHeader.V.NumValues, h.DataPageHeader.V.Encoding
	case format.DataPageV2:
		values, encoding = h.DataPageHeaderV2.V.NumValues, h.DataPageHeaderV2.V.Encoding
	}
	perValue := int64(2 + 4)                                                          // two levels, and an offset or an index
	indexed := encoding == format.PlainDictionary || encoding == format.RLEDictionary //nolint:staticcheck // files still use the deprecated one
	if !indexed && p.leaf.Type.V != format.ByteArray {
		perValue = 2 + max(8, int64(p.leaf.TypeLength.V))
	}
	memory := int64(max(h.UncompressedPageSize, h.CompressedPageSize)) + int64(max(0, values))*perValue
	if memory > maxPageMemory || encoding != format.DeltaBinaryPacked && encoding != format.DeltaLengthByteArray && encoding != format.DeltaByteArray {
		return memory, nil
	}
	data, err := p.encodedValues()
	if err != nil {
		return 0, corrupt(err)
	}
	expansion, err := deltaExpansion(data, uint64(max(0, values)), encoding == format.DeltaByteArray)
	return memory + expansion, err
}

// encodedValues returns the unpacked content of a data page, without its levels.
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

// deltaExpansion checks that data in a delta encoding has no more than so many values. With prefixes, each value
// repeats the start of the one before it; the result is then the number of repeated bytes.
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

// skipDeltas passes over integers in the encoding DELTA_BINARY_PACKED: a header with the first, and then blocks
// that each have a smallest delta, the bit widths of their miniblocks, and the miniblocks.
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
			s.skip(min(uint64(len(s.rest)), uint64(widths[0])*(blockSize/miniblocks)/8)) // the last one may lack its padding
		}
	}
}
