package query

import (
	"cmp"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// A probe counts the entries of each candidate up to shortProbe, and up to longProbe if that tells them not apart.
const (
	shortProbe = 32
	longProbe  = 512
	// fewEntries are read sooner than other indexes are probed.
	fewEntries = 16
)

// candidate is one way to read the records of a query.
type candidate struct {
	index *setting.Index // nil for the stored keys
	expr.Narrowing
	ordering
	// ofHashKey says that the spans hold only records of the query's one hash key.
	ofHashKey bool
	// displaced is the candidate that ranked first, if a probe has preferred this one.
	displaced *candidate
}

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

// fixesPositions reports whether each path of an index is a key, or has only one value that passes the filter.
func (c *candidate) fixesPositions() bool {
	for i, path := range c.paths() {
		single := i < len(c.Equal) && c.Equal[i] == 1
		if !single && path != hashKeyPath && path != sortKeyPath {
			return false
		}
	}
	return c.index != nil
}

// compareRanks puts more equalities first, then the wanted order, then a range, then a field that must exist.
func compareRanks(a, b *candidate) int {
	return cmp.Or(
		len(b.Equal)-len(a.Equal),
		trueFirst(a.Used > 0, b.Used > 0),
		trueFirst(!a.has(needsSort), !b.has(needsSort)),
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

// choose returns how the query is read, or nil if it cannot be. It returns an index that is not built only if the query
// insists on it, or has no other way.
func (p *Plan) choose(declared []setting.Index, shard Shard) *candidate {
	var ready []*candidate
	var unready *candidate
	for i := range declared {
		x := &declared[i]
		if x.Name == p.Index {
			return p.indexCandidate(x)
		}
		if p.Index != "" || p.Settled && x.ID() != p.Chosen {
			continue
		}
		if x.ID() == p.OlderThan {
			break
		}
		c := p.indexCandidate(x)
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
		// The caller relies on the order of an index, so the choice must depend neither on the data nor on the release.
		return slices.MaxFunc(ready, func(a, b *candidate) int { return a.Used - b.Used }) // the oldest of equals
	}
	slices.SortStableFunc(ready, compareRanks) // the oldest of equals stays first
	ready = p.withStoredKeys(ready)
	if len(ready) == 0 {
		return unready
	}
	return probe(shard, ready[0], ready[1:])
}

// covers reports whether an index takes all sort keys of the query.
func (p *Plan) covers(x *setting.Index) bool {
	return expr.Span(p.sortKeys).Within(expr.WithPrefix(x.Fields.Prefix))
}

// fits reports whether an index may serve a query that does not name it.
func (p *Plan) fits(c *candidate) bool {
	switch {
	case len(p.HashKey) > 0 && p.showsWalkOrder():
		return false // the order of sort keys is promised
	case c.Used > 0:
		return true
	case p.order == nil || c.has(needsSort) || p.hashKeys != nil:
		return false
	case c.has(lacksMissing):
		return p.MayScan && p.Reverse // so the records that the index lacks come last, and are rarely needed
	}
	return p.MayScan || p.Where == nil
}

// showsWalkOrder reports whether the caller gets the records in the order in which they are read. A request in the
// earlier form counts as such, since its next page may go to a server that reads hash keys without an index.
func (p *Plan) showsWalkOrder() bool {
	return !p.Extended() || p.order == nil && p.fold == nil && p.Mode != kv.SelectCount
}

// withStoredKeys adds the read without an index to some ranked indexes, where it is allowed and may be better.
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
	i := slices.IndexFunc(ranked, func(c *candidate) bool { return c.ofHashKey && !c.has(needsSort) })
	if i < 0 {
		return slices.Insert(ranked, 0, stored)
	}
	ranked[0], ranked[i] = ranked[i], ranked[0]
	return ranked
}

// onlyHashKey returns the hash key of a query that has exactly one, or nil.
func (p *Plan) onlyHashKey() []byte {
	if len(p.hashKeys) == 1 {
		return p.hashKeys[0]
	}
	return nil
}

func (p *Plan) indexCandidate(x *setting.Index) *candidate {
	hashKey := p.onlyHashKey()
	c := &candidate{index: x, Narrowing: p.Where.Narrow(x.Fields.Paths, hashKey)}
	switch {
	case hashKey == nil:
	case len(c.Equal) == x.Fields.Paths.Len() && len(c.Spans)*len(hashKey) <= maxNarrowingBytes:
		c.ofHashKey = true // the stored key follows the fields
		for i, s := range c.Spans {
			c.Spans[i] = expr.WithPrefix(key.AppendStored(slices.Clip(s.From), hashKey, nil))
		}
	default:
		c.ofHashKey = slices.Contains(c.paths()[:len(c.Equal)], hashKeyPath)
	}
	if p.order == nil {
		return c
	}
	paths := c.paths()
	c.ordering = p.order.within(paths, c.Equal)
	if c.Used == 0 && p.Index == "" && !slices.Contains(alwaysPresent, paths[0]) {
		c.flags |= lacksMissing
	}
	return c
}

// probe returns the first-ranked candidate, unless a rival has less than half as many entries.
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

// narrowsLike reports whether c narrows by every path that a rival narrows by. The rival then cannot be better.
func (c *candidate) narrowsLike(rival *candidate) bool {
	own := c.paths()[:c.Used]
	return !slices.ContainsFunc(rival.paths()[:rival.Used], func(path string) bool { return !slices.Contains(own, path) })
}
