package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go/encoding/thrift"
)

// The footer and the page headers are structs in Thrift's compact protocol. The library's decoder does not
// limit their nesting depth or the memory for their lists, so this file scans and validates them before they
// are decoded.

const (
	maxThriftDepth = 32
	// maxThriftElements limits the total number of list elements, where each struct counts as structWeight
	// elements. That allows about 50,000 column chunks.
	maxThriftElements = 4_000_000
	structWeight      = 20
)

// Type codes of the compact protocol.
const (
	thriftTrue = iota + 1
	thriftFalse
	thriftByte
	thriftI16
	thriftI32
	thriftI64
	thriftDouble
	thriftBinary
	thriftList
	thriftSet
	thriftMap
	thriftStruct
)

var errMetadataSize = errors.New("its metadata has too many entries or is nested too deeply; write the file with fewer row groups")

// decodeStruct decodes the Thrift struct at the start of data, and returns its length in bytes. It returns
// io.ErrUnexpectedEOF if data is too short.
func decodeStruct(data []byte, to any) (int, error) {
	s := scanner{rest: data}
	if s.value(thriftStruct, 0); s.err != nil {
		return 0, s.err
	}
	n := len(data) - len(s.rest)
	if err := thrift.Unmarshal(new(thrift.CompactProtocol), data[:n], to); err != nil {
		return 0, corrupt(err)
	}
	return n, nil
}

// scanner skips over encoded values without decoding them. After an error, all reads return zero, which
// terminates every loop.
type scanner struct {
	rest     []byte
	elements uint64
	err      error
}

func (s *scanner) fail(err error) {
	if s.rest = nil; s.err == nil {
		s.err = err
	}
}

func (s *scanner) skip(n uint64) (first byte) {
	if n > uint64(len(s.rest)) {
		s.fail(io.ErrUnexpectedEOF)
	} else if n > 0 {
		first, s.rest = s.rest[0], s.rest[n:]
	}
	return first
}

func (s *scanner) varint() uint64 {
	value, n := binary.Uvarint(s.rest)
	if n <= 0 {
		s.fail(io.ErrUnexpectedEOF)
		return 0
	}
	s.rest = s.rest[n:]
	return value
}

func (s *scanner) value(kind byte, depth int) {
	if depth > maxThriftDepth {
		s.fail(errMetadataSize)
		return
	}
	switch kind {
	case thriftTrue, thriftFalse, thriftByte:
		s.skip(1)
	case thriftI16, thriftI32, thriftI64:
		s.varint()
	case thriftDouble:
		s.skip(8)
	case thriftBinary:
		s.skip(s.varint())
	case thriftList, thriftSet:
		s.list(depth)
	case thriftStruct:
		for head := s.skip(1); head != 0; head = s.skip(1) {
			if head>>4 == 0 { // the field number follows as a varint
				s.varint()
			}
			if head&15 > thriftFalse { // a boolean field's value is encoded in its type
				s.value(head&15, depth+1)
			}
		}
	default: // Parquet's metadata does not use maps
		s.fail(corrupt(fmt.Sprint("its metadata has a value of the type ", kind)))
	}
}

func (s *scanner) list(depth int) {
	head := s.skip(1)
	kind, n, weight := head&15, uint64(head>>4), uint64(1)
	if n == 15 {
		n = s.varint()
	}
	if kind == thriftStruct {
		weight = structWeight
	}
	if s.elements += min(n, maxThriftElements+1) * weight; s.elements > maxThriftElements {
		s.fail(errMetadataSize)
	}
	for ; n > 0 && s.err == nil; n-- {
		s.value(kind, depth+1)
	}
}
