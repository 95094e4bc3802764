package bulk

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
)

// This file chooses the key column for imported documents when no flag specifies it.

// chooseKey chooses the key column for an import of documents. It uses the first of these that applies:
//
//   - The default key column.
//   - An id column whose values are unique across all rows.
//   - An id column with missing or duplicate values, if the table already stores these documents under those ids.
//
// If no column qualifies, the returned plan specifies generated keys.
func (m *importer) chooseKey(ctx context.Context) (*importPlan, error) {
	trial := m.options
	trial.Types = transfer.Types{} // a cell with the wrong type must not affect the choice of key
	if m.yieldsRecords(ctx, trial) {
		return &importPlan{}, nil
	}
	best := &importPlan{GeneratesKeys: true, WhyGenerated: "no row has an id"}
	for _, name := range transfer.IDColumns {
		plan := &importPlan{KeyColumn: name}
		o := plan.applyTo(trial)
		if !m.yieldsRecords(ctx, o) {
			continue
		}
		census := m.takeCensus(ctx, o, 0)
		flaw, err := census.flaw(name)
		if flaw == "" || err != nil {
			return plan, err
		}
		if !best.GeneratesKeys {
			continue
		}
		best.WhyGenerated, plan.WhyRejected = flaw, flaw
		// mostly duplicates, so the column identifies something else, as in an event log
		if 2*census.repeats >= census.keys {
			continue
		}
		refreshes, err := m.refreshesTable(ctx, o)
		if err != nil {
			return nil, err
		}
		if refreshes {
			best = plan
		}
	}
	return best, nil
}

func (m *importer) yieldsRecords(ctx context.Context, o transfer.Options) (found bool) {
	m.survey(ctx, o, func(_ transfer.Record, err error) bool {
		found = err == nil
		return !found
	})
	return found
}

// maxComparedKeys limits the number of keys checked for uniqueness, so that their hashes fit in 40 MB. The
// limit is documented in docs/reference/limits.md.
const maxComparedKeys = 5_000_000

// keyCensus records whether a candidate key column has missing values, and which of its values are duplicates. A
// zero keyCensus has no duplicates.
type keyCensus struct {
	lacking       bool // some row has no key
	keys, repeats int
	seed          maphash.Seed
	// repeated holds the sorted hashes of the keys that occur more than once. ahead[i] is the number of
	// duplicates of repeated[i] that have not been read yet.
	repeated []uint64
	ahead    []int32
}

// takeCensus reads the input and looks for missing and duplicate keys. The search for duplicates skips the first
// records of the input; the "done" parameter gives their number.
func (m *importer) takeCensus(ctx context.Context, o transfer.Options, done int64) keyCensus {
	c := keyCensus{seed: maphash.MakeSeed()}
	var hashes []uint64
	var read int64
	m.survey(ctx, o, func(r transfer.Record, err error) bool {
		if err == nil || errors.As(err, new(*transfer.Malformed)) {
			read++
		}
		if err == nil && read > done {
			hashes = append(hashes, c.hash(r))
		}
		c.lacking = c.lacking || transfer.LacksKey(err)
		return len(hashes) <= maxComparedKeys
	})
	slices.Sort(hashes)
	c.keys = len(hashes)
	for i := 1; i < len(hashes); i++ {
		if hashes[i] != hashes[i-1] {
			continue
		}
		if i == 1 || hashes[i] != hashes[i-2] {
			c.repeated, c.ahead = append(c.repeated, hashes[i]), append(c.ahead, 0)
		}
		c.ahead[len(c.ahead)-1]++
		c.repeats++
	}
	return c
}

func (c *keyCensus) hash(r transfer.Record) uint64 {
	return maphash.Bytes(c.seed, appendIdentity(nil, r))
}

// flaw returns the reason why column cannot serve as a unique key, or "" if it can.
func (c *keyCensus) flaw(column string) (string, error) {
	switch {
	case c.lacking:
		return "some rows have no " + column, nil
	case c.keys > maxComparedKeys:
		return "", cli.Usagef(fmt.Sprintf(
			"there are too many rows to check whether the column %s is unique; use --hash_key_column %[1]s or --generate_keys",
			column))
	case c.repeats > 0:
		return "values of the column " + column + " repeat", nil
	}
	return "", nil
}

// hasLaterDuplicate reports whether a later record has the same key as r. It must be called for the records in input
// order.
func (c *keyCensus) hasLaterDuplicate(r transfer.Record) bool {
	if c.repeats == 0 {
		return false
	}
	i, found := slices.BinarySearch(c.repeated, c.hash(r))
	if !found || c.ahead[i] == 0 {
		return false
	}
	c.ahead[i]--
	return true
}
