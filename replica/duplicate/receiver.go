package duplicate

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// A sender finds its destination by name, but writes only to the table with the expected number. If the name passes to
// another table, such as a restored one, all shards stop. They continue only if that table is unused. One shard decides
// that and stores the new number in the setting, because the table is no longer empty once a copy has begun.

// An Editor changes one of a table's duplications, by compare-and-set. It does nothing if the duplication no longer
// equals before.
type Editor func(table string, before, after setting.Duplication) error

// SetEditor enables duplications to continue into a recreated table.
func (r *Runner) SetEditor(edit Editor) { r.editor.Store(&edit) }

// into returns the number of the only table to which the sender may write. It is 0 for Apache Pegasus, and if neither
// the setting nor the cursor has a number yet.
func (s *sending) into() uint64 {
	if s.To.ToPegasus() {
		return 0
	}
	return cmp.Or(s.To.Into, s.cursor.Table, s.cursor.Former)
}

// adoptSuccessor handles a destination whose name has passed to another table. It always returns an error, because even
// after an adoption this sender waits to be replaced by one with the new setting.
func (s *sending) adoptSuccessor(ctx context.Context) error {
	s.places = nil
	const text = "the name %q has passed to another table in the destination cluster, and the duplication continues " +
		"only if that table is new and empty; to write into it anyway, run dup rm and dup add"
	edit := s.runner.editor.Load()
	if s.Source.Slots().From > 0 || edit == nil {
		return stopped(text, s.To.Table)
	}
	next := s.To
	number, err := s.to.Successor(ctx, s.Model)
	if err == nil && number != 0 {
		next.Into = number
		err = (*edit)(s.tableName(), s.To, next)
	}
	if err != nil {
		return stopped(text+" (cannot check the table: %w)", s.To.Table, err)
	}
	return stopped(text, s.To.Table)
}

// remoteTable implements remote. The function field hides the client's types; see link.
type remoteTable struct {
	toolapi.Table
	successor func(context.Context, setting.Model) (uint64, error)
}

func remoteTableOf(t *client.Table, number uint64) remote {
	successor := func(ctx context.Context, m setting.Model) (uint64, error) { return unusedTable(ctx, t.Pinned(), m) }
	return remoteTable{toolapi.Of(t).PinnedTo(number), successor}
}

func (t remoteTable) Successor(ctx context.Context, model setting.Model) (uint64, error) {
	return t.successor(ctx, model)
}

// unusedTable returns the number of the pinned table t. It returns 0 if t was restored, or has records, wipes or
// truncations.
func unusedTable(ctx context.Context, t *client.Table, model setting.Model) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	table, err := toolapi.Of(t).Duplicate(ctx, 0, 0, nil)
	if err != nil || table.Restored {
		return 0, err
	}
	if found, err := hasRecords(ctx, t, model); err != nil || found {
		return 0, err
	}
	for slot := uint32(0); slot < key.SlotCount; {
		shard, err := toolapi.Of(t).DuplicateRules(ctx, uint16(slot), nil, nil)
		if err != nil || len(shard.Rules) > 0 {
			return 0, err
		}
		slot = max(shard.Slots.To, slot+1)
	}
	return table.Table, nil
}

var errHasRecords = errors.New("the table has records")

func hasRecords(ctx context.Context, t *client.Table, model setting.Model) (bool, error) {
	if model == setting.ModelBins {
		b, err := t.Bins(ctx)
		if err != nil {
			return false, err
		}
		defer func() { _ = b.Close() }() // nothing was written, so the error is irrelevant
		err = b.Scan(ctx, "", 0, func(*client.BinRecord) error { return errHasRecords })
		if errors.Is(err, errHasRecords) {
			return true, nil
		}
		return false, err
	}
	scanners, err := t.UnorderedScanners(ctx, 1, client.ScanOptions{NoValue: true, PageSize: 1, NoPrefetch: true})
	if err != nil {
		return false, err
	}
	defer func() { _ = scanners[0].Close() }() // the server also ends an abandoned scan
	_, err = scanners[0].Next(ctx)
	if errors.Is(err, io.EOF) {
		return false, nil
	}
	return err == nil, err
}
