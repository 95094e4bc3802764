package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

const updateHelp = `update <hash_key> <sort_key> changes one record; update [table] --where changes all matches.
SQL syntax: ` + updateForm + `. Without where, it asks for confirmation.
A statement may begin with rename or remove instead of set.
changes (applied atomically and in order; everything else is unchanged):
  --set 'status = "paid", address.city = ?, payments += 1, stock -= 2, seen = if_not_exists(seen, 0)'
  --set 'copy = $value.total, net = total / 1.2, peak = max(peak, load), $expires = time(at) + 30d'
  --remove 'reminder, items[0], "old" from tags', or --remove '$expires' to make a record permanent
  --rename 'temp to celsius'
  --append '"gift" to tags', or --add to append it only if it is not already present
`

// UpdateVerbs returns the command that updates fields of JSON values.
func UpdateVerbs() []cli.Verb {
	return []cli.Verb{{
		Use:     "update [hash_key sort_key]",
		Short:   "atomically update fields of one JSON value, or of each record that matches a filter",
		Details: updateHelp + cli.MistakesHelp + cli.FilterHelp,
		Example: "update customer:17 order/1042 --set 'status = \"paid\"' --if 'status = \"open\"'\n" +
			"update customer:17 profile --set 'visits += 1' --append '? to tags' --arg new --create --show\n" +
			`update temp set assignee = "eve" where assignee = "bob" --dry-run`,
		Max: 2, Flags: updateFlags, Writes: true, Run: runUpdate, Related: []string{"query", "transaction"},
		Confirms:  mayNeedConfirmation,
		ShowsRows: func(c *cli.Run) bool { return c.FlagOn("show") },
	}}
}

func updateFlags(f *pflag.FlagSet) {
	f.String("set", "", "fields to assign with =, +=, -=, *= or /=")
	f.String("remove", "", "fields to remove")
	f.String("rename", "", "fields to rename, each written as OLD to NEW")
	f.String("append", "", "elements to append to arrays, each written as VALUE to PATH")
	f.String("add", "", "like --append, but skips elements that the array already contains")
	f.String("if", "", "update only if the record matches this filter")
	cli.WhereFlags(f)
	changeWhereFlags(f)
	cli.DryRunFlag(f)
	f.Bool("yes", false, "skip the confirmation of a statement without where, or of an expiry that has passed")
	f.Bool("create", false, "if the record does not exist, create it, starting from {}")
	createTTLFlag(f)
	f.Bool("show", false, "show the new value")
}

// readUpdate parses the actions and filters of the update command. It processes the flags in command-line
// order, which determines the order of the actions and of the ? parameters. The returned filters are keyed by
// flag name.
func readUpdate(c *cli.Run) (actions *expr.Update, filters map[string]string, _ error) {
	p, err := c.Parameters()
	if err := cmp.Or(err, c.RefuseEmpty("remove", "rename", "append", "add")); err != nil {
		return nil, nil, err
	}
	var given, clauses []string
	c.Flags.Visit(func(f *pflag.Flag) { given = append(given, f.Name) })
	filters = map[string]string{}
	for _, name := range given {
		switch name {
		case "if", "where":
			filter, err := p.Filter("--"+name, c.FlagText(name))
			if err != nil {
				return nil, nil, err
			}
			filters[name] = filter.String()
		case "set", "remove", "rename", "append", "add":
			clause, err := p.Update("--"+name, strings.TrimPrefix(name+" ", "set ")+c.FlagText(name))
			if err != nil {
				return nil, nil, err
			}
			clauses = append(clauses, clause.String())
		}
	}
	if len(clauses) == 0 {
		return nil, nil, cli.Usagef("there is nothing to change; use --set, --remove, --append or --add")
	}
	actions, err = p.Update("the update", strings.Join(clauses, ", "))
	if err != nil {
		return nil, nil, err
	}
	return actions, filters, p.Done()
}

func runUpdate(ctx context.Context, c *cli.Run) error {
	if c.HasChangeStatement() {
		return runChangeStatement(ctx, c, updateClauses, updateForm)
	}
	actions, filters, err := readUpdate(c)
	createTTL, ttlErr := createTTLOf(c)
	switch {
	case err != nil || ttlErr != nil:
		return cmp.Or(err, ttlErr)
	case createTTL != 0 && !c.FlagOn("create"):
		return cli.Usagef("--create_ttl needs --create")
	case c.Flags.Changed("where"):
		return updateWhere(ctx, c, filters["where"], actions)
	case len(c.Args) < 2:
		return cli.Usagef("no record was specified; give a hash key and a sort key, or --where")
	}
	err = c.RefuseFlags("needs --where", "dry_run", "index", "hash_key", "prefix", "limit", "rate", "cursor")
	if err != nil {
		return err
	}
	u := client.Update{
		Set: actions.String(), If: filters["if"],
		Create: c.FlagOn("create"), CreateTTL: createTTL, Return: c.FlagOn("show"),
	}
	if u.Return { // validate first: a usage error must mean that nothing was sent
		if err := c.Session.Printer.CheckView(render.Columns("hash_key", "sort_key", "value")); err != nil {
			return err
		}
	}
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		if err := c.CheckUpdate(ctx, t, client.Key{HashKey: hashKey, SortKey: sortKey}, actions, u.If == ""); err != nil {
			return err
		}
		r, err := t.Update(ctx, hashKey, sortKey, u)
		if failed, ok := errors.AsType[*client.ConditionError](err); ok {
			return c.Negative(cli.CodeNotMet, render.Summary{Text: fmt.Sprintf("The condition did not hold, so nothing was written: %v", failed)})
		}
		if err == nil && r.Value != nil {
			err = openRecords(c, false)(client.Row{HashKey: hashKey, SortKey: sortKey, Value: r.Value})
		}
		if err != nil {
			return err
		}
		return c.Answered(cli.SummaryWith("OK", "version", int64(r.Version)))
	})
}
