package sim

import (
	"slices"

	"github.com/arionkv/arion/client"
)

// plantCachedRanges has the row cache hold the rows and counts of hash keys that later rows and the ways change: by
// locks, rules, wipes, expiry and loads. Wherever the records arrive, ranges and counts must agree with single reads.
func (x *crossing) plantCachedRanges() func(fate) {
	expiring := lowKeys("cached", 1)
	x.fill(formerLife, expiring...)
	hashKeys := slices.Concat(expiring, lowKeys("wiped", 1), lowKeys("loaded", 1), lockedKeys,
		[]string{deletedKeys[0], expiredKeys[0], persistedKeys[0], lockFlag})
	agree := func(at place) {
		for _, k := range hashKeys {
			want := len(live(x.fields(at, k, crossingFields+1)))
			for range 3 { // the second read fills the cache
				count, err := at.table().SortKeyCount(x.ctx, []byte(k))
				x.succeeds(err)
				x.equal("the count of "+k, want, int(count))
				all, err := at.table().MultiGetRange(x.ctx, []byte(k), client.RangeOptions{})
				x.succeeds(err)
				x.equal("the range of "+k, want, len(all.Records))
			}
		}
	}
	agree(x.from.records)
	return func(f fate) {
		if f == kept {
			agree(x.to.records)
		}
	}
}
