package tables

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

// EnvVerbs returns the commands that show and change a table's settings, which Pegasus calls envs.
func EnvVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "envs get [table]", Short: "show the settings of a table",
			Example: "envs get\nget_app_envs --table temp",
			Aliases: []string{"get_app_envs", "envs", "table_env list", "table_env ls"}, Max: 1, Flags: cli.JSONFlag, Run: inspectTable(runGetEnvs),
			Related: []string{"envs list"},
		}, {
			Use: "envs set <env> <value> [env value ...]", Short: "change the table's settings; user_specified_compaction " +
				"and a one-time compaction can remove existing records",
			Example: "envs set default_ttl 86400 --dry-run\nset_app_envs business.info 'team blue' --dry-run",
			Aliases: []string{"set_app_envs", "table_env set"}, Min: 2, Max: cli.Unlimited, Details: tableFirst, Run: afterTable(runSetEnvs), Changes: true,
			Next: nextInSetEnvs, Related: []string{"envs list"},
		}, {
			Use: "envs del <env> [env ...]", Short: "delete settings of the table, restoring their defaults",
			Example: "envs del default_ttl --dry-run\ndel_app_envs default_ttl business.info --dry-run",
			Aliases: []string{"del_app_envs", "table_env delete", "table_env del"}, Min: 1, Max: cli.Unlimited,
			Details: "A table name may precede the settings, unless another table is in use.",
			Run:     runDelEnvs, Changes: true,
		}, {
			Use: "envs clear [table]", Short: "delete all settings of the table, or those with a prefix",
			Example: "envs clear -p replica --dry-run\nclear_app_envs -a --dry-run",
			Aliases: []string{"clear_app_envs", "table_env clear"}, Max: 1, Flags: clearFlags, Run: runClearEnvs, Changes: true,
		}, {
			Use: "envs list [env]", Short: "list all available table settings and their meanings",
			Example: "envs list\nenvs list default_ttl\nenvs list --like throttling",
			Max:     1, Run: runKnownEnvs,
		},
	}
}

const tableFirst = "A table name may precede the settings."

// nextInSetEnvs returns the setting names as completions, unless the next argument must be a value.
func nextInSetEnvs(args []string) []string {
	if len(args) > 0 && setting.Find(args[len(args)-1]) != nil {
		return nil
	}
	return cli.Mapped(setting.All, func(s setting.Setting) string { return s.Name })
}

// afterTable wraps a command whose arguments are settings, so that it accepts an optional table name before
// them.
func afterTable(run func(context.Context, *cli.Run) error) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		if len(c.Args) == 1 || setting.Find(c.Text(0)) != nil {
			return run(ctx, c)
		}
		// A word without a dot before a known setting is treated as a table name even if no such table exists, so
		// that a misspelt name cannot change the current table instead.
		if (setting.Find(c.Text(1)) != nil && !strings.Contains(c.Text(0), ".")) || findLiveTable(ctx, c, c.Text(0)) != nil {
			c.NamesTable(c.Text(0))
			defer c.Session.UseTable(c.Text(0))()
			c.Args = c.Args[1:]
		}
		return run(ctx, c)
	}
}

func runGetEnvs(ctx context.Context, c *cli.Run, a *admin.Admin, table string) error {
	t, err := a.GetTable(ctx, table)
	if err != nil {
		return err
	}
	c.Open(render.Columns("key", "value"), func(p *render.Printer, row []any) string {
		return p.Text(row[0]) + " = " + p.Text(row[1])
	})
	for _, k := range slices.Sorted(maps.Keys(t.Envs)) {
		c.Row(k, t.Envs[k])
	}
	return c.Done(render.Summary{})
}

// runSetEnvs validates all name-value pairs and sends them in one request, so that they are applied
// atomically.
func runSetEnvs(ctx context.Context, c *cli.Run) error {
	if len(c.Args)%2 != 0 {
		return cli.Usagef(fmt.Sprintf("setting %q has no value; usage: envs set [table] <env> <value> ...", c.Text(len(c.Args)-1)))
	}
	envs := make(map[string]string)
	for i := 0; i < len(c.Args); i += 2 {
		addEnv(c, envs, c.Text(i), c.Text(i+1))
	}
	if err := checkEnvs(envs); err != nil {
		return err
	}
	return onEnvs(ctx, c, "set "+describeEnvs(envs), envs, switchedOff(envs), false, func(ctx context.Context, a *admin.Admin, table string) (string, error) {
		return c.Wording("settings changed", "set app envs succeed"), a.SetEnvs(ctx, table, envs)
	})
}

