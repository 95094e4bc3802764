package bulk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/hashexpiry"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// hashWriter stores the expiries of Redis hashes in the target of an import or a copy.
//
// Such an expiry applies to every record under the hash key. It is therefore set only if the stored key is absent,
// already has that expiry, or has only records that the batch replaces. The second case covers a hash that spans
// batches, and the third a batch that is repeated. Otherwise each record keeps the expiry as its own TTL.
type hashWriter struct {
	c     *cli.Run
	table *client.Table
	// keepsStored is true if the writes leave stored records in place, which must then keep their expiries.
	keepsStored bool
	// strict makes a change of expiry an error.
	strict bool
	// obstacle says why no hash can get an expiry. It is empty if hashes can.
	obstacle string
	// meetsExpiries is true if stored hashes may expire, and so pass their expiries on to new records.
	meetsExpiries bool

	mu    sync.Mutex
	found findings
}

// newHashWriter returns a hashWriter for t. With needsDatabase, it sets no expiry unless Redis's clients can reach t,
// since only they can change or remove it.
func newHashWriter(ctx context.Context, c *cli.Run, t *client.Table, needsDatabase bool) (*hashWriter, error) {
	w := &hashWriter{c: c, table: t}
	level, err := levelOf(ctx, c, t)
	if err != nil {
		return nil, err
	}
	if !hashexpiry.Calls.In(level) {
		w.obstacle = fmt.Sprintf("the table's cluster is not Arion at release level %d or later", hashexpiry.Calls)
		return w, nil
	}
	err = c.Brief(ctx, func(ctx context.Context) error {
		rules, err := toolapi.Of(t).ExpiryRules(ctx)
		w.meetsExpiries = rules.HashKeys
		return err
	})
	if mayNotRead(err) {
		w.obstacle = "the table cannot be read"
		return w, nil
	}
	w.meetsExpiries = w.meetsExpiries || err != nil // the lookups of the keys then decide
	if needsDatabase {
		if settings, _ := optionalSettings(ctx, c, t); settings.Redis.Database == "" {
			w.obstacle = "for Redis's clients, load the data into a table that has redis.database"
		}
	}
	return w, nil
}

// perRecord returns the warning that a hash does not get its expiry, for the given reason.
func perRecord(reason string) warn.Warning {
	return warn.ExpiryChanged.New("the expiry of a hash became the TTL of each of its records, which Redis's EXPIRE " +
		"and PERSIST do not extend; " + reason)
}

// warnings returns the changes of expiry so far.
func (w *hashWriter) warnings() []warn.Warning {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.found.warnings)
}

