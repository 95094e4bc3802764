package textfile

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/unicode"
)

func encoded(t *testing.T, e encoding.Encoding, text string) string {
	out, err := e.NewEncoder().String(text)
	require.NoError(t, err)
	return out
}

func compressed(t *testing.T, name string, parts ...string) string {
	var file bytes.Buffer
	c, err := NewCompressor(&file, name)
	require.NoError(t, err)
	for _, part := range parts {
		_, err := c.Write([]byte(part))
		require.NoError(t, errors.Join(err, c.Flush()))
	}
	return file.String()
}

func TestEveryWayOfSavingGivesTheSameText(t *testing.T) {
	const text = "name\nZoë – 5 €\n\nend\n"
	files := map[string]string{
		"UTF-8": text, "with a mark": "\ufeff" + text, "no last line end": strings.TrimSuffix(text, "\n"),
		"CRLF": strings.ReplaceAll(text, "\n", "\r\n"), "CR": strings.ReplaceAll(text, "\n", "\r"), "mixed": "name\r\nZoë – 5 €\n\rend\r",
		"UTF-16LE": encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), text),
		"UTF-16BE": encoded(t, unicode.UTF16(unicode.BigEndian, unicode.UseBOM), text),
	}
	for name, file := range files {
		for _, ending := range []string{"x", "x.GZ", "x.zst"} {
			got, err := ReadAll(iotest.OneByteReader(strings.NewReader(compressed(t, ending, file[:3], file[3:]))), 1<<20)
			require.NoError(t, err, "%q in %s", name, ending)
			require.Equal(t, text, string(got), "%q in %s", name, ending)
		}
	}
}

func TestWhatCannotBeReadIsNamed(t *testing.T) {
	gzipped, zstandard := compressed(t, ".gz", "some text\n"), compressed(t, ".zst", "some text\n")
	for file, want := range map[string]string{
		"a\n" + encoded(t, charmap.Windows1251, "Москва"): "line 2: it is not valid UTF-8",
		"Zoë\nJos\xe9":                   "line 2: it is not valid UTF-8",
		"a\nJos\xe9":                     "line 2: it is not valid UTF-8; save the file as UTF-8",
		"a\x00\n\x00":                    "line 1: it is not valid UTF-8",
		"Zoë and half a \xc3":            "line 1: it is not valid UTF-8",
		"\ufeffJos\xe9":                  "line 1: it is not valid UTF-8",
		"\xff\xfea\x00\x00\xd8b\x00":     "line 1: it is not valid UTF-16",
		"PK\x03\x04":                     "save the sheet as CSV",
		gzipped[:len(gzipped)-3]:         "gzip data is damaged or truncated",
		zstandard[:len(zstandard)-3]:     "zstd data is damaged or truncated",
		strings.Repeat("abc\n", 300_000): "larger than the limit of 1 MiB",
	} {
		_, err := ReadAll(strings.NewReader(file), 1<<20)
		require.ErrorContains(t, err, want)
	}
}

func TestOnlyAFinalCtrlZIsDropped(t *testing.T) {
	for file, want := range map[string]string{"a\x1a": "a\n", "a\r\n\x1a": "a\n\n", "a\x1a\nb\x1ac": "a\x1a\nb\x1ac\n"} {
		got, err := ReadAll(strings.NewReader(file), 1<<20)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
}

func TestNamedEncodings(t *testing.T) {
	for name, tc := range map[string]struct{ file, want string }{
		"Shift_JIS": {encoded(t, japanese.ShiftJIS, "東京"), "東京"}, "cp1251": {"\xc4\xe0", "Да"}, Raw: {"\xff\xfe\xe9\x1a", "\xff\xfe\xe9\x1a"}, "latin1": {"\ufeffé", "é"},
	} {
		r, err := NewReader(strings.NewReader(tc.file), name)
		require.NoError(t, err)
		line, err := r.Line(100)
		require.NoError(t, errors.Join(err, r.Check(line.Text)))
		require.Equal(t, tc.want, string(line.Text))
	}
	_, err := NewReader(strings.NewReader(""), "morse")
	require.ErrorContains(t, err, `"morse" is unknown`)
}

type endless struct{ read int }

func (e *endless) Read(p []byte) (int, error) {
	e.read += len(p)
	return copy(p, bytes.Repeat([]byte{'x'}, len(p))), nil
}

func TestEndlessLineIsRefusedAtTheLimit(t *testing.T) {
	var rest endless
	r, err := NewReader(io.MultiReader(strings.NewReader("first\n"), &rest), "")
	require.NoError(t, err)
	_, err = r.Line(8 << 20)
	require.NoError(t, err)
	_, err = r.Line(8 << 20)
	require.EqualError(t, err, "line 2 is longer than the limit of 8 MiB")
	require.Less(t, rest.read, 9<<20)
}

func TestUnreadLinesKeepTheirNumbersAndEnds(t *testing.T) {
	r, err := NewReader(strings.NewReader("live\n"), "")
	require.NoError(t, err)
	r.Unread(Piece{Line: 9, Text: []byte("c"), End: "\n"})
	r.Unread(Piece{Line: 7, Text: []byte("a\r\nb"), End: "\r"})
	for _, want := range []Piece{{7, []byte("a"), "\r\n", false}, {8, []byte("b"), "\r", false}, {9, []byte("c"), "\n", false}, {1, []byte("live"), "\n", false}} {
		got, err := r.Line(10)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

// Lines and their ends add up to the file, wherever the boundary of a piece falls.
func FuzzLines(f *testing.F) {
	for pad := range uint8(10) {
		f.Add("€\r\n€\r\r\n\n", pad)
		f.Add("", pad)
	}
	f.Fuzz(func(t *testing.T, text string, pad uint8) {
		_, _ = ReadAll(strings.NewReader(text), 1<<20) // must end, whatever the first bytes claim

		file := strings.Repeat("x", pieceSize+1-int(pad)) + strings.ToValidUTF8(text, "")
		r, err := NewReader(iotest.HalfReader(strings.NewReader(file)), "")
		require.NoError(t, err)
		var got []byte
		for number := int64(1); ; number++ {
			line, err := r.Line(len(file))
			if errors.Is(err, io.EOF) {
				break
			}
			require.NoError(t, err)
			require.Equal(t, number, line.Line)
			require.False(t, bytes.ContainsAny(line.Text, "\r\n"))
			require.False(t, bytes.HasSuffix(got, []byte("\r")) && len(line.Text) == 0 && line.End == "\n", "a CRLF was cut in two")
			got = append(append(got, line.Text...), line.End...)
		}
		require.Equal(t, strings.TrimRight(file, endOfFile), strings.TrimRight(string(got), endOfFile))
	})
}
