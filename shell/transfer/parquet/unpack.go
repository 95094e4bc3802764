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
)

// spoolFile is a temporary file that holds one unpacked page. It is created when it is first needed.
type spoolFile struct {
	file *os.File
	// inMemory does without the file, for pages that are within the limit of memory.
	inMemory bool
}

// unpack returns the content of a page, which may have up to size bytes. It is valid until the next call.
func (f *spoolFile) unpack(codec compress.Codec, packed *io.SectionReader, size int64) (_ *io.SectionReader, err error) {
	if codec == nil || packed.Size() == 0 {
		return packed, nil
	}
	if f.inMemory {
		return unpackInMemory(codec, packed, size)
	}
	if f.file == nil {
		if f.file, err = os.CreateTemp("", "arion-page-*"); err != nil {
			return nil, err
		}
	}
	out := &pageWriter{file: f.file, size: size}
	err = streamers[codec.CompressionCodec()](out, bufio.NewReaderSize(packed, 64<<10))
	if errors.As(err, new(*fs.PathError)) {
		return nil, fmt.Errorf("%w; TMPDIR names another directory for temporary files", err)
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

func (f *spoolFile) remove() error {
	if f.file == nil {
		return nil
	}
	return errors.Join(f.file.Close(), os.Remove(f.file.Name()))
}

// pageWriter writes a file from its start, and refuses more than size bytes.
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

// maxWindow bounds the memory of the zstd decoder.
const maxWindow = 128 << 20

// streamers unpack a page without holding it in memory. LZ4's library cannot do that.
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

// snappyWindow is how much of its latest output streamSnappy keeps in memory. Most encoders look back 64 KiB.
const snappyWindow = 256 << 10

var errSnappy = errors.New("a page is not valid Snappy")

// streamSnappy unpacks a block of Snappy, which its libraries only do in memory. After the unpacked length, each
// element of a block is either literal bytes, or a copy of earlier output.
func streamSnappy(out *pageWriter, in *bufio.Reader) error {
	total, err := binary.ReadUvarint(in)
	if err != nil || total > uint64(max(0, out.size)) {
		return errPageSize
	}
	var recent []byte // follows what has been written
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
			if n < available { // else the copy goes on to repeat its own output, which has now doubled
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

// snappyElement reads the head of an element. The distance of literal bytes is 0.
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
	default: // with a distance of two or four bytes
		length, distance = tag>>2+1, number(2*kind-2)
	}
	if distance == 0 {
		return 0, 0, errSnappy
	}
	return length, distance, err
}
