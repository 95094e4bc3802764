package bins

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
	"github.com/arionkv/arion/kv/unicode15/regex"
)

// textChange is an operation that changes text. It reads its arguments up to the write flags.
type textChange struct {
	makes bool // an absent bin counts as empty text; else it stays absent
	run   func(c *textCall) string
}

// textChanges holds the operations that modify text, by opcode.
var textChanges = map[int64]textChange{
	50: {true, func(c *textCall) string {
		at := c.position()
		return c.text[:at] + c.args.text() + c.text[at:]
	}},
	textOverwrite:      {true, (*textCall).overwrite},
	52:                 {true, func(c *textCall) string { return c.text + strings.Join(c.args.texts(), "") }},
	53:                 {false, func(c *textCall) string { from, to := c.span(); return c.text[:from] + c.text[to:] }},
	54:                 {false, func(c *textCall) string { return c.replace(1) }},
	55:                 {false, func(c *textCall) string { return c.replace(farAway) }},
	56:                 {false, func(c *textCall) string { return unicode15.Upper(c.text) }},
	57:                 {false, func(c *textCall) string { return unicode15.Lower(c.text) }},
	58:                 {false, func(c *textCall) string { return unicode15.Fold(c.text) }},
	59:                 {false, func(c *textCall) string { return unicode15.NFC(c.text) }},
	60:                 {false, func(c *textCall) string { return strings.TrimLeftFunc(c.text, unicode15.IsSpace) }},
	61:                 {false, func(c *textCall) string { return strings.TrimRightFunc(c.text, unicode15.IsSpace) }},
	62:                 {false, func(c *textCall) string { return strings.TrimFunc(c.text, unicode15.IsSpace) }},
	63:                 {true, func(c *textCall) string { return c.padding() + c.text }},
	64:                 {true, func(c *textCall) string { return c.text + c.padding() }},
	65:                 {true, func(c *textCall) string { return c.repeated(c.text, c.args.place(), 0) }},
	textReplaceMatches: {false, (*textCall).replaceMatches},
	67:                 {true, func(c *textCall) string { return c.text + c.args.text() }},
	68:                 {true, func(c *textCall) string { return c.args.text() + c.text }},
}

// change applies a modification. The new text is computed first, because the write flags follow the
// operation's own arguments; the flags then decide whether it is kept.
func (c *textCall) change(v value, q *request) (value, uint8) {
	op, known := textChanges[q.number]
	if !known {
		return v, c.args.cause.fail(Parameter, SubTextOperation)
	}
	text := op.run(c)
	c.flags = c.args.integerOr(0)
	exists := v.particle != ParticleNone
	createOnly, updateOnly := c.flags&writeCreateOnly != 0, c.flags&writeUpdateOnly != 0
	c.require(!exists || !createOnly, BinExists)
	c.fits(len(text))
	switch {
	case c.args.bad, createOnly && (updateOnly || !op.makes || len(q.path) > 0):
		c.flags = 0 // no flag excuses a malformed request
		return v, c.args.cause.fail(Parameter, SubTextArguments)
	case !exists && (updateOnly || !op.makes), c.code != OK && c.flags&writeNoFail != 0:
		return v, OK
	}
	return textValue(text), c.code
}

// textFlags returns the write flags of a modification, or 0 if it is malformed. The flags follow the operation's own
// arguments, so this runs the operation on an empty text, with a size limit of 0.
func (s *scope) textFlags(q request) int64 {
	if !s.left.spend(perTextByte * len(q.args.rest)) {
		return 0
	}
	q.args.cause, q.args.maxBytes = nil, 0
	c := s.newTextCall(value{}, &q)
	c.change(value{}, &q)
	return c.flags
}

// fits checks that a result of size bytes is allowed and charges it to the budget. Operations that
// can multiply their input call it before they allocate.
func (c *textCall) fits(size int) bool {
	return c.require(size <= c.args.maxBytes, TooBig) && c.spend(size)
}

// texts returns the next argument, a list of texts.
func (a *arguments) texts() (all []string) {
	for _, v := range a.patterns() {
		one := arguments{rest: v, left: 1, cause: a.cause}
		all = append(all, one.text())
		a.bad = a.bad || one.bad
	}
	return all
}

