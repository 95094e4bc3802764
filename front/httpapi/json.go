package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strconv"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// In JSON, each key and value is represented by one of two alternative members: NAME for UTF-8 text, or
// NAME_base64 for arbitrary bytes.

// recordJSON is a record in a listing.
type recordJSON struct {
	HashKey       *string `json:"hash_key,omitempty"`
	HashKeyBase64 *[]byte `json:"hash_key_base64,omitempty"`
	SortKey       *string `json:"sort_key,omitempty"`
	SortKeyBase64 *[]byte `json:"sort_key_base64,omitempty"`
	valueJSON
}

// valueJSON holds a record's value, version and TTL. Members that a response does not include are omitted.
type valueJSON struct {
	Value       *string `json:"value,omitempty"`
	ValueBase64 *[]byte `json:"value_base64,omitempty"`
	// Document replaces Value and ValueBase64 if the value is JSON and the client requested documents; see
	// form.
	Document json.RawMessage `json:"document,omitempty"`
	// Version is encoded as a string, because JavaScript rounds large numbers.
	Version uint64  `json:"version,omitempty,string"`
	TTL     *uint32 `json:"ttl,omitempty"`
}

// form specifies how keys and values are encoded in a response.
type form struct {
	base64    bool // use base64 even for valid UTF-8
	documents bool // embed values that are valid JSON directly, in the "document" member
}

func (f form) isDocument(value []byte) bool { return f.documents && jsontext.Value(value).IsValid() }

// setValue copies value into Document, Value or ValueBase64, depending on its content and on f.
func (v *valueJSON) setValue(value []byte, f form) {
	if f.isDocument(value) {
		v.Document = bytes.Clone(value)
		return
	}
	v.Value, v.ValueBase64 = textOrBytes(value, f.base64)
}

// textOrBytes returns b as a string if it is valid UTF-8, and otherwise as bytes for the base64 member. The
// other result is nil. If base64 is true, it always returns bytes.
func textOrBytes(b []byte, base64 bool) (*string, *[]byte) {
	if !base64 && utf8.Valid(b) {
		return new(string(b)), nil
	}
	return nil, new(append([]byte{}, b...)) // a nil slice would be encoded as null
}

// fromMembers returns the content of the JSON member NAME or NAME_base64, whichever is present. The Boolean
// result is false if neither is present. It is an error if both are present.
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
	_, _ = w.Write(body) // fails only if the client has disconnected, so there is nobody to report to
}
