package xlsx

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/shell/warn"
)

// Postal codes, phone numbers and identifiers are often stored as numbers, and their leading zeros exist only
// in the number format. This file restores those zeros. It never rounds, and warns about formats that display
// text which it cannot restore.

type numberFormat struct {
	kind     timeKind
	sections []section
	// layout is set for a format such as 000-00-0000, whose dashes and spaces are also restored.
	layout string
	// warning is reported for the first cell that uses the format.
	warning warn.Warning
}

// section is one of the semicolon-separated sections of a number format.
type section struct {
	comparison string // operator of the section's condition, as in [<=99999]; empty if none
	bound      float64
	zeros      string // literal zeros before the number, as in "0"#
	places     string // digit placeholders: 0, # or ?
	signs      string // characters that mark a quantity: decimal point, comma, percent sign, exponent
	hasText    bool   // displays extra letters or digits, or the plus sign of a phone number
}

var (
	formatToken  = regexp.MustCompile(`(?is)"[^"]*"|[\\_*].|\[[^\]]*\]|general|.`)
	condition    = regexp.MustCompile(`^\[([<>=]+) *(-?[\d.]+)\]$`)
	alphanumeric = regexp.MustCompile(`[\pL\pN]`)
	separated    = regexp.MustCompile(`^(00+(?:\\?[- ]0+)+)(?:;|$)`)
)

const (
	// lastPlainID is the highest ID of the built-in formats that are the same in all locales.
	lastPlainID = 49
	// longestFormat is Excel's limit on the length of a format code.
	longestFormat = 255
)

func newNumberFormat(id int, custom map[int]string) *numberFormat {
	f := &numberFormat{kind: timeKindOf(id, custom)}
	code, isCustom := custom[id]
	switch {
	case f.kind != noTime:
		return f
	case !isCustom && id > lastPlainID, len(code) > longestFormat:
		f.warning = warn.ContentChanged.Newf(
			"the number format %d is not supported, so its cells are stored as plain numbers", id)
		return f
	}
	f.sections = sectionsOf(code)
	if found := separated.FindStringSubmatch(code); found != nil {
		f.layout = strings.ReplaceAll(found[1], `\`, "")
	}
	if slices.ContainsFunc(f.sections, func(s section) bool { return s.hasText }) {
		f.warning = warn.ContentChanged.Newf(
			"the number format %#.60q shows text that is not stored with the number", code)
	}
	return f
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
			s.bound, _ = strconv.ParseFloat(found[2], 64) // spreadsheets do not save malformed conditions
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

// pad adds the leading zeros that the section would display before the given integer.
func (s *section) pad(digits string) string {
	// a format with several points uses them as group separators
	if s.places == "" || (s.signs != "" && !strings.HasPrefix(s.signs, "..")) {
		return digits
	}
	unfilled := s.places[:max(0, len(s.places)-len(digits))]
	return s.zeros + strings.Repeat("0", strings.Count(unfilled, "0")) + digits
}

// plainNumber returns the text of the number n, which the sheet stores as the given text. It has the 15 digits of a
// spreadsheet, unless it is an integer that is stored in full, or that a float64 represents exactly. Some libraries
// store such an identifier as 1.234567890123456E15.
func plainNumber(stored string, n float64) string {
	digits, text := strings.TrimPrefix(stored, "-"), strconv.FormatFloat(n, 'f', -1, 64)
	switch {
	case len(digits) > exactDigits && strings.Trim(digits, "0123456789") == "":
		return stored
	case len(strings.Replace(text, ".", "", 1)) <= exactDigits, n == math.Trunc(n) && math.Abs(n) < 1<<53:
		return text
	}
	return strconv.FormatFloat(n, 'G', exactDigits, 64)
}

// write formats a number, given as stored in the sheet, as a time or with the format's leading zeros and separators.
func (f *numberFormat) write(stored string, from1904 bool) string {
	n, err := strconv.ParseFloat(stored, 64)
	switch {
	case err != nil:
		return stored
	case f.kind != noTime && math.Abs(n) < lastDay+1:
		return f.writeDays(n, from1904)
	}
	stored = plainNumber(stored, n)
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

// separate inserts the dashes and spaces of f.layout into digits, which must already be padded to the
// layout's length.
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
