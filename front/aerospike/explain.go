package aerospike

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/front/aerospike/ael"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
)

// A query with FieldQueryText takes two round trips. First the client asks any server to explain the query,
// and receives a plan: an index and a range, or no index for a full scan. Then the client sends ordinary
// queries that contain both the plan and the query text. The whole text is applied as a filter, so the index
// only has to return a superset of the matching records. Servers do not store plans.

// Flags of FieldQueryText.
const (
	textExplain      = 2
	textRequireIndex = 4
	textBindingHint  = 8
)

// parseQueryText splits FieldQueryText into its flags and the query text. If bit 0 of a flag byte is set,
// another flag byte follows.
func parseQueryText(fields aerospike.Fields) (flags byte, text []byte, err error) {
	const more, maxFlagBytes = 1, 9
	field, known := fields.Get(aerospike.FieldQueryText), byte(textExplain|textRequireIndex|textBindingHint)
	for i, b := range field[:min(len(field), maxFlagBytes)] {
		if b&^(known|more) != 0 {
			return 0, nil, errors.New("the query has unknown flags")
		}
		flags, known = flags|b&^more, 0
		if b&more == 0 {
			text = field[i+1:]
			break
		}
	}
	switch hint := fields.Get(aerospike.FieldIndexName); {
	case len(text) == 0:
		err = errors.New("the query's filter is empty")
	case fields.Get(aerospike.FieldFilter) != nil:
		err = errors.New("a query cannot have both a text filter and a filter expression")
	case flags != 0 && flags&textExplain == 0:
		err = errors.New("only an explain request can require an index or enforce an index hint")
	case flags != 0 && hint != nil && (len(hint) == 0 || len(hint) > maxIndexName):
		err = errors.New("the index hint is not a valid index name")
	}
	return flags, text, err
}

// readQueryText replaces the FieldQueryText of m with a compiled filter. It returns false if it has already
// replied to the request, with either a query plan or an error.
func (s *session) readQueryText(m *aerospike.Message) (execute bool) {
	var program *ael.Program
	flags, text, err := parseQueryText(m.Fields)
	if err == nil {
		program, err = s.compileText(text, ael.Query)
	}
	switch {
	case err != nil:
		s.last(s.fail(textFailure(err)))
	case flags&textExplain != 0:
		s.explain(m.Fields, flags, program)
	// unauthorised callers are rejected later
	case !s.planHolds(m.Fields, program) && s.allows(acl.Read, m.Fields) == nil:
		s.last(aerospike.NoIndex)
	default:
		m.Fields, m.FieldCount = m.Fields.Without(aerospike.FieldQueryText)
		m.AddField(aerospike.FieldFilter, program.Expression)
		return true
	}
	return false
}

// A candidate is an index that can serve a query, together with the condition to look up in that index.
type candidate struct {
	index  *setting.Index
	lookup *ael.Condition
}

// candidatesFor returns the indexes that can serve a query on a set, in the order of the query's conditions. It
// skips an expression index that follows older rules, if its values may differ from those that a filter computes.
func candidatesFor(program *ael.Program, set string, indexes []setting.Index) (all []candidate) {
	for i := range program.Conditions {
		wanted := program.Conditions[i].Index
		for j := range indexes {
			x := &indexes[j]
			wanted.Set = x.Set
			isNew := func() bool { return !slices.ContainsFunc(all, func(c candidate) bool { return c.index == x }) }
			if (x.Set == set || x.Set == "") && x.SameSource(wanted) && x.AgreesWithFilters() && isNew() {
				all = append(all, candidate{x, &program.Conditions[i]})
			}
		}
	}
	return all
}

