package xlsx

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// Postal codes, phone numbers and identifiers are often stored as numbers, and only their format has the leading
// zeros. This file puts those back. It never rounds, and names a format that shows more than it can give.

// numberMark is followed by the id of a format and a colon.
const numberMark = mark + "n"

// numberFormats has the formats that pad a number or deserve a warning, by their ids.
type numberFormats map[string]*numberFormat

type numberFormat struct {
	sections []section
	// layout is set for a format such as 000-00-0000, which also keeps its dashes and blanks.
	layout string
	// warning is given for the first cell that has the format.
	warning string
}

// section is a part of a format between semicolons.
type section struct {
	comparison string // of its condition, as in [<=99999]; empty = it has none
	bound      float64
	zeros      string // literal ones before the number, as in "0"#
	places     string // for digits: 0, # or ?
	signs      string // that make it a quantity: a decimal point, a comma, a percent sign, an exponent
	hasText    bool   // it shows further letters or digits, or the plus of a phone number
}

var (
	formatToken  = regexp.MustCompile(`(?is)"[^"]*"|[\\_*].|\[[^\]]*\]|general|.`)
	condition    = regexp.MustCompile(`^\[([<>=]+) *(-?[\d.]+)\]$`)
	alphanumeric = regexp.MustCompile(`[\pL\pN]`)
	separated    = regexp.MustCompile(`^(00+(?:\\?[- ]0+)+)(?:;|$)`)
)

const (
	// lastPlainID is the last of the built-in formats that are the same in all languages.
	lastPlainID = 49
	// longestFormat is Excel's limit.
	longestFormat = 255
)

// add returns the replacement for a format that is not one of times.
func (all numberFormats) add(id int, custom map[int]string) string {
	f := &numberFormat{}
	code, isCustom := custom[id]
	switch {
	case !isCustom && id > lastPlainID, len(code) > longestFormat:
		f.warning = fmt.Sprintf("the number format %d is not understood, so its cells are stored as plain numbers", id)
	default:
		f.sections = sectionsOf(code)
	}
	if found := separated.FindStringSubmatch(code); found != nil {
		f.layout = strings.ReplaceAll(found[1], `\`, "")
	}
	pads := false
	for _, s := range f.sections {
		pads = pads || s.pad("1") != "1"
		if s.hasText {
			f.warning = fmt.Sprintf("the number format %#.60q shows text that is not stored with the number", code)
		}
	}
	if !pads && f.warning == "" {
		return noFormat
	}
	name := strings.ReplaceAll(strconv.Itoa(id), "0", "o") // the library takes even a quoted 0 for the place of a digit
	all[name] = f
	return `"` + numberMark + name + `:"0`
}

func sectionsOf(code string) []section {
	all := []section{{}}
	for _, token := range formatToken.FindAllString(code, -1) {
		s := &all[len(all)-1]
		text := strings.Trim(token, `"\`)
		switch found := condition.FindStringSubmatch(token); {
		case token == ";":
			all = append(all, section{})
		case found != nil:
			s.comparison = found[1]
			s.bound, _ = strconv.ParseFloat(found[2], 64) // no spreadsheet saves a malformed one
		case strings.ContainsAny(token[:1], "[_*"): // a colour, a currency or padding
		case strings.EqualFold(token, "general"):
			s.places += "#"
		case len(token) == 1 && strings.ContainsAny(token, "0#?"):
			s.places += token
		case len(token) == 1 && strings.ContainsAny(token, ".,%eE"):
			s.signs += token
		case s.places == "" && strings.Trim(text, "0( ") == "":
			s.zeros += strings.Repeat("0", strings.Count(text, "0"))
		case alphanumeric.MatchString(text), strings.Contains(text, "+") && s.places == "":
			s.hasText = true
		}
	}
	return all
}

func (s *section) appliesTo(n float64) bool {
	relation := "="
	if n < s.bound {
		relation = "<"
	} else if n > s.bound {
		relation = ">"
	}
	return s.comparison == "" || strings.Contains(s.comparison, relation)
}

// pad puts the zeros before a whole number that the section shows there.
func (s *section) pad(digits string) string {
	if s.places == "" || s.signs != "" && !strings.HasPrefix(s.signs, "..") { // several points only separate groups
		return digits
	}
	unfilled := s.places[:max(0, len(s.places)-len(digits))]
	return s.zeros + strings.Repeat("0", strings.Count(unfilled, "0")) + digits
}

// of returns the format whose mark a cell has, or nil.
func (all numberFormats) of(cell string) *numberFormat {
	rest, marked := strings.CutPrefix(strings.TrimPrefix(cell, "-"), numberMark)
	if !marked {
		return nil
	}
	id, _, _ := strings.Cut(rest, ":")
	return all[id]
}

// expandInteger returns the plain digits of a whole number of 16 digits that a double holds exactly. Libraries store
// an identifier as 1.234567890123456E15 or 1234567890123456.0. Any other text is returned as it is.
func expandInteger(stored string) string {
	if !strings.HasSuffix(stored, "15") && !strings.Contains(stored, ".0") {
		return stored
	}
	n, err := strconv.ParseFloat(stored, 64)
	if err != nil || n != math.Trunc(n) || math.Abs(n) < largestExact || math.Abs(n) >= 1<<53 {
		return stored
	}
	return strconv.FormatFloat(n, 'f', 0, 64)
}

// write returns the text for a number as the sheet stores it.
func (f *numberFormat) write(stored string) string {
	n, err := strconv.ParseFloat(stored, 64)
	if err != nil {
		return stored
	}
	if !isLongInteger(stored) {
		stored = strconv.FormatFloat(n, 'G', 15, 64) // the precision of a spreadsheet
	}
	digits := strings.TrimPrefix(stored, "-")
	if strings.Trim(digits, "0123456789") != "" {
		return stored
	}
	for _, s := range f.sections {
		if s.appliesTo(math.Abs(n)) {
			return strings.TrimSuffix(stored, digits) + f.separate(s.pad(digits))
		}
	}
	return stored
}

// separate puts the dashes and blanks of the layout between digits that have been padded to it.
func (f *numberFormat) separate(digits string) string {
	text := []byte(f.layout)
	for i := len(text) - 1; i >= 0; i-- {
		if text[i] == '0' {
			text[i] = digits[len(digits)-1]
			digits = digits[:len(digits)-1]
		}
	}
	return digits + string(text)
}
