package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

const updateHelp = `changes (they take effect in their order, all or none; other fields and the expiry stay):
  --set 'status = "paid", address.city = ?, payments += 1, stock -= 2'
  --remove 'reminder, items[0]'
  --append '"gift" to tags'
`

// UpdateVerbs change fields of a value.
func UpdateVerbs() []cli.Verb {
	return []cli.Verb{{
		Use:     "update <hash_key> <sort_key>",
		Short:   "set, increment, remove or append to fields of a JSON value, atomically",
		Details: updateHelp + cli.FilterHelp,
		Example: "update customer:17 order/1042 --set 'status = \"paid\"' --if 'status = \"open\"'\n" +
			"update customer:17 profile --set 'visits += 1' --append '? to tags' --arg new --create --show",
		Min: 2, Max: 2, Flags: updateFlags, Writes: true, Run: runUpdate, Related: []string{"query", "transaction"},
		ShowsRows: func(c *cli.Run) bool { return c.FlagOn("show") },
	}}
}

func updateFlags(f *pflag.FlagSet) {
	f.String("set", "", "fields to replace with =, or to add to with += and -=")
	f.String("remove", "", "fields to remove")
	f.String("append", "", "elements to add to arrays, each as VALUE to PATH")
	f.String("if", "", "only if the record passes this filter")
	cli.ParameterFlags(f)
	f.Bool("create", false, "let a record that does not exist start as {}")
	f.Bool("show", false, "show the new value")
}

// readUpdate takes the flags in the order in which they were typed, which is that of the actions and of the parameters.
func readUpdate(c *cli.Run) (u client.Update, _ error) {
	p, err := c.Parameters()
	if err := cmp.Or(err, c.RefuseEmpty("remove", "append")); err != nil {
		return u, err
	}
	var actions []string
	c.Flags.Visit(func(f *pflag.Flag) {
		text := c.FlagText(f.Name)
		switch f.Name {
		case "if":
			condition, mistake := p.Filter("--if", text)
			u.If, err = condition.String(), cmp.Or(err, mistake)
		case "remove", "append":
			text = f.Name + " " + text
			fallthrough
		case "set":
			if clause, mistake := p.Update("--"+f.Name, text); mistake != nil {
				err = cmp.Or(err, mistake)
			} else {
				actions = append(actions, clause.String())
			}
		}
	})
	if err == nil && len(actions) == 0 {
		err = cli.Usagef("there is nothing to change; give --set, --remove or --append")
	}
	u.Set, u.Create, u.Return = strings.Join(actions, ", "), c.FlagOn("create"), c.FlagOn("show")
	return u, cmp.Or(err, p.Done())
}

func runUpdate(ctx context.Context, c *cli.Run) error {
	u, err := readUpdate(c)
	if err != nil {
		return err
	}
	if u.Return { // a usage error promises that nothing was sent
		if err := c.Session.Printer.CheckView(render.Columns("hash_key", "sort_key", "value")); err != nil {
			return err
		}
	}
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		r, err := t.Update(ctx, hashKey, sortKey, u)
		if failed, ok := errors.AsType[*client.ConditionError](err); ok {
			return c.Negative(cli.CodeNotMet, render.Summary{Text: fmt.Sprintf("The condition did not hold, so nothing was written: %v", failed)})
		}
		if err == nil && u.Return {
			err = openRecords(c, false)(client.Row{HashKey: hashKey, SortKey: sortKey, Value: r.Value})
		}
		if err != nil {
			return err
		}
		return c.Answered(cli.SummaryWith("OK", "version", int64(r.Version)))
	})
}
