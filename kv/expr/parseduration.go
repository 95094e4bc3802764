package expr

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A duration is a number of seconds, or of months.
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

var monthsText = regexp.MustCompile(`(?i)^\s*([1-9]\d{0,4})\s*(month|year)s?\s*$`)

// duration parses a duration. Its term is a number of seconds or of months.
func (p *parser) duration() written {
	start := p.pos
	text := leadingDuration(p.text[start:])
	p.advance(len(text))
	if text == "" && p.keyword("interval") {
		if text = string(p.constant().source); numberOf([]byte(text)).kind == kindNumber { // as in "interval 7 day"
			text += p.name()
		}
	}
	parts := monthsText.FindStringSubmatch(text[:min(len(text), maxPatternText)])
	if parts == nil {
		return written{term: jsonTerm(p.secondsOf(start, text)), duration: true}
	}
	months, _ := strconv.ParseInt(parts[1], 10, 64) // the pattern has matched
	if strings.EqualFold(parts[2], "year") {
		months *= 12
	}
	return written{term: jsonTerm(strconv.AppendInt(nil, months, 10)), duration: true, months: true}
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
		p.failAt(start, "invalid duration; write it as in 30d, 1h30m or interval '6 months'")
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
