package httpapi

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// params holds the decoded path and query parameters of a request. Values may contain arbitrary bytes. An
// empty parameter is distinct from an absent one.
type params map[string]string

func parseQuery(query string) (params, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return nil, errInvalid.because("the query is malformed: %v", err)
	}
	p := make(params, len(values))
	for name, given := range values {
		if len(given) > 1 {
			return nil, errInvalid.because("the parameter %q is given %d times", name, len(given))
		}
		p[name] = given[0]
	}
	return p, nil
}

// addFromPath adds the path parameters to p. It unescapes each segment that corresponds to a {name}
// placeholder in pattern.
func (p params) addFromPath(pattern, segments []string) (err error) {
	for i, segment := range segments {
		if !isParameter(pattern[i]) {
			continue
		}
		name := strings.Trim(pattern[i], "{}")
		if p.has(name) {
			return errInvalid.because("%s is given in both the path and the query", name)
		}
		if p[name], err = url.PathUnescape(segment); err != nil {
			return errInvalid.because("%s: %v", name, err)
		}
	}
	return nil
}

// allowOnly rejects parameters that are not in known. Ignoring a misspelt filter or TTL would silently change
// the meaning of the request.
func (p params) allowOnly(known []string) error {
	var unknown []string
	for name := range p {
		if !slices.Contains(known, name) {
			unknown = append(unknown, name)
		}
	}
	if unknown == nil {
		return nil
	}
	return errInvalid.because("unknown parameter %q; this request accepts %s",
		slices.Min(unknown), cmp.Or(strings.Join(known, ", "), "none"))
}

func (p params) has(name string) bool {
	_, ok := p[name]
	return ok
}

// isEmpty reports whether a parameter is present but has an empty value.
func (p params) isEmpty(name string) bool { return p.has(name) && p[name] == "" }

// refuseEmpty returns an error if any of the named parameters is present but empty. It is used for the
// filters of a write, where an unset variable in a script must not widen the set of affected records.
func (p params) refuseEmpty(names []string) error {
	if i := slices.IndexFunc(names, p.isEmpty); i >= 0 {
		return errInvalid.because("%s is empty; specify a value or omit it", names[i])
	}
	return nil
}

// riskyFlags are the Boolean parameters that make a write affect more records when they are true.
var riskyFlags = []string{"all", "create"}

// refuseEmptyFlags rejects a query string that contains "all=" or "create=" with an empty value, because shells
// and HTTP libraries send an unset variable in that form. In contrast, "all" without an equals sign is valid and
// means true. The two forms look the same after parsing, so the function examines the raw query string.
func refuseEmptyFlags(query string) error {
	for pair := range strings.SplitSeq(query, "&") {
		escaped, empty := strings.CutSuffix(pair, "=")
		if !empty {
			continue
		}
		name, err := url.QueryUnescape(escaped)
		if err == nil && slices.Contains(riskyFlags, name) {
			return errInvalid.because("%s is empty; specify %[1]s=true or %[1]s=false, or omit it", name)
		}
	}
	return nil
}

// integer parses an integer parameter, which must be in the range [least, most]. If the parameter is missing, it
// returns the default value given as the second argument.
func (p params) integer(name string, absent, least, most int64) (int64, error) {
	if !p.has(name) {
		return absent, nil
	}
	n, err := strconv.ParseInt(p[name], 10, 64)
	if err != nil || n < least || n > most {
		return 0, errInvalid.because("%s must be a whole number from %d to %d, not %q", name, least, most, p[name])
	}
	return n, nil
}

// flag parses a Boolean parameter. A parameter without a value is true, and a missing parameter is false.
func (p params) flag(name string) (bool, error) {
	if p[name] == "" {
		return p.has(name), nil
	}
	on, err := strconv.ParseBool(p[name])
	if err != nil {
		return false, errInvalid.because("%s must be true or false, not %q", name, p[name])
	}
	return on, nil
}
