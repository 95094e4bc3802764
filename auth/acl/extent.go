package acl

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
)

// Extent is Parts in a form that travels with a scan. Each page is filtered by the rights of its own moment, so only a
// comparison with the first page shows that records have been left out.
//
// It is a list of patterns, each behind its length as a varint. The empty Extent is the whole table.
type Extent string

// ErrNarrowed ends a read of several pages whose Extent has shrunk.
var ErrNarrowed = errors.New("the user has lost the right to read a part of the table since this read began, " +
	"so its result would be incomplete; begin it anew")

// Extent returns the patterns of the parts.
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

// Covers reports whether e has every name that an earlier Extent has. That one may have been cut off anywhere behind
// its first byte, and only its whole patterns count.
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
