// Package query executes queries on tables of the records model. A [Run] sends requests to the shards and
// merges their pages; both the Go client and the HTTP API use it. A [Plan] is the part that runs on one
// shard. See docs/design/0018-secondary-indexes.md.
package query

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// Query selects the records that satisfy all of its conditions.
type Query struct {
	// HashKey, if not nil, restricts the query to one hash key, and therefore to one shard.
	HashKey []byte
	// SortKeyPrefix, SortKeyFrom (inclusive) and SortKeyBelow (exclusive) restrict the sort keys. Empty values
	// are ignored.
	SortKeyPrefix, SortKeyFrom, SortKeyBelow []byte
	// Where is a filter, such as `status = ? and total > 100`. Args holds the values for its ? placeholders.
	// See docs/reference/expressions.md.
	Where string
	Args  []any
	// Now is the time of now(). If it is zero, that is the time at which the query starts. A cursor keeps the time of the
	// first page.
	Now time.Time
	// Index is the name of the index to read, and the records are returned in index order. If Index is empty, a
	// query on one hash key returns records in sort key order, and a query on the whole table uses the index
	// that best fits Where.
	Index string
	// Scan allows reading every record of the table if no index fits. Hash keys are then returned in no
	// particular order.
	Scan    bool
	Reverse bool
	// FirstPerHashKey returns only the first matching record of each hash key, or the last with Reverse. The
	// query skips the other records without reading them, and uses no index.
	FirstPerHashKey bool
	// Fields lists the paths to return, as a JSON document, instead of the whole value. A computed term, or one that is
	// followed by "as" and a name, becomes a member of that document. NoValue returns only the keys.
	Fields  []string
	NoValue bool
	// Limit is the maximum number of records to return. 0 means 1,000 for a page, and no limit for an iteration
	// or a count.
	Limit int
	// Cursor resumes the query after an earlier page. The query must be the same, except for Limit, Fields and
	// NoValue.
	Cursor string
	// Patience, if not 0, is a timeout that ends a page after approximately this long, even if the page is
	// short or empty. It does not apply to a sort order that no index provides.
	Patience time.Duration
	// OrderBy lists the paths to sort by, each optionally followed by " desc". Reverse inverts the direction of
	// all of them. Missing fields sort lowest. Groups are sorted by terms like those of Aggregates.
	OrderBy []string
	// GroupBy lists the terms by whose values records are grouped. Aggregates lists the terms to compute for each group,
	// from grouping terms and the aggregates count, sum, min, max and avg, as in "sum(qty * price) / count(*)".
	GroupBy, Aggregates []string
	// Having is a filter on such terms that selects groups. HavingArgs holds the values for its ? placeholders.
	Having     string
	HavingArgs []any
}

// NowOf returns the time of now() for a query that starts immediately.
func NowOf(q Query) time.Time {
	switch first := peekToken(q.Cursor).Now; {
	case first != 0:
		return time.Unix(0, first)
	case q.Now.IsZero():
		return time.Now()
	}
	return q.Now
}

func (q *Query) hasHaving() bool { return q.Having != "" || len(q.HavingArgs) > 0 }

// The reasons why a query can be rejected.
var (
	ErrInvalid       = errors.New("invalid query")
	ErrNoIndex       = errors.New("no index for the query")
	ErrIndexNotReady = errors.New("index not ready")
	ErrHidden        = errors.New("too many hidden records")
	ErrTooLarge      = errors.New("result too large")
	ErrOldServer     = errors.New("a server is too old for the query")
	ErrTableChanged  = errors.New("the cursor belongs to another table")
)

// Refusal is the error for a rejected query. Its message comes from Cause, and errors.Is also matches it
// against Reason.
type Refusal struct{ Reason, Cause error }

func (e *Refusal) Error() string { return e.Cause.Error() }

// Unwrap returns the reason and the cause.
func (e *Refusal) Unwrap() []error { return []error{e.Reason, e.Cause} }

func refuse(reason error, format string, args ...any) error {
	return &Refusal{reason, fmt.Errorf(format, args...)}
}

// LevelOf returns the lowest release level whose servers can decode the filter and the fields of a request.
func LevelOf(q *kv.Select) int32 {
	return max(expr.EncodedLevel(q.Where.Encoded()), expr.LevelOf(q.Fields))
}

// refusalOf converts the obstacle in a shard's reply to an error. It returns nil if there is no obstacle.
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
		if strings.HasPrefix(a.Reason, kv.ErrWire.Error()) { // a Run sends only well-formed orders and folds
			return refuse(ErrOldServer, "a server of an earlier release cannot compute the query's terms: "+
				"upgrade all servers, then run cluster finalize")
		}
		return refuse(ErrInvalid, "%s", a.Reason)
	case kv.NoIndexFits:
		if a.Reason != "" {
			return refuse(ErrNoIndex, "no index fits the filter; %s", a.Reason)
		}
		return refuse(ErrNoIndex, "no index fits the filter: name a hash key, create an index, or allow a scan of the whole table")
	case kv.IndexChanged:
		return refuse(ErrNoIndex, "the index used for the earlier pages has been dropped or replaced; restart the query")
	case kv.IndexNotReady:
		return refuse(ErrIndexNotReady, "index %s is being built; `job list` shows the progress", a.Index)
	case kv.TooMuchHidden:
		return refuse(ErrHidden, "the query timed out while skipping records that the caller may not read; "+
			"name a hash key or narrow the filter")
	}
	return fmt.Errorf("%w: obstacle %d", kv.ErrWire, a.Obstacle)
}
