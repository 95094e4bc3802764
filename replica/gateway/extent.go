package gateway

import (
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv/query"
)

// A read across hash keys omits the records that its user may not read. If the user loses access to part of
// the table between pages, the read must fail rather than silently skip records. Its cursors therefore carry
// the acl.Extent that the user had at the start.

// maxCursorExtent is the maximum size of the acl.Extent in a cursor, which records what the user was allowed to
// read. The limit keeps cursors short enough for a URL. If an extent is truncated and the user later loses
// access to an omitted part, the loss is not detected.
const maxCursorExtent = 1 << 10

// beginExtent records which parts of the table the user was allowed to read when the first page was requested.
// It takes this information from the cursor or, if the cursor has none, from the user's current permissions.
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
	if r.selected.extent == nil {
		return nil
	}
	extent := string(*r.selected.extent)
	return new(extent[:min(len(extent), maxCursorExtent)])
}
