package expr

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Paths is a list of terms, such as the fields that a read returns, or those of an index. Most are plain paths. A nil Paths
// is the empty list.
type Paths struct {
	list []term
	// names is nil, or has the name of each computed field, and "" for each path that is projected.
	names       []string
	chosen      selection
	multivalued int // number of terms with [*]
	encoded     []byte
}

// ParsePaths parses each text as one path, or as size, nocase or time of a path. An error in a path is a *SyntaxError. It
// returns nil if there are no texts.
func ParsePaths(texts ...string) (*Paths, error) {
	return parseList(texts, func(p *parser) (term, string, error) {
		t, err := p.lonePath()
		return t, "", err
	})
}

// ParseTerms is like ParsePaths, but accepts every term that is not a constant. If one uses now(), pass the list through
// Paths.At before a read.
func ParseTerms(texts ...string) (*Paths, error) {
	return parseList(texts, func(p *parser) (term, string, error) {
		t, err := p.variable()
		return t, "", err
	})
}

// ParseFields is like ParseTerms, for the fields that a read returns; see Document.Select. A term may be followed by "as"
// and a name. A computed term without a name is named by its text.
func ParseFields(texts ...string) (*Paths, error) {
	return parseList(texts, func(p *parser) (term, string, error) {
		whole := *p
		t := p.subject().term
		if p.keyword("as") {
			name := p.name()
			return t, name, p.finish("the end of the field")
		}
		t, err := whole.variable()
		if t.tag == tagPath {
			return t, "", err
		}
		return t, strings.TrimSpace(p.text), err
	})
}

func parseList(texts []string, parse func(*parser) (_ term, name string, _ error)) (*Paths, error) {
	if len(texts) > MaxTerms {
		return nil, fmt.Errorf("%d paths exceed the limit of %d", len(texts), MaxTerms)
	}
	list := make([]term, len(texts))
	var names []string
	for i, text := range texts {
		t, name, err := parse(new(newParser(text, nil)))
		if err != nil {
			return nil, err
		}
		if list[i] = t; name != "" {
			names = append(names, make([]string, len(texts)-len(names))...)
			names[i] = name
		}
	}
	return listOf(list, names)
}

// item parses the whole text as one term.
func (p *parser) item() (term, error) {
	w := p.subject()
	return w.term, p.finish("an operator, or the end of the term")
}

// variable is like item, but rejects a constant, which is probably the name of a field in quotes.
func (p *parser) variable() (term, error) {
	t, err := p.item()
	if err == nil && !t.has((*term).readsRecord) && !t.has((*term).isNow) {
		p.failAt(0, expectedPath)
	}
	return t, p.err
}

// lonePath is like item, but accepts only a path, with or without a function.
func (p *parser) lonePath() (term, error) {
	var t term
	if p.called() == "" {
		t = pathTerm(p.path())
	} else if t = p.subject().term; t.tag != tagPath {
		p.failAt(0, `expected a path, or size, nocase or time of a path, as in time(at, "day"); a computed term cannot be `+
			`used here`)
	}
	return t, p.finish("the end of the path")
}

// name parses a name, with or without quotes.
func (p *parser) name() (name string) {
	start := p.pos
	if p.peek() == '"' || p.peek() == '\'' {
		name = string(p.quoted())
	} else {
		name = p.word()
		p.advance(len(name))
	}
	if name == "" {
		p.failAt(start, "expected a name")
	}
	return name
}

// listOf validates a list. It returns nil if the list is empty.
func listOf(list []term, names []string) (*Paths, error) {
	if len(list) == 0 {
		return nil, nil
	}
	encoded := encodePaths(list, names)
	if err := cmp.Or(checkList(list, names), checkSize(encoded, MaxBytes)); err != nil {
		return nil, err
	}
	return newPaths(list, names, encoded), nil
}

// checkList validates a list. Both the parser and the decoder use it.
func checkList(list []term, names []string) error {
	var nodes nodeCount
	for i := range list {
		if err := nodes.admit(&list[i]); err != nil {
			return err
		}
	}
	for i, name := range names {
		for j := range list {
			steps, projected := list[j].path.steps, names[j] == "" && list[j].path.root == rootValue
			switch {
			case name == "":
			case !utf8.ValidString(name) || (list[i].tag == tagConstant && !list[i].literal.isJSON()):
				return errNotUTF8
			case projected && (len(steps) == 0 || steps[0].index != byName):
				return errors.New("computed fields can be combined with members, but not with $value or its elements")
			case (j < i && names[j] == name) || (projected && steps[0].name == name):
				return fmt.Errorf(`two fields are named %.60q; rename one with "as"`, name)
			}
		}
	}
	return nil
}

func newPaths(list []term, names []string, encoded []byte) *Paths {
	p := &Paths{list: list, names: names, encoded: slices.Clip(encoded)}
	for i := range list {
		if list[i].path.root == rootValue && (names == nil || names[i] == "") {
			p.chosen.add(list[i].path.steps)
		}
		if list[i].depth > 0 {
			p.multivalued++
		}
	}
	return p
}

// ReadsClock reports whether one of the terms uses now().
func ReadsClock(p *Paths) bool {
	return p != nil && slices.ContainsFunc(p.list, func(t term) bool { return t.has((*term).isNow) })
}

// At returns the list with the given time in place of now().
func (p *Paths) At(now time.Time) *Paths {
	if !ReadsClock(p) {
		return p
	}
	list := mappedTerms(p.list, instantOf(now).at)
	return newPaths(list, p.names, encodePaths(list, p.names))
}

// Computes reports whether the list has a name, or a term that is not a path.
func Computes(p *Paths) bool { return p != nil && p.encoded[0] == formPaths16 }

// Encoded returns the encoding that DecodePaths accepts. The caller must not modify it.
func (p *Paths) Encoded() []byte {
	if p == nil {
		return nil
	}
	return p.encoded
}

// Len returns the number of paths.
func (p *Paths) Len() int {
	if p == nil {
		return 0
	}
	return len(p.list)
}

// Strings returns the canonical text of each term, without its name.
func (p *Paths) Strings() (texts []string) {
	for i := range p.Len() {
		texts = append(texts, string(p.list[i].appendText(nil, false)))
	}
	return texts
}

// Multivalued returns the number of paths that contain [*].
func Multivalued(p *Paths) int {
	if p == nil {
		return 0
	}
	return p.multivalued
}

// FirstMultivalued returns the index of the first path that contains [*], or -1 if there is none.
func FirstMultivalued(p *Paths) int {
	if p == nil {
		return -1
	}
	return slices.IndexFunc(p.list, func(t term) bool { return t.depth > 0 })
}

// CostOf returns the number of passes over a value that are needed to read all paths.
func CostOf(p *Paths) (passes int) {
	for i := range p.Len() {
		passes += p.list[i].passes()
	}
	return passes
}
