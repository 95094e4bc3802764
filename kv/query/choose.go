package query

import (
	"cmp"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// Limits for the probe function, which compares candidate indexes by counting their entries. It first counts at
// most shortProbe entries per candidate. If those counts do not identify the best candidate, it counts again, up
// to longProbe entries.
const (
	shortProbe = 32
	longProbe  = 512
	// fewEntries is the number of entries up to which reading them is cheaper than probing other indexes.
	fewEntries = 16
)

// A candidate is one possible access path for a query: an index, or the stored keys.
type candidate struct {
	index *setting.Index // nil for a read of the stored keys
	expr.Narrowing
	ordering
	// ofHashKey is true if the query has a single hash key, and the spans contain only its records.
	ofHashKey bool
	// displaced is the candidate that originally ranked first, if a probe chose this candidate instead.
	displaced *candidate
	// wide is the Narrowing for an index of any content. The embedded one may rely on the forms in this shard.
	wide expr.Narrowing
}

// givesOrder reports whether the candidate returns records in the query's order, or usually needs to sort only a few.
func (c *candidate) givesOrder() bool { return !c.has(needsSort) || c.has(resumesSort) }

func (c *candidate) id() uint64 {
	if c == nil || c.index == nil {
		return 0
	}
	return c.index.ID()
}

func (c *candidate) paths() []string {
	if c.index == nil {
		return nil
	}
	return c.index.Fields.Paths.Strings()
}

// fixesPositions reports whether a record's position in the index stays the same for as long as the record
// matches the filter. This is true if every indexed path is the hash key, the sort key, or a path that the
// filter restricts to a single value.
func (c *candidate) fixesPositions() bool {
	for i, path := range c.paths() {
		single := i < len(c.Equal) && c.Equal[i] == 1
		if !single && path != hashKeyPath && path != sortKeyPath {
			return false
		}
	}
	return c.index != nil
}

// compareRanks sorts better candidates first. In order of priority, it prefers more equality conditions, the
// requested sort order, a range condition, and a field that is required to exist.
func compareRanks(a, b *candidate) int {
	return cmp.Or(
		len(b.Equal)-len(a.Equal),
		trueFirst(a.Used > 0, b.Used > 0),
		trueFirst(a.givesOrder(), b.givesOrder()),
		trueFirst(a.Ranged, b.Ranged),
		b.Used-a.Used,
	)
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// choose returns the access path for the query, or nil if there is none. It only returns an index that is
// still being built if the query requires that index, or if there is no alternative.
func (p *Plan) choose(declared []setting.Index, shard Shard) *candidate {
	var ready []*candidate
	var unready *candidate
	for i := range declared {
		x := &declared[i]
		if x.Name == p.Index {
			return p.indexCandidate(x, shard)
		}
		if p.Index != "" || p.Settled && x.ID() != p.Chosen {
			continue
		}
		if x.ID() == p.OlderThan {
			break
		}
		c := p.indexCandidate(x, shard)
		switch {
		case !p.covers(x) || !p.fits(c):
		case p.Settled:
			return c
		case shard.Ready(x.ID()):
			ready = append(ready, c)
		case unready == nil:
			unready = c
		}
	}
	if p.Index != "" {
		return nil
	}
	if p.Reverse && p.showsWalkOrder() && len(ready) > 0 {
		// The caller relies on the index order, so the choice must not depend on the data or on the release.
		return slices.MaxFunc(ready, func(a, b *candidate) int { return a.Used - b.Used }) // the oldest index wins a tie
	}
	slices.SortStableFunc(ready, compareRanks) // the oldest index wins a tie
	ready = p.withStoredKeys(ready)
	if len(ready) == 0 {
		return unready
	}
	return probe(shard, ready[0], ready[1:])
}

// covers reports whether the index includes all sort keys that the query can match.
func (p *Plan) covers(x *setting.Index) bool {
	return expr.Span(p.sortKeys).Within(expr.WithPrefix(x.Fields.Prefix))
}

// fits reports whether an index can be used for a query that does not name it explicitly.
func (p *Plan) fits(c *candidate) bool {
	switch {
	case len(p.HashKey) > 0 && p.showsWalkOrder():
		return false // the results are guaranteed to be in sort key order
	case c.Used > 0:
		return true
	case p.order == nil || c.has(needsSort) || p.hashKeys != nil:
		return false
	case c.has(lacksMissing):
		return p.MayScan && p.Reverse // in reverse, unindexed records come last and are rarely needed
	}
	return p.MayScan || p.Where == nil
}

// showsWalkOrder reports whether the caller receives the records in the order in which the shard reads them. It
// always returns true for a request in the older format (see kv.Select.Extended). The next page of such a
// request may be served by a different server, which reads the hash keys directly instead of using an index.
func (p *Plan) showsWalkOrder() bool {
	return !p.Extended() || p.order == nil && p.fold == nil && p.Mode != kv.SelectCount
}

// withStoredKeys extends the ranked list with a candidate that uses no index and reads the stored keys directly.
// It does so only if such a read is allowed and might be better than the other candidates.
func (p *Plan) withStoredKeys(ranked []*candidate) []*candidate {
	competes := p.hashKeys != nil && !p.showsWalkOrder()
	lastResort := len(ranked) == 0 && (p.hashKeys != nil || p.MayScan)
	if !competes && !lastResort {
		return ranked
	}
	stored := &candidate{Narrowing: expr.Narrowing{Spans: p.storedSpans()}}
	if p.order == nil || p.order.paths == nil && !p.order.mustSort {
		return slices.Insert(ranked, 0, stored)
	}
	stored.flags = needsSort
	i := slices.IndexFunc(ranked, func(c *candidate) bool { return c.ofHashKey && c.givesOrder() })
	if i < 0 {
		return slices.Insert(ranked, 0, stored)
	}
	ranked[0], ranked[i] = ranked[i], ranked[0]
	return ranked
}

// onlyHashKey returns the query's hash key if there is exactly one, and nil otherwise.
func (p *Plan) onlyHashKey() []byte {
	if len(p.hashKeys) == 1 {
		return p.hashKeys[0]
	}
	return nil
}

// indexCandidate describes the use of an index. shard may be nil if the candidate will not be read.
func (p *Plan) indexCandidate(x *setting.Index, shard Shard) *candidate {
	hashKey := p.onlyHashKey()
	c := &candidate{index: x, Narrowing: p.Where.Narrow(x.Fields.Paths, hashKey)}
	switch {
	case hashKey == nil:
	case len(c.Equal) == x.Fields.Paths.Len() && len(c.Spans)*len(hashKey) <= maxNarrowingBytes:
		c.ofHashKey = true // in a position, the stored key follows the fields
		for i, s := range c.Spans {
			c.Spans[i] = expr.WithPrefix(key.AppendStored(slices.Clip(s.From), hashKey, nil))
		}
	default:
		c.ofHashKey = slices.Contains(c.paths()[:len(c.Equal)], hashKeyPath)
	}
	c.wide = c.Narrowing
	if c.Times != nil && shard != nil {
		c.Narrowing = c.With(shard.TimeForms(x.Fields))
	}
	if p.order == nil {
		return c
	}
	paths := c.paths()
	c.ordering = p.order.within(paths, c.Equal)
	if c.has(needsSort) && p.beginsOrderByTime(c) {
		c.ordering = ordering{flags: needsSort | resumesSort, skip: len(c.Equal), ordered: 1 << len(c.Equal)}
	}
	if c.Used == 0 && p.Index == "" && !slices.Contains(alwaysPresent, paths[0]) {
		c.flags |= lacksMissing
	}
	return c
}

// probe counts index entries to choose between candidates. It returns the first candidate, unless one of the
// rivals has fewer than half as many entries.
func probe(shard Shard, first *candidate, rivals []*candidate) *candidate {
	rivals = slices.DeleteFunc(rivals, first.narrowsLike)
	if len(rivals) == 0 {
		return first
	}
	for _, most := range [...]int{shortProbe, longProbe} {
		entries := shard.Probe(first.id(), first.Spans, most)
		best, bar := first, entries/2
		for i := 0; i < len(rivals) && entries > fewEntries && bar > 0; i++ {
			n := shard.Probe(rivals[i].id(), rivals[i].Spans, bar)
			if n < bar {
				best, bar = rivals[i], n/2
			}
		}
		if best != first {
			best.displaced = first
			return best
		}
		if entries < most {
			first.flags |= tentative
			break
		}
	}
	return first
}

// narrowsLike reports whether c uses all the indexed paths that the rival candidate uses to restrict its key
// range. If so, the rival cannot be better than c.
func (c *candidate) narrowsLike(rival *candidate) bool {
	own := c.paths()[:c.Used]
	return !slices.ContainsFunc(rival.paths()[:rival.Used], func(path string) bool { return !slices.Contains(own, path) })
}
