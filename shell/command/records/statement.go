package records

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/arionkv/arion/shell/cli"
)

// This file translates an SQL select statement into a query. It only splits the statement into clauses;
// package expr parses their contents.

const selectForm = "select TERMS [from TABLE] [where FILTER] [group by TERMS] [having FILTER] " +
	"[order by TERMS] [limit N]"

var (
	selectClauses = regexp.MustCompile(`(?is)^\s*(?P<distinct>distinct\s)?(?P<fields>.+?)(?:\sfrom\s(?P<from>.+?))?` +
		`(?:\swhere\b(?P<where>.+?))?(?:\sgroup\s+by\s(?P<group>.+?))?(?:\shaving\b(?P<having>.+?))?` +
		`(?:\sorder\s+by\s(?P<order>.+?))?(?:\slimit\s+(?P<limit>[-\w?]+))?[\s;]*$`)
	aliased    = regexp.MustCompile(`(?is)^(.+?)\s+as\s+([\pL\w]+|"[^"]+")$`)
	direction  = regexp.MustCompile(`(?i)\s+(asc|desc)$`)
	nullsPlace = regexp.MustCompile(`(?i)\s+nulls\s+(first|last)$`)
	quotedName = regexp.MustCompile(`^"([^"]+)"$`)
	// havingAsField matches the word "having" where it is an operand, and not the start of a clause.
	havingAsField = regexp.MustCompile(`(?i)([-+/,(=<>]|\b(and|or|not|as|distinct|(group|order)\s+by))\s+having\b`)
	tableName     = regexp.MustCompile(`^[^\s,()]*$`)
)

// sqlFeature describes an unsupported SQL feature: a regular expression that detects it, its name, and advice
// for the user.
type sqlFeature struct{ pattern, what, try string }

var (
	sqlComments = sqlFeature{`--\s|/\*`, "comments within quotes or between /* and */", "remove the comment"}
	subqueries  = sqlFeature{`\(\s*select\b`, "subqueries",
		"run the inner SELECT first, and pass its values to the IN operator"}
)

// unsupportedInSelect lists the SQL features that select does not support.
var unsupportedInSelect = []sqlFeature{
	sqlComments, subqueries,
	{`\b(union|intersect|except)\b`, "union, intersect or except",
		"combine the filters with the operators OR, AND and NOT"},
	{`\bjoin\b|\bfrom\s+[^\s,]+(\s+\w+)?\s*,`, "joins",
		"a select reads only one table; store related records under one hash key"},
	{`\boffset\b|\blimit\s+\d+\s*,`, "offset", "use --cursor to continue after a limit"},
	{`\bover\s*\(`, "window functions", "use GROUP BY, which returns one row per group"},
	{`\binto\b`, "into", "add -o csv, or use export or copy_data"},
	{`^\s*\d+\s*$`, "numbered databases", "switch tables with use <table>"},
}

// explainUnsupportedSQL improves the parse error of a statement. If the statement's text appears to use one of
// the given unsupported SQL features, it returns an error that names the feature. Otherwise it returns err. Call
// it only after parsing has failed, because the keywords of these features are also valid field names.
func explainUnsupportedSQL(features []sqlFeature, text string, err error) error {
	for _, feature := range features {
		if regexp.MustCompile("(?i)" + feature.pattern).MatchString(cli.MaskQuoted(text)) {
			return &cli.UsageError{Text: "Arion has no " + feature.what + " (" + err.Error() + ")", Try: feature.try}
		}
	}
	return err
}

// splitClauses splits a statement into clauses, using a regular expression that has a named capture group for
// each clause. It returns a map from group name to clause text. The "form" parameter is the statement's syntax,
// which is shown in error messages.
func splitClauses(clauses *regexp.Regexp, form, text string) (map[string]string, error) {
	masked := havingAsField.ReplaceAllStringFunc(maskParentheses(cli.MaskQuoted(text)), func(field string) string {
		return field[:len(field)-1] + "_"
	})
	at := clauses.FindStringSubmatchIndex(masked)
	if at == nil {
		return nil, cli.Usagef("the statement is empty; the syntax is: " + form)
	}
	found := map[string]string{}
	for i, name := range clauses.SubexpNames() {
		if at[2*i] < 0 {
			continue
		}
		found[name] = strings.TrimSpace(text[at[2*i]:at[2*i+1]])
		if found[name] == "" {
			return nil, cli.Usagef("a clause is empty; the syntax is: " + form)
		}
	}
	return found, nil
}

// maskParentheses hides the spaces within parentheses, so that no clause starts in "extract(year from at)".
func maskParentheses(text string) string {
	masked, depth := []byte(text), 0
	for i, c := range masked {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case depth > 0 && c <= ' ':
			masked[i] = '_'
		}
	}
	return string(masked)
}

// readStatement parses the select statement text into r.
func (r *request) readStatement(c *cli.Run, text string) error {
	clause, err := splitClauses(selectClauses, selectForm, text)
	if err != nil {
		return err
	}
	if clause["from"] != "" {
		r.table, err = readTable(clause["from"], selectForm)
		if err != nil {
			return err
		}
		c.NamesTable(r.table)
	}
	if _, err := strconv.Atoi(clause["fields"]); err == nil && clause["from"] == "" {
		return cli.Usagef("the statement reads nothing; the syntax is: " + selectForm)
	}
	p, err := c.Parameters()
	if err != nil {
		return err
	}
	s := selectReader{request: r, parameters: p}
	// The clauses take their parameters in this order.
	err = cmp.Or(s.readColumns(clause["fields"]), s.readFilter(clause["where"]), s.readGroupBy(clause["group"]),
		s.readHaving(clause["having"]), s.readOrder(clause["order"]), s.readLimit(c, clause["limit"]))
	if err != nil {
		return err
	}
	return cmp.Or(s.completeGroups(clause["distinct"] != ""), p.Done())
}

func readTable(text, form string) (string, error) {
	if !tableName.MatchString(text) {
		return "", cli.Usagef("FROM takes the name of one table, not " + cli.Quoted(text) + "; " + form)
	}
	return strings.Trim(text, "\"'`"), nil
}

// readLimit applies a statement's limit clause as if it were the --limit flag.
func readLimit(c *cli.Run, text string) error {
	if text == "" {
		return nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return cli.Usagef("the limit is " + cli.Quoted(text) + "; it must be a number of at least 1")
	}
	return cmp.Or(c.RefuseFlags("duplicates the statement's limit; specify only one", "limit"), c.SetLimit(n))
}
