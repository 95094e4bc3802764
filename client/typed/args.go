package typed

import (
	"cmp"
	"encoding"
	"encoding/base64"
	"encoding/json"
	"reflect"
	"strings"
	"time"

	"github.com/arionkv/arion/kv/expr"
)

// Fields of type []byte or Time are stored in a different form than the default encoding of a query
// parameter. A parameter that is compared with or assigned to such a field must be converted to the field's
// form. Otherwise a filter would match nothing, and an update would corrupt the field.

// argsFor wraps the values for an expression's placeholders. Each value is then encoded in the same way as the
// field of V with which the expression uses it.
func argsFor[V any](given []any) []any {
	convert := func(members []string, arg any) any { return inFormOfField(reflect.TypeFor[V](), members, arg) }
	args := make([]any, len(given))
	for i, arg := range given {
		args[i] = expr.FieldParameter{Value: arg, Convert: convert}
	}
	return args
}

// inFormOfField converts arg to the form in which a document field is stored. The members slice is the path to
// that field.
func inFormOfField(document reflect.Type, members []string, arg any) any {
	switch v := arg.(type) {
	case []byte:
		if isBytes(typeAt(document, members)) {
			return base64.StdEncoding.EncodeToString(v)
		}
	case time.Time:
		if typeAt(document, members) == reflect.TypeFor[Time]() {
			return Time{v}
		}
	case *time.Time:
		if v != nil {
			return inFormOfField(document, members, *v)
		}
	case []time.Time:
		if v != nil {
			times := make([]any, len(v))
			for i := range v {
				times[i] = inFormOfField(document, members, v[i])
			}
			return times
		}
	}
	return arg
}

// unknownType is used for a field that does not exist in the document's type.
var unknownType = reflect.TypeFor[any]()

// typeAt returns the type of a nested field of t. The members slice is the path to the field. If the field is an
// array or a slice, typeAt returns its element type.
func typeAt(t reflect.Type, members []string) reflect.Type {
	for range expr.MaxNesting { // bounded, because a recursive type can be its own element type
		kind := t.Kind()
		switch {
		case kind == reflect.Pointer, kind == reflect.Array, kind == reflect.Slice && !isBytes(t):
			t = t.Elem()
		case len(members) == 0:
			return t
		case kind == reflect.Map:
			t, members = t.Elem(), members[1:]
		case kind == reflect.Struct:
			t, members = memberType(t, members[0]), members[1:]
		default:
			return unknownType
		}
	}
	return unknownType
}

// isBytes reports whether encoding/json encodes the type as base64.
func isBytes(t reflect.Type) bool {
	if t.Kind() != reflect.Slice || t.Elem().Kind() != reflect.Uint8 {
		return false
	}
	p := reflect.PointerTo(t)
	return !p.Implements(reflect.TypeFor[json.Marshaler]()) && !p.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// memberType returns the type of the struct field with the given JSON name. If several fields have that name,
// it uses the least deeply embedded one.
func memberType(t reflect.Type, name string) reflect.Type {
	seen := map[reflect.Type]bool{t: true}
	for structs := []reflect.Type{t}; len(structs) > 0; structs = structs[1:] {
		for field := range structs[0].Fields() {
			tag, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			inner := field.Type
			if inner.Kind() == reflect.Pointer {
				inner = inner.Elem()
			}
			embeds := field.Anonymous && inner.Kind() == reflect.Struct
			switch {
			case embeds && tag == "" && !seen[inner]:
				seen[inner] = true
				structs = append(structs, inner)
			case (embeds || field.IsExported()) && cmp.Or(tag, field.Name) == name:
				return field.Type
			}
		}
	}
	return unknownType
}
