package typed

import (
	"bytes"
	"errors"
	"io"

	"github.com/go-json-experiment/json/jsontext"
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
func (n *node) isNumber() bool { return jsontext.Value(n.text).Kind() == '0' }

// equals compares the texts of two values. other may be nil.
func (n *node) equals(other *node) bool { return other != nil && bytes.Equal(n.text, other.text) }

// parseDocument returns nil unless data is one JSON value. It accepts what encoding/json accepts.
func parseDocument(data []byte) *node {
	d := jsontext.NewDecoder(bytes.NewReader(data), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	n, err := parseNode(d, data)
	if err != nil {
		return nil
	}
	if _, err := d.ReadToken(); !errors.Is(err, io.EOF) {
		return nil
	}
	return n
}

func parseNode(d *jsontext.Decoder, data []byte) (*node, error) {
	kind := d.PeekKind()
	if kind != '{' && kind != '[' {
		text, err := d.ReadValue()
		end := int(d.InputOffset())
		return &node{text: data[end-len(text) : end]}, err
	}
	if _, err := d.ReadToken(); err != nil {
		return nil, err
	}
	start := d.InputOffset() - 1
	n := new(node)
	for d.PeekKind() != '}' && d.PeekKind() != ']' {
		child, err := parseNode(d, data)
		if err == nil && kind == '{' {
			err = n.parseMember(d, data, child.text)
		}
		if err != nil {
			return nil, err
		}
		if kind == '[' {
			n.elements = append(n.elements, child)
		}
	}
	_, err := d.ReadToken()
	n.text = data[start:d.InputOffset()]
	return n, err
}

// parseMember reads the value that follows a name, and adds the member to n.
func (n *node) parseMember(d *jsontext.Decoder, data, quoted []byte) error {
	value, err := parseNode(d, data)
	if err != nil {
		return err
	}
	name, _ := jsontext.AppendUnquote(nil, quoted) // replaces invalid UTF-8, as encoding/json does
	if n.byName == nil {
		n.byName = map[string]*node{}
	}
	n.members = append(n.members, member{string(name), quoted, value})
	n.byName[string(name)] = value
	return nil
}
