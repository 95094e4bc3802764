package bulk

import (
	"context"
	"slices"
	"sync"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// This file makes the keys of a Redis snapshot replace the stored keys.

var mergesKeys = warn.TableNotEmpty.New("the table cannot be read, so existing keys keep the fields that are not in " +
	"the snapshot, and the expiries of their hashes")

// remains describes what a stored key would retain if the snapshot's records were only written over it.
type remains struct {
	surplus [][]byte // sort keys
	expiry  bool     // the stored hash may have an expiry, which only deleting the key removes
}

// removeRemains prepares the stored keys that begin in the batch for being written. It deletes nothing from a key until
// the table has accepted all its records of the batch, so it first writes those on trial. A key that has expired in the
// file, or is rejected, therefore loses no stored record.
func (m *importer) removeRemains(ctx context.Context, batch *inputBatch) error {
	all, begun := byHashKey(batch.records), map[string][]transfer.Record{}
	for _, hashKey := range batch.wholeKeys {
		if records := all[string(hashKey)]; records != nil {
			begun[string(hashKey)] = records
		}
	}
	var mu sync.Mutex
	var trial []transfer.Record
	stored := map[string]remains{}
	err := eachKey(ctx, begun, func(ctx context.Context, hashKey string, records []transfer.Record) error {
		found, err := m.remainsOf(ctx, hashKey, records)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case mayNotRead(err):
			m.findings.add(mergesKeys)
		case err != nil:
			return err
		case found.expiry || len(found.surplus) > 0:
			stored[hashKey], trial = found, append(trial, records...)
		}
		return nil
	})
	if err != nil || len(trial) == 0 {
		return err
	}
	refused, err := writeRows(ctx, m.c, m.table, trial)
	if err != nil {
		return err
	}
	for i := range refused {
		delete(stored, string(trial[i].HashKey))
	}
	return eachKey(ctx, stored, func(ctx context.Context, hashKey string, found remains) error {
		if found.expiry {
			return clearHashKeys(ctx, m.table, [][]byte{[]byte(hashKey)})
		}
		const deletesPerCall = 200
		for sortKeys := range slices.Chunk(found.surplus, deletesPerCall) {
			if err := m.table.MultiDel(ctx, []byte(hashKey), sortKeys); err != nil {
				return err
			}
		}
		return nil
	})
}

func (m *importer) remainsOf(ctx context.Context, hashKey string, records []transfer.Record) (found remains, _ error) {
	hasField, allExpire := false, true
	err := eachStoredRow(ctx, m.table, hashKey, records, func(row client.Row, isSurplus bool) bool {
		if isSurplus {
			found.surplus = append(found.surplus, row.SortKey)
		}
		if len(row.SortKey) > 0 {
			hasField, allExpire = true, allExpire && !row.Expires.IsZero()
		}
		return true
	})
	getsExpiry := records[0].Hash != nil && m.hashes.obstacle == ""
	found.expiry = hasField && allExpire && !getsExpiry
	return found, err
}
