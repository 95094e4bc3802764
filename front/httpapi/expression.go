package httpapi

import (
	"context"
	"encoding/json"
	"net/http"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/object"
)

// expression holds the text of a filter or an update, and the JSON array of its arguments. text and args are
// nil if the request omits them.
type expression struct {
	name string
	text *string
	args *jsontext.Value
}

func (p params) expression(name, argsName string) expression {
	e := expression{name: name}
	if p.has(name) {
		e.text = new(p[name])
	}
	if p.has(argsName) {
		e.args = new(jsontext.Value(p[argsName]))
	}
	return e
}

// split returns the expression's text and its decoded arguments. The text is empty if the expression was
// omitted. An expression that is present but empty is an error, because a bug in the client could otherwise
// silently drop a filter.
func (e expression) split() (text string, args []any, _ error) {
	var values boundedList[jsontext.Value]
	switch {
	case e.text == nil && e.args == nil:
		return "", nil, nil
	case e.text == nil || *e.text == "":
		return "", nil, errInvalid.because("%s requires an expression; provide one, or omit both the parameter and its arguments", e.name)
	case e.args != nil && jsonv2.Unmarshal(*e.args, &values) != nil:
		return "", nil, errInvalid.because(`the arguments of %s must be a JSON array, such as ["open", 100]`, e.name)
	}
	for _, v := range values {
		args = append(args, json.RawMessage(v))
	}
	return *e.text, args, nil
}

// encode parses an expression and returns its binary encoding, or nil if the expression was omitted.
func encode[T interface{ Encoded() []byte }](e expression, parse func(string, ...any) (T, error)) ([]byte, error) {
	text, args, err := e.split()
	if text == "" {
		return nil, err
	}
	parsed, err := parse(text, args...)
	if err != nil {
		return nil, errInvalid.because("%s: %v", e.name, err)
	}
	return parsed.Encoded(), nil
}

// takeExpressions parses an update expression (set) and a condition, and stores them in the operation.
func (r *request) takeExpressions(o *operation, set, condition expression) error {
	update, err := encode(set, expr.ParseUpdate)
	switch {
	case err != nil:
		return err
	case (update != nil) != (o.kind == kv.KindPatch):
		return errInvalid.because(`an update requires "set", and other operations do not accept it`)
	case update != nil && o.life.onCreation && !o.creates:
		return errInvalid.because("create_ttl requires create")
	case update != nil:
		o.value = update
		if !o.creates {
			o.require(kv.IfExists)
		}
	}
	filter, err := encode(condition, expr.ParseFilter)
	if filter != nil {
		o.conditions = append(o.conditions, kv.Condition{Test: kv.IfMatch, SortKey: o.sortKey, Operand: filter})
	}
	return err
}

// update handles a request that changes fields of a record's JSON value.
func (r *request) update(ctx context.Context) error {
	o, err := r.operation(kv.KindPatch)
	if err != nil {
		return err
	}
	if o.creates, err = r.params.flag("create"); err != nil {
		return err
	}
	if o.returns, err = r.params.flag("return"); err != nil {
		return err
	}
	if err := r.takeExpressions(o, r.params.expression("set", "args"), r.params.expression("if", "if_args")); err != nil {
		return err
	}
	updated, err := r.run(ctx, o)
	if err != nil {
		return err
	}
	r.describe(&updated)
	if o.returns && !updated.gone {
		writeBody(r.w, http.StatusOK, "application/json", updated.Value)
	} else {
		r.w.WriteHeader(http.StatusNoContent)
	}
	return nil
}

// failureOfUpdate returns the error for an update that could not be applied to its record.
func failureOfUpdate(fault object.Fault, update []byte) failure {
	f := errNotUpdated
	f.Message, _ = kv.ExplainFault(fault, update)
	return f
}

// unmet returns the error for a write that failed because one of its conditions was false.
func unmet(conditions []kv.Condition) error {
	if kv.HasFilter(conditions) {
		return errPrecondition.because("a condition on a record does not hold")
	}
	return errPrecondition
}
