package httpapi

import (
	"maps"
	"slices"
	"strings"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Queries and updates accept their parameters either in the URL or as members of a JSON object in the body.
// Members are converted to URL parameters, so that each parameter needs only one parser.

// takeMembers adds the members of the JSON body, if there is one, to r.params. known lists the allowed
// members.
func (r *request) takeMembers(known []string) error {
	body, err := r.body()
	if err != nil || len(body) == 0 {
		return err
	}
	var members boundedObject
	if err := unmarshal(body, &members); err != nil {
		return err
	}
	for _, member := range slices.Sorted(maps.Keys(members)) {
		name, inBase64 := strings.CutSuffix(member, "_base64")
		if !slices.Contains(known, name) || inBase64 && !isKeyParam(name) {
			return errInvalid.because("unknown member %.80q; the body accepts %s", member, strings.Join(known, ", "))
		}
		if r.params.has(name) {
			return errInvalid.because("%s is given twice", name)
		}
		if r.params[name], err = parameterOf(member, members[member]); err != nil {
			return err
		}
	}
	return nil
}

// isKeyParam reports whether a parameter can hold arbitrary bytes, and therefore also has a NAME_base64 form
// in a JSON body.
func isKeyParam(name string) bool { return name == "sort_key" || slices.Contains(filterParams, name) }

// maxMembers limits the number of members in a JSON body. No valid request has this many.
const maxMembers = 64

// boundedObject is a JSON object with at most maxMembers members.
type boundedObject map[string]jsontext.Value

// UnmarshalJSONFrom fails as soon as the object exceeds maxMembers. Without this limit, a body full of tiny
// members would use many times its size in memory.
func (o *boundedObject) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if start, err := d.ReadToken(); err != nil || start.Kind() != '{' {
		return errInvalid.because("the body must be a JSON object")
	}
	*o = boundedObject{}
	for d.PeekKind() != '}' {
		if len(*o) == maxMembers {
			return errInvalid.because("the body has more than %d members", maxMembers)
		}
		token, err := d.ReadToken()
		if err != nil {
			return err
		}
		name := token.String()
		value, err := d.ReadValue()
		if err != nil {
			return err
		}
		(*o)[name] = value.Clone()
	}
	_, err := d.ReadToken()
	return err
}

// parameterOf converts the value of a JSON member to the string form of the equivalent URL parameter.
func parameterOf(member string, value jsontext.Value) (string, error) {
	if value.Kind() == 'n' {
		return "", errInvalid.because("%s is null; specify a value or omit the member", member)
	}
	switch member {
	case "args", "if_args", "set_args", "having_args", "limit", "part", "parts", "max_bytes",
		"scan", "reverse", "keys_only", "first_per_hash_key", "create", "return", "dry_run":
		return string(value), nil // the parameter's parser rejects values of the wrong type
	case "create_ttl":
		return ttlParameter(value), nil
	case "fields", "order_by", "group_by", "aggregates":
		if len(value) > maxListBytes { // many short strings would use several times their size in memory
			return "", errLongList(member)
		}
		list, err := memberAs[[]string](member, value, "an array of strings")
		return strings.Join(list, ","), err
	}
	if strings.HasSuffix(member, "_base64") {
		decoded, err := memberAs[[]byte](member, value, "a base64 string")
		return string(decoded), err
	}
	return memberAs[string](member, value, "a string")
}

func memberAs[T any](member string, value jsontext.Value, form string) (decoded T, _ error) {
	if jsonv2.Unmarshal(value, &decoded) != nil {
		return decoded, errInvalid.because("%s must be %s", member, form)
	}
	return decoded, nil
}
