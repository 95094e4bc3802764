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

// expression is a filter or an update with the JSON array of its parameters. Both are nil if they were left out.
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

// split returns an empty text for an expression that was left out. One that is given must not be empty, or a mistake of
// a program would drop a filter.
func (e expression) split() (text string, args []any, _ error) {
	var values boundedList[jsontext.Value]
	switch {
	case e.text == nil && e.args == nil:
		return "", nil, nil
	case e.text == nil || *e.text == "":
		return "", nil, errInvalid.because("%s needs an expression; to use none, omit both it and its arguments", e.name)
	case e.args != nil && jsonv2.Unmarshal(*e.args, &values) != nil:
		return "", nil, errInvalid.because(`the arguments of %s must be a JSON array, such as ["open", 100]`, e.name)
	}
	for _, v := range values {
		args = append(args, json.RawMessage(v))
	}
	return *e.text, args, nil
}

// encode parses an expression, and returns nil if it was left out.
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

// takeExpressions gives an operation its update and its condition.
func (o *operation) takeExpressions(set, condition expression) error {
	update, err := encode(set, o.parseUpdate)
	switch {
	case err != nil:
		return err
	case (update != nil) != (o.kind == kv.KindPatch):
		return errInvalid.because("an update requires set, and other operations do not accept it")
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

func (o *operation) parseUpdate(text string, args ...any) (*expr.Update, error) {
	u, err := expr.ParseUpdate(text, args...)
	if err == nil {
		o.asWritten = u.AsWritten()
	}
	return u, err
}

// update changes fields of a JSON value.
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
	if err := o.takeExpressions(r.params.expression("set", "args"), r.params.expression("if", "if_args")); err != nil {
		return err
	}
	updated, err := r.run(ctx, o)
	if err != nil {
		return err
	}
	r.describe(&updated)
	if o.returns {
		writeBody(r.w, http.StatusOK, "application/json", updated.Value)
	} else {
		r.w.WriteHeader(http.StatusNoContent)
	}
	return nil
}

// failureOfUpdate explains why an update does not apply to its record.
func failureOfUpdate(fault object.Fault) failure {
	f := errNotUpdated
	f.Message, _ = kv.ExplainFault(fault)
	return f
}

// unmet returns the error for conditions of which one does not hold.
func unmet(conditions []kv.Condition) error {
	if kv.HasFilter(conditions) {
		return errPrecondition.because("a condition on a record does not hold")
	}
	return errPrecondition
}