// report records a change of expiry, with the first key that it affects. In strict mode it returns a refusal instead.
func (w *hashWriter) report(change warn.Warning, hashKey string) error {
	shown := warn.ExpiryChanged.Newf("%s (first for the key %.60q)", change.Text, hashKey)
	if refusal, refused := errors.AsType[*cli.Refusal](w.c.Refuse(shown)); refused && w.strict {
		refusal.What = fmt.Sprintf("%s: strict mode stops before the key %.60q is written", w.c.Verb, hashKey)
		return refusal
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.found.addAs(change, shown)
	return nil
}

// around returns an importTarget that passes each batch to target, and also stores the expiries of its hashes.
func (w *hashWriter) around(target importTarget) importTarget {
	return func(ctx context.Context, batch []transfer.Record) (refused map[int]error, _ error) {
		if !w.meetsExpiries && !slices.ContainsFunc(batch, func(r transfer.Record) bool { return r.Hash != nil }) {
			return target(ctx, batch)
		}
		hashes := hashexpiry.Writer[client.Row]{Table: toolapi.Of(w.table), Stored: map[string]toolapi.HashExpiry{}}
		var mu sync.Mutex
		err := eachKey(ctx, byHashKey(batch), func(ctx context.Context, hashKey string, of []transfer.Record) error {
			stored, sets, err := w.plan(ctx, hashKey, of)
			if sets {
				mu.Lock()
				defer mu.Unlock()
				hashes.Stored[hashKey] = stored
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		times := make([]*hashexpiry.Times, len(batch))
		for i, r := range batch {
			if _, sets := hashes.Stored[string(r.HashKey)]; sets {
				times[i] = r.Hash
			}
		}
		err = hashes.Write(ctx, rowsOf(batch), times, func(rows []client.Row) (err error) {
			own := slices.Clone(batch)
			for i, row := range rows {
				own[i].Expires, own[i].Permanent = row.Expires, row.Permanent
			}
			refused, err = target(ctx, own)
			return err
		})
		if unset, ok := errors.AsType[*hashexpiry.UnsetError](err); ok {
			w.c.PrintWarnings(warn.ExpiryChanged.Newf("the table that was being written may lack the expiries of "+
				"these keys: %q", unset.HashKeys))
		}
		return refused, err
	}
}

// plan looks up a hash key, and decides whether to set its expiry after writing the records. It reports any change of
// expiry that the write will cause.
func (w *hashWriter) plan(
	ctx context.Context, hashKey string, records []transfer.Record,
) (stored toolapi.HashExpiry, sets bool, err error) {
	var at time.Time
	if i := slices.IndexFunc(records, func(r transfer.Record) bool { return r.Hash != nil }); i >= 0 {
		at = records[i].Hash.Key
	}
	obstacle := w.obstacle
	if w.meetsExpiries || (!at.IsZero() && obstacle == "") {
		stored, err = toolapi.Of(w.table).HashExpiry(ctx, []byte(hashKey), nil)
	}
	isOwn := !stored.Exists || stored.Key.Equal(at)
	if err == nil && !at.IsZero() && obstacle == "" && !isOwn && !w.keepsStored {
		isOwn = true
		err = eachStoredRow(ctx, w.table, hashKey, records, func(_ client.Row, isSurplus bool) bool {
			isOwn = !isSurplus
			return isOwn
		})
	}
	switch {
	case isPermanentRejection(err): // the write rejects this key too
		return stored, false, nil
	case mayNotRead(err):
		obstacle = "the stored key cannot be read"
	case err != nil:
		return stored, false, fmt.Errorf("read the expiry of the hash %.60q: %w", hashKey, err)
	case obstacle == "" && (!isOwn || slices.ContainsFunc(records, outlives(at))):
		obstacle = "the table has other records under its key"
	}
	if !at.IsZero() && obstacle == "" {
		return stored, true, nil
	}
	if !stored.Key.IsZero() && slices.ContainsFunc(records, outlives(stored.Key)) {
		err := w.report(warn.ExpiryChanged.New("records are written into a stored hash that expires before them, and "+
			"expire with it; run Redis's PERSIST or DEL on the key first"), hashKey)
		if err != nil {
			return stored, false, err
		}
	}
	if at.IsZero() {
		return stored, false, nil
	}
	return stored, false, w.report(perRecord(obstacle), hashKey)
}

// outlives returns a function that reports whether a record should still exist after the given time.
func outlives(at time.Time) func(transfer.Record) bool {
	last := hashexpiry.Times{Key: at}.Earlier()
	return func(r transfer.Record) bool { return r.Expires.IsZero() || r.Expires.After(last) }
}

// byHashKey groups the records that have a hash key.
func byHashKey(batch []transfer.Record) map[string][]transfer.Record {
	groups := map[string][]transfer.Record{}
	for _, r := range batch {
		if len(r.HashKey) > 0 {
			groups[string(r.HashKey)] = append(groups[string(r.HashKey)], r)
		}
	}
	return groups
}

// eachKey calls f concurrently for the entries of a map.
func eachKey[V any](ctx context.Context, byKey map[string]V, f func(context.Context, string, V) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(keysAtOnce)
	for hashKey, v := range byKey {
		group.Go(func() error { return f(ctx, hashKey, v) })
	}
	return group.Wait()
}

// eachStoredRow calls wantsMore with t's rows under a hash key, without their values, until it returns false. A row is
// surplus if none of the given records replaces it.
func eachStoredRow(
	ctx context.Context, t *client.Table, hashKey string, records []transfer.Record,
	wantsMore func(row client.Row, isSurplus bool) bool,
) error {
	replaced := make(map[string]bool, len(records))
	for _, r := range records {
		replaced[string(r.SortKey)] = true
	}
	s := t.Scan([]byte(hashKey), client.Range{}, client.ScanOptions{NoValue: true, Expiry: true, NoPrefetch: true})
	defer s.Close()
	for {
		row, err := s.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil || !wantsMore(row, !replaced[string(row.SortKey)]) {
			return err
		}
	}
}
