package command

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/render"
)

// envVerbs change the settings of the current table.
func envVerbs() []verb {
	return []verb{
		{
			use: "envs get [table]", short: "show the settings of a table",
			example: "envs get\nget_app_envs --table temp",
			aliases: []string{"get_app_envs", "envs", "table_env list", "table_env ls"}, max: 1, flags: jsonFlag, run: runGetEnvs,
			related: []string{"envs list"},
		}, {
			use: "envs set <env> <value> [env value ...]", short: "change settings of the table",
			example: "envs set default_ttl 86400 --dry-run\nset_app_envs business.info 'team blue' --dry-run",
			aliases: []string{"set_app_envs", "table_env set"}, min: 2, max: unlimited, run: runSetEnvs, changes: true,
			related: []string{"envs list"},
		}, {
			use: "envs del <env> [env ...]", short: "take settings of the table away",
			example: "envs del default_ttl --dry-run\ndel_app_envs default_ttl business.info --dry-run",
			aliases: []string{"del_app_envs", "table_env delete", "table_env del"}, min: 1, max: unlimited, run: runDelEnvs, changes: true,
		}, {
			use: "envs clear", short: "take all settings of the table away, or those below a prefix",
			example: "envs clear -p replica --dry-run\nclear_app_envs -a --dry-run",
			aliases: []string{"clear_app_envs", "table_env clear"}, flags: clearFlags, run: runClearEnvs, changes: true,
		}, {
			use: "envs list [env]", short: "list every setting that a table can have, with its meaning",
			example: "envs list\nenvs list default_ttl\nenvs list --like throttling",
			max:     1, run: runKnownEnvs,
		},
	}
}

func jsonFlag(f *pflag.FlagSet) { f.BoolP("json", "j", false, "the same as -o json") }

func runGetEnvs(ctx context.Context, c *verbRun) error {
	table, err := c.tableArgument(0)
	if err != nil {
		return err
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		t, err := a.GetTable(ctx, table)
		if err != nil {
			return err
		}
		c.open(render.Columns("key", "value"), func(p *render.Printer, row []any) string {
			return p.Text(row[0]) + " = " + p.Text(row[1])
		})
		for _, k := range slices.Sorted(maps.Keys(t.Envs)) {
			c.row(k, t.Envs[k])
		}
		return c.done(render.Summary{})
	})
}

// runSetEnvs validates all pairs and sends them in one request, so that either all take effect or
// none.
func runSetEnvs(ctx context.Context, c *verbRun) error {
	if len(c.args)%2 != 0 {
		return usagef(fmt.Sprintf("env %q has no value; usage: envs set <env> <value> ...: the table is that of use or --table", c.text(len(c.args)-1)))
	}
	envs := make(map[string]string)
	for i := 0; i < len(c.args); i += 2 {
		envs[c.text(i)] = c.text(i + 1)
	}
	if err := checkEnvs(envs); err != nil {
		return err
	}
	return c.onEnvs(ctx, "set "+describeEnvs(envs), switchedOff(envs), false, func(ctx context.Context, a *admin.Admin, table string) error {
		if err := a.SetEnvs(ctx, table, envs); err != nil {
			return err
		}
		return c.done(render.Summary{Text: c.wording("settings changed", "set app envs succeed")})
	})
}

// switchedOff selects the settings whose new values end their work, as deleting them would.
func switchedOff(envs map[string]string) func(key string) bool {
	v, _ := setting.Parse(envs) // checkEnvs has accepted each
	off := map[string]bool{
		setting.KeepChanges:    v.Changes.Keep == 0,
		setting.ArchiveChanges: v.Changes.Archive == "",
		setting.DuplicateTo:    len(v.Duplicates) == 0,
		setting.IndexesName:    len(v.Indexes) == 0,
		setting.AuditName:      !v.Audit.Covers(true),
	}
	return func(key string) bool {
		_, set := envs[key]
		return set && off[key]
	}
}

