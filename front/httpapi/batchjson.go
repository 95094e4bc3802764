package httpapi

import (
	"bytes"
	"errors"
	"strconv"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv"
)

// maxOperations is the maximum number of operations in a batch.
const maxOperations = 1000

// batchJSON is the request body of a batch.
type batchJSON struct {
	Atomic     bool                       `json:"atomic"`
	Operations boundedList[operationJSON] `json:"operations"`
}

// operationJSON is one operation in a batch. See recordJSON for the pairs of text and base64 members.
type operationJSON struct {
	Op            string  `json:"op"`
	HashKey       *string `json:"hash_key"`
	HashKeyBase64 *[]byte `json:"hash_key_base64"`
	SortKey       *string `json:"sort_key"`
	SortKeyBase64 *[]byte `json:"sort_key_base64"`
	Value         *string `json:"value"`
	ValueBase64   *[]byte `json:"value_base64"`
	By            *int64  `json:"by"`
	IfVersion     *string `json:"if_version"`

	TTL       *jsontext.Value `json:"ttl"`
	CreateTTL *jsontext.Value `json:"create_ttl"`

	Set    *string         `json:"set"`
	Args   *jsontext.Value `json:"args"`
	If     *string         `json:"if"`
	IfArgs *jsontext.Value `json:"if_args"`
	Create bool            `json:"create"`
	Return bool            `json:"return"`

	Document *jsontext.Value `json:"document"`
	Decimal  *bool           `json:"decimal"`
}

// boundedList is a JSON array of at most maxOperations elements. It is nil only if the member is absent; an
// empty array gives an empty, non-nil list.
type boundedList[T any] []T

