package client

import (
	"sync/atomic"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/release"
)

// firstExtent is what the user could read at the first page of a read across hash keys. It holds nil before that page.
type firstExtent = atomic.Pointer[acl.Extent]

// forNewRead returns a pinned handle for one read across hash keys, which begins with the user's present rights.
func (t *Table) forNewRead() *Table {
	reader := *t.Pinned()
	reader.extent = new(firstExtent)
	reader.pin.lastExtent.Store(reader.extent)
	return &reader
}

// forResumedRead is forNewRead for a cursor. A cursor names no rights, so it gets those of the handle's last read.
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

// checkExtent fails a page across hash keys if the user's rights have left out records that the first page could have.
func (c *pendingCall) checkExtent(present acl.Extent) error {
	first := c.t.extent
	if c.snap == nil || !release.Extents.In(c.snap.Level) || first == nil { // older servers tell no extent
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
