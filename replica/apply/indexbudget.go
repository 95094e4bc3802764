package apply

import (
	"cmp"
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
)

// A record of 4 KB can have 16,000 index entries, so neither the size of a write nor the number of its records bounds
// what it costs. From release.CountedEntries on, whatever can be divided ends at one of the budgets here, after at
// least one record. indexlimit.go refuses the writes that are too large and cannot be divided.

// These decide what is stored, and must never change.
const (
	// entryIndexBytes are the index entries after which the other writes of a log entry are turned back.
	entryIndexBytes = 4 << 20
	// buildIndexBytes end a step of a build.
	buildIndexBytes = 1 << 20
	// workPerRecord is the work on indexes that takes about as long as the delete of a small record.
	workPerRecord = 128
	// parsedPerByte is how many bytes of a value are parsed in the time that one byte of an index entry takes.
	parsedPerByte = 8
)

// indexCost is what changes of records cost in their indexes.
type indexCost struct {
	// bytes has the key and the overhead of each entry that the records have before or after.
	bytes int
	// parsed has the bytes of their values, once for each index.
	parsed int
}

func (c *indexCost) add(other indexCost) {
	c.bytes += other.bytes
	c.parsed += other.parsed
}

// work is proportional to the time that the changes take.
func (c indexCost) work() int { return c.bytes + c.parsed/parsedPerByte }

// stepWork bounds the indexCost.work of a lazy write that changes records one by one, and of a step of a pass or sweep.
func (l Limits) stepWork() int { return l.Records * workPerRecord }

// countsEntries reports whether the budgets apply.
func (o *op) countsEntries() bool { return o.state.Indexes != nil && o.has(release.CountedEntries) }

// countsFieldEntries is countsEntries for a table of model records.
func (o *op) countsFieldEntries() bool { return o.countsEntries() && o.state.Indexes.OfFields() }

// indexedBeyond reports whether the log entry has used up a budget for its work on indexes.
func (o *op) indexedBeyond(work int) bool { return o.countsEntries() && o.indexed.work() > work }

// hasEnoughIndexEntries reports whether a write must go into a later log entry; see MayTurnBack. The pages of another
// cluster are divided instead.
func (o *op) hasEnoughIndexEntries(w kv.Write) bool {
	_, divided := w.(*kv.Duplicate)
	return o.indexed.bytes > entryIndexBytes && o.countsFieldEntries() && !divided
}

// MayTurnBack reports whether a log entry may have no room for the index entries of all its writes.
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

// largeRunBytes is the sum of chargeIndexes and chargeRow from which a run counts as large. It changes no outcome.
const largeRunBytes = 2 << 20

// OnLargeRun sets a function that Apply calls once in each run that takes much memory. It may block.
func (a *Applier) OnLargeRun(wait func()) { a.onLargeRun = wait }

// chargeIndexes counts a change that is being made.
func (o *op) chargeIndexes(c indexCost) {
	o.indexed.add(c)
	o.growRun(c.bytes)
}

// usualKeyBytes is the length up to which the key of a row does not count towards largeRunBytes.
const usualKeyBytes = 128

// chargeRow counts a row that is being changed. A small write can repeat a long hash key in many rows, or rewrite many
// large values. Values count only once the batch is larger than ordinary writes make it.
func (o *op) chargeRow(key, value []byte) {
	if o.batch.Size() > maxMade {
		o.growRun(len(key) + len(value))
	} else if len(key) > usualKeyBytes {
		o.growRun(len(key))
	}
}

// growRun counts bytes, and calls onLargeRun when they make the run large.
func (o *op) growRun(bytes int) {
	wasSmall := o.runCharge <= largeRunBytes
	o.runCharge += bytes
	if wasSmall && o.runCharge > largeRunBytes && o.onLargeRun != nil {
		o.onLargeRun()
	}
}

// addRemoval adds the cost of deleting a record to c, unless that is beyond a budget already. It reports whether c is
// beyond the budget afterwards.
func (o *op) addRemoval(c *indexCost, budget int, stored, value []byte) (beyond bool) {
	if o.countsFieldEntries() && c.work() <= budget {
		c.add(o.fieldCost(stored, rowValue{value, true}, rowValue{}))
	}
	return c.work() > budget
}

// hasCostlyFields reports whether the fields of the hash key are too costly in their indexes to be changed one by one.
// limit is the number of records from which they are too many anyway. It is 0 if a rule is to be avoided, and the
// budget is larger then. A failed read is saved for endChanges.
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
