package eval

import (
	"bytes"

	"github.com/arionkv/arion/kv/expr"
)

// Decoded caches the most recently decoded filter and update, because a kv.Batch evaluates the same two for many
// records. It never affects a result. A nil *Decoded decodes every time.
type Decoded struct {
	filter *expr.Filter
	update *expr.Update
}

// Filter is like expr.DecodeFilter.
func (d *Decoded) Filter(encoded []byte) (_ *expr.Filter, err error) {
	if d == nil {
		return expr.DecodeFilter(encoded)
	}
	if d.filter == nil || !bytes.Equal(d.filter.Encoded(), encoded) {
		d.filter, err = expr.DecodeFilter(encoded)
	}
	return d.filter, err
}

// Update is like expr.DecodeUpdate.
func (d *Decoded) Update(encoded []byte) (_ *expr.Update, err error) {
	if d == nil {
		return expr.DecodeUpdate(encoded)
	}
	if d.update == nil || !bytes.Equal(d.update.Encoded(), encoded) {
		d.update, err = expr.DecodeUpdate(encoded)
	}
	return d.update, err
}
