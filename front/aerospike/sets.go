package aerospike

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/replica/setcount"
)

// listSets answers sets, sets/NAMESPACE and sets/NAMESPACE/SET for the replicas on this node. It lists only the
// sets that the caller is allowed to read.
func (s *session) listSets(v *view, q *question) string {
	wanted := q.namespace()
	tables := slices.DeleteFunc(slices.Clone(v.tables), func(t mapped) bool { return wanted != "" && wanted != t.Name })
	s.updateCounts(tables...)
	var b strings.Builder
	for i := range tables {
		t := &tables[i]
		if len(q.args) > 1 {
			if err := s.maySeeSet(t, q.args[1]); err != nil { // an empty answer would mean that the set has no records
				return infoError(aerospike.RoleViolation, err)
			}
		} else if !s.mayCountAnySet(t) {
			continue
		}
		sets, err := s.countSets(t)
		if err != nil {
			return infoError(aerospike.ServerError, err)
		}
		if len(q.args) > 1 {
			return s.describeSet(t, q.args[1], sets[q.args[1]])
		}
		for _, set := range slices.Sorted(maps.Keys(sets)) {
			if set != "" && !strings.ContainsAny(set, ":;\t\n") && s.maySeeSet(t, set) == nil {
				fmt.Fprintf(&b, "ns=%s:set=%s:%s", t.Name, set, s.describeSet(t, set, sets[set]))
			}
		}
	}
	return b.String()
}

func (s *session) describeSet(t *mapped, set string, has setcount.Amount) string {
	all, indexes := s.front.settingsOf(t).Indexes, 0
	for _, x := range all {
		if x.Set == set && !isUnnamed(x) {
			indexes++
		}
	}
	return fmt.Sprintf("objects=%d:tombstones=0:data_used_bytes=%d:sindexes=%d:enable-index=%t;",
		has.Objects, has.Bytes, indexes, slices.ContainsFunc(all, isIndexOfSet(set)))
}

// countSets returns the sets of a namespace, with those that have had records since the node started and
// those that have an index. It does not check rights.
func (s *session) countSets(t *mapped) (map[string]setcount.Amount, error) {
	replicas, err := s.front.knownCounts(t.ID)
	if err != nil {
		return nil, err
	}
	sets := map[string]setcount.Amount{}
	for _, r := range replicas {
		for set, has := range r.Sets {
			sets[set] = sets[set].Plus(has)
		}
	}
	seen := s.front.tally(t.ID)
	seen.noteSets(slices.Collect(maps.Keys(sets))...)
	empty := seen.notedSets()
	for _, x := range s.front.settingsOf(t).Indexes {
		empty = append(empty, x.Set)
	}
	for _, set := range empty {
		if _, listed := sets[set]; !listed {
			sets[set] = setcount.Amount{}
		}
	}
	return sets, nil
}
