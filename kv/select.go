package kv

import (
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

// Select is a Query for one page of the records that pass a filter, in a table of model records. Package query plans
// it, and merges the pages of all shards. Each shard answers from one moment. See docs/formats/select.md.
//
// The key of each returned row is its position: the stored key, or the record's position in the index that was used;
// see package fieldindex. Rows come in the order of the walk, and Rows.Selected describes the page.
type Select struct {
	Mode SelectMode
	// Slots are read as far as the shard of the first slot has them.
	Slots    key.Slots
	SortKeys SortKeys
	Where    *expr.Filter
	// Fields, unless nil, are returned in place of whole values.
	Fields *expr.Paths
	Choice
	// Positions are those that are left to read.
	Positions expr.Span
	Reverse   bool
	Want

	// Servers before release.Scans refuse a request with any of the following fields.

	// Order and Fold are the order and the aggregates, as package query encodes them.
	Order, Fold []byte
	Hints
}

// Hints change what a Select costs, and never what the whole query returns.
type Hints struct {
	Turn Turn
	// Also has the slots of further shards, at most MaxAlso, which the same server is believed to lead. They are read
	// from the same Positions and merged into the page, if the server can answer for them at once and reads
	// by an index.
	Also []key.Slots
	// Strict ends the page before a record that would exceed MaxBytes, even if that is the first.
	Strict bool
	// Scan says that the caller would use no index even if one fitted. It only names the read in statistics.
	Scan bool
	// ParameterSteps are the steps of Where that statistics must not show. It needs release.HiddenParameters.
	ParameterSteps expr.StepSet
}

// MaxAlso bounds Hints.Also.
const MaxAlso = 63

// Turn says where a request stands in its query, so that a query counts once against a limit on requests. The numbers
// are on the wire.
type Turn uint8

// The turns.
const (
	TurnUnknown Turn = iota // the server judges by the slots and positions
	TurnFirst               // the first request of a query without a cursor
	TurnResumed             // the first request of a query with a cursor
	TurnFurther             // any other request
)

// Choice says by which index a Select may read.
type Choice struct {
	// Index is a name, or empty to leave the choice to the shard.
	Index string
	// MayScan allows reading all records if no index fits.
	MayScan bool
	// OlderThan, unless 0, confines the choice to the indexes that were created before the one with this id.
	OlderThan uint64
	// Settled says that earlier pages were read by the index with the id Chosen, or by none if that is 0.
	Settled bool
	Chosen  uint64
}

// SelectMode says what a Select returns. The numbers are on the wire.
type SelectMode uint8

// The modes. Those from SelectPlan on came with release.Scans.
const (
	SelectRecords  SelectMode = iota
	SelectCount               // only Selected.Count
	SelectMissing             // the records that the named index lacks, by their stored keys
	SelectProgress            // only Selected.Built
	SelectPlan                // only the choice of index, and what else Selected tells without a read
	SelectFold                // one row for each group of the records that the page has examined
	endOfSelectModes
)

// Selected describes the page that answers a Select.
type Selected struct {
	// Shard is all slots of the shard.
	Shard    key.Slots
	Obstacle Obstacle
	// Index and IndexID are zero if no index was used.
	Index   string
	IndexID uint64
	// Built is the slot up to which the shard has built that index.
	Built uint32
	// Count is the number of records that have passed, and Examined the number of records or index entries that were
	// tested.
	Count, Examined int
	// Next is the first position that was not examined, or empty at the end.
	Next []byte

	// Extended says that the request was, and that the following fields are sent.
	Extended bool
	Stop     Stop
	// Also has all slots of the shard for each element of Hints.Also, or no slots if that was not read. It may be
	// shorter, which says the same of the rest.
	Also []key.Slots
	// Reason explains the choice of index, or the obstacle Unanswerable.
	Reason string
	// Ordering tells package query how the rows are ordered.
	Ordering []byte
}

// Obstacle says why a Select has read nothing. The numbers are on the wire.
type Obstacle uint8

// The obstacles.
const (
	NoObstacle    Obstacle = iota
	NoSuchIndex            // by that name
	NoIndexFits            // and a scan is not allowed
	IndexChanged           // since the earlier pages
	IndexNotReady          // it is being built
	TooMuchHidden          // the time ran out among records that the caller may not see
	Unanswerable           // see Selected.Reason
)

// NeedsScans reports whether q asks for something that servers before release.Scans cannot do.
func (q *Select) NeedsScans() bool {
	return q.Mode >= SelectPlan || len(q.Order)+len(q.Fold) > 0
}

// Extended reports whether q is sent in the form that servers before release.Scans refuse. Unless q.NeedsScans, they
// accept it without its Hints.
func (q *Select) Extended() bool {
	return q.NeedsScans() || q.Turn != TurnUnknown || len(q.Also) > 0 || q.Strict || q.Scan || q.ParameterSteps != 0
}

// HideParameters sets ParameterSteps from Where, if the servers of a release level accept that.
func (q *Select) HideParameters(level int32) {
	if release.HiddenParameters.In(level) {
		q.ParameterSteps = q.Where.ParameterSteps()
	}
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
