package aerospike

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
)

// countTimeout bounds a sets command. No counters are maintained, so each one scans the records,
// and monitoring tools send it repeatedly.
const countTimeout = 2 * time.Second

var errTooManyToCount = errors.New("the records cannot be counted in time, use a scan")

// listSets answers sets, sets/NAMESPACE and sets/NAMESPACE/SET for the records that this node leads.
func (s *session) listSets(v *view, q *question) string {
	var b strings.Builder
	until := time.Now().Add(countTimeout)
	for _, t := range v.tables {
		if wanted := q.namespace(); wanted != "" && wanted != t.Name {
			continue
		}
		if s.front.o.Guard.May(s.who, auth.Read, t.Name) != nil { // they are counted by a scan
			continue
		}
		counts, err := s.countSets(&t, until)
		switch {
		case err != nil:
			return infoError(aerospike.ServerError, err)
		case len(q.args) > 1:
			return fmt.Sprintf("objects=%d:tombstones=0;", counts[q.args[1]])
		}
		for _, set := range slices.Sorted(maps.Keys(counts)) {
			if set != "" && !strings.ContainsAny(set, ":;\t\n") {
				fmt.Fprintf(&b, "ns=%s:set=%s:objects=%d:tombstones=0;", t.Name, set, counts[set])
			}
		}
	}
	return b.String()
}

// countSets counts the records per set by scanning the locally led partitions of t. After an error
// the counts are incomplete.
func (s *session) countSets(t *mapped, until time.Time) (map[string]int, error) {
	if !s.front.functions.scans.acquire(until) {
		return nil, errTooManyToCount
	}
	defer s.front.functions.scans.release()
	counts := map[string]int{}
	selection := aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1NoBins, Fields: aerospike.AppendField(nil, aerospike.FieldNamespace, []byte(t.Name))}
	return counts, s.walk(&selection, partitionsIn(t.Led), func(records []aerospike.Message) error {
		for i := range records {
			counts[string(records[i].Fields.Get(aerospike.FieldSet))]++
		}
		if time.Now().After(until) {
			return errTooManyToCount
		}
		return nil
	})
}
