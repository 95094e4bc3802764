package feed

import (
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// Matching is Select for the changes of model records that pass f.
//
// A put is judged by its new value, and a delete or an expiry by its old one. If that is not known, the change passes
// unless its keys rule it out. Wipes always pass. With departures, a put that replaces a record also passes if a
// delete of that record would.
func Matching(page []byte, f *expr.Filter, departures bool) ([]byte, error) {
	return Select(page, func(c *Change) bool {
		_, hashKey, sortKey, err := key.DecodeStored(c.Key)
		switch {
		case c.Kind == Wipe || c.Kind == Drop || err != nil: // the consumer reports a malformed key
			return true
		case c.Kind == Put && f.Match(expr.Row{HashKey: hashKey, SortKey: sortKey, Value: c.Value}):
			return true
		case c.Kind == Put && (!departures || !c.Existed):
			return false
		case c.Old != nil:
			return f.Match(expr.Row{HashKey: hashKey, SortKey: sortKey, Value: c.Old})
		}
		return f.MayMatch(hashKey, sortKey)
	})
}

// Departs reports whether a change that Matching has passed is a put whose new value fails f.
func Departs(c *Change, f *expr.Filter) bool {
	_, hashKey, sortKey, err := key.DecodeStored(c.Key)
	return c.Kind == Put && err == nil && !f.Match(expr.Row{HashKey: hashKey, SortKey: sortKey, Value: c.Value})
}
