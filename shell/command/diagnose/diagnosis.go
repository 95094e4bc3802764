package diagnose

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/cluster"
	"github.com/arionkv/arion/shell/render"
)

// DiagnosisVerbs returns the commands that examine a cluster.
func DiagnosisVerbs() []cli.Verb {
	return append([]cli.Verb{
		{
			Use:     "doctor",
			Short:   "check the cluster for problems, and show the severity, evidence and suggested next command for each",
			Example: "doctor\ndoctor -o json\ndoctor --like critical",
			Flags:   doctorFlags, Run: runDoctor, Related: []string{"cluster status", "node list", "top"},
		}, {
			Use:     "debug bundle [file]",
			Short:   "collect diagnostics into one file: status, settings, metrics and profiles, but no records",
			Example: "debug bundle\ndebug bundle /tmp/arion.tar.gz",
			Max:     1, Run: runBundle, Related: []string{"doctor"},
		}, {
			Use: "detect_hotkey", Short: "find the most frequently accessed hash key of a partition",
			Example: "detect_hotkey -a 1 -p 0 -t read -c start -d 127.0.0.1:34801\ndetect_hotkey -a 1 -p 0 -t read -c query -d 127.0.0.1:34801\ndetect_hotkey -a 1 -p 0 -t read -c stop -d 127.0.0.1:34801",
			Flags:   hotkeyFlags, Run: runHotkey, Related: []string{"top", "table stat"},
		}, {
			Use: "ddd_diagnose", Short: "list the shards without a leader, and why they cannot elect one",
			Example: "ddd_diagnose\nddd_diagnose -g 1.0",
			Flags:   diagnoseFlags, Run: cli.Inspect(runDiagnose),
		},
	}, remoteVerbs()...)
}

func hotkeyFlags(f *pflag.FlagSet) {
	f.Int32P("app_id", "a", 0, "table id (required)")
	f.Int32P("partition_index", "p", 0, "partition (required)")
	f.StringP("hotkey_type", "t", "read", "read or write")
	f.StringP("detect_action", "c", "query", "start, stop or query")
	f.StringP("address", "d", "", "node to query; default: the leader of the partition")
}

// runHotkey starts, queries or stops Pegasus-style hot key detection. The hot_keys command shows hot keys
// without these steps.
func runHotkey(ctx context.Context, c *cli.Run) error {
	if err := c.Need("app_id", "partition_index"); err != nil {
		return err
	}
	table, _ := c.Flags.GetInt32("app_id") // pflag has already validated the flag
	index, _ := c.Flags.GetInt32("partition_index")
	id := admin.PartitionID{Table: table, Index: index}
	kind, action := c.FlagText("hotkey_type"), c.FlagText("detect_action")
	what, ok := map[string]admin.HotkeyAction{"start": admin.HotkeyStart, "stop": admin.HotkeyStop, "query": admin.HotkeyQuery}[action]
	if !ok || kind != "read" && kind != "write" {
		return cli.Usagef("--detect_action must be start, stop or query, and --hotkey_type must be read or write")
	}
	return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		addr := c.FlagText("address")
		if addr == "" {
			_, p, err := cluster.ReplicasOf(ctx, a, id)
			if err != nil {
				return err
			}
			addr = p.Leader
		}
		key, err := a.DetectHotkey(ctx, addr, id, kind == "write", what)
		if resolved, ok := otherAddress(ctx, a, addr, err); ok {
			key, err = a.DetectHotkey(ctx, resolved, id, kind == "write", what)
		}
		if err != nil {
			return err
		}
		return printHotkeyResult(c, id, kind, action, addr, key)
	})
}

// printHotkeyResult prints the result of detect_hotkey and suggests the next command. That command names the node
// explicitly, because detection keeps running on the node where it was started even if the leader moves.
func printHotkeyResult(c *cli.Run, id admin.PartitionID, kind, action, addr, key string) error {
	s := render.Summary{Fields: []render.Field{{Name: "partition_id", Value: fmt.Sprintf("%d.%d", id.Table, id.Index)}, {Name: "hotkey_type", Value: kind}}}
	again := fmt.Sprintf("detect_hotkey -a %d -p %d -t %s -d %s -c ", id.Table, id.Index, kind, addr)
	switch action {
	case "start":
		s.Text = "detection started; get the result with: " + again + "query"
	case "stop":
		s.Text = "detection stopped"
	default:
		s.Text = "hot " + kind + " key: " + key + "\nstop detection with: " + again + "stop"
		s.Fields = append(s.Fields, render.Field{Name: "hot_key", Value: key})
	}
	return c.Done(s)
}

func diagnoseFlags(f *pflag.FlagSet) {
	f.StringP("gpid", "g", "", "only this table or shard, as table_id or table_id.number")
}

// runDiagnose lists the shards that cannot elect a leader. It uses a Pegasus call that reports partitions,
// and translates them to shards.
func runDiagnose(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	only := c.FlagText("gpid")
	found, err := a.Diagnose(ctx)
	if err != nil {
		return err
	}
	shards, _ := a.Shards(ctx, "") // on error, each partition is treated as a shard
	c.Columns("shard", "reason", "nodes")
	stuck, named := 0, c.ShardNames(ctx, a)
	for _, s := range found {
		id := fmt.Sprintf("%d.%d", s.Partition.Table, ops.ShardOf(shards, s.Partition.Table, s.Partition.Index))
		if only != "" && !strings.HasPrefix(id+".", only+".") {
			continue
		}
		c.Row(named(id), s.Reason, s.Dropped)
		stuck++
	}
	return c.Done(render.Summary{Text: plural.Count(stuck, "shard") + " without a leader"})
}