func runDelEnvs(ctx context.Context, c *verbRun) error {
	keys := c.texts(0)
	named := func(key string) bool { return slices.Contains(keys, key) }
	return c.onEnvs(ctx, "delete "+strings.Join(keys, ", "), named, false, func(ctx context.Context, a *admin.Admin, table string) error {
		hint, err := a.DelEnvs(ctx, table, keys...)
		return c.envsGone(c.wording("settings removed", "del app envs succeed"), hint, err)
	})
}

func clearFlags(f *pflag.FlagSet) {
	f.BoolP("all", "a", false, "all of them")
	f.StringP("prefix", "p", "", "those whose key begins with it and a dot")
}

// runClearEnvs needs exactly one of --all and --prefix. To the servers an empty prefix means all
// settings, which an unset variable must not bring about.
func runClearEnvs(ctx context.Context, c *verbRun) error {
	prefix := c.flagText("prefix")
	if c.flagOn("all") == (prefix != "") {
		return usagef("say either --all or --prefix; help clear_app_envs")
	}
	what := "delete every setting"
	if prefix != "" {
		what += " below " + quoted(prefix)
	}
	below := func(key string) bool { return prefix == "" || strings.HasPrefix(key, prefix+".") }
	return c.onEnvs(ctx, what, below, true, func(ctx context.Context, a *admin.Admin, table string) error {
		hint, err := a.ClearEnvs(ctx, table, prefix)
		return c.envsGone(c.wording("settings removed", "clear app envs succeed"), hint, err)
	})
}

// envsGone shows what the server says it took away. It lists keys on lines of
// their own.
func (c *verbRun) envsGone(text, hint string, err error) error {
	if err != nil {
		return err
	}
	if words := strings.Fields(hint); len(words) > 0 {
		text += ": " + render.SafeText(strings.Join(words, " "))
	}
	return c.done(render.Summary{Text: text})
}

// onEnvs runs f as a change to the settings of the current table. what begins the sentence of the
// plan. deletes, unless nil, selects the settings that go; the plan then names the work that ends with
// them, and so does a remark afterwards. If naming is set, an interactive user must confirm by typing
// the table's name.
func (c *verbRun) onEnvs(ctx context.Context, what string, deletes func(key string) bool, naming bool, f func(ctx context.Context, a *admin.Admin, table string) error) error {
	table := c.session.Table
	if table == "" {
		return usagef("no table is in use; say: use <table>")
	}
	ends := ""
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		t, err := a.GetTable(ctx, table)
		p := plan{act: what + " of table " + quoted(table), radius: counted(t.Partitions, "partition")}
		if ends = strings.Join(endsWith(t.Envs, deletes), "; "); ends != "" {
			p.radius += "; this ends " + ends
		}
		if naming {
			p.object = table
		}
		return p, err
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		err := f(ctx, a, table)
		if err == nil && ends != "" {
			c.say("this has ended %s", ends)
		}
		return err
	})
}

// endsWith names the work and the protection that a table loses with the settings that deletes
// selects. Setting them again does not bring back what was missed meanwhile.
func endsWith(envs map[string]string, deletes func(key string) bool) (ends []string) {
	v, _ := setting.Parse(envs) // what does not parse is not in force
	goes := func(key string) bool { return deletes != nil && deletes(key) }
	for _, d := range v.Duplicates {
		if goes(setting.DuplicateTo) {
			ends = append(ends, fmt.Sprintf("the duplication to %s of %s", quoted(d.Table), strings.Join(d.Metas, ",")))
		}
	}
	if kept := v.Changes.Keep > 0; kept && v.Changes.Archive != "" && (goes(setting.ArchiveChanges) || goes(setting.KeepChanges)) {
		ends = append(ends, "the archive of changes in "+v.Changes.Archive)
	}
	if v.Changes.Keep > 0 && goes(setting.KeepChanges) {
		ends = append(ends, "the change feed")
	}
	for _, index := range v.Indexes {
		if goes(setting.IndexesName) {
			ends = append(ends, "the index "+quoted(index.Name))
		}
	}
	if rule := envs[setting.DenyClients]; rule != "" && goes(setting.DenyClients) {
		ends = append(ends, "the denial "+rule)
	}
	if v.Audit.Covers(true) && goes(setting.AuditName) {
		ends = append(ends, "the audit log")
	}
	return ends
}
