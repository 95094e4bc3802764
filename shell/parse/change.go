package parse

import (
	"regexp"
	"slices"
	"strings"
)

// SQL's update and delete are statements too. Part of such a statement is often valid alone, and changes more records
// than the whole, so its further lines must be found before it runs.

// ChangeLead returns the number of words in "update TABLE set" or "delete from" if words begin so, and otherwise 0.
// If only flags follow, set is a sort key and from is a table.
func ChangeLead(words []string) int {
	is := func(n int, word string) bool { return n < len(words) && strings.EqualFold(words[n], word) }
	switch {
	case is(0, "delete") && is(1, "from"):
		return 2
	case is(0, "update") && is(2, "set") && maybeTable.MatchString(words[1]):
		return 3
	}
	return 0
}

var (
	maybeTable = regexp.MustCompile(`^[^-\s]\S*$`)
	// secondLine matches the end of a line before the word that may complete a lead.
	secondLine = regexp.MustCompile(`(?i)^([ \t\r]*\n)[ \t]*(set|from)(\s|$)`)

	// fieldLine matches a line that begins with an assignment or a test.
	fieldLine = regexp.MustCompile(`(?i)^[ \t]*\w+[ \t]+` +
		`([-+!<>]?=|[<>]+[ \d'"]|is +(not +)?null\b|(not +)?(in *\(|i?like +['"]|between .* and ))`)
	furtherSet = regexp.MustCompile(`(?i)^[ \t]*set[ \t]+[^\s=]+[ \t]*[-+]?=`)
	anyWhere   = regexp.MustCompile(`(?i)\bwhere\b`)
	lastWhere  = regexp.MustCompile(`(?i)\swhere\s*$`)
)

// changeGoesOn reports whether the next line belongs to an update or delete, although it may resemble a command.
// Fields have names such as count and version, and a forgotten comma before one must not cut off the filter.
func (r *statementReader) changeGoesOn(next string) bool {
	follows := func(word string) bool { return strings.EqualFold(r.lead[max(len(r.lead)-len(word), 0):], word) }
	if r.last == "" || (!follows("set") && !follows("from")) {
		return false
	}
	assigning := follows("set") && !slices.ContainsFunc(Texts(r.words), anyWhere.MatchString)
	return lastWhere.MatchString(r.last) || fieldLine.MatchString(next) || (assigning && furtherSet.MatchString(next))
}

// joinLead passes over the line end between "update TABLE" and "set", or between "delete" and "from".
func (s *scanner) joinLead(words []Word) {
	if len(words) > 2 {
		return
	}
	next := secondLine.FindStringSubmatch(s.text[s.at:])
	if next != nil && ChangeLead(append(Texts(words), next[2])) == len(words)+1 {
		s.at += len(next[1])
	}
}

// AwaitsClause reports whether text ends in SQL's update or delete without a semicolon. last is its last command.
// A script must then see its next line before it runs the statement, even if it has to wait for that line.
func AwaitsClause(text string, last []Word) bool {
	lead := ChangeLead(Texts(last))
	if lead == 0 {
		return len(last) <= 2 && !HasStatement(last) && (Continues(text, "set") || Continues(text, "from"))
	}
	rest := last[lead:]
	for len(rest) > 0 && !rest[0].Literal && flagStart.MatchString(rest[0].Text) {
		if takesValue(rest[0].Text) && len(rest) > 1 {
			rest = rest[1:]
		}
		rest = rest[1:]
	}
	onlyFlags := len(rest) == 0 && len(last) > lead
	return !onlyFlags && Continues(text, "where")
}
