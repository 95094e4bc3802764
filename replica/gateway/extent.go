package gateway

import (
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
)

// A read across hash keys leaves out the records that its user may not read. It must fail if the user loses a part of
// the table on the way, so its cursors carry the acl.Extent with which it began.

// maxCursorExtent keeps a cursor short enough for a URL. The loss of a part beyond it goes unnoticed.
const maxCursorExtent = 1 << 10

// beginExtent notes what the user could read at the first page. A cursor without an extent begins with the present one.
func (r *ShardReader) beginExtent() {
	s := r.selected
	if s.extent != nil || !r.gate.Guard().On() || len(s.HashKey) > 0 {
		return
	}
	s.extent = (*acl.Extent)(query.NoteOf(s.Cursor))
	if s.extent == nil {
		s.extent = new(r.presentExtent())
	}
}

func (r *ShardReader) presentExtent() acl.Extent {
	parts, _ := r.gate.Guard().Parts(r.Who, acl.Read, r.Table) // the shards refuse a user without any part
	return parts.Extent()
}

func (r *ShardReader) checkExtent() error {
	if began := r.selected.extent; began != nil && !r.presentExtent().Covers(*began) {
		return Forbidden.Because("%v", acl.ErrNarrowed)
	}
	return nil
}

// cursorNote returns the query.Table.Note.
func (r *ShardReader) cursorNote() *string {
	if r.selected.extent == nil || !release.Extents.In(r.level) {
		return nil
	}
	extent := string(*r.selected.extent)
	return new(extent[:min(len(extent), maxCursorExtent)])
}