// UnmarshalJSONFrom fails as soon as the array exceeds maxOperations. Without this limit, a body full of
// empty objects would use thirty times its size in memory.
func (l *boundedList[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if start, err := d.ReadToken(); err != nil || start.Kind() != '[' {
		return errors.Join(err, errors.New("expected an array"))
	}
	for *l = (boundedList[T]{}); d.PeekKind() != ']'; {
		if len(*l) == maxOperations {
			return errTooLarge.because("a request can contain at most %d operations, and the same number of conditions",
				maxOperations)
		}
		*l = append(*l, *new(T))
		if err := jsonv2.UnmarshalDecode(d, &(*l)[len(*l)-1]); err != nil {
			return err
		}
	}
	_, err := d.ReadToken()
	return err
}

// unmarshal parses a JSON request body. Unlike encoding/json, it rejects duplicate members and invalid
// Unicode, because either would store different data from what the client sent.
func unmarshal(body []byte, into any) error {
	err := jsonv2.Unmarshal(body, into, jsonv2.RejectUnknownMembers(true))
	if f, ok := errors.AsType[failure](err); ok {
		return f
	}
	if e, ok := errors.AsType[*jsonv2.SemanticError](err); ok { // replace the library's message, which mentions Go types
		if errors.Is(e, jsonv2.ErrUnknownName) {
			return errInvalid.because("the body has an unknown member at %s", e.JSONPointer)
		}
		if e.JSONPointer.LastToken() == "value" {
			return errInvalid.because(`%s must be a string; to put arbitrary JSON, use "document"`, e.JSONPointer)
		}
		return errInvalid.because("the body has a value of the wrong type or format at %q; see /api/v1/openapi.yaml",
			e.JSONPointer)
	}
	if err != nil {
		return errInvalid.because("the body is not valid JSON: %v", err)
	}
	return nil
}

func (r *request) parseBatch(body []byte) (ops []*operation, atomic bool, err error) {
	var b batchJSON
	if err := unmarshal(body, &b); err != nil {
		return nil, false, err
	}
	if len(b.Operations) == 0 {
		return nil, false, errInvalid.because(`the batch has no "operations"`)
	}
	for i := range b.Operations {
		o, err := r.operationOf(&b.Operations[i])
		if err != nil {
			return nil, false, errInvalid.because("/operations/%d: %v", i, err)
		}
		ops = append(ops, o)
	}
	if err := rejectNull(body); err != nil {
		return nil, false, err
	}
	return ops, b.Atomic, nil
}

// memberDepth is the JSON nesting depth of the members of an operation or a condition. Anything deeper is
// inside a document or an expression's arguments.
const memberDepth = 3

// rejectNull returns an error with the location of the first null in body, which must be valid JSON. Nulls
// inside documents and arguments are allowed. The parser treats null as an omitted member, so a client that
// sent a null version by mistake would otherwise make an unconditional write.
func rejectNull(body []byte) error {
	if !bytes.Contains(body, []byte("null")) {
		return nil
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(body))
	for token, err := d.ReadToken(); err == nil; token, err = d.ReadToken() {
		if token.Kind() == 'n' && d.StackDepth() <= memberDepth {
			return errInvalid.because("the body has null at %q; specify a value or omit the member", d.StackPointer())
		}
	}
	return nil
}

// value returns the value to store for a put. Insignificant whitespace is removed from a document.
func (j *operationJSON) value() (value []byte, given bool, _ error) {
	value, given, err := fromMembers("value", j.Value, j.ValueBase64)
	if j.Document == nil {
		return value, given, err
	}
	if given {
		return nil, true, errInvalid.because("specify a value or a document, not both")
	}
	err = j.Document.Compact()
	return *j.Document, true, err
}

var kindOfOp = map[string]kv.Kind{"get": kv.KindGet, "put": kv.KindPut, "delete": kv.KindRemove, "increment": kv.KindAdd, "update": kv.KindPatch}

func (r *request) operationOf(j *operationJSON) (*operation, error) {
	hashKey, hasHashKey, hashKeyErr := fromMembers("hash_key", j.HashKey, j.HashKeyBase64)
	sortKey, hasSortKey, sortKeyErr := fromMembers("sort_key", j.SortKey, j.SortKeyBase64)
	value, hasValue, valueErr := j.value()
	o := &operation{
		kind: kindOfOp[j.Op], hashKey: hashKey, sortKey: sortKey, value: value, by: 1,
		creates: j.Create, returns: j.Return,
	}
	switch err := errors.Join(hashKeyErr, sortKeyErr, valueErr); {
	case err != nil:
		return nil, err
	case o.kind == 0:
		return nil, errInvalid.because("op must be get, put, update, delete or increment, not %q", j.Op)
	case !hasHashKey || !hasSortKey:
		return nil, errInvalid.because(`hash_key and sort_key are both required; use "" for an empty key`)
	case hasValue != (o.kind == kv.KindPut):
		return nil, errInvalid.because("a put requires a value or a document, and other operations do not accept one")
	case (j.By != nil || j.Decimal != nil) && o.kind != kv.KindAdd:
		return nil, errInvalid.because(`"by" and "decimal" are only valid for an increment`)
	case j.Decimal != nil && !*j.Decimal:
		return nil, errNotDecimal
	case (j.Create || j.Return) && o.kind != kv.KindPatch:
		return nil, errInvalid.because(`"create" and "return" are only valid for an update`)
	case j.TTL != nil && o.kind != kv.KindPut && o.kind != kv.KindAdd:
		return nil, errInvalid.because("ttl is only valid for a put or an increment")
	case j.CreateTTL != nil && (o.kind == kv.KindGet || o.kind == kv.KindRemove):
		return nil, errInvalid.because("create_ttl is only valid for a put, an increment or an update")
	}
	if j.By != nil {
		o.by = *j.By
	}
	life, err := r.lifetimeOfMembers(j)
	if err != nil {
		return nil, err
	}
	o.life = life
	if j.IfVersion != nil {
		version, err := strconv.ParseUint(*j.IfVersion, 10, 64)
		if err != nil {
			return nil, errInvalid.because(`if_version must be a record's version, or "0" for a record that must not exist`)
		}
		o.requireVersion(version)
	}
	if err := r.takeExpressions(o, expression{"set", j.Set, j.Args}, expression{"if", j.If, j.IfArgs}); err != nil {
		return nil, err
	}
	return o, o.check()
}