// switchedOff returns a predicate that matches the settings in envs whose new value disables a feature, just
// as deleting the setting would.
func switchedOff(envs map[string]string) func(key string) bool {
	v, _ := setting.Parse(envs) // already validated by checkEnvs
	off := map[string]bool{
		setting.KeepChanges:    v.Changes.Keep == 0,
		setting.ArchiveChanges: v.Changes.Archive == "",
		setting.DuplicateTo:    len(v.Duplicates) == 0,
		setting.AuditName:      !v.Audit.Covers(true),
	}
	return func(key string) bool {
		_, set := envs[key]
		return set && off[key]
	}
}

// settingsToDelete determines the table and the settings from the arguments of "envs del". Unknown settings can
// be deleted too, so if there is a current table, the first argument could be either a table or a setting. It is a
// table if the current table is only a default and has none of the settings. It is a setting if the current table has
// it, or if it has a dot and names no table. All other cases are refused.
func settingsToDelete(ctx context.Context, c *cli.Run) (table string, keys []string, _ error) {
	table, keys = c.TableInUse(), c.Texts(0)
	first := keys[0]
	switch {
	case len(keys) == 1 || setting.Find(first) != nil:
		return table, keys, nil
	case table == "" || table == first:
		return first, keys[1:], nil
	}
	tables, err := listTables(ctx, c, admin.StatusAvailable)
	if err != nil {
		return "", nil, err
	}
	envs := map[string]map[string]string{}
	for _, t := range tables {
		envs[t.Name] = t.Envs
	}
	_, isTable := envs[first]
	hasAny := slices.ContainsFunc(keys, func(key string) bool { return envs[table][key] != "" })
	switch {
	case envs[table][first] != "", !isTable && strings.Contains(first, "."):
		return table, keys, nil
	case isTable && !hasAny && c.TableIsDefault():
		return first, keys[1:], nil
	case isTable:
		command := "envs del " + strings.Join(cli.Mapped(keys[1:], cli.AsWord), " ") + " --table "
		return "", nil, &cli.UsageError{
			Text: fmt.Sprintf("the argument %q is ambiguous: it names a table, but the current table is %q", first, table),
			Try:  command + cli.AsWord(first) + ", or " + command + cli.AsWord(table),
		}
	}
	return "", nil, cli.Usagef(fmt.Sprintf("%q is neither a table nor a setting of table %q; check its spelling",
		first, table))
}

func runDelEnvs(ctx context.Context, c *cli.Run) error {
	table, keys, err := settingsToDelete(ctx, c)
	if err != nil {
		return err
	}
	defer c.Session.UseTable(table)()
	named := func(key string) bool { return slices.Contains(keys, key) }
	return onEnvs(ctx, c, "delete "+strings.Join(keys, ", "), nil, named, false, func(ctx context.Context, a *admin.Admin, table string) (string, error) {
		hint, err := a.DelEnvs(ctx, table, keys...)
		return deletedEnvsText(c, "del app envs succeed", hint), err
	})
}

func clearFlags(f *pflag.FlagSet) {
	f.BoolP("all", "a", false, "delete all settings")
	f.StringP("prefix", "p", "", "delete the settings whose names start with this prefix followed by a dot")
}

// runClearEnvs deletes settings, and requires exactly one of --all and --prefix. The servers treat an empty
// prefix as "all settings", so an empty --prefix, as from an unset variable, is rejected.
func runClearEnvs(ctx context.Context, c *cli.Run) error {
	defer c.Session.UseTable(c.Optional(0, c.Session.Table))()
	prefix := c.FlagText("prefix")
	if c.FlagOn("all") == (prefix != "") {
		return cli.Usagef("specify either --all or --prefix; see help envs clear")
	}
	what := "delete every setting"
	if prefix != "" {
		what += " with the prefix " + cli.Quoted(prefix)
	}
	below := func(key string) bool { return prefix == "" || strings.HasPrefix(key, prefix+".") }
	return onEnvs(ctx, c, what, nil, below, true, func(ctx context.Context, a *admin.Admin, table string) (string, error) {
		hint, err := a.ClearEnvs(ctx, table, prefix)
		return deletedEnvsText(c, "clear app envs succeed", hint), err
	})
}

