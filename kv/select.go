package kv

import (
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// Select is a Query for one page of the records that match a filter, in a table of the records model. Package
// query plans the Selects and merges the pages from all shards. Each shard reads from a single snapshot. See
// docs/formats/select.md.
//
// The key of each returned row is its position: either the stored key, or the record's position in the index
// that was used (see package fieldindex). Rows are returned in iteration order, and Rows.Selected describes
// the page.
type Select struct {
	Mode SelectMode
	// Slots is the range to read. The request reads only the part that is in the shard holding the first slot.
	Slots    key.Slots
	SortKeys SortKeys
	Where    *expr.Filter
	// Fields, if not nil, lists the fields to return instead of whole values.
	Fields *expr.Paths
	Choice
	// Positions is the range of positions that remains to be read.
	Positions expr.Span
	Reverse   bool
	Want

	// The following fields need the extended wire format.

	// Order and Fold are the sort order and the aggregates, encoded by package query.
	Order, Fold []byte
	// ForChange marks the read of an update or delete by filter, to which expr.Filter.Continuing does not apply. It needs
	// release.Terms.
	ForChange bool
	Hints
}

// Hints affect the cost of a Select, but never the overall result of the query.
type Hints struct {
	Turn Turn
	// Also lists the slots of up to MaxAlso other shards that the same server is believed to lead. If the query
	// uses an index and the server can read those shards without waiting, it reads them from the same Positions
	// and merges their rows into the page.
	Also []key.Slots
	// Strict ends the page before a record that would exceed MaxBytes, even if the page is then empty.
	Strict bool
	// Scan is true if the caller would not use an index even if one matched. It only affects how the read is
	// labelled in statistics.
	Scan bool
	// ParameterSteps marks the steps of Where that come from query parameters, which statistics must not show.
	ParameterSteps expr.StepSet
}

// MaxAlso is the maximum length of Hints.Also.
const MaxAlso = 63

// Turn indicates whether a request is the first request of a query or a follow-up request. It lets a rate limit
// count the whole query only once. The values are part of the wire format.
type Turn uint8

// The values of Turn.
const (
	TurnUnknown Turn = iota // the server infers the turn from the slots and positions
	TurnFirst               // the first request of a query without a cursor
	TurnResumed             // the first request of a query with a cursor
	TurnFurther             // any later request
)

// Choice specifies which index a Select may use.
type Choice struct {
	// Index is the name of the index to use. If it is empty, the shard chooses.
	Index string
	// MayScan allows a full scan if no index matches the query.
	MayScan bool
	// OlderThan, if not 0, restricts the choice to indexes that were created before the index with this ID.
	OlderThan uint64
	// Settled is true if earlier pages have fixed the choice. Chosen is then the ID of the index that they
	// used, or 0 if they used no index.
	Settled bool
	Chosen  uint64
}

// SelectMode specifies what a Select returns. The values are part of the wire format.
type SelectMode uint8

// The modes of a Select.
const (
	SelectRecords  SelectMode = iota
	SelectCount               // only Selected.Count
	SelectMissing             // the stored keys of records that are missing from the named index
	SelectProgress            // only Selected.Built
	SelectPlan                // only the chosen index, and other fields of Selected that need no read
	SelectFold                // one row per group among the records examined for this page
	SelectStale               // only Selected.Count, of stale entries in the named index
	SelectFirsts              // the first matching record of each hash key, in the direction of the read
	endOfSelectModes
)

// Selected describes the page returned for a Select.
type Selected struct {
	// Shard is the shard's full slot range.
	Shard    key.Slots
	Obstacle Obstacle
	// Index and IndexID are zero if no index was used.
	Index   string
	IndexID uint64
	// Built is the slot up to which the shard has built the index.
	Built uint32
	// Count is the number of records that matched. Examined is the number of records or index entries that were
	// tested.
	Count, Examined int
	// Next is the first position that was not examined. It is empty if nothing remains.
	Next []byte

	// Extended is true if the request used the extended format. The following fields are only sent in that
	// case.
	Extended bool
	Stop     Stop
	// Also has one element per element of Hints.Also: the shard's full slot range, or an empty range if the
	// shard was not read. If Also is shorter than Hints.Also, the remaining shards were not read.
	Also []key.Slots
	// Reason explains why the index was chosen or, if Obstacle is Unanswerable, why the query cannot be
	// answered.
	Reason string
	// Ordering describes the order of the rows, for package query.
	Ordering []byte
}

// Obstacle is the reason why a Select could not return any rows. The values are part of the wire format.
type Obstacle uint8

// The values of Obstacle.
const (
	NoObstacle    Obstacle = iota
	NoSuchIndex            // no index has the requested name
	NoIndexFits            // no index matches, and a scan is not allowed
	IndexChanged           // the index has changed since the earlier pages
	IndexNotReady          // the index is still being built
	TooMuchHidden          // timed out while skipping records that the caller may not see
	Unanswerable           // see Selected.Reason
)

// Extended reports whether q needs the extended wire format.
func (q *Select) Extended() bool {
	hinted := q.Turn != TurnUnknown || len(q.Also) > 0 || q.Strict || q.Scan || q.ParameterSteps != 0
	return hinted || q.ForChange || q.Mode >= SelectPlan || len(q.Order)+len(q.Fold) > 0
}

// HideParameters records in q.ParameterSteps which path steps of the filter may have come from parameters, so
// that servers can hide those steps when they display the filter.
func (q *Select) HideParameters() {
	q.ParameterSteps = q.Where.ParameterSteps()
}

func (*Select) query() {}

// Place implements Operation.
func (q *Select) Place() Place { return placeAt(uint16(q.Slots.From), q.Slots.Valid()) }

// Visit implements Operation.
func (q *Select) Visit(v Visitor) {
	v.Key(AsHashKey, q.HashKey)
	if len(q.HashKey) == 0 {
		lower, upper := q.Slots.Bounds()
		v.Reach(Reach{Kind: ReadsSpan, Span: Span{Lower: lower, Upper: upper}})
	}
}
