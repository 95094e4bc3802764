package bulk

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// This file chooses a key if no flag names one, and compares the input with the records that the table already has.

const (
	// sampledDocuments is the number of documents that are read from the input to find an id, and from the table to
	// find the types of its fields.
	sampledDocuments = 200
	// lookupsAtOnce is the number of concurrent lookups. It bounds the memory used by the returned values.
	lookupsAtOnce = 100
)

// chooseKey sets the plan's key to the usual column or else to an id column, if the first documents have one.
// Otherwise the keys are generated.
func (m *importer) chooseKey(ctx context.Context) error {
	candidates := append([]string{m.options.UsualKey()}, transfer.IDColumns...)
	best, sampled := len(candidates), 0
	o := m.options
	o.KeyPrefix, o.Types = trialPrefix, transfer.Types{}
	o.ItemTimes = nil
	o.Survey = &transfer.Survey{} // accepts the dates whose order is still open
	for i := 0; i < len(m.files) && sampled < sampledDocuments; i++ {
		err := m.readFile(ctx, i, o, &findings{}, func(_ transfer.Reader, r transfer.Record, _ error) error {
			var fields map[string]json.RawMessage
			_ = json.Unmarshal(r.Value, &fields) // a rejected row has no fields
			for name, value := range fields {
				at := slices.Index(candidates, transfer.Fold(name))
				if at == 0 || (at > 0 && string(value) != "null" && string(value) != `""`) {
					best = min(best, at)
				}
			}
			sampled++
			if sampled == sampledDocuments {
				return io.EOF
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	switch {
	case best == len(candidates):
		m.state.Plan.GeneratesKeys = true
	case best > 0:
		m.state.Plan.KeyColumn = candidates[best]
	}
	return nil
}

// sample calls visit with at most count of the table's values, and returns their number.
func (m *importer) sample(ctx context.Context, count int, visit func(value []byte)) (seen int, err error) {
	wantsMore := func(value []byte) bool {
		visit(value)
		seen++
		return seen < count
	}
	err = m.c.Brief(ctx, func(ctx context.Context) error {
		if m.model != setting.ModelOrdered {
			return scanRecords(ctx, m.table, client.ScanOptions{PageSize: count}, wantsMore)
		}
		for r, err := range m.table.Ordered().Scan(ctx, "", "") {
			if err != nil || !wantsMore(r.Value) {
				return err
			}
		}
		return nil
	})
	return seen, err
}

func mayNotRead(err error) bool {
	return errors.Is(err, client.ErrDenied) || errors.Is(err, client.ErrDisabled)
}

// compareTypes shows the survey some of the table's documents.
func (m *importer) compareTypes(ctx context.Context, survey *transfer.Survey) error {
	if !m.options.Document || !survey.CanCompare() {
		return nil
	}
	_, err := m.sample(ctx, sampledDocuments, survey.Compare)
	if mayNotRead(err) {
		m.findings.add(warn.Warning{Text: "the table cannot be read, so the types of its documents were not compared"})
		return nil
	}
	return err
}

// addStoredKeys gives the check the table's lowest and highest sort keys under some of the input's hash keys.
func (m *importer) addStoredKeys(ctx context.Context, keys *transfer.KeyCheck) error {
	const keysPerEnd = 10
	ctx, cancel := context.WithTimeout(ctx, m.c.Session.Timeout)
	defer cancel()
	hashKeys := keys.SampledHashKeys()
	var pending []*client.Deferred[client.Records]
	for _, hashKey := range hashKeys {
		for _, reverse := range []bool{false, true} {
			o := client.RangeOptions{Reverse: reverse}
			o.MaxCount, o.NoValue = keysPerEnd, true
			pending = append(pending, m.table.MultiGetRangeAsync(ctx, []byte(hashKey), o))
		}
	}
	for i, lookup := range pending {
		stored, err := lookup.Wait(ctx)
		if mayNotRead(err) {
			m.findings.add(warn.Warning{Text: "the table cannot be read, so its sort keys were not compared"})
			return nil
		}
		for _, r := range stored.Records {
			err = cmp.Or(err, keys.AddStored([]byte(hashKeys[i/2]), r.SortKey))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkStoredRecords refuses a key that the import has chosen, if some row lacks it or would replace a different
// record. It also says if a snapshot or rows without keys are added to other records.
func (m *importer) checkStoredRecords(ctx context.Context, pass *checkedRows) error {
	column := m.state.Plan.KeyColumn
	appends := m.state.Plan.GeneratesKeys && !m.c.FlagOn("generate_keys")
	if column == "" && !pass.snapshot && !appends {
		return nil
	}
	stored, err := m.sample(ctx, 1, func([]byte) {})
	m.state.Plan.ReplacesKeys = pass.snapshot && !mayNotRead(err) && (stored > 0 || err != nil || len(m.files) > 1)
	switch {
	case pass.snapshot && mayNotRead(err):
		m.findings.add(mergesKeys)
	case stored > 0 && appends:
		m.findings.add(warn.Warning{Text: "the table was not empty, and rows without a key are added to its records; " +
			m.keyFlag() + " names a key by which rows replace records"})
	case stored > 0 && pass.snapshot:
		m.findings.add(warn.TableNotEmpty.New("the table is not empty: each key of the snapshot replaces all " +
			"records under that hash key, and other keys stay"))
	}
	if column == "" { // an error only suppresses the warning
		return nil
	}
	doubt := pass.lacksKey
	if doubt == "" && stored > 0 && m.options.Replaces() && !pass.survey.HasChanges() {
		doubt, err = m.findReplaced(ctx)
	}
	if mayNotRead(err) {
		doubt, err = "the table cannot be read to see whether other records have these keys", nil
	}
	if doubt != "" {
		m.findings.add(warn.GuessedKey.Newf("the column %s seems to be the key, but %s; %s %[1]s confirms the key, "+
			"and --generate_keys adds all rows as new records", column, doubt, m.keyFlag()))
	}
	return err
}

// findReplaced describes the first row that would replace a different record. It returns "" if there is none.
func (m *importer) findReplaced(ctx context.Context) (found string, _ error) {
	o := m.state.Plan.applyTo(m.options)
	for i := 0; i < len(m.files) && found == ""; i++ {
		batch := &importBatch{}
		flush := func() error {
			at, err := m.firstReplacing(ctx, batch.records)
			if at >= 0 {
				found = m.inFile(i, fmt.Sprintf("line %d would replace a different record with the key %.60q",
					batch.lines[at], batch.records[at].HashKey))
				return io.EOF
			}
			batch = &importBatch{}
			return err
		}
		err := m.readFile(ctx, i, o, &findings{}, func(in transfer.Reader, r transfer.Record, bad error) error {
			if bad == nil {
				batch.add(r, in.Line())
			}
			if len(batch.records) < lookupsAtOnce && batch.bytes < importBatchBytes {
				return nil
			}
			return flush()
		})
		if err == nil && found == "" {
			err = flush()
		}
		if err != nil && found == "" {
			return "", err
		}
	}
	return found, nil
}

// firstReplacing returns the index of the first record whose key has a different value in the table, or -1.
func (m *importer) firstReplacing(ctx context.Context, records []transfer.Record) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, m.c.Session.Timeout)
	defer cancel()
	var lookups []func() ([]byte, error)
	for _, r := range records {
		lookups = append(lookups, m.lookUp(ctx, r))
	}
	for i, result := range lookups {
		stored, err := result()
		switch {
		case errors.Is(err, client.ErrNotFound), isPermanentRejection(err):
		case err != nil:
			return -1, err
		case !bytes.Equal(stored, records[i].Value):
			return i, nil
		}
	}
	return -1, nil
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