// deletedEnvsText returns the message to print after settings have been deleted. The "hint" parameter is the
// server's reply, which lists the deleted settings one per line. The "pegasus" parameter is the Pegasus shell's
// message, which is used for compatible output.
func deletedEnvsText(c *cli.Run, pegasus, hint string) string {
	text := "OK"
	hint = render.SafeText(strings.Join(strings.Fields(hint), " "))
	if hint != "" {
		text, pegasus = text+": "+hint, pegasus+": "+hint
	}
	if names, listed := strings.CutPrefix(hint, "deleted keys:"); listed {
		text = "settings removed:" + cmp.Or(names, " none")
	}
	return c.Wording(text, pegasus)
}

// onEnvs changes the settings of the current table by calling f, and prints the text that f returns. If the
// change disables any features, they are listed both in the plan and after the change.
//
// The "what" parameter describes the change to the user. The "sets" map holds the settings that get a new value,
// and the "deletes" predicate matches the settings that are removed. If "naming" is true, an interactive user
// must confirm by typing the table's name.
func onEnvs(ctx context.Context, c *cli.Run, what string, sets map[string]string, deletes func(key string) bool, naming bool,
	f func(ctx context.Context, a *admin.Admin, table string) (string, error),
) error {
	table := c.TableInUse()
	if table == "" {
		return cli.Usagef("no table is in use; choose one: use <table>")
	}
	ends, removes := "", ""
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		t, err := a.GetTable(ctx, table)
		p := cli.Plan{Act: what + " of table " + cli.Quoted(table), Radius: plural.Count(t.Partitions, "partition")}
		ends = strings.Join(append(disabledFeatures(t.Envs, deletes), endedIndexes(t.Envs, sets, deletes)...), "; ")
		if ends != "" {
			p.Radius += "; this ends " + ends
		}
		if removes = removedBy(t.Envs, sets, deletes); naming || removes != "" {
			p.Object, p.Removes = table, removes
		}
		return p, err
	}
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		text, err := f(ctx, a, table)
		if err == nil {
			err = c.DoneWithWarnings(render.Summary{Text: text}, warningsOf(removes))
		}
		if err == nil && ends != "" {
			c.Say("this has ended %s", ends)
		}
		return err
	})
}

// disabledFeatures describes the features and protections that a table loses if the settings that match the
// predicate are deleted. Restoring the settings later does not recover what was missed in the meantime.
func disabledFeatures(envs map[string]string, goes func(key string) bool) (ends []string) {
	v, _ := setting.Parse(envs) // settings that fail to parse are not in effect
	for _, d := range v.Duplicates {
		if goes(setting.DuplicateTo) {
			ends = append(ends, fmt.Sprintf("the duplication to %s on %s", cli.Quoted(d.Table), strings.Join(d.Metas, ",")))
		}
	}
	if kept := v.Changes.Keep > 0; kept && v.Changes.Archive != "" && (goes(setting.ArchiveChanges) || goes(setting.KeepChanges)) {
		ends = append(ends, "the archive of changes in "+v.Changes.Archive)
	}
	if v.Changes.Keep > 0 && goes(setting.KeepChanges) {
		ends = append(ends, "the change feed")
	}
	if rule := envs[setting.DenyClients]; rule != "" && goes(setting.DenyClients) {
		ends = append(ends, "the deny rule "+rule)
	}
	if v.Audit.Covers(true) && goes(setting.AuditName) {
		ends = append(ends, "the audit log")
	}
	return ends
}

// endedIndexes describes the indexes that a change of settings would drop or redefine.
func endedIndexes(envs, sets map[string]string, deletes func(key string) bool) (ends []string) {
	before, after := beforeAndAfter(envs, sets, deletes)
	kept := slices.Concat(after.Indexes, after.RecordIndexes)
	for _, index := range slices.Concat(before.Indexes, before.RecordIndexes) {
		if !slices.ContainsFunc(kept, index.Same) {
			ends = append(ends, "the index "+cli.Quoted(index.Name))
		}
	}
	return ends
}
