package transfer

import (
	"bytes"
	"encoding/binary"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/shell/warn"
)

// A CSV cell is converted to a number only if that loses no information. 007, +49301234, a 20-digit number
// and the identifier 12e3 therefore remain strings.
var (
	fraction         = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+([eE][+-]?\d+)?|[eE][+-]\d+)$`)
	pointedThousands = regexp.MustCompile(`^-?[1-9]\d{0,2}\.\d{3}$`)
	// localNumber matches text that is a number in some locale, such as 12,5 or 1 234.50.
	localNumber = regexp.MustCompile(`^-?\d+([,. '\x{a0}\x{202f}]\d{3})*([,.]\d+)?$`)
)

// longestNumber is the maximum length of a cell that can be parsed as a number.
const longestNumber = 32

// typedCell converts a CSV cell to a bin value, inferring whether it is an integer, a float or a string.
func (m *mapper) typedCell(r *row, c *cell) (particle byte, data []byte, err error) {
	if data, err = r.bytes(c); err != nil || slices.ContainsFunc(m.textColumns, func(w *wanted) bool { return w.matches(c.column) }) {
		return bins.ParticleString, data, err
	}
	m.noteComma(data)
	m.noteCodes(r, c, data)
	wasMixed := c.numbers && c.strings
	particle, bits := parseNumber(data, m.DecimalComma && !c.number)
	if particle == bins.ParticleFloat && !m.DecimalComma {
		m.notePoint(r, c, string(data))
	}
	if particle != bins.ParticleString {
		c.numbers, data = true, binary.BigEndian.AppendUint64(nil, bits)
	} else if !c.strings {
		if c.strings = true; m.isLocalNumber(data) {
			m.warnings.add(r.line, warn.NumberAsString.With(data, c.name))
		}
	}
	if c.numbers && c.strings && !wasMixed {
		m.warnings.add(r.line, warn.MixedTypes.With(c.name))
	}
	return particle, data, nil
}

// isLocalNumber reports whether a cell that was not parsed as a number would be a number with different
// decimal or thousands separators.
func (m *mapper) isLocalNumber(cell []byte) bool {
	separated := bytes.ContainsAny(cell, ", '\u00a0\u202f") || m.DecimalComma && bytes.IndexByte(cell, '.') >= 0
	return len(cell) <= longestNumber && separated && localNumber.Match(cell)
}

// parseNumber parses cell as an integer or a float, and returns its particle type and its 64-bit
// representation. It returns ParticleString if cell is not a number.
func parseNumber(cell []byte, decimalComma bool) (particle byte, bits uint64) {
	if len(cell) == 0 || len(cell) > longestNumber || cell[0] != '-' && (cell[0] < '0' || cell[0] > '9') {
		return bins.ParticleString, 0
	}
	text := string(cell)
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && strconv.FormatInt(n, 10) == text {
		return bins.ParticleInteger, uint64(n)
	}
	if decimalComma {
		text = commaToPoint.Replace(text)
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && fraction.MatchString(text) && keepsDigits(text, f) {
		return bins.ParticleFloat, math.Float64bits(f)
	}
	return bins.ParticleString, 0
}

var commaToPoint = strings.NewReplacer(",", ".", ".", ",")

// keepsDigits reports whether f, which was parsed from text, preserves all the significant digits of text.
func keepsDigits(text string, f float64) bool {
	digits := func(number string) string {
		mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
		return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
	}
	want := digits(text)
	return want == digits(strconv.FormatFloat(f, 'e', -1, 64)) || want == digits(strconv.FormatFloat(f, 'e', max(0, len(want)-1), 64))
}

// warnOfRounding warns if a bin's JSON value contains, at any depth, a number that loses digits when stored
// as a float.
func (m *mapper) warnOfRounding(r *row, bin string, value []byte) {
	if value[0] != '"' && bytes.ContainsAny(value, ".eE") && losesDigits(value) {
		m.warnings.add(r.line, warn.NumberRounded.With(bin))
	}
}

func losesDigits(value []byte) bool {
	rounded := func(number string) bool {
		f, err := strconv.ParseFloat(number, 64)
		return err == nil && strings.ContainsAny(number, ".eE") && !keepsDigits(number, f)
	}
	if value[0] != '[' && value[0] != '{' {
		return rounded(string(value))
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(value), lenient...)
	for token, err := d.ReadToken(); err == nil; token, err = d.ReadToken() {
		if token.Kind() == '0' && rounded(token.String()) {
			return true
		}
	}
	return false
}
