//go:build unix

package ikvclient

import (
	"fmt"
	"maps"

	"github.com/arionkv/arion/client/documents"
)

// IKVDocument has fields by their names.
type IKVDocument struct{ fields documents.Document }

// IKVDocumentBuilder gathers the fields of a document.
type IKVDocumentBuilder struct {
	d   IKVDocument
	err error
}

// NewIKVDocumentBuilder returns one without fields.
func NewIKVDocumentBuilder() *IKVDocumentBuilder {
	return &IKVDocumentBuilder{d: IKVDocument{documents.Document{}}}
}

// PutStringField sets a field.
func (b *IKVDocumentBuilder) PutStringField(name, value string) *IKVDocumentBuilder {
	return b.PutBytesField(name, []byte(value))
}

// PutBytesField sets a field. value is not copied and must stay unchanged until the document has
// been written. An empty name or value makes Build fail.
func (b *IKVDocumentBuilder) PutBytesField(name string, value []byte) *IKVDocumentBuilder {
	if (name == "" || len(value) == 0) && b.err == nil {
		b.err = fmt.Errorf("field %q: name or value is empty", name)
	}
	b.d.fields[name] = value
	return b
}

// Build returns the document.
func (b *IKVDocumentBuilder) Build() (IKVDocument, error) {
	return IKVDocument{maps.Clone(b.d.fields)}, b.err
}
