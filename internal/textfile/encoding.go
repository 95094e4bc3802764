package textfile

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Raw is the encoding name that disables conversion and validation.
const Raw = "raw"

const utf8Name = "UTF-8"

// decode converts the input to UTF-8, from the encoding of its byte order mark, or else from the named encoding, or
// else from UTF-8. It also returns the name of that encoding for messages.
func decode(in *bufio.Reader, name string) (text io.Reader, from string, err error) {
	if strings.EqualFold(name, Raw) {
		return in, Raw, nil
	}
	named, err := htmlindex.Get(cmp.Or(name, utf8Name))
	if err != nil { // HTML's names come first, because IANA gives some of them, such as latin1, another meaning
		named, err = ianaindex.IANA.Encoding(name)
	}
	if err != nil || named == nil || named == encoding.Replacement { // nil: registered, but not implemented
		return nil, "", fmt.Errorf(
			"the encoding %q is unknown; try utf-8, utf-16le, windows-1252, windows-1251, shift_jis, gbk or raw", name)
	}
	if named == unicode.UTF8 { // its decoder would replace the invalid bytes that Check must find
		named, name = encoding.Nop, utf8Name
	}
	if HasPrefix(in, "\xff\xfe") || HasPrefix(in, "\xfe\xff") {
		name = "UTF-16"
	}
	return transform.NewReader(in, unicode.BOMOverride(named.NewDecoder())), name, nil
}

// Check returns an error if text, which must have come from r, was not valid in the file's encoding.
func (r *Reader) Check(text []byte) error {
	// Decoders substitute U+FFFD for invalid input.
	replaced := r.encoding != utf8Name && bytes.Contains(text, []byte("\ufffd"))
	// Read as UTF-8, the first line of UTF-16 without a byte order mark is valid, but has zero bytes.
	if r.encoding != Raw && (replaced || r.startsWithZeros || !utf8.Valid(text)) {
		return fmt.Errorf("it is not valid %s", r.encoding)
	}
	return nil
}