func (a *arguments) textPair() (first, second string) {
	both := a.texts()
	if a.bad = a.bad || len(both) != 2; a.bad {
		return "", ""
	}
	return both[0], both[1]
}

// overwrite replaces as many code points as its argument has, extending the text if necessary. The position must
// lie in the text or at its end, unless the operation creates the text.
func (c *textCall) overwrite() string {
	if ahead := *c.args; !ahead.level13 && !c.absent {
		n := ahead.place()
		c.requireFor(max(n, -n) <= utf8.RuneCountInString(c.text), Parameter, SubTextIndex)
	}
	at, with := c.position(), c.args.text()
	covered := firstRunes(c.text[at:], utf8.RuneCountInString(with))
	return c.text[:at] + with + c.text[at+len(covered):]
}

// replace reads a pair of texts and replaces up to most occurrences of the first by the second.
func (c *textCall) replace(most int) string {
	part, with := c.args.textPair()
	part = c.spelled(part)
	n := min(most, strings.Count(c.text, part))
	if !c.validArgument(part != "") || !c.fits(len(c.text)+n*(len(with)-len(part))) {
		return ""
	}
	return strings.Replace(c.text, part, with, n)
}

// repeated returns n copies of s. n is capped in the check of the size so that the product cannot
// overflow. A result that does not fit is a wrong argument, rather than too big, if its size or the
// original's estimate of it exceeds that of any record.
func (c *textCall) repeated(s string, n, estimate int) string {
	size := len(s) * min(n, max(c.args.maxBytes, LargestBytes)+1)
	absurd := size > c.args.maxBytes && max(size, estimate) > LargestBytes && !c.args.level12
	if !c.validArgument(n >= 0 && !absurd) || !c.fits(size) {
		return ""
	}
	return strings.Repeat(s, n)
}

// padding returns the filler that brings the text to a requested length in code points. The last
// repetition of the pad string may be cut short.
func (c *textCall) padding() string {
	length, with := c.args.place(), c.args.text()
	missing := length - utf8.RuneCountInString(c.text)
	if !c.validArgument(length >= 0 && with != "") || missing <= 0 {
		return ""
	}
	return firstRunes(c.repeated(with, 1+missing/utf8.RuneCountInString(with), utf8.UTFMax*length), missing)
}

// replaceMatches replaces the first or every match of a regular expression. Finding each match may
// scan the rest of the text, so release levels up to 13 charge each as a full search.
func (c *textCall) replaceMatches() string {
	pattern, with := c.args.textPair()
	flags := c.args.integerOr(0)
	if !c.args.level13 {
		return c.replacePattern(pattern, with, flags)
	}
	re, search := c.regexp(pattern, flags)
	if re == nil || !c.spend(search) {
		return ""
	}
	most, each := 1, search+len(with)
	if flags&patternEveryMatch != 0 {
		// Ask for one match more than the budget covers, so that too many matches fail the
		// operation instead of being left unreplaced.
		most += int(*c.left) / each
	}
	if !c.require(c.meter.mayFind(re, c.text, most), Parameter) {
		return ""
	}
	var out []byte
	template, done := goTemplate(with), 0
	frozen := regex.Template(template)
	for _, m := range re.FindAllStringSubmatchIndex(c.text, most) {
		if !c.spend(each) || !c.require(len(out)+strings.Count(template, "$")*(m[1]-m[0]) <= headroom*c.args.maxBytes, TooBig) {
			return ""
		}
		out, done = re.ExpandString(append(out, c.text[done:m[0]]...), frozen, c.text, m), m[1]
	}
	return string(out) + c.text[done:]
}

var templateParts = regexp.MustCompile(`\\.|\$\d+`)

// goTemplate converts a client's replacement string for Regexp.Expand. Clients mean $1x as group 1
// followed by x, which Go would read as a group named "1x", and they escape with a backslash.
func goTemplate(with string) string {
	return templateParts.ReplaceAllStringFunc(with, func(part string) string {
		if part[0] == '$' {
			return "${" + part[1:] + "}"
		}
		return strings.ReplaceAll(part[1:], "$", "$$")
	})
}
