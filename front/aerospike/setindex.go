package aerospike

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

// A set index has no effect in Arion. It is supported because the JDBC driver scans only sets that have one.
// In Aerospike, sindex-create creates a named set index, and set-config creates an unnamed one.

// unnamedPrefix is the prefix of the internal name of a set index created by set-config. It contains a
// semicolon, which separates the arguments of info commands, so it cannot collide with a name chosen by a
// client.
const unnamedPrefix = "enable-index;"

var errNamedSetIndex = errors.New("the set has a named set index; use sindex-delete to remove it")

func isUnnamed(x setting.Index) bool { return strings.HasPrefix(x.Name, unnamedPrefix) }

func isIndexOfSet(set string) func(setting.Index) bool {
	return func(x setting.Index) bool { return x.Of == bins.Members && x.Set == set }
}

// withoutUnnamed returns the list of indexes without the unnamed index that set-config created for the given
// set. It modifies the list in place.
func withoutUnnamed(all []setting.Index, set string) []setting.Index {
	return slices.DeleteFunc(all, func(x setting.Index) bool { return x.Name == unnamedPrefix+set })
}

// enableSetIndex handles set-config with the enable-index argument. Clients send the same command to every
// node.
func (s *session) enableSetIndex(q *question, namespace string) string {
	if refusal := q.checkArguments(nil, "context", "namespace", "id", "set", "enable-index"); refusal != "" {
		return refusal
	}
	set, enable := q.keys["set"], q.keys["enable-index"]
	switch {
	case set == "" || len(set) > maxSet:
		return argumentError("set", "is not a valid set name")
	case enable != "true" && enable != "false":
		return argumentError("enable-index", "must be true or false")
	case !nameable(namespace):
		return unknownNamespace
	}
	err := s.front.o.EditIndexes(s.who, namespace, func(all []setting.Index) ([]setting.Index, error) {
		all = withoutUnnamed(all, set)
		switch {
		case slices.ContainsFunc(all, isIndexOfSet(set)):
			return nil, errNamedSetIndex
		case enable == "false":
			return all, nil
		case len(all) >= kv.MaxIndexes:
			return nil, errIndexCount
		}
		return append(all, setting.Index{Name: unnamedPrefix + set, Index: bins.Index{Set: set, Of: bins.Members}}), nil
	})
	if errors.Is(err, errNamedSetIndex) {
		return infoError(aerospike.Parameter, errNamedSetIndex)
	}
	if err == nil {
		question := fmt.Sprintf("sets/%s/%s", namespace, set)
		s.awaitEverywhere(question, func(answer string) bool { return strings.Contains(answer, ":enable-index="+enable) })
	}
	return editAnswer(err)
}
