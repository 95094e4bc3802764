package records

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// This file translates SQL UPDATE and DELETE statements into filtered updates and deletes. Every word of a
// statement belongs to a clause, and each clause must parse completely, so an unknown clause causes an error
// instead of being ignored.

const (
	updateForm = "update TABLE set CHANGES [where FILTER] [limit N]"
	deleteForm = "delete from TABLE [where FILTER] [limit N]"

	lastClauses = `(?:\swhere\b(?P<where>.*?))?(?:\slimit\s+(?P<limit>[-\w?]+))?[\s;]*$`
)

var (
	updateClauses = regexp.MustCompile(`(?is)^\s*(?P<table>\S+)\s+` +
		`(?:set\b(?P<set>.*?)|(?P<set>(?:rename|remove)\b.*?))` + lastClauses)
	deleteClauses = regexp.MustCompile(`(?is)^\s*from\b(?P<table>.*?)` + lastClauses)
)

// unsupportedInChanges lists the SQL features that update and delete do not support.
var unsupportedInChanges = []sqlFeature{
	sqlComments, subqueries,
	{`\sreturning\b`, "returning", "use SELECT to see the records before or after the change"},
	{`\s(join|using)\s|=.*\sfrom\s`, "joins", "select from the other table first, and pass the values to the IN operator"},
	{`\s(order\s+by|offset)\s`, "order by or offset in an update or delete", "select the records with a WHERE clause"},
}

// mayNeedConfirmation reports whether an update statement has no where clause, or may make records expire.
func mayNeedConfirmation(statement string) bool {
	clause, err := splitClauses(updateClauses, updateForm, statement)
	return err == nil && (clause["where"] == "" || strings.Contains(cli.MaskQuoted(clause["set"]), expr.ExpiresPath))
}

func runChangeStatement(ctx context.Context, c *cli.Run, clauses *regexp.Regexp, form string) error {
	if slices.ContainsFunc(c.Texts(0), func(part string) bool { return strings.TrimSpace(part) == "" }) {
		return cli.Usagef("part of the statement is empty, perhaps because a variable is not set; the syntax is: " + form)
	}
	text, err := c.Statement()
	err = cmp.Or(err, c.RefuseStrayWords(), c.RefuseFlags("cannot be combined with a statement; "+form,
		"where", "set", "remove", "rename", "append", "add", "if", "create", "create_ttl", "show"))
	if err != nil {
		return err
	}
	clause, err := splitClauses(clauses, form, text)
	if err != nil {
		return err
	}
	table, tableErr := readTable(clause["table"], form)
	actions, where, err := readExpressions(c, clause)
	if err := cmp.Or(tableErr, err, readLimit(c, clause["limit"])); err != nil {
		return explainUnsupportedSQL(unsupportedInChanges, text, err)
	}
	c.Args = []string{table}
	if c.Deletes {
		return deleteWhere(ctx, c, where.String())
	}
	return updateWhere(ctx, c, where.String(), actions)
}

// readExpressions parses the set and where clauses. The result for a missing clause is nil.
func readExpressions(c *cli.Run, clause map[string]string) (actions *expr.Update, where *expr.Filter, _ error) {
	p, err := c.Parameters()
	if err != nil {
		return nil, nil, err
	}
	if text, ok := clause["set"]; ok {
		actions, err = p.SQLUpdate("set", text)
		var usage *cli.UsageError
		if clause["where"] == "" && errors.As(err, &usage) && usage.Try == cli.SyntaxAdvice {
			// a misspelt "where" becomes part of the set clause
			usage.Try = updateForm + "; help update shows the syntax of CHANGES"
		}
		if err != nil {
			return nil, nil, err
		}
	}
	if text, ok := clause["where"]; ok {
		where, err = p.SQLFilter("where", text)
	}
	return actions, where, cmp.Or(err, p.Done())
}
