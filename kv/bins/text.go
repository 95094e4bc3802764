package bins

import (
	"encoding/base64"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// Operations on text. Positions count code points, negative ones from the end, and are cut to
// what there is. Those that change text are in textchange.go.

// textCall is the state of one text operation. The first failure sticks in code (see require), and
// the operation's return value is then ignored.
type textCall struct {
	text     string
	absent   bool // there is no text yet
	args     *arguments
	left     *budget
	meter    *Meter
	patterns *paidPatterns
	code     uint8
	flags    int64 // the write flags, once change has read them
}

// callText carries out an operation on text.
func callText(s *scope, v value, b []byte, changes bool) (after, result value, code uint8) {
	q := s.parse(b)
	if q.badPath {
		return v, value{}, s.cause.fail(Parameter, SubTextPath)
	}
	reached := false
	after, result, code = s.callAtPath(v, q, changes, func(v value, q request) (after, result value, code uint8) {
		reached = true
		c := s.newTextCall(v, &q)
		switch {
		case v.particle != ParticleNone && !v.isText():
			c.code = BinType
		case !utf8.Valid(v.data):
			c.code = InvalidEncoding
			if q.args.level12 {
				c.code = NotApplicable
			}
		case !c.spend(perTextByte * (len(v.data) + len(b))):
		case changes:
			v, c.code = c.change(v, &q)
		case q.number >= int64(len(textReads)):
			c.code = s.cause.fail(Parameter, SubTextOperation)
		case v.particle != ParticleNone:
			if result = textReads[q.number](&c); q.args.bad {
				c.code = s.cause.fail(Parameter, SubTextArguments)
			}
		}
		return v, result, c.code
	})
	if changes && !reached && code == NotApplicable && !q.args.level12 && s.textFlags(q)&writeNoFail != 0 {
		return v, value{}, OK
	}
	return after, result, code
}

func (s *scope) newTextCall(v value, q *request) textCall {
	return textCall{
		text: string(v.data), absent: v.particle == ParticleNone,
		args: &q.args, left: &s.left, meter: s.env.Meter, patterns: &s.patterns,
	}
}

// textReads holds the operations that read text, indexed by opcode.
var textReads = [...]func(c *textCall) value{
	0:           func(c *textCall) value { return integer(int64(utf8.RuneCountInString(c.text))) },
	1:           func(c *textCall) value { from, to := c.span(); return textValue(c.text[from:to]) },
	2:           func(c *textCall) value { return textValue(firstRunes(c.text[c.position():], 1)) },
	3:           (*textCall).find,
	4:           canonically(strings.Contains),
	5:           canonically(strings.HasPrefix),
	6:           canonically(strings.HasSuffix),
	7:           (*textCall).toInteger,
	8:           (*textCall).toFloat,
	9:           func(c *textCall) value { return integer(int64(len(c.text))) },
	10:          (*textCall).isNumeric,
	11:          func(c *textCall) value { return boolean(!strings.ContainsFunc(c.text, unicode15.IsLower)) },
	12:          func(c *textCall) value { return boolean(!strings.ContainsFunc(c.text, unicode15.IsUpper)) },
	13:          func(c *textCall) value { return value{ParticleBytes, []byte(c.text)} },
	14:          (*textCall).split,
	15:          (*textCall).fromBase64,
	textMatches: (*textCall).matches,
}

func textValue(s string) value { return value{ParticleString, []byte(s)} }

// text returns the next argument, which is valid UTF-8.
func (a *arguments) text() string {
	h := next(a.any())
	a.bad = a.bad || h.kind != kindText
	if !utf8.Valid(h.text) {
		a.reject(SubUTF8)
	}
	return string(h.text)
}

// separator returns the next argument if there is one.
func (a *arguments) separator() string {
	if a.left == 0 {
		return ""
	}
	return a.text()
}

// require records code as the failure unless holds is true or there is an earlier failure. It
// returns holds.
func (c *textCall) require(holds bool, code uint8) bool {
	if !holds && c.code == OK {
		c.code = code
	}
	return holds
}

// requireFor is require for a failure that has a subcode.
func (c *textCall) requireFor(holds bool, code, subcode uint8) bool {
	if !holds && c.code == OK {
		c.args.cause.fail(code, subcode)
	}
	return c.require(holds, code)
}

// validArgument is require for a condition on an argument.
func (c *textCall) validArgument(holds bool) bool {
	return c.requireFor(holds, Parameter, SubTextArguments)
}

func (c *textCall) spend(work int) bool { return c.require(c.left.spend(work), Parameter) }

// firstRunes returns the first n code points of s: all of s if it is shorter, and "" if n is
// negative.
func firstRunes(s string, n int) string {
	for at := range s {
		if n--; n < 0 {
			return s[:at]
		}
	}
	return s
}

// position returns the next argument as an offset in bytes.
func (c *textCall) position() int {
	n := c.args.place()
	if n < 0 {
		n += utf8.RuneCountInString(c.text)
	}
	return len(firstRunes(c.text, n))
}

// span reads a start position and an optional exclusive end, and returns them as byte offsets with
// from <= to.
func (c *textCall) span() (from, to int) {
	if from = c.position(); c.args.left == 0 {
		return from, len(c.text)
	}
	return from, max(from, c.position())
}

// canonically compares without regard to whether accents are composed with their letters.
func canonically(test func(text, part string) bool) func(*textCall) value {
	return func(c *textCall) value { return boolean(test(unicode15.NFC(c.text), unicode15.NFC(c.args.text()))) }
}

// spelled returns the form of part that occurs in the text: as given, NFC or NFD. The text itself
// is not normalized, so positions in it stay valid.
func (c *textCall) spelled(part string) string {
	for _, form := range [...]string{part, unicode15.NFC(part), unicode15.NFD(part)} {
		if strings.Contains(c.text, form) {
			return form
		}
	}
	return part
}

// find returns the position of the nth occurrence, counted from the end if negative; or -1.
func (c *textCall) find() value {
	part, nth := c.spelled(c.args.text()), c.args.integerOr(1)
	if !c.validArgument(nth != 0) || part == "" {
		return integer(0)
	}
	count := int64(strings.Count(c.text, part))
	if nth < 0 {
		nth += count + 1
	}
	if nth < 1 || nth > count {
		return integer(-1)
	}
	end := 0
	for range nth {
		end += strings.Index(c.text[end:], part) + len(part)
	}
	return integer(int64(utf8.RuneCountInString(c.text[:end-len(part)])))
}

func (c *textCall) toInteger() value {
	n, err := strconv.ParseInt(c.text, 10, 64)
	c.requireFor(err == nil, NotApplicable, SubConversion)
	return integer(n)
}

func (c *textCall) toFloat() value {
	f, ok := parseDecimal(c.text)
	c.requireFor(ok, NotApplicable, SubConversion)
	return float(f)
}

// parseDecimal parses a float in decimal notation. It rejects the other forms that strconv accepts,
// such as "Inf", "NaN" and hexadecimal.
func parseDecimal(s string) (float64, bool) {
	f, err := strconv.ParseFloat(s, 64)
	return f, err == nil && strings.Trim(s, "0123456789+-.eE") == ""
}

// isNumeric tests whether the text is a number of the requested class. To count as a float it needs
// a digit after a decimal point, so "1e5" is not numeric.
func (c *textCall) isNumeric() value {
	const anyNumber, onlyInteger, onlyFloat = 0, 1, 2
	_, decimal := parseDecimal(c.text)
	_, err := strconv.ParseInt(c.text, 10, 64)
	_, fraction, _ := strings.Cut(c.text, ".")
	isInteger, isFloat := err == nil, decimal && strings.IndexAny(fraction, "0123456789") == 0
	wanted := c.args.integerOr(anyNumber)
	switch {
	case wanted == onlyInteger:
		return boolean(isInteger)
	case wanted == onlyFloat:
		return boolean(isFloat)
	case !c.validArgument(wanted == anyNumber), c.args.level12:
		return boolean(decimal)
	}
	return boolean(isInteger || isFloat)
}

// split returns the list of the parts between separators, or of the single code points if no
// separator is given.
func (c *textCall) split() value {
	parts := strings.Split(c.text, c.args.separator())
	packed := appendHead(nil, kindList, len(parts), 0)
	for _, part := range parts {
		packed = appendTyped(packed, ParticleString, []byte(part))
	}
	return value{ParticleList, packed}
}

func (c *textCall) fromBase64() value {
	b, err := base64.StdEncoding.DecodeString(c.text)
	c.requireFor(err == nil, NotApplicable, SubBase64)
	return value{ParticleBytes, b}
}

func (c *textCall) matches() value {
	pattern, flags := c.args.text(), c.args.integerOr(0)
	if !c.args.level13 {
		return boolean(c.matchesPattern(pattern, flags))
	}
	re, search := c.regexp(pattern, flags)
	return boolean(re != nil && c.spend(search) && c.meter.match(re, []byte(c.text)))
}

// regexp compiles a pattern in RE2 syntax, as release levels up to 13 do, and returns the most that one search of
// the text can cost. It returns nil if the operation has failed.
func (c *textCall) regexp(pattern string, flags int64) (re *matcher, search int) {
	options := syntax.Perl
	// Bits 0 to 2 select case-insensitive, multi-line and dot-matches-newline mode. They are
	// toggled because syntax.Perl includes OneLine, which multi-line mode must clear.
	for bit, option := range [...]syntax.Flags{syntax.FoldCase, syntax.OneLine, syntax.DotNL} {
		if flags&(1<<bit) != 0 {
			options ^= option
		}
	}
	re = compileRegexp(pattern, options, c.left, c.meter)
	if !c.requireFor(re != nil, Parameter, SubPattern) {
		return nil, 0
	}
	return re, re.worstSteps(len(c.text))
}

// asText writes a number, a bool or bytes as text.
func (v value) asText() (value, uint8) {
	switch {
	case v.particle == ParticleNone:
		return v, OK
	case v.particle == ParticleInteger:
		return textValue(strconv.FormatInt(v.integer(), 10)), OK
	case v.particle == ParticleFloat:
		return textValue(strconv.FormatFloat(v.float(), 'g', -1, 64)), OK
	case v.particle == ParticleBool:
		return textValue(strconv.FormatBool(v.data[0] != 0)), OK
	case !v.isText() && !v.isBytes():
		return value{}, BinType
	case !utf8.Valid(v.data):
		return value{}, NotApplicable
	}
	return value{ParticleString, v.data}, OK
}

func (r *run) toText(op *Op) (value, uint8) {
	v := r.rec.get(op.Name)
	r.left.spend(len(v.data))
	text, code := v.asText()
	if code == NotApplicable {
		r.cause.fail(code, SubUTF8)
	}
	return text, code
}

func toTextExpression(c *compiler, a *arguments) expression {
	e := c.next(a, typeUnknown)
	return expression{typeText, func(s *scope) operand {
		o := e.eval(s)
		if !s.left.spend(len(o.data)) {
			return unknown
		}
		v, _ := o.value().asText() // no value is unknown
		return v.operand()
	}}
}

// joinTexts is the operation on a list of texts that undoes split.
func joinTexts(c *collection, a *arguments) (value, uint8) {
	separator := a.separator()
	switch added := len(separator) * len(c.values); {
	case added > c.maxBytes:
		return value{}, TooBig
	case a.bad || !c.left.spend(added):
		return value{}, Parameter
	}
	parts := make([]string, len(c.values))
	for i, v := range c.values {
		h := next(v)
		if h.kind != kindText {
			return value{}, Parameter
		}
		parts[i] = string(h.text)
	}
	return textValue(strings.Join(parts, separator)), OK
}

// toBase64 is the operation on bytes: [offset [, size [, 1: the size is what is left out at the end]]].
// Without a size, it encodes everything from the offset on.
func toBase64(b []byte, a *arguments) (value, uint8) {
	from, size := 0, len(b)
	toEnd := a.left == 1 && !a.level12
	if toEnd {
		from, size = a.place(), 0
	} else if a.left > 0 {
		from, size = a.place(), a.place()
	}
	if from < 0 {
		from += len(b)
	}
	to := from + size
	if toEnd || a.integerOr(0)&1 != 0 {
		to = len(b) - size
	}
	switch {
	case a.bad:
		return value{}, Parameter
	case from < 0:
		return value{}, a.cause.fail(Parameter, SubBitOffset)
	case size < 0:
		return value{}, a.cause.fail(Parameter, SubBitSize)
	case to < from || to > len(b):
		return value{}, NotApplicable
	}
	return textValue(base64.StdEncoding.EncodeToString(b[from:to])), OK
}
