// Package setcount counts the records of each set in a replica of a table of model bins.
//
// The counts are not stored, because expiry and truncation remove records without visiting them. Instead, a
// census scans all records as of one point in time, and every write applied after that adjusts the result in
// memory. The counts never affect the result of applying a log entry.
package setcount

import (
	"cmp"
	"maps"
	"sync"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
)

// maxSets is the maximum number of sets that are counted separately in one replica. The records of any
// further sets are counted together with the records that have no set.
const maxSets = 100_000

// An Amount holds totals for a group of records, or the difference between two such totals.
type Amount struct {
	Objects  int64
	Bytes    int64 // as computed by bins.Size
	Expiring int64 // the number of objects with a TTL
}

// Plus returns the sum of two amounts.
func (a Amount) Plus(b Amount) Amount {
	return Amount{a.Objects + b.Objects, a.Bytes + b.Bytes, a.Expiring + b.Expiring}
}

// Accuracy indicates how far the counts may differ from the actual records.
type Accuracy uint8

// The accuracy levels, from best to worst.
const (
	Exact Accuracy = iota
	// Drifted counts may include expired records, or miss records that have survived a truncation.
	Drifted
	// Invalid counts may be completely wrong, for example after a restart, a split or a truncation by time.
	Invalid
)

// Changes is an ordered list of the changes that writes have made to the counts. The zero value is empty.
type Changes struct {
	list     []change
	accuracy Accuracy
	// firstExpiry is the earliest expiry of the added records, or 0 if none expires.
	firstExpiry uint32
}

type change struct {
	set      string
	by       Amount
	truncate bool // truncates all sets if set is empty
}

// maxIdleChanges is the maximum list capacity that a Changes keeps when it is reset.
const maxIdleChanges = 256

// Add counts a stored record. expire is 0 if the record does not expire.
func (c *Changes) Add(value []byte, expire uint32) {
	c.count(value, expire, 1)
	c.firstExpiry = earlier(c.firstExpiry, expire)
}

// Remove is the reverse of Add.
func (c *Changes) Remove(value []byte, expire uint32) { c.count(value, expire, -1) }

func (c *Changes) count(value []byte, expire uint32, sign int64) {
	r, _ := row.Decode(value) // a corrupt record is still counted
	var size bins.Size
	size.AddBins(r.Bins)
	by := Amount{Objects: sign, Bytes: sign * int64(size.Total(len(r.Set), len(r.UserKey), expire != 0))}
	if expire != 0 {
		by.Expiring = sign
	}
	if n := len(c.list) - 1; n >= 0 && !c.list[n].truncate && c.list[n].set == string(r.Set) {
		c.list[n].by = c.list[n].by.Plus(by)
		return
	}
	c.list = append(c.list, change{set: string(r.Set), by: by})
}

// Truncate records the removal of all records of a set, or of all sets if set is empty.
func (c *Changes) Truncate(set []byte) {
	c.list = append(c.list, change{set: string(set), truncate: true})
	c.Degrade(Drifted) // records from a cluster whose clock is ahead survive the truncation
}

// Degrade lowers the accuracy, to record that records may have changed without being counted.
func (c *Changes) Degrade(to Accuracy) { c.accuracy = max(c.accuracy, to) }

func (c *Changes) reset() {
	list := c.list[:0]
	if cap(list) > maxIdleChanges {
		list = nil
	}
	*c = Changes{list: list}
}

// earlier returns the earlier of two expiries, where 0 means never.
func earlier(a, b uint32) uint32 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// counts is the result of a census, plus all changes since the census started.
type counts struct {
	sets        map[string]Amount
	accuracy    Accuracy
	firstExpiry uint32
}

func (c *counts) add(set string, by Amount) {
	if c.sets == nil {
		c.sets = map[string]Amount{}
	}
	old, known := c.sets[set]
	if !known && len(c.sets) >= maxSets {
		set, old = "", c.sets[""]
	}
	c.sets[set] = old.Plus(by)
}

func (c *counts) apply(changes *Changes) {
	for _, one := range changes.list {
		switch {
		case !one.truncate:
			c.add(one.set, one.by)
		case one.set == "":
			clear(c.sets)
		default:
			delete(c.sets, one.set)
		}
	}
	c.accuracy, c.firstExpiry = max(c.accuracy, changes.accuracy), earlier(c.firstExpiry, changes.firstExpiry)
}

// A Tally holds the record counts of a replica. The zero value is ready to use, but invalid until its first
// census. It is safe for concurrent use.
type Tally struct {
	mu      sync.Mutex
	current counts
	counted bool    // a census has been completed
	census  *Census // the census in progress, or nil
}

// Apply updates the counts with changes that have been stored, and resets changes.
func (t *Tally) Apply(changes *Changes) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current.apply(changes)
	if t.census != nil {
		t.census.follow(changes)
	}
	changes.reset()
}

// Invalidate marks the counts as invalid because the records have been replaced. They remain available as an
// estimate until the next census.
func (t *Tally) Invalidate() { t.Apply(&Changes{accuracy: Invalid}) }

// Accuracy returns the accuracy of the counts at nowSec, which is in the same unit as record expiries.
func (t *Tally) Accuracy(nowSec uint32) Accuracy {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := &t.current
	switch {
	case !t.counted:
		return Invalid
	case c.firstExpiry != 0 && c.firstExpiry <= nowSec:
		return max(c.accuracy, Drifted)
	}
	return c.accuracy
}

// Sets returns the counts for each set. During the first census, they cover only the records scanned so far.
func (t *Tally) Sets() map[string]Amount {
	t.mu.Lock()
	sets := t.current.sets
	if !t.counted && t.census != nil {
		sets = t.census.sets
	}
	sets = maps.Clone(sets)
	t.mu.Unlock()
	for set, a := range sets { // a count can be negative if an uncounted record was removed
		objects := max(a.Objects, 0)
		sets[set] = Amount{objects, max(a.Bytes, 0), min(max(a.Expiring, 0), objects)}
	}
	return sets
}
