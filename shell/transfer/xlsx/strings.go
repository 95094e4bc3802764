package xlsx

import (
	"archive/zip"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/arionkv/arion/shell/transfer"
)

// maxStrings is the maximum number of shared strings, each of which needs 8 bytes of memory.
const maxStrings = 2_000_000

// readRichText reads a shared or inline string. Its phonetic hints are not part of the text.
func (d *partDecoder) readRichText() (string, error) {
	var text strings.Builder
	var visit func(child xml.StartElement) error
	visit = func(child xml.StartElement) (err error) {
		var part string
		switch child.Name.Local {
		case "t":
			part, err = d.readElement(nil)
		case "r":
			_, err = d.readElement(visit)
		}
		text.WriteString(part)
		return err
	}
	_, err := d.readElement(visit)
	return unescape(text.String()), err
}

// escapeRun matches escapes such as _x000D_. Each is a unit of UTF-16, so an emoji takes two.
var escapeRun = regexp.MustCompile(`(_x[[:xdigit:]]{4}_)+`)

func unescape(text string) string {
	if !strings.Contains(text, "_x") {
		return text
	}
	return escapeRun.ReplaceAllStringFunc(text, func(run string) string {
		var units []uint16
		for _, escape := range strings.Split(run, "_x")[1:] {
			unit, _ := strconv.ParseUint(escape[:4], 16, 16) // escapeRun has validated the digits
			units = append(units, uint16(unit))
		}
		return string(utf16.Decode(units))
	})
}

// sharedStrings holds the strings to which cells refer by their index. It parses them only when they are needed,
// because the search for a key column reads just the first rows.
type sharedStrings struct {
	transfer.Spool
	rest    *partDecoder // nil once all strings have been read
	offsets []int64      // the start of each string, and the end of the last
}

// open prepares to read the strings from a part, which may be nil.
func (s *sharedStrings) open(part *zip.File) (err error) {
	s.offsets = []int64{0}
	if part != nil {
		s.rest, err = openPart(part, stringDepth)
	}
	return err
}

// load reads strings until it has the one with index last, or all of them.
func (s *sharedStrings) load(last int) (err error) {
	for err == nil && s.rest != nil && len(s.offsets)-1 <= last {
		err = s.addNext()
	}
	if errors.Is(err, io.EOF) {
		s.rest, err = nil, nil
	}
	return err
}

func (s *sharedStrings) addNext() error {
	start, err := s.rest.nextElement()
	if err != nil || start.Name.Local != "si" {
		return err
	}
	if len(s.offsets) > maxStrings {
		return fmt.Errorf("the workbook exceeds the limit of %d distinct strings; save the sheet as CSV", maxStrings)
	}
	text, err := s.rest.readRichText()
	if err != nil {
		return err
	}
	n, err := io.WriteString(&s.Spool, text)
	s.offsets = append(s.offsets, s.offsets[len(s.offsets)-1]+int64(n))
	return err
}

// at returns the string with the given index, or false if there is none.
func (s *sharedStrings) at(index string) (_ string, exists bool, _ error) {
	i, invalid := strconv.Atoi(index)
	if err := s.load(i); err != nil || invalid != nil || i < 0 || i >= len(s.offsets)-1 {
		return "", false, err
	}
	text := make([]byte, s.offsets[i+1]-s.offsets[i])
	_, err := s.ReadAt(text, s.offsets[i])
	return string(text), true, err
}
