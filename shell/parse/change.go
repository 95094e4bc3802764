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
	// leadGap matches what may separate the words of a lead: comments and line ends.
	leadGap = regexp.MustCompile(`^([ \t\r]*(` + comment + `|#[^\n]*)?(\n|$))+`)
	// restOfUpdate matches a line that begins with the table of an update.
	restOfUpdate = regexp.MustCompile(`(?i)^[ \t]*[^-\s;][^\s;]*([ \t\r]*((?m:$)|#|--+\s)|[ \t]+set(\s|$))`)
	leadKeyword  = regexp.MustCompile(`(?i)^[ \t]*(set|from)(\s|$)`)

	// fieldLine matches a line that begins with an assignment or a test.
	fieldLine = regexp.MustCompile(`(?i)^[ \t]*\w+[ \t]+` +
		`([-+!<>]?=|[<>]+[ \d'"]|is +(not +)?null\b|(not +)?(in *\(|i?like +['"]|between .* and ))`)
	furtherSet = regexp.MustCompile(`(?i)^[ \t]*set[ \t]+[^\s=]+[ \t]*[-+]?=`)
	anyWhere   = regexp.MustCompile(`(?i)\bwhere\b`)
	lastWhere  = regexp.MustCompile(`(?i)\swhere\s*$`)
)

// follows reports whether a word precedes the statement.
func (r *statementReader) follows(word string) bool {
	return strings.EqualFold(r.lead[max(len(r.lead)-len(word), 0):], word)
}

func (r *statementReader) isChange() bool { return r.follows("set") || r.follows("from") }

// changeGoesOn reports whether the next line belongs to an update or delete, although it may resemble a command.
// Fields have names such as count and version, and a forgotten comma before one must not cut off the filter.
func (r *statementReader) changeGoesOn(next string) bool {
	if r.last == "" || !r.isChange() {
		return false
	}
	assigning := r.follows("set") && !slices.ContainsFunc(Texts(r.words), anyWhere.MatchString)
	return lastWhere.MatchString(r.last) || fieldLine.MatchString(next) || (assigning && furtherSet.MatchString(next))
}

// leadEndings complete "update", "update TABLE" and "delete", none of which is a valid command alone.
var leadEndings = []string{"t set", "set", "from"}

// joinLead passes over the comments and line ends between the words of "update TABLE set" or "delete from".
func (s *scanner) joinLead(words []Word) {
	completes := func(ending string) bool {
		all := append(Texts(words), strings.Fields(ending)...)
		return ChangeLead(all) == len(all)
	}
	if len(words) > 2 || !slices.ContainsFunc(leadEndings, completes) {
		return
	}
	gap := leadGap.FindString(s.text[s.at:])
	next := s.text[s.at+len(gap):]
	keyword := leadKeyword.FindStringSubmatch(next)
	if (keyword != nil && completes(keyword[1])) || (completes("t set") && restOfUpdate.MatchString(next)) {
		s.at += len(gap)
	} else {
		s.at += len(strings.TrimSuffix(gap, "\n")) // the command ends here, but its comments are no arguments
	}
}

// AwaitsClause reports whether text ends in SQL's update or delete without a semicolon. last is its last command.
// A script must then see its next line before it runs the statement, even if it has to wait for that line.
func AwaitsClause(text string, last []Word) bool {
	lead := ChangeLead(Texts(last))
	if lead == 0 {
		continues := func(ending string) bool { return Continues(text, ending) }
		return len(last) <= 2 && !HasStatement(last) && slices.ContainsFunc(leadEndings, continues)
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
