package textfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Raw is the encoding name that disables conversion and validation.
const Raw = "raw"

const utf8Name = "UTF-8"

// marks lists the byte order marks. The UTF-32LE mark starts with the UTF-16LE mark, so it must come first.
var marks = []struct {
	mark, name string
	encoding   encoding.Encoding
}{
	{"\xef\xbb\xbf", utf8Name, nil},
	{"\xff\xfe\x00\x00", "UTF-32", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"\x00\x00\xfe\xff", "UTF-32", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"\xff\xfe", "UTF-16", utf16LE},
	{"\xfe\xff", "UTF-16", utf16BE},
}

var (
	utf16LE = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	utf16BE = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
)

// charset converts a file to UTF-8. Text that cannot be converted is passed on as invalid UTF-8, so that the
// caller can reject the affected record and continue.
type charset struct {
	name       string // empty while the encoding could be either UTF-8 or Windows-1252
	transcoded bool
	guessedAt  int64 // the first line that was decoded as Windows-1252
	doubted    bool  // a non-ASCII line was not decoded as Windows-1252
}

// open returns a reader that converts the input to UTF-8, if the encoding can be determined from a byte order
// mark, from the given encoding name, or from the zero bytes of UTF-16. A byte order mark overrides any name
// except Raw.
func (c *charset) open(in *bufio.Reader, name string) (io.Reader, error) {
	if strings.EqualFold(name, Raw) {
		c.name = Raw
		return in, nil
	}
	named, err := lookUp(name)
	if err != nil {
		return nil, err
	}
	for _, m := range marks {
		if HasPrefix(in, m.mark) {
			_, err := in.Discard(len(m.mark))
			return c.from(in, m.name, m.encoding), err
		}
	}
	if name != "" {
		return c.from(in, name, named), nil
	}
	switch head, _ := in.Peek(2); { // the next read returns the error again
	case len(head) < 2:
	case head[0] != 0 && head[1] == 0:
		return c.from(in, "UTF-16", utf16LE), nil
	case head[0] == 0 && head[1] != 0:
		return c.from(in, "UTF-16", utf16BE), nil
	}
	return in, nil
}

// lookUp returns the encoding with the given name, or nil for UTF-8 and for the empty name.
func lookUp(name string) (encoding.Encoding, error) {
	if name == "" {
		return nil, nil
	}
	e, err := htmlindex.Get(name)
	if err != nil || e == encoding.Replacement {
		return nil, fmt.Errorf("the encoding %q is unknown; try utf-8, utf-16le, windows-1252, windows-1251, shift_jis, gbk or raw", name)
	}
	if e == unicode.UTF8 {
		return nil, nil
	}
	return e, nil
}

func (c *charset) from(in io.Reader, name string, e encoding.Encoding) io.Reader {
	if c.name, c.transcoded = name, e != nil; e == nil {
		return in
	}
	return e.NewDecoder().Reader(in)
}

var replacement = []byte(string(utf8.RuneError))

// convert performs the last step of converting a line, or part of a line, to UTF-8. If the file's encoding is
// unknown, convert guesses it. Once the file has contained a valid non-ASCII UTF-8 character, the rest of the
// file is treated as UTF-8. Until then, text that looks like a Western European language is decoded as
// Windows-1252.
func (c *charset) convert(text []byte, line int64) []byte {
	switch {
	case c.transcoded && bytes.Contains(text, replacement): // decoders substitute U+FFFD for invalid input
		return bytes.ReplaceAll(text, replacement, []byte{0xff})
	case c.name != "" || isASCII(text):
		return text
	case (c.guessedAt > 0 || !utf8.Valid(text)) && isWestern(text, c.doubted):
		if converted, err := charmap.Windows1252.NewDecoder().Bytes(text); err == nil {
			if c.guessedAt == 0 {
				c.guessedAt = line
			}
			return converted
		}
	}
	if c.doubted = true; c.guessedAt == 0 && (utf8.Valid(text) || hasUTF8(text)) {
		c.name = utf8Name
	}
	return text
}

func isASCII(text []byte) bool {
	for _, b := range text {
		if b >= utf8.RuneSelf {
			return false
		}
	}
	return true
}
