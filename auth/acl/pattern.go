package acl

import (
	"crypto/sha256"
	"encoding/binary"
	"strings"
)

// pattern matches one name, or all names with a prefix. It is written as the name, or as the
// prefix and a star.
type pattern struct {
	text   string
	prefix bool
}

// patternOf takes the empty text for a star.
func patternOf(text string) pattern {
	name, star := strings.CutSuffix(text, everything)
	return pattern{name, star || text == ""}
}

func validPattern(text string) bool {
	return len(text) <= patternLength && !strings.Contains(patternOf(text).text, everything)
}

func (p pattern) String() string {
	if p.prefix {
		return p.text + everything
	}
	return p.text
}

func fits[T string | []byte](p pattern, name T) bool {
	if p.prefix && len(name) > len(p.text) {
		name = name[:len(p.text)]
	}
	return string(name) == p.text
}

// covers reports whether p matches every name that q matches.
func (p pattern) covers(q pattern) bool { return fits(p, q.text) && (p.prefix || !q.prefix) }

// intersect gives what both match. Two patterns are either nested or disjoint.
func (p pattern) intersect(q pattern) (_ pattern, overlap bool) {
	if p.covers(q) {
		return q, true
	}
	return p, q.covers(p)
}

// Parts are the parts of one table on which a caller has some rights. What names a part depends on
// the table's model: the hash key, the set, or the key. The zero Parts is the whole table.
type Parts struct {
	of    *Effective
	table string
	want  Rights
}

// Whole reports that nothing is left out.
func (p Parts) Whole() bool { return p.of == nil }

// Has reports whether a name is in the parts. It does not allocate.
func (p Parts) Has(name []byte) bool {
	return p.where(func(part pattern) bool { return fits(part, name) })
}

// HasAll reports whether every name with a prefix is in the parts.
func (p Parts) HasAll(prefix []byte) bool {
	return p.where(func(part pattern) bool { return part.prefix && fits(part, prefix) })
}

// HasSome reports whether a name with a prefix can be in the parts.
func (p Parts) HasSome(prefix []byte) bool {
	return p.where(func(part pattern) bool { return fits(part, prefix) || strings.HasPrefix(part.text, string(prefix)) })
}

// where reports whether the grants on the chosen parts add up to the wanted rights.
func (p Parts) where(chosen func(part pattern) bool) bool {
	if p.Whole() {
		return true
	}
	var have Rights
	for i := range p.of.grants {
		if g := &p.of.grants[i]; fits(g.tables, p.table) && chosen(g.part) {
			have |= g.rights
		}
	}
	return have&p.want == p.want
}

// Digest tells different parts apart, and is 0 for the whole table. Clients store it, so it must not change between
// releases.
func (p Parts) Digest() uint64 {
	if p.Whole() {
		return 0
	}
	sum := sha256.Sum256([]byte(p.Extent()))
	return binary.BigEndian.Uint64(sum[:])
}

// Refusal is the error for a request outside the parts, which must not be the whole table.
func (p Parts) Refusal() error {
	return &Refusal{User: p.of.User, Want: p.want, Table: p.table, Part: true}
}
