package acl

import (
	"crypto/sha256"
	"encoding/binary"
	"strings"
)

// pattern matches either one name or all names with a given prefix. Its text form is the name, or the prefix
// followed by "*".
type pattern struct {
	text   string
	prefix bool
}

// patternOf parses a pattern. The empty string is equivalent to "*".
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

// intersect returns a pattern for the names that both p and q match. Any two patterns are either nested or
// disjoint.
func (p pattern) intersect(q pattern) (_ pattern, overlap bool) {
	if p.covers(q) {
		return q, true
	}
	return p, q.covers(p)
}

// Parts describes the parts of one table on which a caller has a given set of rights. Depending on the
// table's model, a part is identified by a hash key, a set name or a key. The zero value stands for the whole
// table.
type Parts struct {
	of    *Effective
	table string
	want  Rights
}

// Whole reports whether p covers the whole table.
func (p Parts) Whole() bool { return p.of == nil }

// Has reports whether p includes the given name. It does not allocate.
func (p Parts) Has(name []byte) bool {
	return p.where(func(part pattern) bool { return fits(part, name) })
}

// HasAll reports whether p includes every name that starts with prefix.
func (p Parts) HasAll(prefix []byte) bool {
	return p.where(func(part pattern) bool { return part.prefix && fits(part, prefix) })
}

// HasSome reports whether p may include any name that starts with prefix.
func (p Parts) HasSome(prefix []byte) bool {
	return p.where(func(part pattern) bool { return fits(part, prefix) || strings.HasPrefix(part.text, string(prefix)) })
}

// The where method reports whether a subset of the user's grants on the table, taken together, gives all the
// wanted rights. The callback selects the subset: it receives each grant's Part pattern, and returns true to
// include that grant.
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

// Digest returns a hash that identifies p, or 0 for the whole table. Clients store the digest, so it must not
// change between releases.
func (p Parts) Digest() uint64 {
	if p.Whole() {
		return 0
	}
	sum := sha256.Sum256([]byte(p.Extent()))
	return binary.BigEndian.Uint64(sum[:])
}

// Refusal returns the error for a request that accesses data outside p. It must not be called if p is the
// whole table.
func (p Parts) Refusal() error {
	return &Refusal{User: p.of.User, Want: p.want, Table: p.table, Part: true}
}
