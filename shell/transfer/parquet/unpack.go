package parquet

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/format"

	"github.com/arionkv/arion/shell/transfer"
)

// spoolFile is a temporary file that holds one decompressed page. It is created on first use.
type spoolFile struct {
	file *os.File
	// inMemory uses a buffer instead of a file, for pages that are within the memory limit.
	inMemory bool
}

// unpack decompresses a page to at most size bytes. The result is valid until the next call.
func (f *spoolFile) unpack(codec compress.Codec, packed *io.SectionReader, size int64) (_ *io.SectionReader, err error) {
	if codec == nil || packed.Size() == 0 {
		return packed, nil
	}
	if f.inMemory {
		return unpackInMemory(codec, packed, size)
	}
	if f.file == nil {
		if f.file, err = transfer.TemporaryFile(); err != nil {
			return nil, err
		}
	}
	out := &pageWriter{file: f.file, size: size}
	err = streamers[codec.CompressionCodec()](out, bufio.NewReaderSize(packed, 64<<10))
	if errors.As(err, new(*fs.PathError)) {
		return nil, fmt.Errorf("%w; set TMPDIR to use another directory for temporary files", err)
	}
	if err != nil {
		return nil, corrupt(err)
	}
	return io.NewSectionReader(f.file, 0, out.written), nil
}

func unpackInMemory(codec compress.Codec, packed *io.SectionReader, size int64) (*io.SectionReader, error) {
	data := make([]byte, packed.Size())
	_, err := io.ReadFull(tail(packed, 0), data)
	if err == nil {
		data, err = codec.Decode(make([]byte, max(0, size)), data)
	}
	if err != nil {
		return nil, corrupt(err)
	}
	return io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), nil
}

// pageWriter writes a file from offset 0, and fails if more than size bytes are written.
type pageWriter struct {
	file          *os.File
	written, size int64
}

func (w *pageWriter) Write(p []byte) (int, error) {
	if int64(len(p)) > w.size-w.written {
		return 0, errPageSize
	}
	n, err := w.file.WriteAt(p, w.written)
	w.written += int64(n)
	return n, err
}

func (w *pageWriter) copyFrom(r io.Reader) error {
	_, err := io.Copy(w, r)
	return err
}

// maxWindow is the maximum zstd window size, which limits the decoder's memory.
const maxWindow = 128 << 20

// streamers has a streaming decompressor for each codec, which does not hold the page in memory. LZ4 is
// missing because its library cannot stream a block.
var streamers = map[format.CompressionCodec]func(out *pageWriter, in *bufio.Reader) error{
	format.Snappy: streamSnappy,
	format.Brotli: func(out *pageWriter, in *bufio.Reader) error { return out.copyFrom(brotli.NewReader(in)) },
	format.Gzip: func(out *pageWriter, in *bufio.Reader) error {
		r, err := gzip.NewReader(in)
		if err != nil {
			return err
		}
		return out.copyFrom(r)
	},
	format.Zstd: func(out *pageWriter, in *bufio.Reader) error {
		r, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return err
		}
		defer r.Close()
		return out.copyFrom(r)
	},
}

// snappyWindow is the number of recent output bytes that streamSnappy keeps in memory. Most encoders refer
// back at most 64 KiB.
const snappyWindow = 256 << 10

var errSnappy = errors.New("a page is not valid Snappy")

// streamSnappy decompresses a Snappy block as a stream, which the Snappy libraries cannot do. A block starts
// with the uncompressed length. Each following element is either literal bytes or a copy of earlier output.
func streamSnappy(out *pageWriter, in *bufio.Reader) error {
	total, err := binary.ReadUvarint(in)
	if err != nil || total > uint64(max(0, out.size)) {
		return errPageSize
	}
	var recent []byte // output that has not been written to the file yet
	for left := int64(total); left > 0; {
		length, distance, err := snappyElement(in)
		from := out.written + int64(len(recent)) - distance
		if left -= length; err != nil || left < 0 || from < 0 {
			return errSnappy
		}
		for length > 0 && err == nil {
			n, at := min(length, snappyWindow), len(recent)
			available := out.written + int64(at) - from
			if distance > 0 {
				n = min(n, available)
			}
			switch recent = slices.Grow(recent, int(n))[:at+int(n)]; {
			case distance == 0:
				_, err = io.ReadFull(in, recent[at:])
			case from < out.written:
				n = min(n, out.written-from)
				recent = recent[:at+int(n)]
				_, err = out.file.ReadAt(recent[at:], from)
			default:
				copy(recent[at:], recent[from-out.written:])
			}
			if n < available { // otherwise the copy overlaps its own output, and the repeatable part has just doubled
				from += n
			}
			if length -= n; len(recent) >= 2*snappyWindow && err == nil {
				_, err = out.Write(recent[:snappyWindow])
				recent = append(recent[:0], recent[snappyWindow:]...)
			}
		}
		if err != nil {
			return err
		}
	}
	if _, err := in.ReadByte(); err == nil {
		return errSnappy
	}
	_, err = out.Write(recent)
	return err
}

// snappyElement reads the header of an element. distance is 0 for literal bytes.
func snappyElement(in *bufio.Reader) (length, distance int64, err error) {
	number := func(size int64) (n int64) {
		for i := int64(0); i < size && err == nil; i++ {
			var b byte
			b, err = in.ReadByte()
			n |= int64(b) << (8 * i)
		}
		return n
	}
	const literal, shortCopy, longestInTag = 0, 1, 60
	tag := number(1)
	switch kind := tag & 3; kind {
	case literal:
		if length = tag>>2 + 1; length > longestInTag {
			length = number(length-longestInTag) + 1
		}
		return length, 0, err
	case shortCopy:
		length, distance = tag>>2&7+4, tag>>5<<8|number(1)
	default: // a copy with a two-byte or four-byte distance
		length, distance = tag>>2+1, number(2*kind-2)
	}
	if distance == 0 {
		return 0, 0, errSnappy
	}
	return length, distance, err
}
