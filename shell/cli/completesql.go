package cli

import (
	"regexp"
	"slices"
	"strings"
)

// This file completes the keywords, tables and fields of select, update and delete.

var (
	sqlToken    = regexp.MustCompile(`[^\s,()=<>!]+|\S`)
	tokenAtEnd  = regexp.MustCompile(`[^\s,()=<>!]*$`)
	namedTable  = regexp.MustCompile(`(?i)\bfrom\s+["']?([^\s"']+)`)
	aggregators = []string{"count(", "sum(", "min(", "max(", "avg("}
	testStarts  = []string{"not", "exists(", "begins_with(", "ends_with(", "contains(", "size(", "nocase("}
)

// clauseOrder lists the clauses of each kind of statement in order. The key is the keyword that introduces
// the statement text: "select", "set" for update, or "from" for delete.
var clauseOrder = map[string][]string{
	"select": {"select", "from", "where", "group by", "having", "order by", "limit"},
	"set":    {"set", "where", "limit"},
	"from":   {"from", "where", "limit"},
}

// beforeField has an entry for each SQL token that a field name can follow. The entry lists the keywords that
// are allowed in place of the field name.
var beforeField = map[string][]string{
	"select": append([]string{"distinct"}, aggregators...), "distinct": nil, "set": nil, "by": nil, ",": nil, "(": nil,
	"where": testStarts, "and": testStarts, "or": testStarts, "not": testStarts[1:], "having": aggregators,
}

// afterKeyword maps each token that cannot be followed by a field to the keywords that can follow it. A nil
// list means that there is nothing to suggest.
var afterKeyword = map[string][]string{
	"group": {"by"}, "order": {"by"}, "is": {"null", "not null"}, "is not": {"null"},
	"=": nil, "<": nil, ">": nil, "as": nil, "in": nil, "like": nil, "ilike": nil, "between": nil, "limit": nil,
}

// afterOperand lists, for each clause, the keywords that can follow a field or a value.
var afterOperand = map[string][]string{
	"select": {"as"}, "where": {"and", "or", "between", "in", "is", "like", "ilike", "not"}, "order by": {"asc", "desc"},
	"having": {"and", "or"},
}

// completeLead completes the opening words of "update TABLE set" and "delete from".
func (s *Session) completeLead(v *Verb, args []string, last string) []string {
	switch {
	case s.Allow != nil && s.Allow(v.Name()) != nil:
	case v.Name() == "delete" && len(args) == 0:
		return []string{inCaseOf(last, "from")}
	case v.Name() == "update" && len(args) == 0:
		return s.Known().Tables
	case v.Name() == "update" && len(args) == 1 && slices.Contains(s.Known().Tables, args[0]):
		return []string{inCaseOf(last, "set")}
	}
	return nil
}

// completeStatement completes the last token of an SQL-style statement. The "lead" parameter holds the
// statement's opening words, such as "delete from", and the "text" parameter holds the rest. Each candidate
// repeats the whole text, with the last token completed.
func (s *Session) completeStatement(lead []string, text string) (candidates []string) {
	if strings.ContainsAny(quotedText.ReplaceAllString(text, ""), `"'`) { // inside an unclosed quote
		return nil
	}
	kind, last := strings.ToLower(lead[len(lead)-1]), tokenAtEnd.FindString(text)
	if kind == "rename" || kind == "remove" {
		kind = "set"
	}
	before := strings.TrimSuffix(text, last)
	tokens := sqlToken.FindAllString(kind+" "+strings.ToLower(MaskQuoted(before)), -1)
	words, fields := expectedAfter(tokens)
	words = Mapped(words, func(keyword string) string { return inCaseOf(last, keyword) })
	if tokens[len(tokens)-1] == "from" {
		words = s.Known().Tables
	}
	for _, word := range words {
		// The prompt does not append a space to completions within a statement, because a field path may
		// continue. Add the space here for keywords and table names.
		if s.Interactive && s.Allow == nil && !strings.HasSuffix(word, "(") {
			word += " "
		}
		candidates = append(candidates, before+word)
	}
	if !fields && !strings.HasPrefix(last, "$") {
		return candidates
	}
	table := s.Table
	if kind == "set" {
		table = lead[len(lead)-2]
	} else if slices.Contains(tokens, "from") {
		if from := namedTable.FindStringSubmatch(kind + " " + text); from != nil {
			table = from[1]
		}
	}
	return append(candidates, s.completeField(table, text)...)
}

// expectedAfter returns the keywords that can follow the given tokens of a statement, and whether a field can
// follow.
func expectedAfter(tokens []string) (keywords []string, fields bool) {
	clauses := clauseOrder[tokens[0]] // the current clause and the clauses that can follow it
	previous := ""
	for _, token := range tokens {
		pair := previous + " " + token
		clauses = clauses[max(0, slices.Index(clauses, token), slices.Index(clauses, pair)):]
		previous = token
		if pair == "is not" {
			previous = pair
		}
	}
	if previous == "," && clauses[0] == "select" {
		return aggregators, true
	}
	if keywords, ok := beforeField[previous]; ok {
		return keywords, true
	}
	if keywords, ok := afterKeyword[previous]; ok {
		return keywords, false
	}
	return slices.Concat(afterOperand[clauses[0]], clauses[1:]), false
}

// inCaseOf converts the keyword to upper case if the text that the user has typed contains an upper-case letter.
// Otherwise it returns the keyword unchanged.
func inCaseOf(typed, keyword string) string {
	if typed != strings.ToLower(typed) {
		return strings.ToUpper(keyword)
	}
	return keyword
}
