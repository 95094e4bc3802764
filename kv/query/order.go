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

// MaxOrderPaths bounds Query.OrderBy.
const MaxOrderPaths = 8

const (
	hashKeyPath = "$hash_key"
	sortKeyPath = "$sort_key"
)

var alwaysPresent = []string{hashKeyPath, sortKeyPath, "$value"}

// order is the order that a query wants, as kv.Select.Order carries it. Select.Reverse is the direction of its first
// path. The place of a record in the order is its rank, which is laid out like a position in an index.
type order struct {
	// paths is nil for the order of the stored keys, which are then the ranks.
	paths *expr.Paths
	// opposed has a bit for each path whose direction differs from the first.
	opposed uint8
	// mustSort forbids taking the order from an index.
	mustSort bool
	// A shard that sorts returns the best records within ranks, up to keep.
	keep  int
	ranks expr.Span
}

var direction = regexp.MustCompile(`(?i)\s(asc|desc)$`)

// cutDirection takes "asc" or "desc" off an element of Query.OrderBy.
func cutDirection(term string) (subject string, descending bool) {
	term = strings.TrimSpace(term)
	suffix := direction.FindString(term)
	return strings.TrimSuffix(term, suffix), strings.EqualFold(strings.TrimSpace(suffix), "desc")
}

// parseOrder turns the request's direction into the direction of the order. It leaves out paths of which the request
// allows only one value, and returns nil if no order has to be sent.
func parseOrder(terms []string, s *kv.Select) (*order, error) {
	if len(terms) > MaxOrderPaths {
		return nil, fmt.Errorf("an order can have at most %d paths", MaxOrderPaths)
	}
	var o order
	var texts []string
	var firstDescends bool
	for _, term := range terms {
		subject, descending := cutDirection(term)
		path, err := expr.ParsePaths(subject)
		switch {
		case err != nil:
			return nil, fmt.Errorf("order by %.80q: %w", term, err)
		case expr.Multivalued(path) > 0:
			return nil, fmt.Errorf("order by %.80q: a path with [*] has no single value", term)
		case slices.Equal(s.Where.Narrow(path, s.HashKey).Equal, []int{1}):
			continue
		case texts == nil:
			firstDescends = descending
		case descending != firstDescends:
			o.opposed |= 1 << len(texts)
		}
		texts = append(texts, path.Strings()...)
	}
	s.Reverse = s.Reverse != firstDescends
	if texts == nil || texts[0] == sortKeyPath && len(s.HashKey) > 0 && s.Index == "" {
		return nil, nil
	}
	var err error
	o.paths, err = expr.ParsePaths(texts...)
	return &o, err
}

func (o *order) encode() []byte {
	if o == nil {
		return nil
	}
	dst := appendFlag(append(appendField(nil, o.paths.Encoded()), o.opposed), o.mustSort)
	return appendSpan(binary.AppendUvarint(dst, uint64(o.keep)), o.ranks)
}

func decodeOrder(b []byte) (*order, error) {
	c := cursor.New(b, kv.ErrWire)
	o := &order{
		paths: readPaths(&c, MaxOrderPaths), opposed: c.Byte(), mustSort: readFlag(&c),
		keep: int(c.UpTo(MaxSorted + 1)), ranks: readSpan(&c),
	}
	if o.keep == 0 || expr.Multivalued(o.paths) > 0 {
		c.Fail("order")
	}
	return o, c.Finish()
}

// rank builds the rank of a record in buf.
func (o *order) rank(buf, stored []byte, d *expr.Document) []byte {
	buf = buf[:0]
	if o.paths == nil {
		return append(buf, stored...)
	}
	for i := range o.paths.Len() {
		start := len(buf)
		buf = d.Value(o.paths, i).AppendKey(buf)
		for j := start; j < len(buf) && o.opposed&(1<<i) != 0; j++ {
			buf[j] = ^buf[j] // no key is a prefix of another, so this reverses their order
		}
	}
	return fieldindex.Complete(buf, stored)
}

// within says how an index gives the order. equal is expr.Narrowing.Equal.
func (o *order) within(index []string, equal []int) ordering {
	if o.paths == nil || o.opposed != 0 || o.mustSort {
		return ordering{flags: needsSort}
	}
	wanted := o.paths.Strings()
	for skip := range len(equal) + 1 {
		var varying []string
		for i := skip; i < len(index) && len(varying) < len(wanted); i++ {
			if i >= len(equal) || equal[i] != 1 {
				varying = append(varying, index[i])
			}
		}
		if slices.Equal(varying, wanted) {
			return ordering{skip: skip}
		}
	}
	return ordering{flags: needsSort}
}

// ordering is a shard's answer to an order, as kv.Selected.Ordering carries it.
type ordering struct {
	flags uint8
	// skip is the number of leading paths of the index that do not count for the order; see Stream.
	skip int
	// repeats counts the entries that were passed over because their records have a lower one.
	repeats uint64
}

// The flags of an ordering. The numbers are on the wire.
const (
	// needsSort says that the rows are the best of their page, with ranks as their keys.
	needsSort = 1 << iota
	// lacksMissing says that the index lacks the matching records without its first path.
	lacksMissing
	// tentative says that the shard has too few entries to judge the other indexes that fit.
	tentative
	// throttled says that the request has counted against a throttle; see MarkThrottled.
	throttled
	// fixedPositions says that no write can move a record within the index while it passes the filter.
	fixedPositions
)

func (o ordering) has(flag uint8) bool { return o.flags&flag != 0 }

func (o ordering) encode() []byte {
	if o == (ordering{}) {
		return nil
	}
	return binary.AppendUvarint([]byte{o.flags, byte(o.skip)}, o.repeats)
}

func decodeOrdering(b []byte) ordering {
	c := cursor.New(b, kv.ErrWire) // no bytes stand for zeros
	return ordering{flags: c.Byte(), skip: int(c.Byte()), repeats: c.Uint()}
}
