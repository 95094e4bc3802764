package expr

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// This file evaluates the operators and functions that need all their operands.

// maxOperands is the greatest number of operands in the table of tags.
const maxOperands = 3

// operate evaluates a term whose operands are neither missing nor null.
func (e *evaluator) operate(t *term, operands []*result, s *slot) {
	var v [maxOperands]value
	var time instant
	for i, o := range operands {
		fault, takes := NoFault, tags[t.tag].takes[i]
		switch v[i] = o.as(kindNumber); takes {
		case aNumber:
			if v[i].kind != kindNumber {
				fault = NotNumber
			}
		case aText:
			if v[i] = o.as(kindText); v[i].kind != kindText {
				fault = NotString
			}
		case aTime:
			if word := infinityOf(v[i]); word != nil && tags[t.tag].gives == aTime && !e.row.Former {
				s.value = textOf(word)
				return
			}
			if time = functionTime.instantOf(v[i]); !time.valid() || (e.row.Former && !isFormerTime(v[i].data)) {
				fault = NotTime
			}
		default:
			if v[i].kind >= kindArray {
				fault = NotString
			}
		}
		if fault != NoFault {
			e.fail(fault, o.field)
			return
		}
	}
	var fault Fault
	switch {
	case tags[t.tag].takes[0] == aTime || t.tag == tagFromUnix:
		s.value, fault = t.ofTime(time, v[0], v[1], s.buf)
	case tags[t.tag].gives == aText:
		s.value, fault = e.ofTexts(t.tag, operands, &v, s.buf)
	default:
		s.value, fault = ofNumbers(t.tag, v[0], v[1], s.buf)
	}
	switch {
	case fault == NotNumber:
		e.fail(fault, operands[0].field)
	case fault != NoFault:
		e.fail(fault, nil)
	default:
		return
	}
	s.value = value{}
}

func ofNumbers(g tag, a, b value, buf []byte) (value, Fault) {
	switch g {
	case tagAbs:
		return absolute(a)
	case tagRound:
		return rounded(a, b, buf)
	case tagFloor:
		return toInteger(a, -1, buf)
	case tagCeil:
		return toInteger(a, 1, buf)
	case tagRemainder:
		return remainder(a, b)
	case tagToNumber:
		if a.kind == kindText {
			a = numberOf(bytes.Trim(a.data, " "))
		}
		if a.kind != kindNumber {
			return a, NotNumber
		}
		return a, NoFault
	}
	return calculate(g, a, b, buf)
}

// ofTime takes the instant of the first operand, unless that is a number.
func (t *term) ofTime(time instant, a, b value, buf []byte) (value, Fault) {
	switch t.tag {
	case tagLater:
		return time.later(b, buf)
	case tagMonthsLater:
		return time.monthsLater(b, buf)
	case tagFromUnix:
		return instant{seconds: unixEpoch}.later(a, buf)
	case tagToUnix:
		return time.unixSeconds(buf), NoFault
	case tagDate:
		return textOf(time.appendText(buf)[:dateLen]), NoFault
	case tagPart:
		return time.part(string(b.data), buf), NoFault
	}
	return t.bucket.of(time, len(a.data) == dateLen, buf)
}

// maxGrowth is how much longer than the record's value and keys a computed string may be.
const maxGrowth = 64 << 10

// grows reports whether the result of a function can be much longer than its first operand.
func (g tag) grows() bool { return g == tagConcat || g == tagReplace }

// ofTexts evaluates the functions whose result is a string.
func (e *evaluator) ofTexts(g tag, operands []*result, v *[maxOperands]value, buf []byte) (value, Fault) {
	text, limit := v[0].data, len(e.row.HashKey)+len(e.row.SortKey)+len(e.row.Value)+maxGrowth
	switch g {
	case tagLower, tagUpper:
		text = appendInCase(buf, text, g == tagUpper)
	case tagTrim:
		text = bytes.Trim(text, " ")
	case tagConcat:
		if text = operands[1].appendPlain(operands[0].appendPlain(buf)); len(text) > limit {
			return value{}, OutOfRange
		}
	case tagReplace:
		old, replacement := v[1].data, v[2].data
		if len(old) == 0 {
			break
		}
		if len(text)+bytes.Count(text, old)*(len(replacement)-len(old)) > limit {
			return value{}, OutOfRange
		}
		text = bytes.ReplaceAll(text, old, replacement)
	case tagSubstring:
		first, isInteger := v[1].smallInteger()
		count, ok := v[2].smallInteger()
		if !isInteger || !ok || first < 1 || count < 0 {
			return value{}, OutOfRange
		}
		text = text[lengthOfCharacters(text, first-1):]
		text = text[:lengthOfCharacters(text, count)]
	case tagSplitPart:
		n, ok := v[2].smallInteger()
		if !ok || n < 1 || len(v[1].data) == 0 {
			return value{}, OutOfRange
		}
		for ; n > 1 && len(text) > 0; n-- {
			_, text, _ = bytes.Cut(text, v[1].data)
		}
		text, _, _ = bytes.Cut(text, v[1].data)
	}
	e.work += len(text)
	return textOf(text), NoFault
}

// appendPlain appends a string without its quotes, or the JSON of another scalar.
func (r *result) appendPlain(dst []byte) []byte {
	switch {
	case r.kind == kindText || r.kind == kindWhole:
		return append(dst, r.data...)
	case r.json == nil && r.kind == kindNumber:
		return r.appendCanonical(dst)
	}
	return r.appendJSON(dst)
}

// lengthOfCharacters returns the number of bytes in the first n characters of text.
func lengthOfCharacters(text []byte, n int64) int {
	for i, c := range text {
		if utf8.RuneStart(c) {
			if n--; n < 0 {
				return i
			}
		}
	}
	return len(text)
}

// appendInCase appends text in lower or upper case, by the rules of Unicode 15.0. Bytes that are not valid UTF-8 become
// U+FFFD.
func appendInCase(dst, text []byte, upper bool) []byte {
	switch {
	case upper:
		return append(dst, unicode15.Upper(string(bytes.ToValidUTF8(text, []byte("\ufffd"))))...)
	case slices.ContainsFunc(text, func(c byte) bool { return c >= utf8.RuneSelf }):
		return append(dst, unicode15.Lower(string(bytes.ToValidUTF8(text, []byte("\ufffd"))))...)
	}
	return appendFolded(dst, text)
}

// maxPattern is the maximum length of a pattern of opLike. Matching can take one pass for each of its bytes.
const maxPattern = 128

// isLike reports whether text matches a pattern of SQL, in which a backslash escapes the next byte.
func isLike(text, pattern []byte) bool {
	// Only the latest % ever needs to match more.
	retryText, retryPattern := -1, 0
	for t, p := 0, 0; t < len(text) || p < len(pattern); {
		c, escaped := at(pattern, p), 0
		if c == '\\' {
			c, escaped = at(pattern, p+1), 1
		}
		switch more := p < len(pattern) && t < len(text); {
		case c == '%' && escaped == 0:
			p++
			retryText, retryPattern = t, p
		case more && c == '_' && escaped == 0:
			t, p = t+1+lengthOfCharacters(text[t+1:], 0), p+1
		case more && c == text[t]:
			t, p = t+1, p+1+escaped
		case retryText < 0 || retryText == len(text):
			return false
		default:
			retryText += 1 + lengthOfCharacters(text[retryText+1:], 0)
			t, p = retryText, retryPattern
		}
	}
	return true
}
