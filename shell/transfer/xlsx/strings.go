package xlsx

import (
	"archive/zip"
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

// richText is a shared or inline string. Its phonetic hints are not part of the text.
type richText struct {
	Plain string   `xml:"t"`
	Runs  []string `xml:"r>t"`
}

func (t *richText) String() string { return unescape(t.Plain + strings.Join(t.Runs, "")) }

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

// sharedStrings holds the strings to which cells refer by their index.
type sharedStrings struct {
	transfer.Spool
	offsets []int64 // the start of each string, and the end of the last
}

// load reads the strings from a part, which may be nil.
func (s *sharedStrings) load(part *zip.File) error {
	if part == nil {
		return nil
	}
	d, err := openPart(part, stringDepth)
	s.offsets = []int64{0}
	for err == nil {
		err = s.addNext(d)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func (s *sharedStrings) addNext(d *partDecoder) error {
	start, err := d.nextElement()
	if err != nil || start.Name.Local != "si" {
		return err
	}
	if len(s.offsets) > maxStrings {
		return fmt.Errorf("the workbook exceeds the limit of %d distinct strings; save the sheet as CSV", maxStrings)
	}
	var text richText
	if err := d.decode(&text, start); err != nil {
		return err
	}
	n, err := io.WriteString(&s.Spool, text.String())
	s.offsets = append(s.offsets, s.offsets[len(s.offsets)-1]+int64(n))
	return err
}

// at returns the string with the given index, or false if there is none.
func (s *sharedStrings) at(index string) (_ string, exists bool, _ error) {
	i, err := strconv.Atoi(index)
	exists = err == nil && 0 <= i && i < len(s.offsets)-1
	if !exists {
		return "", false, nil
	}
	text := make([]byte, s.offsets[i+1]-s.offsets[i])
	_, err = io.ReadFull(io.NewSectionReader(s.Reader(), s.offsets[i], int64(len(text))), text)
	return string(text), true, err
}
