package aerospike

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/front/aerospike/ael"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

// Aerospike's cross-datacenter replication (XDR) maps to Arion's duplication. A datacenter name is the name
// of a duplication.

// noFilter is the value that is used instead of an expression when there is no filter.
const noFilter = "null"

var errDatacenter = errors.New("the namespace has no duplication with that name; see arion dup add --name")

// findDatacenter returns the position of the named duplication in the list, or -1. If a table has a single
// duplication and that duplication is unnamed, it matches any name.
func findDatacenter(all []setting.Duplication, name string) int {
	return slices.IndexFunc(all, func(d setting.Duplication) bool { return d.Name == name || d.Name == "" && len(all) == 1 })
}

// setFilter handles xdr-set-filter. It waits briefly for the new filter to reach the other nodes.
func (s *session) setFilter(_ *view, q *question) string {
	name := q.keys["dc"]
	filter, err := base64.StdEncoding.DecodeString(q.keys["exp"])
	if err != nil || len(filter) == 0 {
		return argumentError("exp", "must be null or a base64-encoded expression")
	}
	if q.keys["exp"] == noFilter {
		filter = nil
	}
	filter, err = s.compiler(ael.Filter).Expression(filter)
	if err == nil {
		err = bins.CheckOperands(filter)
	}
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	var refusal error
	edit := func(all []setting.Duplication) ([]setting.Duplication, error) {
		refusal = errDatacenter
		if i := findDatacenter(all, name); i >= 0 {
			all[i].Name = name
			all[i].SetFilter(filter, s.front.o.Router.NowMS())
			refusal = setting.CheckDuplications(all)
		}
		return all, refusal
	}
	err = s.front.o.EditDuplications(s.who, q.namespace(), edit)
	if refusal != nil {
		return infoError(aerospike.Parameter, refusal)
	}
	if err == nil {
		want := filterText(q.namespace(), filter)
		s.awaitEverywhere(fmt.Sprintf("xdr-get-filter:dc=%s;namespace=%s", name, q.namespace()), func(answer string) bool { return answer == want })
	}
	return editAnswer(err)
}

// getFilter handles xdr-get-filter, for one namespace or for all namespaces. It always returns expressions in
// base64.
func (s *session) getFilter(v *view, q *question) string {
	wanted := q.namespace()
	if wanted != "" && v.table(wanted) == nil {
		return unknownNamespace
	}
	var texts []string
	for i := range v.tables {
		t := &v.tables[i]
		all := s.front.settingsOf(t).Duplicates
		if at := findDatacenter(all, q.keys["dc"]); at >= 0 && (wanted == "" || wanted == t.Name) {
			texts = append(texts, filterText(t.Name, all[at].Filter))
		}
	}
	if len(texts) == 0 {
		return infoError(aerospike.Parameter, errDatacenter)
	}
	return strings.Join(texts, ";")
}

func filterText(namespace string, filter []byte) string {
	return "namespace=" + namespace + ":exp=" + cmp.Or(encoded(string(filter)), noFilter)
}
