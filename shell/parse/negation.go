package parse

import (
	"regexp"
	"strings"
)

// In a statement, a word such as -price is either a negation or a group of flags. It is a negation where the statement
// needs an operand.

// maxLookBack is the amount of a statement's text that decides whether an operand is due.
const maxLookBack = 64

var (
	negatedName   = regexp.MustCompile(`^-[a-zA-Z]`)
	afterOperator = regexp.MustCompile(`([-+/=<>,(]|\S\s*\*)\s*$`)
	allColumns    = regexp.MustCompile(`(?i)\bselect\s+\*\s*$`)
	// A keyword may also be the name of a field or a table, so the flags of a statement remain flags after it.
	afterKeyword  = regexp.MustCompile(`(?i)\b(select|distinct|where|and|or|not|between|by|having)\s*$`)
	statementFlag = regexp.MustCompile(`^-[qh]*(o(=\S*|table|wide|vertical|jsonl?|csv|yaml|raw)?)?([\s;]|$)`)
)

// negates reports whether rest begins with a negated name. before is the statement's text up to there.
func negates(before, rest string) bool {
	if !negatedName.MatchString(rest) {
		return false
	}
	before = before[max(len(before)-maxLookBack, 0):]
	if afterKeyword.MatchString(before) {
		return !statementFlag.MatchString(rest)
	}
	return afterOperator.MatchString(before) && !allColumns.MatchString(before)
}

// WithNegations makes the negations in a statement literal, if a command line has already split it into words.
func WithNegations(words []Word) []Word {
	var statement []string
	valueDue := false
	for i, w := range words {
		switch {
		case statement == nil && i < longestLead && BeginsStatement(Texts(words[:i+1])):
			statement = []string{w.Text}
		case statement == nil, valueDue:
			valueDue = false
		case flagStart.MatchString(w.Text) && !negates(strings.Join(statement, " "), w.Text):
			valueDue = takesValue(w.Text)
		default:
			words[i].Literal = w.Literal || negatedName.MatchString(w.Text)
			statement = append(statement[max(len(statement)-2, 0):], w.Text)
		}
	}
	return words
}
