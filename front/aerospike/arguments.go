package aerospike

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/aerospike"
)

// maxNamespace is the maximum length of a namespace name, in bytes.
const maxNamespace = 31

// maxArgument holds the maximum length of the info command arguments that name a namespace or a set.
var maxArgument = map[string]int{"namespace": maxNamespace, "set": maxSet}

// argumentAliases maps the argument names that older clients use to the current names.
var argumentAliases = map[string]string{"ns": "namespace", "trid": "id"}

// taking wraps a handler so that it runs only if checkArguments accepts the command. required and optional
// are space-separated lists of argument names.
func taking(required, optional string, a answer) answer {
	return func(s *session, v *view, q *question) string {
		if refusal := q.checkArguments(strings.Fields(required), strings.Fields(optional)...); refusal != "" {
			return refusal
		}
		return a(s, v, q)
	}
}

// checkArguments validates the arguments of an info command that deletes or creates something. It returns an
// error reply, or "" if the arguments are valid.
//
// Omitting an optional argument usually widens the scope of such a command, for example to all sets. An
// empty, misspelt or repeated argument is therefore an error, and is never treated as omitted.
func (q *question) checkArguments(required []string, optional ...string) (refusal string) {
	if len(q.args) > 0 {
		return infoError(aerospike.Parameter,
			fmt.Sprintf("the arguments of %s must have the form %[1]s:name=value;name=value", q.name))
	}
	given, repeated := map[string]string{}, q.repeated
	for name, value := range q.keys {
		if present, ok := argumentAliases[name]; ok {
			name = present
		}
		if _, twice := given[name]; twice {
			repeated = name
		}
		given[name] = value
	}
	for _, name := range required {
		if _, ok := given[name]; !ok {
			return argumentError(name, "is missing")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		switch limit, limited := maxArgument[name]; {
		case !slices.Contains(required, name) && !slices.Contains(optional, name):
			return infoError(aerospike.Parameter, fmt.Sprintf("%s has no argument '%.64s'", q.name, name))
		case name == repeated:
			return infoError(aerospike.Parameter, fmt.Sprintf("'%s' is given twice", name))
		case given[name] == "":
			return argumentError(name, "is empty")
		case limited && len(given[name]) > limit:
			return argumentError(name, fmt.Sprintf("is longer than %d bytes", limit))
		}
	}
	return ""
}

func argumentError(name, problem string) string {
	code := aerospike.Parameter
	if name == "namespace" {
		code = aerospike.UnknownNamespace
	}
	return infoError(code, fmt.Sprintf("'%s' %s", name, problem))
}
