package shard

import (
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/replica/timeforms"
)

// TimeForms returns the forms of the strings in an index of this engine. If they are unknown or outdated, it starts
// to read the index in the background.
func (h *Handle) TimeForms(index *fieldindex.Index) *timeforms.Index {
	x := h.timeForms.Of(index.ID())
	if x.BeginScan() {
		h.refs.Add(1) // the caller holds a reference, so the count is not zero
		go func() {
			defer h.Release()
			defer panics.Contain("scan of an index's time forms", nil)
			// After a failure, queries read the wide range, and report any damage that they meet there.
			_ = x.Scan(h, index, h.retired.Load)
		}()
	}
	return x
}

// storeNoted stores the batch, and notes the forms of its index entries.
func (m *machine) storeNoted(h *Handle) error {
	if !m.applier.State().Indexes.OfFields() {
		return m.storeCounted(h)
	}
	return h.timeForms.Store(m.batch, func() error { return m.storeCounted(h) })
}
