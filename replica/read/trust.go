package read

import (
	"math"
	"math/rand/v2"
	"sync/atomic"
)

const (
	// trustAfter is the number of index entries that must match their records before a shard checks only a sample.
	trustAfter = 1000
	// From then on, one in sampleOneIn entries is checked.
	sampleOneIn = 16
)

// entryTrust decides whether a query must parse a record to verify the index entry that points to the record.
// Apply writes a record and its entries in one batch, so only a bug or damaged data can cause a mismatch. After
// the first mismatch, every entry of the shard is checked until the replica is reopened.
type entryTrust struct {
	matches atomic.Int64 // counts up to trustAfter; far below zero after a difference
}

// confirms reports whether an entry matches its record. It calls check unless the entry can be trusted.
func (t *entryTrust) confirms(check func() bool) bool {
	trusted := t.matches.Load() >= trustAfter
	if trusted && rand.N(sampleOneIn) != 0 {
		return true
	}
	matches := check()
	switch {
	case !matches:
		t.matches.Store(math.MinInt64)
	case !trusted:
		t.matches.Add(1)
	}
	return matches
}
