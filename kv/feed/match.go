package feed

import (
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// Matching is like Select, and keeps the changes that match f. It is for tables that use the records model.
//
// A put is tested against its new value, and a delete or an expiry against the old value. If the old value is
// unknown, the change is kept unless its keys rule out a match. Wipes are always kept. If the departures flag is
// set, a put that replaces a record is also tested against the old value, in the same way as a delete.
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

// Departs reports whether c, a change that Matching kept, is a put whose new value no longer matches f.
func Departs(c *Change, f *expr.Filter) bool {
	_, hashKey, sortKey, err := key.DecodeStored(c.Key)
	return c.Kind == Put && err == nil && !f.Match(expr.Row{HashKey: hashKey, SortKey: sortKey, Value: c.Value})
}
