package records

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/shell/cli"
)

// This file translates an SQL select statement into a query. It only splits the statement into clauses;
// package expr parses their contents.

const selectForm = "select FIELDS [from TABLE] [where FILTER] [group by FIELDS] [order by FIELDS] [limit N]"

var (
	selectClauses = regexp.MustCompile(`(?is)^\s*(?P<distinct>distinct\s)?(?P<fields>.+?)(?:\sfrom\s(?P<from>.+?))?` +
		`(?:\swhere\b(?P<where>.+?))?(?:\sgroup\s+by\s(?P<group>.+?))?(?:\sorder\s+by\s(?P<order>.+?))?` +
		`(?:\slimit\s+(?P<limit>[-\w?]+))?[\s;]*$`)
	aliased   = regexp.MustCompile(`(?is)^(.+?)\s+as\s+([\pL\w]+|"[^"]+")$`)
	direction = regexp.MustCompile(`(?i)\s+(asc|desc)$`)
	tableName = regexp.MustCompile(`^[^\s,()]*$`)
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
	{`\bhaving\b`, "having", "order by the aggregate and add a limit"},
	{`\boffset\b|\blimit\s+\d+\s*,`, "offset", "use --cursor to continue after a limit"},
	{`\bover\s*\(`, "window functions", "use GROUP BY, which returns one row per group"},
	{`\(\s*distinct\b`, "distinct within an aggregate", "use SELECT DISTINCT to list the values"},
	{`\b(case|cast)\b|\|\||[\w)]\s*[-+*/]\s*[\w(]`, "computed values",
		"select supports only fields, count, sum, min, max and avg"},
	{`\binto\b`, "into", "add -o csv, or use export or copy_data"},
	{`^\s*\d+\s*$`, "numbered databases", "switch tables with use <table>"},
}

// explainUnsupportedSQL improves the parse error of a statement. If the statement's text appears to use one of
// the given unsupported SQL features, it returns an error that names the feature. Otherwise it returns err. Call
// it only after parsing has failed, because the keywords of these features are also valid field names.
func explainUnsupportedSQL(features []sqlFeature, text string, err error) error {
	if usage, ok := errors.AsType[*cli.UsageError](err); ok && strings.HasPrefix(usage.Try, cli.NowAdvice) {
		return err
	}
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
	at := clauses.FindStringSubmatchIndex(cli.MaskQuoted(text))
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
	if err := r.readColumns(clause["fields"]); err != nil {
		return err
	}
	for _, item := range splitList(clause["group"]) {
		r.GroupBy = append(r.GroupBy, r.resolve(item))
	}
	for _, item := range splitList(clause["order"]) {
		suffix := direction.FindString(item)
		r.OrderBy = append(r.OrderBy, r.resolve(strings.TrimSuffix(item, suffix))+suffix)
	}
	return cmp.Or(r.checkPaths(), r.readGroups(clause["distinct"] != ""), readLimit(c, clause["limit"]),
		r.readFilter(c, clause["where"]))
}

func readTable(text, form string) (string, error) {
	if !tableName.MatchString(text) {
		return "", cli.Usagef("FROM takes the name of one table, not " + cli.Quoted(text) + "; " + form)
	}
	return strings.Trim(text, "\"'`"), nil
}

func splitList(text string) []string {
	if text == "" {
		return nil
	}
	return expr.SplitList(text)
}

func (r *request) readColumns(list string) error {
	if list == "*" {
		return nil
	}
	for _, item := range splitList(list) {
		name := item
		if parts := aliased.FindStringSubmatch(item); parts != nil {
			item, name = parts[1], parts[2]
		}
		name = strings.Trim(name, `"`)
		if slices.ContainsFunc(r.columns, func(other column) bool { return other.name == name }) {
			return cli.Usagef("two columns are named " + cli.Quoted(name) + "; rename one with the AS keyword")
		}
		r.columns = append(r.columns, column{name: name, source: canonical(item)})
	}
	return nil
}

// canonical returns the canonical form of a path or aggregate. As in SQL, a name in double quotes is a field
// name.
func canonical(item string) string {
	if strings.EqualFold(item, "count(1)") {
		return "count(*)"
	}
	if query.IsAggregate(item) {
		argument := argumentOf(item)
		// a valid aggregate is left unchanged, because it becomes a member name in JSON output
		if _, err := expr.ParsePaths(argument); err != nil {
			return strings.Replace(item, "("+argument, "("+canonical(argument), 1)
		}
	}
	if path, err := expr.CanonicalSQLPath(item); err == nil {
		return path
	}
	return item
}

func argumentOf(aggregate string) string {
	_, argument, _ := strings.Cut(strings.TrimSuffix(aggregate, ")"), "(")
	return argument
}

// resolve looks up a result column by its name or its 1-based position, and returns the path or aggregate that
// the column shows. If the argument does not refer to a column, resolve returns the argument in canonical form.
func (r *request) resolve(item string) string {
	for i, col := range r.columns {
		if col.name == strings.Trim(item, `"`) || item == strconv.Itoa(i+1) {
			return col.source
		}
	}
	return canonical(item)
}

// readGroups collects the statement's aggregates, including those used only in order by, and validates the
// grouping.
func (r *request) readGroups(distinct bool) error {
	var plain []string
	for i, source := range slices.Concat(r.sources(), r.orderSources()) {
		switch {
		case slices.Contains(r.Aggregates, source):
		case query.IsAggregate(source):
			r.Aggregates = append(r.Aggregates, source)
		case i < len(r.columns):
			plain = append(plain, source)
		}
	}
	switch {
	case distinct && r.grouped():
		return cli.Usagef("DISTINCT cannot be combined with GROUP BY or aggregates; remove DISTINCT")
	case len(r.columns) == 0 && (distinct || r.grouped()):
		return cli.Usagef("* cannot be used with grouping; list the fields")
	case distinct:
		r.GroupBy = plain
	}
	for _, source := range plain {
		if r.grouped() && !slices.Contains(r.GroupBy, source) {
			return cli.Usagef(source + " is neither grouped nor an aggregate; add it to the GROUP BY clause")
		}
	}
	return nil
}

func (r *request) orderSources() []string {
	return cli.Mapped(r.OrderBy, func(item string) string { return direction.ReplaceAllString(item, "") })
}

func (r *request) checkPaths() error {
	for _, source := range slices.Concat(r.sources(), r.GroupBy, r.orderSources()) {
		path := source
		if query.IsAggregate(source) {
			path = argumentOf(source)
			if strings.TrimSpace(path) == "*" {
				continue
			}
		}
		if _, err := expr.ParsePaths(path); err != nil {
			try := selectForm + `; put a name that contains spaces in double quotes`
			return &cli.UsageError{Text: cli.Quoted(source) + ": " + err.Error(), Try: try}
		}
	}
	return nil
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

func (r *request) readFilter(c *cli.Run, text string) error {
	p, err := c.Parameters()
	if err != nil {
		return err
	}
	if text != "" {
		where, err := p.SQLFilter("where", text)
		if err != nil {
			return err
		}
		r.Where = where.String()
	}
	return p.Done()
}
