package shard

import (
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/replica/timeforms"
)

// TimeForms returns the forms of the timestamps in an index of this engine. If they are not known yet, it starts to
// read the index in the background.
func (h *Handle) TimeForms(id uint64) *timeforms.Index {
	x := h.timeForms.Of(id)
	if x.BeginScan() {
		h.refs.Add(1) // the caller holds a reference, so the count is not zero
		go func() {
			defer h.Release()
			defer panics.Contain("scan of an index's time forms", nil)
			// After a failure, queries read the wide range, and report any damage that they meet there.
			_ = x.Scan(h, id, h.retired.Load)
		}()
	}
	return x
}
