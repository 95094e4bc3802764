package parquet

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"
)

// codecs is a list of decompressors with bounded output. Each decompresses a page into a buffer of the size
// given in the page header, and fails if the data does not fit. The library's own codecs would grow the
// buffer without limit.
type codecs []compress.Codec

type codec struct {
	code   format.CompressionCodec
	decode func(dst, src []byte) ([]byte, error)
}

func (c codec) String() string                            { return c.code.String() }
func (c codec) CompressionCodec() format.CompressionCodec { return c.code }
func (c codec) Encode(_, _ []byte) ([]byte, error)        { return nil, errors.ErrUnsupported }
func (c codec) Decode(dst, src []byte) ([]byte, error) {
	if len(src) == 0 { // a page that contains only nulls
		return dst[:0], nil
	}
	return c.decode(dst[:len(dst):len(dst)], src)
}

var errPageSize = errors.New("a page unpacks to more bytes than its header states")

func newCodecs() (codecs, error) {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderLowmem(true))
	return codecs{
		codec{format.Snappy, func(dst, src []byte) ([]byte, error) {
			if n, err := snappy.DecodedLen(src); err == nil && n > len(dst) {
				return nil, errPageSize
			}
			return snappy.Decode(dst, src)
		}},
		codec{format.Gzip, func(dst, src []byte) ([]byte, error) {
			r, err := gzip.NewReader(bytes.NewReader(src))
			if err != nil {
				return nil, corrupt(err)
			}
			return readAtMost(dst, r)
		}},
		codec{format.Brotli, func(dst, src []byte) ([]byte, error) { return readAtMost(dst, brotli.NewReader(bytes.NewReader(src))) }},
		codec{format.Zstd, func(dst, src []byte) ([]byte, error) { return z.DecodeAll(src, dst[:0]) }},
		codec{format.Lz4Raw, decodeLZ4Block},
		codec{format.Lz4, decodeOlderLZ4},
	}, err
}

func decodeLZ4Block(dst, src []byte) ([]byte, error) {
	n, err := lz4.UncompressBlock(src, dst)
	return dst[:max(0, n)], err
}

// decodeOlderLZ4 decodes the deprecated LZ4 codec, which uses Hadoop's frames: uncompressed size u32 │
// compressed size u32 │ block. Some writers used the same codec ID for a bare block, so a page that does not
// parse as frames is decoded as one block.
func decodeOlderLZ4(dst, src []byte) ([]byte, error) {
	const header = 8
	for rest, n := src, 0; len(rest) >= header; {
		end := header + int64(binary.BigEndian.Uint32(rest[4:]))
		if end > int64(len(rest)) {
			break
		}
		block, err := decodeLZ4Block(dst[n:], rest[header:end])
		if err != nil || len(block) != int(binary.BigEndian.Uint32(rest)) {
			break
		}
		n += len(block)
		rest = rest[end:]
		if len(rest) == 0 {
			return dst[:n], nil
		}
	}
	return decodeLZ4Block(dst, src)
}

// find returns the codec for code, or nil for uncompressed data.
func (all codecs) find(code format.CompressionCodec) (compress.Codec, error) {
	for _, c := range all {
		if c.CompressionCodec() == code {
			return c, nil
		}
	}
	if code == format.Uncompressed {
		return nil, nil
	}
	return nil, fmt.Errorf("the compression %s is not supported; write the file with snappy, gzip, zstd, brotli or LZ4_RAW", code)
}

// readAtMost reads all of r into dst, and fails if the data does not fit. It never returns an error that
// matches io.EOF.
func readAtMost(dst []byte, r io.Reader) ([]byte, error) {
	for n := 0; ; {
		into := dst[n:]
		if len(into) == 0 {
			into = make([]byte, 1)
		}
		read, err := r.Read(into)
		switch n += read; {
		case n > len(dst):
			return nil, errPageSize
		case errors.Is(err, io.EOF):
			return dst[:n], nil
		case err != nil:
			return nil, err
		}
	}
}
