package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/kv/setting"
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

// oxiaCursor is the content of a cursor file. Copy identifies the work, because with the cursor of
// another, finished copy a run would copy nothing and succeed.
type oxiaCursor struct {
	Copy   string // what is copied where
	Shards transfer.OxiaState
}

func anotherCopy(path, what string) error {
	return usagef(path + " is the cursor of another copy (" + what + "); name another file")
}

// runCopyOxia copies a namespace; see transfer.Oxia. The cursor file stays after success, so that
// repeating the command copies only the changes since.
func runCopyOxia(ctx context.Context, c *verbRun) error {
	t, count, err := c.session.existingTable(ctx)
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
	indexes, _ := c.flags.GetStringArray("index") // pflag has parsed it
	namespace := c.optional(1, "default")
	indexes = slices.Compact(slices.Sorted(slices.Values(indexes)))
	what := fmt.Sprintf("namespace %q, indexes %q, to %q", namespace, indexes, t.Name())
	kept, cursor := c.flagText("cursor_file"), oxiaCursor{Copy: what, Shards: transfer.OxiaState{}}
	if err := readCursor(kept, &cursor); err != nil {
		return err
	}
	if cursor.Copy != what {
		return anotherCopy(kept, cursor.Copy)
	}
	total, p := 0, c.progress("records")
	o := transfer.Oxia{
		From: c.text(0), Namespace: namespace, Token: c.flagText("token"), Indexes: indexes,
		To: t.Ordered(), Natural: settings.KeyOrder == setting.Natural, Count: count, State: cursor.Shards,
		Copied: func(n int) { total += n; p.add(int64(n), 0) },
		Keep:   func(s transfer.OxiaState) error { return writeCursor(kept, oxiaCursor{what, s}) },
	}
	ctx, stop := c.untilQuit(ctx)
	defer stop()
	err = o.Run(ctx, c.flagOn("follow"))
	p.end()
	if err != nil {
		err = cmp.Or(ctx.Err(), err) // gRPC has an error of its own for a cancellation
		if kept != "" {
			err = fmt.Errorf("%w; the same command goes on from %s", err, kept)
		}
		return err
	}
	summary := fmt.Sprintf("%d records and changes copied to %s", total, quoted(t.Name()))
	if o.VersionsMayRecur {
		summary += "; the table may assign their versions again: to prevent that, copy anew after `cluster finalize`, with the right to write all keys"
	}
	return c.done(summaryWith(summary, "copied", total))
}

// readCursor decodes a JSON checkpoint into to. If path is empty or the file does not exist, it
// succeeds and leaves to unchanged.
func readCursor(path string, to any) error {
	if path == "" {
		return nil
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		d := json.NewDecoder(bytes.NewReader(text))
		d.DisallowUnknownFields() // or any JSON file would pass for a new cursor, and be overwritten
		err = d.Decode(to)
	}
	if err != nil {
		return fmt.Errorf("cursor of an earlier run: %w; name another file, or delete %s to begin anew", err, path)
	}
	return nil
}

// writeCursor saves a checkpoint as JSON, atomically and durably. It does nothing if path is empty.
func writeCursor(path string, v any) error {
	if path == "" {
		return nil
	}
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(path, text)
}
