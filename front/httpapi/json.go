package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strconv"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// In JSON, each key and value has two members, of which one is present: NAME for UTF-8 text, and
// NAME_base64 for any bytes.

// recordJSON is a record in a listing.
type recordJSON struct {
	HashKey       *string `json:"hash_key,omitempty"`
	HashKeyBase64 *[]byte `json:"hash_key_base64,omitempty"`
	SortKey       *string `json:"sort_key,omitempty"`
	SortKeyBase64 *[]byte `json:"sort_key_base64,omitempty"`
	valueJSON
}

// valueJSON is a record without its keys, or as much of that as an answer has.
type valueJSON struct {
	Value       *string `json:"value,omitempty"`
	ValueBase64 *[]byte `json:"value_base64,omitempty"`
	// Document takes the place of the other two; see form.
	Document json.RawMessage `json:"document,omitempty"`
	// Version is a string, because JavaScript rounds large numbers.
	Version uint64  `json:"version,omitempty,string"`
	TTL     *uint32 `json:"ttl,omitempty"`
}

// form is how a client wants keys and values written.
type form struct {
	base64    bool // also text is written in base64
	documents bool // a value that is JSON is written as it is, in the member "document"
}

func (f form) isDocument(value []byte) bool { return f.documents && jsontext.Value(value).IsValid() }

// setValue copies a value into the member that suits it.
func (v *valueJSON) setValue(value []byte, f form) {
	if f.isDocument(value) {
		v.Document = bytes.Clone(value)
		return
	}
	v.Value, v.ValueBase64 = textOrBytes(value, f.base64)
}

// textOrBytes returns b for one of the two members. base64 selects the second even for text.
func textOrBytes(b []byte, base64 bool) (*string, *[]byte) {
	if !base64 && utf8.Valid(b) {
		return new(string(b)), nil
	}
	return nil, new(append([]byte{}, b...)) // nil would be written as null
}

// fromMembers returns the bytes of whichever member is present. given is false if neither is.
func fromMembers(name string, text *string, bytes *[]byte) (b []byte, given bool, err error) {
	switch {
	case text != nil && bytes != nil:
		return nil, true, errInvalid.because("specify %s or %[1]s_base64, not both", name)
	case text != nil:
		return []byte(*text), true, nil
	case bytes != nil:
		return *bytes, true, nil
	}
	return nil, false, nil
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	writeBody(w, status, "application/json", append(body, '\n'))
}

func writeBody(w http.ResponseWriter, status int, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may be gone, and nobody else is to be told
}
