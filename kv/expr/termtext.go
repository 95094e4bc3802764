package expr

import (
	"fmt"
	"strconv"
	"strings"
)

// precedence is higher for terms that bind more tightly.
func (g tag) precedence() int {
	switch g {
	case tagConcat:
		return 0
	case tagAdd, tagSubtract, tagLater:
		return 1
	case tagMultiply, tagDivide, tagRemainder:
		return 2
	}
	return 3
}

// appendText appends source text that parses to t. If masked is true, each constant is printed as ?.
func (t *term) appendText(dst []byte, masked bool) []byte {
	switch {
	case t.tag == tagConstant && masked:
		return append(dst, '?')
	case t.tag == tagConstant:
		return t.literal.appendJSON(dst)
	case t.tag == tagPath && t.path.function == noFunction && len(t.path.steps) == 1 &&
		strings.EqualFold(t.path.steps[0].name, "case"):
		return t.path.appendWithRoot(dst)
	case t.readsPath():
		return t.path.appendText(dst)
	case t.tag == tagApply:
		return t.function.appendCall(dst, t.operands[0].appendText(nil, masked))
	case t.tag == tagBucket:
		return t.bucket.appendCall(dst, t.operands[0].appendText(nil, masked))
	case t.tag == tagIf:
		return append(t.appendCase(append(dst, "case"...), masked), " end"...)
	case t.tag == tagPart:
		return fmt.Appendf(dst, "extract(%s from %s)", t.operands[1].literal.data, t.operands[0].appendText(nil, masked))
	case t.tag == tagAggregate:
		return t.column.appendCall(dst, t.operands, masked)
	case t.tag == tagLater && !masked && t.operands[1].tag == tagConstant:
		return appendDuration(t.appendOperand(dst, 0, masked), t.operands[1].literal.value)
	case t.tag.precedence() < 3:
		return t.appendOperand(fmt.Appendf(t.appendOperand(dst, 0, masked), " %s ", tags[t.tag].name), 1, masked)
	}
	dst = append(append(dst, tags[t.tag].name...), '(')
	for i := range t.operands {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		dst = t.operands[i].appendText(dst, masked)
	}
	return append(dst, ')')
}

// appendOperand appends the left (0) or right (1) operand of an operator, in parentheses if it needs them.
func (t *term) appendOperand(dst []byte, side int, masked bool) []byte {
	o := &t.operands[side]
	if o.tag.precedence() < t.tag.precedence()+side {
		return append(o.appendText(append(dst, '('), masked), ')')
	}
	return o.appendText(dst, masked)
}

// appendRightSide is like appendText, but begins a lone path with its root, as the right side of "=" requires.
func (t *term) appendRightSide(dst []byte, masked bool) []byte {
	if t.tag == tagPath && t.path.function == noFunction {
		return t.path.appendWithRoot(dst)
	}
	return t.appendText(dst, masked)
}

// appendDuration appends an operator and a number of seconds, as in " - 7d".
func appendDuration(dst []byte, seconds value) []byte {
	operator := " + "
	if seconds.sign < 0 {
		operator, seconds.sign = " - ", 1
	}
	dst = append(dst, operator...)
	if n, ok := seconds.smallInteger(); ok {
		return appendSeconds(dst, n)
	}
	return seconds.appendCanonical(dst)
}

// appendSeconds appends a duration in the largest unit that divides it.
func appendSeconds(dst []byte, n int64) []byte {
	for i, unit := range [...]int64{secondsPerDay, secondsPerHour, secondsPerMinute} {
		if n%unit == 0 {
			return append(strconv.AppendInt(dst, n/unit, 10), "dhm"[i])
		}
	}
	return append(strconv.AppendInt(dst, n, 10), 's')
}
