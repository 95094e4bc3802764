package gateway

import (
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
)

// A read across hash keys omits the records that its user may not read. If the user loses access to part of
// the table between pages, the read must fail rather than silently skip records. Its cursors therefore carry
// the acl.Extent that the user had at the start.

// maxCursorExtent is the maximum size of the extent in a cursor, which keeps cursors short enough for a URL.
// Losing access to a part that was cut off by this limit is not detected.
const maxCursorExtent = 1 << 10

// beginExtent records what the user could read at the first page. If the cursor has no extent, it uses the
// user's current permissions.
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
	parts, _ := r.gate.Guard().Parts(r.Who, acl.Read, r.Table) // the shards reject a user who has access to no part
	return parts.Extent()
}

func (r *ShardReader) checkExtent() error {
	if began := r.selected.extent; began != nil && !r.presentExtent().Covers(*began) {
		return Forbidden.Because("%v", acl.ErrNarrowed)
	}
	return nil
}

// cursorNote returns the extent to store in cursors, as query.Table.Note.
func (r *ShardReader) cursorNote() *string {
	if r.selected.extent == nil || !release.Extents.In(r.level) {
		return nil
	}
	extent := string(*r.selected.extent)
	return new(extent[:min(len(extent), maxCursorExtent)])
}
