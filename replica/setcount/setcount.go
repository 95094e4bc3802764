// Package setcount counts the records of each set in a replica of model bins.
//
// No counter is stored, because expiry and truncation remove records without touching them. Instead, a census reads all
// records of one moment, and every write that is applied after that moment adjusts the result in memory. The counts
// never influence what apply does.
package setcount

import (
	"cmp"
	"maps"
	"sync"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
)

// maxSets bounds the sets of a replica that are counted separately. The records of further sets are counted with those
// that have no set.
const maxSets = 100_000

// Amount describes some records, or a difference between two such descriptions.
type Amount struct {
	Objects  int64
	Bytes    int64 // as bins.Size has it
	Expiring int64 // the number of objects with a TTL
}

// Plus returns the sum of two amounts.
func (a Amount) Plus(b Amount) Amount {
	return Amount{a.Objects + b.Objects, a.Bytes + b.Bytes, a.Expiring + b.Expiring}
}

// Accuracy says how far counts may have moved from the records.
type Accuracy uint8

// The accuracies, from the best to the worst.
const (
	Exact Accuracy = iota
	// Drifted counts may include expired records, or lack the writes of other clusters.
	Drifted
	// Invalid counts may be far off, as after a restart, a split or a truncation by time.
	Invalid
)

// Changes collects what some writes have done to the counts, in order. The zero value is empty.
type Changes struct {
	list     []change
	accuracy Accuracy
	// firstExpiry is the earliest expiry of the added records, or 0.
	firstExpiry uint32
}

type change struct {
	set      string
	by       Amount
	truncate bool // of all sets, if set is empty
}

// maxIdleChanges bounds the list that empty Changes retain.
const maxIdleChanges = 256

// Add counts a stored record, whose expiry is 0 if it has none.
func (c *Changes) Add(value []byte, expire uint32) {
	c.count(value, expire, 1)
	c.firstExpiry = earlier(c.firstExpiry, expire)
}

// Remove is the reverse of Add.
func (c *Changes) Remove(value []byte, expire uint32) { c.count(value, expire, -1) }

func (c *Changes) count(value []byte, expire uint32, sign int64) {
	r, _ := row.Decode(value) // a damaged record is still a record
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

// Truncate removes all records of a set, or of all sets if set is empty.
func (c *Changes) Truncate(set []byte) {
	c.list = append(c.list, change{set: string(set), truncate: true})
	c.Degrade(Drifted) // a record from a cluster whose clock is ahead survives
}

// Degrade notes that records may have changed without being counted.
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

// counts is the result of a census, with the changes since its moment.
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

// Tally holds the counts of a replica. The zero value has had no census. It is safe for concurrent use.
type Tally struct {
	mu      sync.Mutex
	current counts
	counted bool    // current comes from a census
	census  *Census // in progress, or nil
}

// Apply adjusts the counts by changes that have been stored, and empties changes.
func (t *Tally) Apply(changes *Changes) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current.apply(changes)
	if t.census != nil {
		t.census.follow(changes)
	}
	changes.reset()
}

// Invalidate says that the records have been replaced. The counts serve as an estimate until the next census.
func (t *Tally) Invalidate() { t.Apply(&Changes{accuracy: Invalid}) }

// Accuracy returns that of the counts at a time, in the seconds of expiries.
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

// Sets returns the counts by set. During the first census, they cover the records that it has read so far.
func (t *Tally) Sets() map[string]Amount {
	t.mu.Lock()
	sets := t.current.sets
	if !t.counted && t.census != nil {
		sets = t.census.sets
	}
	sets = maps.Clone(sets)
	t.mu.Unlock()
	for set, a := range sets { // a record can be removed without having been counted
		objects := max(a.Objects, 0)
		sets[set] = Amount{objects, max(a.Bytes, 0), min(max(a.Expiring, 0), objects)}
	}
	return sets
}
