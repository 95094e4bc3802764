package records

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// A selectReader translates the clauses of a select statement into a request.
type selectReader struct {
	*request
	parameters *cli.Parameters
	// having knows all aliases. terms lacks those that hide a field of their own term, as in "lower(name) as name",
	// because "group by lower(name)" then means the field.
	having, terms expr.Statement
}

func splitList(text string) []string {
	if text == "" {
		return nil
	}
	return expr.SplitList(text)
}

func unquotedName(text string) string { return quotedName.ReplaceAllString(text, "$1") }

func badTerm(text string, err error) error {
	return &cli.UsageError{
		Text: cli.Quoted(text) + ": " + err.Error(),
		Try:  selectForm + "; put a name that contains spaces in double quotes",
	}
}

func (s *selectReader) readColumns(list string) error {
	if list == "*" {
		return nil
	}
	for _, item := range splitList(list) {
		col, alias := column{name: unquotedName(item), typed: item}, ""
		if parts := aliased.FindStringSubmatch(item); parts != nil {
			alias = unquotedName(parts[2])
			col = column{name: alias, typed: parts[1]}
		}
		if slices.ContainsFunc(s.columns, func(other column) bool { return other.name == col.name }) {
			return cli.Usagef("two columns are named " + cli.Quoted(col.name) + "; rename one with the AS keyword")
		}
		args, err := s.parameters.Take("a column", col.typed)
		if err != nil {
			return err
		}
		if col.source, _, err = s.having.Column(col.typed, alias, args...); err != nil {
			return badTerm(col.typed, err)
		}
		if !hidesOwnField(col.typed, alias, args) {
			_, _, _ = s.terms.Column(col.typed, alias, args...) // it has just been parsed
		}
		s.columns = append(s.columns, col)
	}
	return nil
}

// hidesOwnField reports whether an alias would change the meaning of its own term.
func hidesOwnField(text, alias string, args []any) bool {
	var s expr.Statement
	before, _, _ := s.Column(text, alias, args...)
	after, _, _ := s.Term(text, args...)
	return after != before
}

func (s *selectReader) readFilter(text string) error {
	if text == "" {
		return nil
	}
	where, err := s.parameters.SQLFilter("where", text)
	s.Where = where.String()
	return err
}

// resolve returns the term for an item of "group by" or "order by", which may be a column's name or 1-based position.
func (s *selectReader) resolve(clause, item string) (string, error) {
	args, err := s.parameters.Take("an item of "+clause, item)
	if err != nil {
		return "", err
	}
	for i, col := range s.columns {
		if len(args) == 0 && (col.name == unquotedName(item) || item == strconv.Itoa(i+1)) {
			return col.source, nil
		}
	}
	term, _, err := s.terms.Term(item, args...)
	if err != nil {
		return "", badTerm(item, err)
	}
	return term, nil
}

func (s *selectReader) readGroupBy(list string) error {
	for _, item := range splitList(list) {
		term, err := s.resolve("GROUP BY", item)
		if err != nil {
			return err
		}
		s.GroupBy = append(s.GroupBy, term)
	}
	return nil
}

func (s *selectReader) readHaving(text string) error {
	if text == "" {
		return nil
	}
	args, err := s.parameters.Take("having", text)
	if err != nil {
		return err
	}
	if s.Having, err = s.having.Having(text, args...); err != nil {
		return &cli.UsageError{Text: "having: " + err.Error(), Try: cli.SyntaxAdvice}
	}
	return nil
}

// opposite holds the direction that puts the missing values last (true) or first (false).
var opposite = map[bool]string{true: " desc", false: " asc"}

func endsWithFold(text, word string) bool { return strings.HasSuffix(strings.ToLower(text), word) }

func (s *selectReader) readOrder(list string) error {
	for _, item := range splitList(list) {
		nulls := nullsPlace.FindString(item)
		item = strings.TrimSuffix(item, nulls)
		suffix := direction.FindString(item)
		term, err := s.resolve("ORDER BY", strings.TrimSuffix(item, suffix))
		if err != nil {
			return err
		}
		// Missing values sort lowest, so only the other place needs a term.
		if last := endsWithFold(nulls, "last"); nulls != "" && last != endsWithFold(suffix, "desc") {
			s.OrderBy = append(s.OrderBy, fmt.Sprintf("case when %s is null then 0 else 1 end%s", term, opposite[last]))
		}
		s.OrderBy = append(s.OrderBy, term+suffix)
	}
	return nil
}

func (s *selectReader) readLimit(c *cli.Run, text string) error {
	if text == "?" {
		args, err := s.parameters.Take("limit", text)
		if err != nil {
			return err
		}
		if text = fmt.Sprintf("%s", args[0]); text == "" {
			return cli.Usagef("the value for the limit is empty; it must be a number of at least 1")
		}
	}
	return readLimit(c, text)
}

// completeGroups lists the terms to compute for each group, if the statement has groups, and validates them.
func (s *selectReader) completeGroups(distinct bool) error {
	var plain []string
	for i, term := range slices.Concat(s.columnTerms(), s.orderTerms()) {
		switch outline, _ := expr.OutlineOf(term); { // it has been parsed before
		case slices.Contains(s.Aggregates, term), slices.Contains(plain, term):
		case outline.Aggregated: // also one that is only sorted by, so that its skipped values are reported
			s.Aggregates = append(s.Aggregates, term)
		case i < len(s.columns) && len(outline.Paths) > 0:
			plain = append(plain, term)
		}
	}
	switch {
	case distinct && s.grouped():
		return cli.Usagef("DISTINCT cannot be combined with GROUP BY or aggregates; remove DISTINCT")
	case len(s.columns) == 0 && (distinct || s.grouped()):
		return cli.Usagef("* cannot be used with grouping; list the fields")
	case distinct && len(plain) == 0:
		return cli.Usagef("DISTINCT needs a column that reads a field")
	case distinct:
		s.GroupBy = plain
	case !s.grouped():
		return nil
	}
	report, err := expr.NewReport(s.GroupBy, s.Now)
	if err != nil {
		return cli.Usagef("group by: " + err.Error())
	}
	s.Aggregates = append(s.Aggregates, slices.DeleteFunc(slices.Clone(plain), func(term string) bool {
		return slices.Contains(s.GroupBy, term)
	})...)
	for _, term := range s.Aggregates {
		if _, err := report.Column(term); err != nil {
			return cli.Usagef(err.Error() + "; add it to the GROUP BY clause")
		}
	}
	return nil
}
