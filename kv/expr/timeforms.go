package expr

import (
	"bytes"
	"slices"
)

// An index on a plain path sorts timestamps as text. Timestamps of one form sort like their instants, except within one
// second, so a read needs to know which forms an index has, and where. See docs/design/0092-times.md.

// A form is a class of the values of one indexed path.
type form struct {
	// kind is the byte between the date and the time of a timestamp, or one of the constants below.
	kind byte
	// anyZone makes the form include all timestamps of its kind.
	anyZone bool
	seconds bool  // the timestamps do not end at the minute
	novel   bool  // they are timestamps only from release.Terms
	offset  int32 // of their zone, in seconds
}

// The kinds of forms that are not timestamps.
const (
	notText byte = iota
	belowDigits
	plainDate
	digitFirst // any other string that begins with a digit
	aboveDigits
	anyKind
)

var anyForm, canonicalForm = form{kind: anyKind}, form{kind: 'T', seconds: true}

// formOf returns the form of a string, and its instant if it is a timestamp.
func formOf(text []byte) (form, instant) {
	switch first := at(text, 0); {
	case first < '0':
		return form{kind: belowDigits}, noInstant
	case first > '9':
		return form{kind: aboveDigits}, noInstant
	case len(text) == dateLen:
		if _, ok := parseDate(text); ok {
			return form{kind: plainDate}, noInstant
		}
	}
	s, ok := leadingTimestamp(text)
	if ok && s.end == len(text) {
		f := form{kind: text[dateLen], seconds: at(text, minuteLen) == ':', offset: int32(s.offset)}
		f.novel = s.novel || len(text) > maxFormerTimestampLen
		return f, s.instant
	}
	return form{kind: digitFirst}, noInstant
}

func (f form) isTimestamp() bool { return f.kind > anyKind }

func (f form) includes(g form) bool {
	return f == g || f.kind == anyKind || (f.anyZone && f.kind == g.kind)
}

// An extent is a span that contains the keys of all values of one form.
type extent struct {
	form
	keys Span
}

// pathForms describes the strings of one indexed path.
type pathForms struct {
	extents []extent
	cut     bool // some key holds only the start of its string
}

var (
	digitKeys = Span{[]byte{byte(kindText), '0'}, []byte{byte(kindText), '9' + 1}}
	// otherKinds are the extents of the values that are not strings.
	otherKinds   = []extent{{keys: Span{To: keysOf(kindText).From}}, {keys: Span{From: keysOf(kindText).To}}}
	unknownForms = pathForms{cut: true, extents: []extent{
		{form{kind: belowDigits}, Span{keysOf(kindText).From, digitKeys.From}},
		{form{kind: plainDate}, digitKeys},
		{form{kind: digitFirst}, digitKeys},
		{form{kind: aboveDigits}, Span{digitKeys.To, keysOf(kindText).To}},
		{form{kind: 'T', anyZone: true}, digitKeys},
		{form{kind: 't', anyZone: true}, digitKeys},
		{form{kind: ' ', anyZone: true}, digitKeys},
	}}
)

// TimeForms describes how the strings in an index are written. The zero value describes an empty index, and a nil
// *TimeForms an index whose content is unknown.
type TimeForms struct{ paths []pathForms }

func (t *TimeForms) ofPath(i int) pathForms {
	switch {
	case t == nil:
		return unknownForms
	case i < len(t.paths):
		return t.paths[i]
	}
	return pathForms{}
}

// maxForms is the number of forms in one path at which their zones are no longer told apart.
const maxForms = 64

// stringsOf calls yield for each string in an index key, with the position and the key of its path.
func stringsOf(key []byte, yield func(i int, key, text []byte) bool) (all bool) {
	for i := 0; len(key) > 0; i++ {
		n := firstKeyLen(key)
		if text, ok := textOfKey(key[:n]); ok && !yield(i, key[:n], text) {
			return false
		}
		key = key[n:]
	}
	return true
}

// extentKeys returns the span by which a key widens its extent. It ends at the second, so extents rarely change.
func extentKeys(key []byte) Span { return WithPrefix(bytes.Clone(key[:min(len(key), 1+secondLen)])) }

func (p *pathForms) find(f form) *extent {
	for i := range p.extents {
		if p.extents[i].includes(f) {
			return &p.extents[i]
		}
	}
	return nil
}

// Covers reports whether t already describes an index key.
func (t *TimeForms) Covers(key []byte) bool {
	return stringsOf(key, func(i int, key, text []byte) bool {
		p := t.ofPath(i)
		f, _ := formOf(text)
		e := p.find(f)
		return e != nil && e.keys.Has(key) && (p.cut || len(text) < KeyCut)
	})
}

// Add makes t describe an index key.
func (t *TimeForms) Add(key []byte) {
	stringsOf(key, func(i int, key, text []byte) bool {
		p := t.grow(i)
		p.cut = p.cut || len(text) >= KeyCut
		f, _ := formOf(text)
		if e := p.find(f); e == nil || !e.keys.Has(key) {
			p.add(extent{f, extentKeys(key)})
		}
		return true
	})
}

// AddAll makes t describe all that u describes.
func (t *TimeForms) AddAll(u *TimeForms) {
	for i, other := range u.paths {
		p := t.grow(i)
		p.cut = p.cut || other.cut
		for _, e := range other.extents {
			p.add(e)
		}
	}
}

// Clone returns a copy that does not change with t.
func (t *TimeForms) Clone() *TimeForms {
	c := &TimeForms{slices.Clone(t.paths)}
	for i := range c.paths {
		c.paths[i].extents = slices.Clone(c.paths[i].extents)
	}
	return c
}

func (t *TimeForms) grow(i int) *pathForms {
	for len(t.paths) <= i {
		t.paths = append(t.paths, pathForms{})
	}
	return &t.paths[i]
}

func (p *pathForms) add(e extent) {
	if known := p.find(e.form); known != nil {
		known.keys = known.keys.hull(e.keys)
		return
	}
	if len(p.extents) >= maxForms && e.isTimestamp() {
		e.form = form{kind: e.kind, anyZone: true}
	}
	p.extents = slices.DeleteFunc(p.extents, func(old extent) bool {
		if e.includes(old.form) {
			e.keys = e.keys.hull(old.keys)
		}
		return e.includes(old.form)
	})
	p.extents = append(p.extents, e)
}

// MayShrinkWithout reports whether reads may become cheaper once the index has lost a key, because the key can be the
// last of its form.
func (t *TimeForms) MayShrinkWithout(key []byte) bool {
	return !stringsOf(key, func(i int, key, text []byte) bool {
		p := t.ofPath(i)
		f, _ := formOf(text)
		e := p.find(f)
		return e == nil || len(p.extents) == 1 || !p.hasTimestamps() || !bytes.HasPrefix(key, e.keys.From)
	})
}

func (p *pathForms) hasTimestamps() bool { return slices.ContainsFunc(p.extents, extent.isTimestamp) }

// TextKeys returns the span of the index keys whose first path is a string.
func TextKeys() Span { return keysOf(kindText) }
