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

// This file chooses the key of documents, if no flag names it.

// chooseKey takes the usual column, or else an id that tells all rows apart, or else an id under which the table
// already has these documents. Failing all, it generates keys.
func (m *importer) chooseKey(ctx context.Context) (*importPlan, error) {
	trial := m.options
	trial.Types = transfer.Types{} // a cell of the wrong type must not change the keys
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
		if 2*census.repeats >= census.keys { // the column refers to something else, as in a log of events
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

// maxComparedKeys keeps their hashes within 40 MB. docs/reference/limits.md states it.
const maxComparedKeys = 5_000_000

// keyCensus says how well a column tells the rows apart. The zero value knows of no repeats.
type keyCensus struct {
	lacking       bool // some row has no key
	keys, repeats int
	seed          maphash.Seed
	// repeated has the sorted hashes of the keys that occur several times, and ahead counts their repeats to come.
	repeated []uint64
	ahead    []int32
}

// takeCensus examines the records behind the first done ones.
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

// flaw says why the column does not tell all rows apart, or returns "" if it does.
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

// comesAgain takes the records in their order, and reports whether a later one has the same key.
func (c *keyCensus) comesAgain(r transfer.Record) bool {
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
