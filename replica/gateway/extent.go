package gateway

import (
	"encoding/base64"
	"strings"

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
	if s.extent != nil {
		return
	}
	token, note, noted := strings.Cut(s.Cursor, query.NoteSeparator)
	extent, err := base64.RawURLEncoding.DecodeString(note)
	switch {
	case noted && token != "" && err == nil:
		s.Cursor, s.extent = token, new(acl.Extent(extent))
	case r.gate.Guard().On() && len(s.HashKey) == 0:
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

// Cursor returns the form in which a client gets the cursor of a run.
func (r *ShardReader) Cursor(ofRun string) string {
	began := r.selected.extent
	if ofRun == "" || began == nil || !release.Extents.In(r.level) {
		return ofRun
	}
	extent := []byte(*began)
	return ofRun + query.NoteSeparator + base64.RawURLEncoding.EncodeToString(extent[:min(len(extent), maxCursorExtent)])
}
