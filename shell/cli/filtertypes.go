package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// Values of different types are never equal and have no order, so zip != 10115 matches every record if the
// zip codes are stored as strings. The checks in this file look for such type mismatches.

// testsOfTypes maps a type name to a format string for a filter. Given a field path, the filter matches the
// records in which that field has the type.
var testsOfTypes = map[string]string{
	"text": `%s >= ""`, "number": "%[1]s >= 0 or %[1]s < 0", "boolean": "%s in (true, false)",
}

// negatedTypes looks for negated conditions that are true only because the operand's type differs from the
// field's type.
func (f *filterCheck) negatedTypes(ctx context.Context, updated []string) {
	for _, term := range f.terms() {
		// $value is interpreted according to the operand's type
		if !term.Negated || len(term.Operands) == 0 || term.Path == "$value" {
			continue
		}
		operand := decoded(term.Operands[0])
		wanted := typeOf(operand)
		mixed := slices.ContainsFunc(term.Operands, func(other []byte) bool { return typeOf(decoded(other)) != wanted })
		if mixed || wanted == "" || len(f.search(ctx, fmt.Sprintf(testsOfTypes[wanted], term.Path), 1)) > 0 {
			continue
		}
		stored := f.valuesAt(ctx, term.Path, term.Path+" is not null")
		if len(stored) == 0 || hasType(stored, wanted) {
			continue
		}
		d := doubt{
			cause: warn.TypeMismatch.With(wanted, term.Path),
			fix:   "check the type of the value",
		}
		if fix := fixOfType(term, operand, stored); fix != "" {
			d.fix = fix
			mayConvert := sets(updated, term.Path)
			mayTestType := operand == 0.0 // for example, not (age >= 0) is a way to find non-numbers
			d.stops = !mayConvert && !mayTestType
		}
		f.note(d)
	}
}

// suitsOperands reports whether the user could have meant to compare the operands of the filter term with the
// field at the given path. It decides by comparing the operands' types with the types of a sample of the field's
// stored values.
func (f *filterCheck) suitsOperands(ctx context.Context, path string, term expr.Term) bool {
	if len(term.Operands) == 0 {
		return true
	}
	stored := f.valuesAt(ctx, path, path+" is not null")
	return len(stored) == 0 || slices.ContainsFunc(term.Operands, func(text []byte) bool {
		operand := decoded(text)
		return hasType(stored, typeOf(operand)) || fixOfType(term, operand, stored) != ""
	})
}

// fixOfType returns advice if adding or removing quotes, or adding [*] to the path, would make the operand's
// type match a stored value. Otherwise it returns "".
func fixOfType(term expr.Term, operand any, stored []any) string {
	if text, ok := operand.(string); ok && hasType(stored, typeOf(decoded([]byte(text)))) {
		return "write " + text + " without quotes (a parameter needs --args for that)"
	}
	for _, value := range stored {
		if text, ok := value.(string); ok && typeOf(decoded([]byte(text))) == typeOf(operand) {
			return fmt.Sprintf("write %q in quotes", term.Operands[0])
		}
		if elements, ok := value.([]any); ok && hasType(elements, typeOf(operand)) {
			return "write " + term.Path + "[*]"
		}
	}
	return ""
}

// decoded returns the decoded JSON value, or nil if text is not valid JSON.
func decoded(text []byte) (value any) {
	_ = json.Unmarshal(text, &value)
	return value
}

// typeOf returns the type name of a decoded JSON value as used in testsOfTypes, or "" for any other type.
func typeOf(value any) string {
	switch value.(type) {
	case string:
		return "text"
	case float64:
		return "number"
	case bool:
		return "boolean"
	}
	return ""
}

func hasType(values []any, name string) bool {
	return name != "" && slices.ContainsFunc(values, func(value any) bool { return typeOf(value) == name })
}
