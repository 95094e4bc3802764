package client

import (
	"sync/atomic"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/release"
)

// firstExtent is used by a paged read that spans hash keys. It records which parts of the table the user was
// allowed to read when the first page was served. Its value is nil until that page arrives.
type firstExtent = atomic.Pointer[acl.Extent]

// forNewRead returns a pinned handle for a new read across hash keys. Later pages of the read are checked
// against the rights that the user has on its first page.
func (t *Table) forNewRead() *Table {
	reader := *t.Pinned()
	reader.extent = new(firstExtent)
	reader.pin.lastExtent.Store(reader.extent)
	return &reader
}

// forResumedRead is like forNewRead, for a read that resumes from a cursor. A cursor does not record the user's
// rights. The pages are therefore checked against the rights that were recorded for the handle's previous read.
func (t *Table) forResumedRead() *Table {
	if t.extent != nil {
		return t
	}
	reader := *t.Pinned()
	reader.pin.lastExtent.CompareAndSwap(nil, new(firstExtent))
	reader.extent = reader.pin.lastExtent.Load()
	return &reader
}

// forQuery returns a pinned handle for the requests of q.
func (t *Table) forQuery(q *Query) *Table {
	switch {
	case len(q.HashKey) > 0:
		return t.Pinned()
	case q.Cursor != "":
		return t.forResumedRead()
	}
	return t.forNewRead()
}

// checkExtent returns an error if the user has lost access to a part of the table since the first page of a
// read across hash keys, because the current page may then omit records.
func (c *pendingCall) checkExtent(present acl.Extent) error {
	first := c.t.extent
	if c.snap == nil || !release.Extents.In(c.snap.Level) || first == nil { // Apache Pegasus reports no extent
		return nil
	}
	if first.Load() == nil {
		first.CompareAndSwap(nil, new(present))
	}
	if present.Covers(*first.Load()) {
		return nil
	}
	e := c.describe()
	e.Class, e.Kind = code.ClassPermanent, ErrDenied
	e.Cause = acl.ErrNarrowed
	return e
}
