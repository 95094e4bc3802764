package bulk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// This file inspects the records that are already in an import's target table.

const (
	// sampledDocuments is the number of documents that are read to find a table's field names. maxStoredFields
	// limits the number of names saved in a resume file.
	sampledDocuments, maxStoredFields = 20, 2000
	// lookupsAtOnce is the number of concurrent lookups. It bounds the memory used by the returned values.
	lookupsAtOnce = 100
)

// sample returns the first count values in the table. It returns no values and no error if the user may not
// read the table.
func (m *importer) sample(ctx context.Context, count int) (values [][]byte, err error) {
	wantsMore := func(value []byte) bool {
		values = append(values, value)
		return len(values) < count
	}
	err = m.c.Brief(ctx, func(ctx context.Context) error { return m.scanValues(ctx, wantsMore) })
	if mayNotRead(err) {
		return values, nil
	}
	return values, err
}

func mayNotRead(err error) bool {
	return errors.Is(err, client.ErrDenied) || errors.Is(err, client.ErrDisabled)
}

func (m *importer) scanValues(ctx context.Context, wantsMore func([]byte) bool) error {
	if m.model == setting.ModelOrdered {
		for r, err := range m.table.Ordered().Scan(ctx, "", "") {
			if err != nil || !wantsMore(r.Value) {
				return err
			}
		}
		return nil
	}
	return scanRecords(ctx, m.table, client.ScanOptions{PageSize: sampledDocuments}, wantsMore)
}

// fieldsOf returns the sorted field names of a JSON object, or nothing if value is not an object.
func fieldsOf(value []byte) []string {
	var document map[string]json.RawMessage
	_ = json.Unmarshal(value, &document)
	return slices.Sorted(maps.Keys(document))
}

// storedFields returns the field names of a sample of the table's documents. The result is saved in the
// import's state, so that every pass over a file detects the same header, even after a resume.
func (m *importer) storedFields(ctx context.Context) []string {
	if m.state.StoredFields != nil {
		return m.state.StoredFields
	}
	values, err := m.sample(ctx, sampledDocuments)
	if err != nil {
		m.warnings = append(m.warnings, warn.HeaderUnchecked.With(err.Error()))
	}
	fields := []string{}
	for _, value := range values {
		fields = append(fields, fieldsOf(value)...)
	}
	slices.Sort(fields)
	fields = slices.Compact(fields)
	m.state.StoredFields = fields[:min(len(fields), maxStoredFields)]
	return m.state.StoredFields
}

// refreshesTable reports whether the import would update existing documents. That is the case if, for at least
// one input row, the table already stores a similar document under the same key.
func (m *importer) refreshesTable(ctx context.Context, o transfer.Options) (found bool, _ error) {
	values, err := m.sample(ctx, 1)
	if len(values) > 0 {
		var rows []transfer.Record
		m.survey(ctx, o, func(r transfer.Record, fault error) bool {
			if fault == nil {
				rows = append(rows, r)
			}
			fileEnds := fault != nil && !errors.As(fault, new(*transfer.Malformed))
			if len(rows) == lookupsAtOnce || fileEnds {
				found, err = m.hasStoredVersion(ctx, rows, o.HashKey)
				rows = nil
			}
			return !found && err == nil
		})
	}
	if err != nil {
		return false,
			fmt.Errorf("cannot check whether the table already contains the file's ids, so specify %s %s or --generate_keys: %w",
				m.keyFlag(), o.HashKey, err)
	}
	return found, nil
}

func (m *importer) hasStoredVersion(ctx context.Context, rows []transfer.Record, keyColumn string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, m.c.Session.Timeout)
	defer cancel()
	var lookups []func() ([]byte, error)
	for _, r := range rows {
		lookups = append(lookups, m.lookUp(ctx, r))
	}
	for i, result := range lookups {
		stored, err := result()
		switch {
		case errors.Is(err, client.ErrNotFound), isPermanentRejection(err), mayNotRead(err):
		case err != nil:
			return false, err
		case areAlike(fieldsOf(stored), fieldsOf(rows[i].Value), keyColumn):
			return true, nil
		}
	}
	return false, nil
}

// lookUp starts reading the stored value that r would replace, and returns a function that waits for the
// result.
func (m *importer) lookUp(ctx context.Context, r transfer.Record) (result func() ([]byte, error)) {
	if m.model != setting.ModelOrdered {
		pending := m.table.GetAsync(ctx, r.HashKey, r.SortKey)
		return func() ([]byte, error) { return pending.Wait(ctx) }
	}
	pending := m.table.Ordered().GetAsync(ctx, string(r.HashKey))
	return func() ([]byte, error) {
		stored, err := pending.Wait(ctx)
		return stored.Value, err
	}
}

// areAlike reports whether two documents look like versions of the same document. Each document is given as a
// list of its field names. Unrelated documents may have the same id by chance, so the documents must have a
// field in common besides the key column. The exception is a first document that consists only of the key
// column.
func areAlike(a, b []string, keyColumn string) bool {
	return slices.ContainsFunc(a, func(name string) bool {
		return slices.Contains(b, name) && (!strings.EqualFold(name, keyColumn) || len(a) == 1)
	})
}

// warnOfEarlierRecords adds a warning if the table is not empty and the import may merge with or replace
// existing records in a way that the user does not expect.
func (m *importer) warnOfEarlierRecords(ctx context.Context) {
	var effect warn.Warning
	switch {
	case m.c.Flags.Changed("resume"):
		return
	case transfer.IsRDB(m.in):
		effect = warn.SnapshotMerges.With()
	case m.state.Plan.KeyColumn != "":
		effect = warn.TableNotEmpty.With(m.state.Plan.KeyColumn, m.keyFlag())
	default:
		return
	}
	values, _ := m.sample(ctx, 1) // an error only suppresses the warning
	if len(values) > 0 {
		m.warnings = append(m.warnings, effect)
	}
}
