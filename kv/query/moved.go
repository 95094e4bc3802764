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

// noteTear sets r.torn if the query may miss or repeat records. That is possible if the reply is not the shard's
// last page, and concurrent writes can move records within the index before the next page is read. noteTear must
// be called before the reply is processed. It returns errTorn if both r.torn and r.stopIfTorn are set.
func (r *Run) noteTear(a *Answer) error {
	r.torn = r.torn || (len(a.Next) > 0 && r.movesInIndex())
	if r.torn && r.stopIfTorn {
		return errTorn
	}
	return nil
}