// planHolds reports whether the index and range that a query specifies, if any, still match the query's
// filter. The index may have been replaced by another with the same name since the query was explained.
func (s *session) planHolds(fields aerospike.Fields, program *ael.Program) bool {
	name, sent := string(fields.Get(aerospike.FieldIndexName)), fields.Get(aerospike.FieldIndexRange)
	if name == "" || len(sent) < 2 || len(sent) < 2+int(sent[1]) { // a malformed range is rejected later
		return true
	}
	bounds := sent[2+int(sent[1]):] // skip the range count and the bin name
	indexes := s.front.o.Inventory.Indexes(s.front.table(fields.Get(aerospike.FieldNamespace)))
	all := candidatesFor(program, string(fields.Get(aerospike.FieldSet)), indexes)
	return slices.ContainsFunc(all, func(c candidate) bool {
		// a client may send a single bound twice
		return c.index.Name == name && bytes.HasPrefix(bounds, c.appendBounds(nil))
	})
}

// explain chooses a plan for a query and sends it to the client.
func (s *session) explain(fields aerospike.Fields, flags byte, program *ael.Program) {
	namespace, hint := string(fields.Get(aerospike.FieldNamespace)), string(fields.Get(aerospike.FieldIndexName))
	if err := s.admit(load.Scan, acl.Read, fields); err != nil {
		s.last(codeOf(err))
		return
	}
	table, indexes, code := s.indexesOf(namespace)
	if code != aerospike.OK {
		s.last(code)
		return
	}
	answer := aerospike.Message{Info3: aerospike.Info3Last, Result: aerospike.NoIndex}
	binding := flags&textBindingHint != 0
	switch {
	case binding && !slices.ContainsFunc(indexes, func(x setting.Index) bool { return x.Name == hint }):
	case program.Impossible:
		s.last(s.fail(row.FilteredOut, aerospike.Details{Message: "no record can match the filter"}))
		return
	default:
		all := candidatesFor(program, string(fields.Get(aerospike.FieldSet)), indexes)
		all = s.onlyBuilt(all, namespace, table, indexes)
		if len(all) == 0 && flags&(textRequireIndex|textBindingHint) == 0 {
			answer.Result = aerospike.OK
		}
		if len(all) > 0 {
			best := s.choose(all, namespace, table, hint)
			if !binding || best.index.Name == hint {
				answer.Result = aerospike.OK
				best.describe(&answer)
			}
		}
	}
	s.reply(&answer)
}

// indexesOf returns the table ID and the indexes of a namespace, whether or not this server has a replica of it.
func (s *session) indexesOf(namespace string) (table int32, indexes []setting.Index, code uint8) {
	table = s.front.table([]byte(namespace))
	if table != 0 {
		return table, s.front.o.Inventory.Indexes(table), aerospike.OK
	}
	whole, err := s.withOtherNamespaces(view{})
	switch t := whole.table(namespace); {
	case t != nil:
		return t.ID, s.front.settingsOf(t).Indexes, aerospike.OK
	case err != nil:
		return 0, nil, aerospike.Timeout
	}
	return 0, nil, aerospike.UnknownNamespace
}

// describe adds the candidate's index and range to m, the reply to an explain request.
func (c candidate) describe(m *aerospike.Message) {
	x := c.index
	m.AddField(aerospike.FieldIndexName, []byte(x.Name))
	m.AddField(aerospike.FieldIndexType, []byte{byte(x.Of)})
	m.AddField(aerospike.FieldIndexRange, c.appendBounds(append([]byte{1, byte(len(x.Bin))}, x.Bin...)))
}

// appendBounds appends the index type and the lookup's bounds to dst. An integer lookup has two bounds; any
// other lookup has a single value.
func (c candidate) appendBounds(dst []byte) []byte {
	dst = append(dst, c.index.Type)
	if c.index.Type != bins.ParticleInteger {
		return append(binary.BigEndian.AppendUint32(dst, uint32(len(c.lookup.Value))), c.lookup.Value...)
	}
	for _, bound := range [...]int64{c.lookup.Min, c.lookup.Max} {
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(dst, 8), uint64(bound))
	}
	return dst
}

