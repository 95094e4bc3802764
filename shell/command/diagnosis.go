package command

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/render"
)

func diagnosisVerbs() []verb {
	return append([]verb{
		{
			use: "doctor", short: "look for what is wrong: each finding with severity, evidence and the next command",
			example: "doctor\ndoctor -o json\ndoctor --like critical",
			flags:   doctorFlags, run: runDoctor, related: []string{"cluster status", "node list", "top"},
		}, {
			use: "debug bundle [file]", short: "gather what helps to find a fault into one file: states, settings, metrics and profiles, no records",
			example: "debug bundle\ndebug bundle /tmp/arion.tar.gz",
			max:     1, run: runBundle, related: []string{"doctor"},
		}, {
			use: "detect_hotkey", short: "find the hash key of a partition that is used most",
			example: "detect_hotkey -a 1 -p 0 -t read -c start -d 127.0.0.1:34801\ndetect_hotkey -a 1 -p 0 -t read -c query -d 127.0.0.1:34801\ndetect_hotkey -a 1 -p 0 -t read -c stop -d 127.0.0.1:34801",
			flags:   hotkeyFlags, run: runHotkey, related: []string{"top", "table stat"},
		}, {
			use: "ddd_diagnose", short: "list shards without a leader, and why they cannot choose one by themselves",
			example: "ddd_diagnose\nddd_diagnose -g 1.0",
			flags:   diagnoseFlags, run: runDiagnose,
		},
	}, remoteVerbs()...)
}

func hotkeyFlags(f *pflag.FlagSet) {
	f.Int32P("app_id", "a", 0, "table id (required)")
	f.Int32P("partition_index", "p", 0, "partition (required)")
	f.StringP("hotkey_type", "t", "read", "read or write")
	f.StringP("detect_action", "c", "query", "start, stop or query")
	f.StringP("address", "d", "", "node to ask; default: the leader of the partition")
}

// runHotkey drives Pegasus's hot key detection: start, query, stop. The verb hot_keys needs no such
// steps.
func runHotkey(ctx context.Context, c *verbRun) error {
	if err := c.need("app_id", "partition_index"); err != nil {
		return err
	}
	table, _ := c.flags.GetInt32("app_id") // parsed by pflag
	index, _ := c.flags.GetInt32("partition_index")
	id := admin.PartitionID{Table: table, Index: index}
	kind, action := c.flagText("hotkey_type"), c.flagText("detect_action")
	what, ok := map[string]admin.HotkeyAction{"start": admin.HotkeyStart, "stop": admin.HotkeyStop, "query": admin.HotkeyQuery}[action]
	if !ok || kind != "read" && kind != "write" {
		return usagef("--detect_action is start, stop or query; --hotkey_type is read or write")
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		addr := c.flagText("address")
		if addr == "" {
			_, p, err := replicasOf(ctx, a, id)
			if err != nil {
				return err
			}
			addr = p.Leader
		}
		key, err := a.DetectHotkey(ctx, addr, id, kind == "write", what)
		if err != nil {
			return err
		}
		return c.hotkeySaid(id, kind, action, addr, key)
	})
}

// hotkeySaid prints the result with the next command to run. That command names the node, because a
// detection stays where it was started even if the leader moves.
func (c *verbRun) hotkeySaid(id admin.PartitionID, kind, action, addr, key string) error {
	s := render.Summary{Fields: []render.Field{{Name: "partition_id", Value: fmt.Sprintf("%d.%d", id.Table, id.Index)}, {Name: "hotkey_type", Value: kind}}}
	again := fmt.Sprintf("detect_hotkey -a %d -p %d -t %s -d %s -c ", id.Table, id.Index, kind, addr)
	switch action {
	case "start":
		s.Text = "detection started; ask with: " + again + "query"
	case "stop":
		s.Text = "detection stopped"
	default:
		s.Text = "hot " + kind + " key: " + key + "\nend with: " + again + "stop"
		s.Fields = append(s.Fields, render.Field{Name: "hot_key", Value: key})
	}
	return c.done(s)
}

func diagnoseFlags(f *pflag.FlagSet) {
	f.StringP("gpid", "g", "", "only this table or shard, table_id or table_id.number")
}

// runDiagnose lists the shards that cannot elect a leader. The call is Pegasus's and names
// partitions, which are translated to shards here.
func runDiagnose(ctx context.Context, c *verbRun) error {
	only := c.flagText("gpid")
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		found, err := a.Diagnose(ctx)
		if err != nil {
			return err
		}
		shards, _ := c.session.cluster(a).Shards(ctx, "") // without them partitions count as shards
		c.columnsWithFormer([]string{"partition_id"}, "shard", "reason", "nodes")
		stuck := 0
		for _, s := range found {
			id := fmt.Sprintf("%d.%d", s.Partition.Table, survey.ShardOf(shards, s.Partition))
			if only != "" && !strings.HasPrefix(id+".", only+".") {
				continue
			}
			c.row(id, s.Reason, s.Dropped, fmt.Sprintf("%d.%d", s.Partition.Table, s.Partition.Index))
			stuck++
		}
		return c.done(render.Summary{Text: fmt.Sprintf("%d shards are stuck", stuck)})
	})
}
