package expr

import (
	"regexp"
	"strings"
	"time"
)

// A duration is a number of seconds.
//
//	duration = number unit { number unit }, without spaces
//	         | "interval" ( string | number word | string word )

var (
	durationPart = regexp.MustCompile(`(\d+(?:\.\d+)?)(ms|[smhdw])`)
	durationText = regexp.MustCompile(`^(?:` + durationPart.String() + `){1,6}\b`)
	unitSeconds  = map[string]string{"ms": "0.001", "s": "1", "m": "60", "h": "3600", "d": "86400", "w": "604800"}
	// spelledUnits converts "1 day 12 hours" to "1d12h". Longer words must come first.
	spelledUnits = strings.NewReplacer(" ", "", "milliseconds", "ms", "millisecond", "ms", "seconds", "s", "second", "s",
		"minutes", "m", "minute", "m", "hours", "h", "hour", "h", "days", "d", "day", "d", "weeks", "w", "week", "w")
)

// leadingDuration returns the duration, such as 1h30m, with which text begins, or "".
func leadingDuration(text string) string {
	text = text[:min(len(text), maxPatternText)]
	unit := strings.TrimLeft(text, "0123456789.")
	if unit == text || leadingName(unit) == "" { // spare most numbers the regular expression
		return ""
	}
	return durationText.FindString(text)
}

func isDurationText(text []byte) bool {
	return len(text) > 0 && len(leadingDuration(string(text))) == len(text)
}

func (p *parser) atDuration() bool {
	if next := *p; next.keyword("interval") {
		return isDigit(next.peek()) || next.peek() == '\''
	}
	return leadingDuration(p.text[p.pos:]) != ""
}

// duration parses a duration, and returns its seconds as JSON.
func (p *parser) duration() []byte {
	start := p.pos
	if !p.keyword("interval") {
		text := leadingDuration(p.text[start:])
		p.advance(len(text))
		return p.secondsOf(start, text)
	}
	text := p.constant().source
	if numberOf(text).kind == kindNumber { // as in "interval 7 day"
		unit := p.word()
		p.advance(len(unit))
		return p.secondsOf(start, string(text)+unit)
	}
	return p.secondsOf(start, string(text))
}

// secondsOf converts a duration such as "1d12h" or "15 minutes" to a number of seconds, as JSON.
func (p *parser) secondsOf(start int, duration string) []byte {
	duration = spelledUnits.Replace(strings.ToLower(duration))
	sum, valid := value{kind: kindNumber}, isDurationText([]byte(duration))
	for _, part := range durationPart.FindAllStringSubmatch(leadingDuration(duration), -1) {
		count := numberOf([]byte(part[1]))
		seconds, productFault := calculate(tagMultiply, count, numberOf([]byte(unitSeconds[part[2]])), nil)
		var sumFault Fault
		sum, sumFault = calculate(tagAdd, sum, seconds, nil)
		valid = valid && count.kind == kindNumber && productFault == NoFault && sumFault == NoFault
	}
	if !valid {
		p.failAt(start, "invalid duration; write it as in 30d or 1h30m, since months and years have no fixed length")
	}
	return sum.appendDecimal(nil)
}

// durationParameter parses a parameter of type time.Duration beside a time, and returns its seconds as JSON.
func (p *termParser) durationParameter() (seconds []byte, ok bool) {
	if !p.seconds || p.peek() != '?' || p.taken == len(p.args) {
		return nil, false
	}
	arg, _ := unwrap(p.args[p.taken], nil)
	d, ok := arg.(time.Duration)
	if !ok {
		return nil, false
	}
	p.field = nil // no conversion
	p.constant()
	return decimalValue(d.Nanoseconds(), -9, nil).appendDecimal(nil), true
}