// choose picks the index for a query. It returns the hinted candidate, if there is one, and otherwise the candidate
// that has the fewest entries to read. If the estimates do not decide, it prefers an index on the set to an index on
// the whole namespace, then an equality to a range, and then the earliest candidate.
func (s *session) choose(all []candidate, namespace string, table int32, hint string) candidate {
	if i := slices.IndexFunc(all, func(c candidate) bool { return c.index.Name == hint }); i >= 0 {
		return all[i]
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.rank(), b.rank()) })
	preferred := all[0]
	if s.front.o.Guard.May(s.who, acl.Read, namespace) != nil { // the choice must not depend on other sets' records
		all = slices.DeleteFunc(all, func(c candidate) bool { return c.index.Set == "" })
	}
	if len(all) < 2 {
		return preferred
	}
	lookups := make([]lookup, len(all))
	for i, c := range all {
		lookups[i] = lookup{Index: c.index.ID(), Spans: c.spans()}
	}
	return all[s.smallestLookup(table, lookups)]
}

// rank orders the candidates whose estimates are equal. The lowest rank is preferred.
func (c candidate) rank() (rank int) {
	if c.index.Set == "" {
		rank += 2
	}
	if c.index.Type == bins.ParticleGeo || (c.index.Type == bins.ParticleInteger && c.lookup.Min != c.lookup.Max) {
		rank++
	}
	return rank
}

// spans returns the parts of the index that a query with this plan reads.
func (c candidate) spans() []bins.Span {
	begin, end := []byte(c.lookup.Value), []byte(nil)
	if c.index.Type == bins.ParticleInteger {
		begin = binary.BigEndian.AppendUint64(nil, uint64(c.lookup.Min))
		end = binary.BigEndian.AppendUint64(nil, uint64(c.lookup.Max))
	}
	search, _ := c.index.Search(begin, end) // the query itself reports invalid bounds
	return search.Spans
}

const (
	// builtAge is how long a server caches the other servers' reports that an index is built.
	builtAge = time.Second
	// builtWait is how long a server waits for the other servers to report whether an index is built.
	builtWait = 250 * time.Millisecond
)

// builtIndexes caches which indexes of a table the other servers have reported as built.
type builtIndexes struct {
	mu    sync.Mutex
	of    *setting.Index // the table's first index; the pointer identifies the version of the settings
	asked time.Time
	names map[string]bool
}

// onlyBuilt removes the candidates whose index is not yet built in all shards. Servers that do not respond
// are ignored. This is safe because a shard that still lacks the index rejects the query.
func (s *session) onlyBuilt(all []candidate, namespace string, table int32, indexes []setting.Index) []candidate {
	f := s.front
	all = slices.DeleteFunc(all, func(c candidate) bool { return !f.o.Inventory.Indexed(table, c.index.ID()) })
	if len(all) == 0 {
		return nil
	}
	known := f.built.of(f.o.Inventory, table, func() *builtIndexes { return new(builtIndexes) })
	known.mu.Lock()
	names, fresh := known.names, known.of == &indexes[0] && time.Since(known.asked) < builtAge
	known.mu.Unlock()
	unbuilt := func(c candidate) bool { return !names[c.index.Name] }
	if fresh && !slices.ContainsFunc(all, unbuilt) {
		return all
	}
	listings, _ := s.askPeers("sindex-list:namespace="+namespace, time.Now().Add(builtWait))
	names = map[string]bool{}
	for _, x := range indexes {
		names[x.Name] = !slices.ContainsFunc(listings, func(listing string) bool {
			_, description, _ := strings.Cut(listing, ":indexname="+x.Name+":")
			description, _, _ = strings.Cut(description, ";")
			return !strings.HasPrefix(listing, "ERROR") && !strings.HasSuffix(description, ":state=RW")
		})
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	known.of, known.names = &indexes[0], names
	known.asked = time.Now()
	return slices.DeleteFunc(all, unbuilt)
}
