package typed

import (
	"encoding/json"
	"reflect"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/expr"
)

// fieldKinds says which fields of a document type are stored in another form than a parameter would have by itself.
// A parameter must take that form, or a filter would find nothing and an update would garble the field.
type fieldKinds struct {
	bytes      bool // some field can hold a []byte, which JSON has in base64
	sortedTime bool // some field is a Time
	plainTime  bool // some field is a time.Time
}

// fieldKindsByType caches fieldKindsOf, since programs may call New for each request.
var fieldKindsByType sync.Map

func fieldKindsOf[V any]() (kinds fieldKinds) {
	t := reflect.TypeFor[V]()
	if cached, ok := fieldKindsByType.Load(t); ok {
		return cached.(fieldKinds)
	}
	if !isBytes(t) { // then the program encodes its documents itself
		kinds.visit(t, map[reflect.Type]bool{})
	}
	fieldKindsByType.Store(t, kinds)
	return kinds
}

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

func (k *fieldKinds) visit(t reflect.Type, seen map[reflect.Type]bool) {
	if seen[t] {
		return
	}
	seen[t] = true
	kind := t.Kind()
	switch {
	case t == reflect.TypeFor[Time]():
		k.sortedTime = true
	case t == reflect.TypeFor[time.Time]():
		k.plainTime = true
	case t == reflect.TypeFor[json.RawMessage]():
	case isBytes(t), kind == reflect.Interface:
		k.bytes = true
	case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		k.visit(t.Elem(), seen)
	case kind == reflect.Struct:
		for field := range t.Fields() {
			if field.IsExported() || field.Anonymous {
				k.visit(field.Type, seen)
			}
		}
	}
}

// args returns the parameters of an expression in the forms of the fields.
func (k *fieldKinds) args(given []any) []any {
	args := make([]any, len(given))
	for i, arg := range given {
		if k.sortedTime && !k.plainTime {
			arg = withSortedTimes(arg)
		}
		if k.bytes {
			arg = expr.Marshalled{Value: arg}
		}
		args[i] = arg
	}
	return args
}

func withSortedTimes(arg any) any {
	switch v := arg.(type) {
	case time.Time:
		return Time{v}
	case *time.Time:
		if v != nil {
			return Time{*v}
		}
	case []time.Time:
		times := make([]Time, len(v))
		for i := range v {
			times[i] = Time{v[i]}
		}
		return times
	}
	return arg
}
