package parse

import (
	"regexp"
	"slices"
	"strings"
)

// This file finds the extent of SQL-style update and delete statements. The first part of such a statement is
// often valid by itself, but changes more records than the whole statement would. All continuation lines must
// therefore be read before it runs. The opening words, "update TABLE set" or "delete from", are called the
// lead.

// ChangeLead returns the number of words in the prefix "update TABLE set" or "delete from" if the command has
// one of these prefixes, and 0 otherwise. If only flags follow the prefix, the command is not an SQL-style
// statement: "set" is then a sort key, and "from" is a table name.
func ChangeLead(words []string) int {
	is := func(n int, word string) bool { return n < len(words) && strings.EqualFold(words[n], word) }
	isThird := func(word string) bool { return is(2, word) }
	switch {
	case is(0, "delete") && is(1, "from"):
		return 2
	case is(0, "update") && slices.ContainsFunc(updateKeywords, isThird) && maybeTable.MatchString(words[1]):
		return 3
	}
	return 0
}

// updateKeywords lists the words that can follow the table in the lead of an update.
var updateKeywords = []string{"set", "rename", "remove"}

var (
	maybeTable = regexp.MustCompile(`^[^-\s]\S*$`)
	// leadGap matches the comments and line breaks that may separate the opening words of a statement.
	leadGap = regexp.MustCompile(`^([ \t\r]*(` + comment + `|#[^\n]*)?(\n|$))+`)
	// restOfUpdate matches a line that starts with the table name of an update statement.
	restOfUpdate = regexp.MustCompile(`(?i)^[ \t]*[^-\s;][^\s;]*` +
		`([ \t\r]*((?m:$)|#|--+\s)|[ \t]+(set|rename|remove)(\s|$))`)
	leadKeyword = regexp.MustCompile(`(?i)^[ \t]*(set|rename|remove|from)(\s|$)`)

	// fieldLine matches a line that starts with an assignment or a condition.
	fieldLine = regexp.MustCompile(`(?i)^[ \t]*\w+[ \t]+` +
		`([-+!<>]?=|[<>]+[ \d'"]|is +(not +)?null\b|(not +)?(in *\(|i?like +['"]|between .* and ))`)
	furtherSet = regexp.MustCompile(`(?i)^[ \t]*set[ \t]+[^\s=]+[ \t]*[-+]?=`)
	anyWhere   = regexp.MustCompile(`(?i)\bwhere\b`)
	lastWhere  = regexp.MustCompile(`(?i)\swhere\s*$`)
)

// follows reports whether word comes immediately before the statement text.
func (r *statementReader) follows(word string) bool {
	return strings.EqualFold(r.lead[max(len(r.lead)-len(word), 0):], word)
}

func (r *statementReader) isUpdate() bool { return slices.ContainsFunc(updateKeywords, r.follows) }

func (r *statementReader) isChange() bool { return r.isUpdate() || r.follows("from") }

// changeContinues reports whether the next line continues an update or delete statement, even though the line
// may look like a command. A field can have the same name as a command, such as "count" or "version". If the
// comma before such a field is missing, the statement must not end there and lose its WHERE clause.
func (r *statementReader) changeContinues(next string) bool {
	if r.last == "" || !r.isChange() {
		return false
	}
	assigning := r.isUpdate() && !slices.ContainsFunc(Texts(r.words), anyWhere.MatchString)
	return lastWhere.MatchString(r.last) || fieldLine.MatchString(next) || (assigning && furtherSet.MatchString(next))
}

// leadEndings holds sample text that completes the opening words of a statement. The three entries complete
// "update", "update TABLE" and "delete", in that order. None of these three fragments is a valid command by
// itself.
var leadEndings = []string{"t set", "set", "from"}

// joinLead skips the comments and line breaks between the words of "update TABLE set" or "delete from".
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
		// the command ends here; skip its comments so that they do not become arguments
		s.at += len(strings.TrimSuffix(gap, "\n"))
	}
}

// AwaitsClause reports whether the text ends with an SQL-style update or delete that has no semicolon, so that
// another clause may follow. The second parameter holds the words of the last command in the text. If the result
// is true, the shell must read the script's next line before it runs the statement, even if that read blocks.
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
