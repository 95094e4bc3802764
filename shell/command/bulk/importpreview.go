package bulk

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// previewRecords is the maximum number of records, and of rejects, that a dry run shows.
const previewRecords = 10

var previewColumns = map[setting.Model][]string{
	setting.ModelRecords: {"line", "hash_key", "sort_key", "value", "expires"},
	setting.ModelOrdered: {"line", "key", "value"},
	setting.ModelBins:    {"line", "set", "key", "expires", "bins"},
}

// showBatch takes the place of the writes in a dry run, and prints the first records. A dry run therefore cannot detect
// records that the server would reject.
func (m *importer) showBatch(_ context.Context, batch *importBatch) error {
	for i, r := range batch.records[:min(int64(len(batch.records)), max(0, previewRecords-m.state.Written))] {
		if err := m.showRecord(r, batch.lines[i]); err != nil {
			return err
		}
	}
	m.state.Written += int64(len(batch.records))
	return nil
}

// preview performs the dry run of an import and prints its summary.
func (m *importer) preview(ctx context.Context) error {
	m.c.Columns(previewColumns[m.model]...)
	if err := m.run(ctx, m.showBatch); err != nil {
		return err
	}
	s := m.state
	text := fmt.Sprintf("dry run: %s would be imported into %s, %d already expired, %d would be rejected",
		plural.Count(s.Written, "record"), cli.Quoted(s.Table), s.Expired, s.Rejected)
	if m.options.NoOverwrite {
		m.c.Note("the count includes records that already exist, which --no_overwrite would skip")
	}
	return m.finish(render.Summary{Text: text, Local: true, Fields: []render.Field{
		{Name: "dry_run", Value: true}, {Name: "would_write", Value: s.Written}, {Name: "expired", Value: s.Expired}, {Name: "rejected", Value: s.Rejected}}})
}

func (m *importer) showRecord(r transfer.Record, line int64) error {
	switch {
	case r.Ordered != nil:
		return m.c.Result.Row(line, render.Bytes(r.HashKey), render.Bytes(r.Value))
	case r.Bins == nil:
		return m.c.Result.Row(line, render.Bytes(r.HashKey), render.Bytes(r.SortKey), render.Bytes(r.Value), cli.OptionalTime(r.Expires.UTC()))
	}
	shown := transfer.BinLineOf(r.Bins)
	values, err := json.Marshal(shown.Bins)
	if err != nil {
		return err
	}
	var key any = "digest:" + shown.Digest
	if len(shown.Key) > 0 {
		key = shown.Key
	}
	return m.c.Result.Row(line, shown.Set, key, cli.OptionalTime(r.Expires.UTC()), json.RawMessage(values))
}

func isDryRun(c *cli.Run) bool { return c.FlagOn("dry_run") }
