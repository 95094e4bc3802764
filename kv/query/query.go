// Package query runs queries on tables of model records. A [Run] asks the shards and merges their pages, for the Go
// client and for HTTP alike. A [Plan] is one shard's side of it. See docs/design/0018-secondary-indexes.md.
package query

import (
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/kv"
)

// Query selects records. All of its conditions must hold.
type Query struct {
	// HashKey, unless nil, confines the query to one hash key, and so to one shard.
	HashKey []byte
	// SortKeyPrefix, SortKeyFrom (included) and SortKeyBelow (excluded) bound the sort keys, unless they are empty.
	SortKeyPrefix, SortKeyFrom, SortKeyBelow []byte
	// Where is a filter, such as `status = ? and total > 100`, and Args are the values of its question marks.
	// See docs/reference/expressions.md.
	Where string
	Args  []any
	// Index names the index whose records are read, in its order. Without a name, a hash key is read in the order of its
	// sort keys, and the whole table by the index that fits Where best.
	Index string
	// Scan allows reading every record of the table if no index fits. Hash keys then come in no useful order.
	Scan    bool
	Reverse bool
	// Fields are the paths to return, as a JSON document, in place of the whole value. NoValue returns only keys.
	Fields  []string
	NoValue bool
	// Limit is the most records to return. 0 means 1,000 for a page, and no limit for a loop or a count.
	Limit int
	// Cursor continues behind an earlier page of the same query. Limit, Fields and NoValue may differ.
	Cursor string
	// Patience, unless 0, ends a page after about that time even if it is short or empty. It does not apply to an order
	// that no index gives. Before release level 10, the cursor of such a page may contain the keys and indexed fields of
	// a record that did not pass the filter.
	Patience time.Duration
	// OrderBy has paths, each of which may end in " desc". Reverse turns all of them round. Missing fields sort lowest.
	// Groups are ordered by paths of GroupBy, or by aggregates.
	OrderBy []string
	// GroupBy has the paths whose values tell groups apart. Aggregates are computed for each group: count(*), or count,
	// sum, min, max or avg of a path.
	GroupBy, Aggregates []string
}

// The reasons for which a query is refused.
var (
	ErrInvalid       = errors.New("invalid query")
	ErrNoIndex       = errors.New("no index for the query")
	ErrIndexNotReady = errors.New("index not ready")
	ErrHidden        = errors.New("too many hidden records")
	ErrNeedsUpgrade  = errors.New("the query needs a later release level")
	ErrTooLarge      = errors.New("result too large")
	ErrTableChanged  = errors.New("the cursor is of another table")
)

// Refusal is an error that matches its Reason.
type Refusal struct{ Reason, Cause error }

func (e *Refusal) Error() string { return e.Cause.Error() }

// Unwrap returns the reason and the cause.
func (e *Refusal) Unwrap() []error { return []error{e.Reason, e.Cause} }

func refuse(reason error, format string, args ...any) error {
	return &Refusal{reason, fmt.Errorf(format, args...)}
}

// refusalOf explains the obstacle in a shard's answer.
func refusalOf(q *kv.Select, a *kv.Selected) error {
	switch a.Obstacle {
	case kv.NoObstacle:
		return nil
	case kv.NoSuchIndex:
		return refuse(ErrNoIndex, "the table has no index %.80q", q.Index)
	case kv.Unanswerable:
		if a.Reason == errTooManyGroups.Error() {
			return &Refusal{ErrTooLarge, errTooManyGroups}
		}
		return refuse(ErrInvalid, "%s", a.Reason)
	case kv.NoIndexFits:
		if a.Reason != "" {
			return refuse(ErrNoIndex, "no index fits the filter; %s", a.Reason)
		}
		return refuse(ErrNoIndex, "no index fits the filter: name a hash key, create an index, or allow a scan of the whole table")
	case kv.IndexChanged:
		return refuse(ErrNoIndex, "the index of the earlier pages has been dropped or replaced; restart the query")
	case kv.IndexNotReady:
		return refuse(ErrIndexNotReady, "index %s is being built; `job list` shows the progress", a.Index)
	case kv.TooMuchHidden:
		return refuse(ErrHidden, "timed out while skipping records outside the parts of the table that the caller may "+
			"read; specify a hash key or narrow the filter")
	}
	return fmt.Errorf("%w: obstacle %d", kv.ErrWire, a.Obstacle)
}
