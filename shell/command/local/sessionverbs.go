package local

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// SessionVerbs returns the commands that control the shell session.
func SessionVerbs() []cli.Verb {
	return slices.Concat([]cli.Verb{
		cli.HelpVerb(),
		{
			Use: "use [table]", Short: "set or show the table that record commands operate on",
			Example: "use temp\nuse", Max: 1, Run: runUse,
		}, {
			Use: "enable", Short: "allow administrative commands until you run disable or exit",
			Example: "enable\nenable; disable", Run: runEnable, Related: []string{"disable"},
		}, {
			Use: "disable", Short: "disallow administrative commands that make changes",
			Example: "disable\nenable; disable", Run: runDisable,
		}, {
			Use: "timeout [milliseconds]", Short: "set or show the timeout for each command",
			Example: "timeout 10000\ntimeout", Max: 1, Run: runTimeout,
		}, {
			Use: "escape_all [true|false]", Short: "set or show whether every byte is printed as \\xHH",
			Example: "escape_all true\nescape_all false", Max: 1, Run: runEscapeAll,
		}, {
			Use: "hash <hash_key> [sort_key]", Short: "show the hash of a key and the partition that it belongs to",
			Example: "hash user1 name\npartition_index user1", Aliases: []string{"partition_index"}, Min: 1, Max: 2, Run: runHash,
		}, {
			Use: "version", Short: "show the version",
			Example: "version\nversion -o json", Run: runVersion,
		}, {
			Use: "exit", Short: "leave the shell",
			Example: "exit\nquit", Aliases: []string{"quit"}, Run: runExit,
		},
	}, outputVerbs(), inputVerbs())
}

func runEnable(_ context.Context, c *cli.Run) error {
	c.Session.Enabled = true
	return c.Ok()
}

func runDisable(_ context.Context, c *cli.Run) error {
	c.Session.Enabled = false
	return c.Ok()
}

// runUse sets or shows the current table. The table need not exist, because a script may create it before the
// first command that uses it. An interactive session gets a hint if the table is missing.
func runUse(ctx context.Context, c *cli.Run) error {
	if len(c.Args) == 0 {
		if c.Session.Table == "" {
			return cli.Usagef("no table is in use; choose one: use <table>")
		}
		return c.Value("table", c.Session.Table)
	}
	c.Session.Table = c.Text(0)
	c.Session.Origins.Set("table", "use")
	if c.Session.Interactive {
		if advice := c.Session.AdviseOnTable(ctx, c.Session.Table); advice != "" {
			text := "no table " + cli.Quoted(c.Session.Table) + " exists yet; " + advice
			if !c.Session.Printer.People() {
				c.Say("%s", text)
			}
			return c.Done(render.Summary{Text: text, Local: true})
		}
	}
	return c.Ok()
}

func runTimeout(_ context.Context, c *cli.Run) error {
	if len(c.Args) == 0 {
		return c.Value("timeout_ms", c.Session.Timeout.Milliseconds())
	}
	d, err := cli.ParseDuration(c.Text(0))
	if err != nil {
		return err
	}
	c.Session.NextTimeout = d
	return c.Ok()
}

func runEscapeAll(_ context.Context, c *cli.Run) error {
	if len(c.Args) == 0 {
		return c.Value("escape_all", c.Session.Printer.Bytes == render.EscapeAll)
	}
	on, err := strconv.ParseBool(c.Text(0))
	if err != nil {
		return cli.Usagef(fmt.Sprintf("%q is neither true nor false", c.Text(0)))
	}
	form := render.Quoted
	if on {
		form = render.EscapeAll
	}
	c.Session.NextBytes = &form
	return c.Ok()
}

func runHash(ctx context.Context, c *cli.Run) error {
	words, err := c.Keys(0)
	if err != nil {
		return err
	}
	hashKey, sortKey := words[0], []byte(nil)
	if len(words) > 1 {
		sortKey = words[1]
	}
	hash := key.Hash(hashKey, sortKey)
	properties := c.Properties()
	properties.Add("key_hash", strconv.FormatUint(hash, 10))
	if c.TableInUse() == "" {
		return properties.Done()
	}
	return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		routing, err := a.QueryTable(ctx, c.Session.Table)
		if err != nil {
			return err
		}
		count := len(routing.Partitions)
		index := int(key.PartitionIndex(hash, int32(count)))
		properties.Add("table", c.Session.Table)
		properties.Add("table_id", routing.ID)
		properties.Add("partitions", count)
		properties.Add("partition", index)
		if index < count {
			properties.Add("leader", cli.OrNil(routing.Partitions[index].Leader))
			properties.Add("followers", routing.Partitions[index].Followers)
		}
		return properties.Done()
	})
}

func runVersion(_ context.Context, c *cli.Run) error {
	return c.Value("version", c.Session.Version)
}

func runExit(_ context.Context, c *cli.Run) error {
	c.Session.Quitting = true
	return c.Done(render.Summary{Local: true})
}
