package query

import "errors"

// One request sees a shard at one moment. Between two requests, a writer can move a matching record from the part of
// an index that is left to the part that has been read. A read that allows this is called torn.

var errTorn = errors.New("a shard's matches do not fit into one page")

// movesInIndex reports whether a record can change its position while it passes the filter.
func (r *Run) movesInIndex() bool { return r.byIndex() && !r.ordering.has(fixedPositions) }

// movesInOrder reports the same of a record's place in the order that the query asks for.
func (r *Run) movesInOrder() bool { return r.order != nil && r.order.paths != nil }

// noteTear looks at an answer before it is taken. It returns errTorn if the run is to stop there.
func (r *Run) noteTear(a *Answer) error {
	r.torn = r.torn || (len(a.Next) > 0 && r.movesInIndex())
	if r.torn && r.stopIfTorn {
		return errTorn
	}
	return nil
}
