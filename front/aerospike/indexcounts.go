package aerospike

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
)

// indexCounts holds the statistics that a census collected for one index. Query planners use them to choose
// between indexes.
type indexCounts struct {
	entries, records uint64
	values           bins.Distinct
}

func newIndexCounts() *indexCounts { return &indexCounts{values: bins.NewDistinct()} }

// add counts the entries that record r has in index x. Duplicate elements within the record count as one
// entry.
func (c *indexCounts) add(x *bins.Index, r *row.Row) {
	if x.Set != "" && x.Set != string(r.Set) {
		return
	}
	var entries [][bins.IndexValueLen]byte
	x.Entries(r.Bins, func(entry [bins.IndexValueLen]byte, _ []byte) bool {
		entries = append(entries, entry)
		c.values.Add(entry[:])
		return true
	})
	if len(entries) > 0 {
		slices.SortFunc(entries, func(a, b [bins.IndexValueLen]byte) int { return bytes.Compare(a[:], b[:]) })
		c.entries += uint64(len(slices.Compact(entries)))
		c.records++
	}
}

// text formats the statistics for sindex-stat. Each value is followed by a semicolon.
func (c *indexCounts) text() string {
	return fmt.Sprintf("entries=%d;entries_per_bval=%d;entries_per_rec=%d;",
		c.entries, c.per(c.values.Count()), c.per(c.records))
}

// per returns the number of entries divided by n, rounded to the nearest integer.
func (c *indexCounts) per(n uint64) uint64 { return (c.entries + n/2) / max(n, 1) }

// indexFigures formats the statistics of an index, summed over all replicas on this node. It returns "" if
// the caller is not allowed to read the namespace, or if the statistics are not available yet. It waits only
// briefly, because most callers just want to know whether the index is built.
func (s *session) indexFigures(t *mapped, x bins.Index) string {
	if s.front.o.Guard.May(s.who, acl.Read, t.Name) != nil {
		return ""
	}
	replicas, err := s.front.count(t.ID, s.infoBegan, quickCensus)
	if err != nil {
		return ""
	}
	sum := sumIndexCounts(replicas, x)
	if sum == nil {
		return ""
	}
	return sum.text()
}

// sumIndexCounts sums the statistics of index x over replicas. It returns nil if any replica has no
// statistics for x.
func sumIndexCounts(replicas []countedReplica, x bins.Index) *indexCounts {
	sum := newIndexCounts()
	for _, r := range replicas {
		c := r.indexes[x]
		if c == nil {
			return nil
		}
		sum.entries += c.entries
		sum.records += c.records
		sum.values.Merge(c.values)
	}
	return sum
}
