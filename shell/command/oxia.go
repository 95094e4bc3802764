package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// oxiaVerbs bring data from Oxia.
func oxiaVerbs() []verb {
	return []verb{{
		use: "copy_oxia <address> [namespace]", short: "copy a namespace of a running Oxia into the table, which is an ordered one",
		example: "copy_oxia 10.0.0.5:6648\ncopy_oxia 10.0.0.5:6648 pulsar --cursor_file /tmp/pulsar.cursor --follow",
		min:     1, max: 2, flags: copyOxiaFlags, run: runCopyOxia, related: []string{"copy_data"},
	}}
}

func copyOxiaFlags(f *pflag.FlagSet) {
	f.String("token", "", "to show to Oxia")
	f.StringArray("index", nil, "a secondary index to copy; may be repeated, since Oxia does not tell which there are")
	f.Bool("follow", false, "go on with what changes, until q or an interrupt")
	f.String("cursor_file", "", "where it is kept how far this is; one that is there is gone on with")
}

func runCopyOxia(ctx context.Context, c *verbRun) error {
	t, err := c.session.table(ctx)
	if err != nil {
		return err
	}
	count, err := c.session.partitionsOf(ctx, t)
	if err != nil {
		return err
	}
	if _, err := c.orderedTable(ctx); err != nil {
		return err
	}
	settings, err := c.session.settingsOf(ctx, t.Name())
	if err != nil {
		return err
	}
	indexes, err := c.flags.GetStringArray("index")
	if err != nil {
		return err
	}
	kept, state := c.flagText("cursor_file"), transfer.OxiaState{}
	if err := readCursor(kept, &state); err != nil {
		return err
	}
	total, p := 0, c.progress("records")
	o := transfer.Oxia{
		From: c.text(0), Namespace: c.optional(1, "default"), Token: c.flagText("token"), Indexes: indexes,
		To: t.Ordered(), Natural: settings.KeyOrder == setting.Natural, Count: count, State: state,
		Copied: func(n int) { total += n; p.add(int64(n), 0) },
		Keep:   func(s transfer.OxiaState) error { return writeCursor(kept, s) },
	}
	ctx, stop := c.untilQuit(ctx)
	defer stop()
	err = o.Run(ctx, c.flagOn("follow"))
	p.end()
	if err != nil && (!c.flagOn("follow") || ctx.Err() == nil) {
		if kept != "" {
			err = fmt.Errorf("%w; the same command goes on from %s", err, kept)
		}
		return err
	}
	return c.done(render.Summary{
		Text: fmt.Sprintf("%d records and changes copied to %s", total, quoted(t.Name())), Fields: []render.Field{{Name: "copied", Value: total}},
	})
}

// readCursor reads how far an earlier run was. The file may not be there, or have no name.
func readCursor(path string, to any) error {
	if path == "" {
		return nil
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, to)
	}
	if err != nil {
		return fmt.Errorf("cursor of an earlier run: %w; delete %s to begin anew", err, path)
	}
	return nil
}

func writeCursor(path string, v any) error {
	if path == "" {
		return nil
	}
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return replaceFile(path, text)
}
