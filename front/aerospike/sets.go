package aerospike

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
)

// listSets answers sets, sets/NAMESPACE and sets/NAMESPACE/SET for the replicas on this node.
func (s *session) listSets(v *view, q *question) string {
	var b strings.Builder
	var failure error
	for i := range v.tables {
		t := &v.tables[i]
		if wanted := q.namespace(); wanted != "" && wanted != t.Name || s.front.o.Guard.May(s.who, acl.Read, t.Name) != nil {
			continue
		}
		sets, err := s.countSets(t)
		switch {
		case err != nil:
			failure = err // the others are still begun
		case len(q.args) > 1:
			return s.describeSet(t, q.args[1], sets[q.args[1]])
		}
		for _, set := range slices.Sorted(maps.Keys(sets)) {
			if set != "" && !strings.ContainsAny(set, ":;\t\n") {
				fmt.Fprintf(&b, "ns=%s:set=%s:%s", t.Name, set, s.describeSet(t, set, sets[set]))
			}
		}
	}
	if failure != nil {
		return infoError(aerospike.ServerError, failure)
	}
	return b.String()
}

func (s *session) describeSet(t *mapped, set string, has amount) string {
	indexes := 0
	for _, x := range s.front.settingsOf(t).Indexes {
		if x.Set == set {
			indexes++
		}
	}
	return fmt.Sprintf("objects=%d:tombstones=0:data_used_bytes=%d:sindexes=%d;", has.objects, has.bytes, indexes)
}

// countSets returns the sets of a namespace, with those that have had records since the node started and
// those that have an index.
func (s *session) countSets(t *mapped) (map[string]amount, error) {
	replicas, err := s.count(t)
	if err != nil {
		return nil, err
	}
	sets := map[string]amount{}
	for _, r := range replicas {
		if r.sets == nil {
			return nil, errors.New("there are too many sets to list")
		}
		for set, has := range r.sets {
			has.add(sets[set])
			sets[set] = has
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
			sets[set] = amount{}
		}
	}
	return sets, nil
}
