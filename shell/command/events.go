package command

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/render"
)

func eventsFlags(f *pflag.FlagSet) {
	f.IntP("count", "n", 50, "show so many; 0 = all that are kept")
}

func runEvents(ctx context.Context, c *verbRun) error {
	text, err := c.meta(ctx, "event.list")
	if err != nil {
		return err
	}
	var events []ops.Event
	if err := json.Unmarshal([]byte(text), &events); err != nil {
		return err
	}
	c.columns("time", "level", "kind", "subject", "event", "by")
	subject, shown := c.optional(0, ""), 0
	for _, e := range events {
		if !concerns(e, subject) {
			continue
		}
		level := "info"
		if e.Warning {
			level = "warning"
		}
		c.row(time.UnixMilli(e.UnixMS), level, e.Kind, e.Subject, e.Text, e.By)
		if shown++; shown == c.flagInt("count") {
			break
		}
	}
	return c.done(render.Summary{})
}

// concerns finds an address in the text too: what moved away from a node is an event of the table.
func concerns(e ops.Event, subject string) bool {
	isSubject := func(word string) bool { return strings.Trim(word, "().:;") == subject }
	words := strings.Fields(strings.ReplaceAll(e.Text, ",", " "))
	return subject == "" || e.Subject == subject || strings.Contains(subject, ":") && slices.ContainsFunc(words, isSubject)
}
