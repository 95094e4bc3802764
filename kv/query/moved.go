package query

import "errors"

// A single request reads a shard from one snapshot. Between two requests, however, a writer can move a
// matching record from the unread part of an index to the part that was already read. A read in which this
// could have happened is called torn.

var errTorn = errors.New("a shard's matches do not fit into one page")

// movesInIndex reports whether a record can change its position in the index while it still matches the
// filter.
func (r *Run) movesInIndex() bool { return r.byIndex() && !r.ordering.has(fixedPositions) }

// movesInOrder reports whether a record can change its position in the query's sort order while it still
// matches the filter.
func (r *Run) movesInOrder() bool { return r.order != nil && r.order.paths != nil }

// noteTear records whether a reply makes the read torn, which means that records may move within the index
// between two pages of a shard. It must be called before the reply is processed. It returns errTorn if the read
// is torn and r.stopIfTorn is set.
func (r *Run) noteTear(a *Answer) error {
	r.torn = r.torn || (len(a.Next) > 0 && r.movesInIndex())
	if r.torn && r.stopIfTorn {
		return errTorn
	}
	return nil
}
