package typed

import (
	"bytes"
	"encoding/json"
)

// A node is a parsed JSON value that remembers its exact text.
type node struct {
	text     []byte
	members  []member         // of an object, in order
	byName   map[string]*node // of an object; the last of several members with one name
	elements []*node          // of an array
}

type member struct {
	name   string
	quoted []byte // the name as it is written
	value  *node
}

func (n *node) isObject() bool { return n.text[0] == '{' }
func (n *node) isArray() bool  { return n.text[0] == '[' }
func (n *node) isString() bool { return n.text[0] == '"' }
func (n *node) isNumber() bool { return n.text[0] == '-' || ('0' <= n.text[0] && n.text[0] <= '9') }

// equals compares the texts of two values. other may be nil.
func (n *node) equals(other *node) bool { return other != nil && bytes.Equal(n.text, other.text) }

// parseDocument returns nil unless data is one JSON value.
func parseDocument(data []byte) *node {
	if !json.Valid(data) {
		return nil
	}
	p := parser{data, json.NewDecoder(bytes.NewReader(data))}
	p.tokens.UseNumber()
	return p.value()
}

// A parser reads valid JSON.
type parser struct {
	data   []byte
	tokens *json.Decoder
}

// next returns a token and its text.
func (p parser) next() (json.Token, []byte) {
	start := p.tokens.InputOffset()
	token, _ := p.tokens.Token() // cannot fail for valid JSON
	return token, bytes.TrimLeft(p.data[start:p.tokens.InputOffset()], ",: \t\r\n")
}

func (p parser) value() *node {
	n := new(node)
	_, n.text = p.next()
	if !n.isObject() && !n.isArray() {
		return n
	}
	start := p.tokens.InputOffset() - 1
	for p.tokens.More() {
		if n.isArray() {
			n.elements = append(n.elements, p.value())
		} else {
			p.member(n)
		}
	}
	p.next() // the closing bracket
	n.text = p.data[start:p.tokens.InputOffset()]
	return n
}

func (p parser) member(object *node) {
	name, quoted := p.next()
	m := member{name.(string), quoted, p.value()}
	if object.byName == nil {
		object.byName = map[string]*node{}
	}
	object.members = append(object.members, m)
	object.byName[m.name] = m.value
}
