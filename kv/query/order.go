package query

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
)

// MaxOrderPaths is the maximum length of Query.OrderBy.
const MaxOrderPaths = 8

const (
	hashKeyPath = "$hash_key"
	sortKeyPath = "$sort_key"
)

var alwaysPresent = []string{hashKeyPath, sortKeyPath, "$value"}

// order is the sort order of a query. It is sent in kv.Select.Order, and Select.Reverse gives the direction
// of its first path. A record's sort key in this order is called its rank, and has the same layout as a
// position in an index.
type order struct {
	// paths is nil to sort by stored key. The ranks are then the stored keys.
	paths *expr.Paths
	// opposed has a bit set for each path whose direction is the opposite of the first path's.
	opposed uint8
	// timed has a bit set for each path that the filter compares with a timestamp.
	timed uint8
	// exact sorts by the ranks of release.Ranks. Otherwise values sort by their index keys, except that the timestamps
	// of the timed paths sort as instants. All shards and pages of a query must use the same rule.
	exact bool
	// mustSort forces a sort, even if an index could provide the order.
	mustSort bool
	// A shard that sorts returns at most keep records: the first ones within the range ranks.
	keep  int
	ranks expr.Span
}

var direction = regexp.MustCompile(`(?i)\s(asc|desc)$`)

// cutDirection removes a trailing "asc" or "desc" from an element of Query.OrderBy.
func cutDirection(term string) (subject string, descending bool) {
	term = strings.TrimSpace(term)
	suffix := direction.FindString(term)
	return strings.TrimSuffix(term, suffix), strings.EqualFold(strings.TrimSpace(suffix), "desc")
}

// parseOrder parses the terms of Query.OrderBy, and sets s.Reverse to the direction of the resulting order.
// It omits paths that the request restricts to a single value. It returns nil if no order needs to be sent.
func parseOrder(terms []string, s *kv.Select) (*order, error) {
	if len(terms) > MaxOrderPaths {
		return nil, fmt.Errorf("an order can have at most %d paths", MaxOrderPaths)
	}
	var o order
	var texts []string
	var firstDescends bool
	for _, term := range terms {
		subject, descending := cutDirection(term)
		path, err := expr.ParseTerms(subject)
		if err == nil && s.Where.RequiresTime(path, 0) && !s.Where.BoundsTime(path, 0) {
			path, err = expr.ParsePaths("time(" + subject + ")") // an index on the time can then provide the order
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("order by %.80q: %w", term, err)
		case expr.Multivalued(path) > 0:
			return nil, fmt.Errorf("order by %.80q: a path with [*] has no single value", term)
		case !s.Where.BoundsTime(path, 0) && slices.Equal(s.Where.Narrow(path, s.HashKey).Equal, []int{1}):
			continue
		case texts == nil:
			firstDescends = descending
		case descending != firstDescends:
			o.opposed |= 1 << len(texts)
		}
		if expr.RanksTimes(path, 0) && s.Where.ComparesTime(path, 0) {
			o.timed |= 1 << len(texts)
		}
		texts = append(texts, path.Strings()[0])
	}
	s.Reverse = s.Reverse != firstDescends
	if texts == nil || texts[0] == sortKeyPath && len(s.HashKey) > 0 && s.Index == "" {
		return nil, nil
	}
	var err error
	o.paths, err = expr.ParseTerms(texts...)
	return &o, err
}

func (o *order) encode() []byte {
	if o == nil {
		return nil
	}
	dst := appendFlag(append(appendField(nil, o.paths.Encoded()), o.opposed), o.mustSort)
	dst = appendSpan(binary.AppendUvarint(dst, uint64(o.keep)), o.ranks)
	if o.timed != 0 || o.exact { // cursors depend on the absence of these bytes
		dst = append(dst, o.timed)
	}
	if o.exact {
		dst = appendFlag(dst, true)
	}
	return dst
}

