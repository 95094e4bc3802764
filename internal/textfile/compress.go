package textfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// maxWindow limits the zstd decoder's memory use. Only the zstd options --long and --ultra produce larger
// windows.
const maxWindow = 32 << 20

// otherFiles lists the magic numbers of file types that are often mistaken for text, with advice for the
// user.
var otherFiles = []struct{ magic, advice string }{
	{"PK\x03\x04", "a ZIP archive or a workbook; unpack it, or save the sheet as CSV"},
	{"\xd0\xcf\x11\xe0", "an Excel workbook of the old format or with a password; save the sheet as CSV, or as .xlsx without a password"},
	{"\xfd7zXZ", "compressed with xz; unpack it, or use gzip or zstd"},
	{"BZh91AY", "compressed with bzip2; unpack it, or use gzip or zstd"},
	{"PAR1\x15", "a Parquet file; convert it to CSV or JSON Lines"},
}

// Decompress returns a reader for the content of r, which may be compressed with gzip or zstd. The format is
// detected from the first bytes, not from a file name. The reader does not need to be closed.
func Decompress(r io.Reader) (*bufio.Reader, error) {
	in, err := Unpack(r)
	if err != nil {
		return nil, err
	}
	for _, f := range otherFiles {
		if HasPrefix(in, f.magic) {
			return nil, errors.New("the file is " + f.advice)
		}
	}
	return in, nil
}

// Unpack is like Decompress, but also accepts known binary file types.
func Unpack(r io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReaderSize(&stickyErrorReader{r: r}, pieceSize)
	switch {
	case HasPrefix(in, "\x1f\x8b"):
		z, err := gzip.NewReader(in)
		if err != nil {
			return nil, damaged("gzip", err)
		}
		return bufio.NewReader(&stickyErrorReader{r: z, compression: "gzip"}), nil
	// pzstd output starts with a skippable frame
	case HasPrefix(in, "\x28\xb5\x2f\xfd"), HasPrefix(in, "\x50\x2a\x4d\x18"):
		z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return nil, damaged("zstd", err)
		}
		return bufio.NewReader(&stickyErrorReader{r: z, compression: "zstd"}), nil
	}
	return in, nil
}

// HasPrefix reports whether the unread input starts with prefix. It blocks for another byte only if all
// previous bytes match. A read error counts as a mismatch; readers returned by Decompress report the error
// again on the next read.
func HasPrefix(in *bufio.Reader, prefix string) bool {
	for n := 1; n <= len(prefix); n++ {
		if head, _ := in.Peek(n); string(head) != prefix[:n] {
			return false
		}
	}
	return true
}

// stickyErrorReader is a reader that keeps returning its first error, which bufio.Reader.Peek would otherwise
// report only once.
type stickyErrorReader struct {
	r           io.Reader
	compression string // the format that r decompresses; empty if none
	err         error
}

func (f *stickyErrorReader) Read(p []byte) (n int, err error) {
	if f.err == nil {
		n, f.err = f.r.Read(p)
		if f.compression != "" && f.err != nil && !errors.Is(f.err, io.EOF) {
			f.err = damaged(f.compression, f.err)
		}
	}
	return n, f.err
}

func damaged(compression string, err error) error {
	if errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		return fmt.Errorf("the zstd window is larger than the limit of %d MiB; unpack the file first", maxWindow>>20)
	}
	return fmt.Errorf("the %s data is damaged or truncated: %w", compression, err)
}

// Ending returns a file name's extension in lower case, ignoring a compression suffix. For example, it
// returns ".csv" for "PEOPLE.CSV.GZ".
func Ending(name string) string {
	name = strings.ToLower(name)
	if ext := filepath.Ext(name); ext == ".gz" || ext == ".zst" || ext == ".zstd" {
		name = strings.TrimSuffix(name, ext)
	}
	return filepath.Ext(name)
}

// Compressor writes a file, and compresses it if the file name has a compression suffix. After Flush, the
// output is a complete file to which a new Compressor can append, because both formats allow concatenation.
type Compressor struct {
	out io.Writer
	z   interface {
		io.WriteCloser
		Reset(io.Writer)
	} // nil if the output is not compressed
	open bool // z has started a stream
}

// NewCompressor returns a Compressor that uses gzip if name ends in .gz, zstd if it ends in .zst or .zstd,
// and no compression otherwise.
func NewCompressor(out io.Writer, name string) (*Compressor, error) {
	c := &Compressor{out: out}
	var err error
	switch strings.ToLower(filepath.Ext(name)) {
	case ".gz":
		c.z, c.open = gzip.NewWriter(out), true
	case ".zst", ".zstd":
		c.z, err = zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true))
		c.open = true
	}
	return c, err
}

func (c *Compressor) Write(p []byte) (int, error) {
	if c.z == nil {
		return c.out.Write(p)
	}
	if !c.open {
		c.z.Reset(c.out)
		c.open = true
	}
	return c.z.Write(p)
}

// Flush ends the current compressed stream.
func (c *Compressor) Flush() error {
	if !c.open {
		return nil
	}
	c.open = false
	return c.z.Close()
}
