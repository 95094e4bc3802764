package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func eventsFlags(f *pflag.FlagSet) {
	f.IntP("count", "n", 50, "number of events to show; 0 shows all")
}

// runEvents fetches the whole event log and filters it locally. --count applies after the filter.
func runEvents(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	events, err := a.Events(ctx)
	if err != nil {
		return err
	}
	if subject := c.Optional(0, ""); subject != "" {
		if events, err = eventsOf(ctx, a, events, subject); err != nil {
			return err
		}
	}
	c.Columns("time", "level", "kind", "subject", "event", "by")
	shown := 0
	for _, e := range events {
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

// eventsOf returns the events that concern subject, which is a table or a server. It returns an error for an
// unknown server that has no events.
func eventsOf(ctx context.Context, a *admin.Admin, events []ops.Event, subject string) ([]ops.Event, error) {
	names, unknown := []string{subject}, false
	if strings.Contains(subject, ":") || cli.IsNodeID(subject) {
		node, err := cli.FindNode(ctx, a, subject)
		if err != nil {
			return nil, err
		}
		names, unknown = append(names, node.Name, node.Addr), node.Unknown
	}
	events = slices.DeleteFunc(events, func(e ops.Event) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return concerns(e, name) })
	})
	if len(events) > 0 || !unknown || slices.Contains(a.MetaServers(ctx), subject) {
		return events, nil
	}
	if _, err := a.GetTable(ctx, subject); err == nil { // a table name may contain a colon
		return nil, nil
	}
	return nil, &admin.Failure{
		Kind: client.ErrNotFound, What: fmt.Sprintf("no node has the address or id %q, and no event mentions it", subject),
		Advice: "node list shows the addresses",
	}
}

// concerns reports whether an event is about the given node or table. It checks the event's Subject field, and
// also searches the event's text for the node's address as a whole word, or for the table's shard names. The
// search is needed because the Subject of a replica's removal is the table and not the node, and the Subject of
// a leader change is the node and not the table.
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
