package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func eventsFlags(f *pflag.FlagSet) {
	f.IntP("count", "n", 50, "show so many; 0 = all that are kept")
}

// runEvents fetches the whole event log and filters it here. --count applies after the filter.
func runEvents(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	events, err := a.Events(ctx)
	if err != nil {
		return err
	}
	c.Columns("time", "level", "kind", "subject", "event", "by")
	subject, shown := c.Optional(0, ""), 0
	node := admin.NamedNode{Node: admin.Node{Addr: subject}, Name: subject}
	if strings.Contains(subject, ":") {
		node, err = a.FindNode(ctx, subject)
		if err != nil {
			return err
		}
	}
	for _, e := range events {
		if !concerns(e, node.Name) && !concerns(e, node.Addr) {
			continue
		}
		level := "info"
		if e.Warning {
			level = "warning"
		}
		c.Row(time.UnixMilli(e.UnixMS), level, e.Kind, e.Subject, e.Text, e.By)
		if shown++; shown == c.FlagInt("count") {
			break
		}
	}
	return c.Done(render.Summary{})
}

// concerns reports whether an event is about subject. An address is also looked for in the text, as
// a whole word, because a replica that leaves a node is logged as an event of its table. So are the
// shards of a table, because a new leader is logged as an event of its node.
func concerns(e ops.Event, subject string) bool {
	names := func(word string) bool {
		word = strings.Trim(word, "().:;")
		if strings.Contains(subject, ":") {
			return word == subject
		}
		shard, ofTable := strings.CutPrefix(word, subject+".")
		return ofTable && cli.IsNumber(shard)
	}
	return subject == "" || e.Subject == subject || slices.ContainsFunc(strings.Fields(strings.ReplaceAll(e.Text, ",", " ")), names)
}
