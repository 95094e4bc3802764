package apply

import (
	"cmp"
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
)

// This file limits the work that a log entry does on indexes. A 4 KB record can have 16,000 index entries, so
// neither the size of a write nor its record count bounds its cost. From release.CountedEntries on, work that
// can be split stops at one of the budgets below, after processing at least one record. indexlimit.go rejects
// writes that are too large and cannot be split.

// These limits determine what is stored, and must never change.
const (
	// entryIndexBytes limits the bytes of index entries per log entry. Once it is exceeded, the remaining
	// writes are postponed.
	entryIndexBytes = 4 << 20
	// buildIndexBytes limits the index work in one step of an index build.
	buildIndexBytes = 1 << 20
	// workPerRecord is the amount of index work that takes about as long as deleting a small record.
	workPerRecord = 128
	// parsedPerByte is the number of value bytes that can be parsed in the time it takes to write one byte of
	// an index entry.
	parsedPerByte = 8
)

// indexCost is the cost of updating the indexes for a set of record changes.
type indexCost struct {
	// bytes is the total key size plus overhead of all index entries that the records have before or after the
	// change.
	bytes int
	// parsed is the total size of the record values, counted once per index.
	parsed int
}

func (c *indexCost) add(other indexCost) {
	c.bytes += other.bytes
	c.parsed += other.parsed
}

// work combines both costs into one number that is proportional to the time the changes take.
func (c indexCost) work() int { return c.bytes + c.parsed/parsedPerByte }

// stepWork returns the budget for index updates, in units of indexCost.work. The budget applies to one step of a
// background rewrite or sweep. It also applies to a lazy write (a bulk change that may be deferred) when that
// write changes its records one by one.
func (l Limits) stepWork() int { return l.Records * workPerRecord }

// countsEntries reports whether the budgets for index work apply to this shard.
func (o *op) countsEntries() bool { return o.state.Indexes != nil && o.has(release.CountedEntries) }

// countsFieldEntries reports whether the budgets for index work apply and the table's model is records.
func (o *op) countsFieldEntries() bool { return o.countsEntries() && o.state.Indexes.OfFields() }

// indexedBeyond reports whether the log entry's index work exceeds the given budget.
func (o *op) indexedBeyond(work int) bool { return o.countsEntries() && o.indexed.work() > work }

// hasEnoughIndexEntries reports whether the current log entry has already changed more than entryIndexBytes of
// index entries, in which case w must wait for a later log entry; see MayTurnBack. It always returns false for a
// page of writes from another cluster, because such a page is split instead.
func (o *op) hasEnoughIndexEntries(w kv.Write) bool {
	_, divided := w.(*kv.Duplicate)
	return o.indexed.bytes > entryIndexBytes && o.countsFieldEntries() && !divided
}

// MayTurnBack reports whether some of the given writes might be postponed if they were proposed in one log
// entry, because their index entries could exceed the entry's budget.
func MayTurnBack(indexes *kv.Indexes, writes int, writeAt func(i int) kv.Write) bool {
	if !indexes.OfFields() {
		return false
	}
	bound, most := boundOf(indexes), 0
	for i := range writes - 1 {
		most += bound.ofWrite(writeAt(i))
		if most > entryIndexBytes {
			return true
		}
	}
	return false
}

// largeRunBytes is the total charged by chargeIndexes and chargeRow above which a run of log entries counts
// as large. It does not affect any result.
const largeRunBytes = 2 << 20

// OnLargeRun sets a callback that Apply calls once for each run of log entries that uses a lot of memory. The
// callback may block.
func (a *Applier) OnLargeRun(wait func()) { a.onLargeRun = wait }

// chargeIndexes adds the index cost of a change to two totals: the total of the current log entry, and the total
// of the current run (the log entries that are applied together).
func (o *op) chargeIndexes(c indexCost) {
	o.indexed.add(c)
	o.growRun(c.bytes)
}

// usualKeyBytes is the maximum length of a row key that is not counted towards largeRunBytes.
const usualKeyBytes = 128

// chargeRow counts a changed row towards largeRunBytes, because a small write can repeat a long hash key in
// many rows, or rewrite many large values. Values are counted only after the batch has grown beyond the size
// that ordinary writes produce.
func (o *op) chargeRow(key, value []byte) {
	if o.batch.Size() > maxMade {
		o.growRun(len(key) + len(value))
	} else if len(key) > usualKeyBytes {
		o.growRun(len(key))
	}
}

// growRun adds bytes to the run's total, and calls onLargeRun when the total first exceeds largeRunBytes.
func (o *op) growRun(bytes int) {
	wasSmall := o.runCharge <= largeRunBytes
	o.runCharge += bytes
	if wasSmall && o.runCharge > largeRunBytes && o.onLargeRun != nil {
		o.onLargeRun()
	}
}

// addRemoval computes the index cost of deleting a record, and adds that cost to the running total c. It adds
// nothing if the total already exceeds the budget. It returns true if the total exceeds the budget afterwards.
func (o *op) addRemoval(c *indexCost, budget int, stored, value []byte) (beyond bool) {
	if o.countsFieldEntries() && c.work() <= budget {
		c.add(o.fieldCost(stored, rowValue{value, true}, rowValue{}))
	}
	return c.work() > budget
}

// hasCostlyFields reports whether changing the hash key's fields one by one would need too much index work.
//
// The limit parameter is the number of fields above which the caller changes them lazily, whatever the index
// work. The caller passes 0 if it wants to avoid a deferred rule, and a larger work budget then applies. Read
// errors are saved and returned later by endChanges.
func (s *hashStore) hasCostlyFields(limit int) bool {
	o := s.o
	if !o.countsFieldEntries() || len(s.hashKey) == 0 {
		return false
	}
	if costly, known := s.costly[limit]; known {
		return costly
	}
	budget, maxBytes := o.limits.stepWork(), object.EagerRemoveBytes
	if limit == 0 {
		budget, maxBytes = entryIndexBytes, object.MaxWork
	}
	var cost indexCost
	var fields, size int
	costly := false
	err := o.walkAt(o.exactly(s.nowMS), fieldsOf(s.hashKey), func(k []byte, rec object.Record) bool {
		fields++
		size += len(rec.Value)
		costly = o.addRemoval(&cost, budget, k, rec.Value) && fields > 1
		return !costly && size <= maxBytes && fields <= cmp.Or(limit, maxBytes/overhead)
	})
	o.changes.err = errors.Join(o.changes.err, err)
	if s.unchanging {
		enter(&s.costly, limit, costly)
	}
	return costly
}
