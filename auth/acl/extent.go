package acl

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
)

// Extent is a serialised form of Parts that is passed from one page of a scan to the next. Each page is filtered
// by the user's current rights, so revoking a right during a scan would silently omit records. Comparing the
// current Extent with the Extent of the first page detects this.
//
// The encoding is a list of patterns, each preceded by its length as a varint. The empty Extent stands for the
// whole table.
type Extent string

// ErrNarrowed is returned when the user loses access to a part of the table between the pages of a read.
var ErrNarrowed = errors.New("the user has lost the right to read a part of the table since this read began, " +
	"so its result would be incomplete; restart the read")

// Extent returns the serialised form of p.
func (p Parts) Extent() Extent {
	if p.Whole() {
		return ""
	}
	var names []string
	for i := range p.of.grants {
		if g := &p.of.grants[i]; fits(g.tables, p.table) && g.rights&p.want != 0 {
			names = append(names, g.part.String())
		}
	}
	slices.Sort(names)
	var text []byte
	for _, name := range slices.Compact(names) {
		text = append(binary.AppendUvarint(text, uint64(len(name))), name...)
	}
	return Extent(text)
}

// Covers reports whether e includes every name that the earlier Extent includes. The earlier Extent may have
// been truncated anywhere after its first byte, in which case only its complete patterns are compared.
func (e Extent) Covers(earlier Extent) bool {
	if e == "" || e == earlier {
		return true
	}
	present := e.patterns()
	for _, needed := range earlier.patterns() {
		if !slices.ContainsFunc(present, func(p pattern) bool { return p.covers(needed) }) {
			return false
		}
	}
	return earlier != ""
}

func (e Extent) patterns() (all []pattern) {
	for c := cursor.New([]byte(e), ErrNarrowed); c.Len() > 0; {
		text := c.Field()
		if !c.OK() {
			break
		}
		all = append(all, patternOf(string(text)))
	}
	return all
}