func decodeOrder(b []byte) (*order, error) {
	c := cursor.New(b, kv.ErrWire)
	o := &order{
		paths: readPaths(&c, MaxOrderPaths), opposed: c.Byte(), mustSort: readFlag(&c),
		keep: int(c.UpTo(MaxSorted + 1)), ranks: readSpan(&c),
	}
	if c.Len() > 0 {
		o.timed = c.Byte()
	}
	o.exact = c.Len() > 0 && readFlag(&c)
	if o.keep == 0 || expr.Multivalued(o.paths) > 0 || expr.ReadsClock(o.paths) || int(o.timed)>>o.paths.Len() != 0 {
		c.Fail("order")
	}
	return o, c.Finish()
}

// rank computes the rank of a record, using buf as storage.
func (o *order) rank(buf, stored []byte, d *expr.Document) []byte {
	buf = buf[:0]
	if o.paths == nil {
		return append(buf, stored...)
	}
	for i := range o.paths.Len() {
		start := len(buf)
		switch {
		case o.exact:
			buf = d.AppendRank(buf, o.paths, i)
		case o.timed&(1<<i) != 0:
			buf = d.Value(o.paths, i).AppendTimeKey(buf)
		default:
			buf = d.Value(o.paths, i).AppendKey(buf)
		}
		for j := start; j < len(buf) && o.opposed&(1<<i) != 0; j++ {
			buf[j] = ^buf[j] // keys are prefix-free, so this reverses their order
		}
	}
	return fieldindex.Complete(buf, stored)
}

// The within method determines whether an index on the given paths can return records in the sort order o. The
// result either has the needsSort flag, or specifies how many leading paths of the index to ignore when records
// are compared. The last argument is the Equal field of the index's expr.Narrowing.
func (o *order) within(index []string, equal []int) ordering {
	if o.paths == nil || o.opposed != 0 || (o.timed != 0 && !o.exact) || o.mustSort {
		return ordering{flags: needsSort}
	}
	wanted := o.paths.Strings()
	for skip := range len(equal) + 1 {
		var varying []string
		var ordered uint8
		for i := skip; i < len(index) && len(varying) < len(wanted); i++ {
			if i >= len(equal) || equal[i] != 1 {
				varying, ordered = append(varying, index[i]), ordered|1<<i
			}
		}
		switch {
		case !slices.Equal(varying, wanted):
		case o.exact:
			return ordering{skip: skip, paths: len(index), ordered: ordered}
		default:
			return ordering{skip: skip}
		}
	}
	return ordering{flags: needsSort}
}

// ordering describes how a shard satisfied the requested order. It is sent in kv.Selected.Ordering.
type ordering struct {
	flags uint8
	// skip is the number of leading index paths that are ignored for ordering; see Stream.
	skip int
	// repeats is the number of index entries that were skipped because the same record has a lower entry.
	repeats uint64
	// paths is the number of paths in the index, if it provides an exact order. Ranks then take the place of the
	// keys of the paths that have a bit set in ordered, both in the rows and in the positions. ordered is not sent.
	paths   int
	ordered uint8
}

// The flags of an ordering. The values are part of the wire format.
const (
	// needsSort means that the shard sorted the page and returned its top rows, keyed by rank.
	needsSort = 1 << iota
	// lacksMissing means that the index does not contain the matching records in which its first path is
	// missing.
	lacksMissing
	// tentative means that the shard has too few entries to compare the chosen index with the other usable
	// indexes.
	tentative
	// throttled means that the request counted against a throttle; see MarkThrottled.
	throttled
	// fixedPositions means that no write can move a record within the index while the record still matches the
	// filter.
	fixedPositions
	// resumesSort means that the shard reads only the part of the index that can hold the requested ranks. Many passes
	// of the sort then cost about as much as one.
	resumesSort
)

func (o ordering) has(flag uint8) bool { return o.flags&flag != 0 }

func (o ordering) encode() []byte {
	if o == (ordering{}) {
		return nil
	}
	dst := binary.AppendUvarint([]byte{o.flags, byte(o.skip)}, o.repeats)
	if o.paths > 0 {
		dst = append(dst, byte(o.paths))
	}
	return dst
}

func decodeOrdering(b []byte) ordering {
	c := cursor.New(b, kv.ErrWire) // absent fields decode to zero
	return ordering{flags: c.Byte(), skip: int(c.Byte()), repeats: c.Uint(), paths: int(c.Byte())}
}
