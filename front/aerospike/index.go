package aerospike

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

// maxIndexName bounds the name of a new index. Tables may have longer ones, which can still be dropped.
const maxIndexName = 63

// indexDefinition parses the index that a sindex-create command describes. Depending on their
// version, clients send either "indexdata=BIN,TYPE" or "bin=BIN;type=TYPE".
func indexDefinition(q *question) (setting.Index, error) {
	bin, kind := q.keys["bin"], q.keys["type"]
	if data := q.keys["indexdata"]; data != "" {
		if bin != "" || kind != "" {
			return setting.Index{}, errors.New("indexdata cannot be combined with bin or type")
		}
		bin, kind, _ = strings.Cut(data, ",")
	}
	if n, given := q.keys["numbins"]; given && n != "1" { // older clients send it, and a priority that has no effect
		return setting.Index{}, errors.New("an index must be on exactly one bin")
	}
	if len(q.keys["indexname"]) > maxIndexName {
		return setting.Index{}, fmt.Errorf("an index name must be at most %d bytes long", maxIndexName)
	}
	if kind = strings.ToLower(kind); kind == "integer" {
		kind = "numeric"
	}
	context, err := base64.StdEncoding.DecodeString(q.keys["context"])
	expression, err2 := base64.StdEncoding.DecodeString(q.keys["exp"])
	if err != nil || err2 != nil {
		return setting.Index{}, errors.New("context and expression must be base64-encoded")
	}
	x, err := setting.IndexText{
		Name: q.keys["indexname"], Set: q.keys["set"], Bin: bin, Type: kind, Of: strings.ToLower(q.keys["indextype"]), Context: context, Expression: expression,
		Revised: len(expression) > 0,
	}.Parse()
	x.AdoptRules()
	return x, err
}

// Edit returns the new value of a setting that holds a list.
type Edit[T any] = func([]T) ([]T, error)

// ErrNoNamespace is what Options.EditIndexes wraps if there is no such table of model bins.
var ErrNoNamespace = errors.New("there is no namespace")

var (
	errIndexCount  = fmt.Errorf("a namespace can have at most %d indexes; drop one first", kv.MaxIndexes)
	errIndexExists = errors.New("a different index with this name already exists")
)

// createIndex adds an index to the table's settings. Creating an identical index again succeeds. It
// waits briefly for the other nodes to learn of the index, but not for it to be built.
func (s *session) createIndex(_ *view, q *question) string {
	x, err := s.compileIndex(q)
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	invalid := s.checkNewIndex(&x)
	err = s.front.o.EditIndexes(s.who, q.namespace(), func(all []setting.Index) ([]setting.Index, error) {
		if x.Of == bins.Members {
			all = withoutUnnamed(all, x.Set)
		}
		switch i := slices.IndexFunc(all, func(o setting.Index) bool { return o.Name == x.Name }); {
		case invalid != nil && (i < 0 || !all[i].SameSource(x.Index)):
			return nil, invalid
		case i < 0 && len(all) >= kv.MaxIndexes:
			return nil, errIndexCount
		case i < 0:
			return append(all, x), nil
		case !all[i].SameSource(x.Index):
			return nil, errIndexExists
		}
		return all, nil
	})
	if invalid != nil && errors.Is(err, invalid) {
		return infoError(aerospike.Parameter, invalid)
	}
	if err == nil {
		s.awaitEverywhere(fmt.Sprintf("sindex-exists:namespace=%s;indexname=%s", q.namespace(), x.Name), func(exists string) bool { return exists == "true" })
	}
	return editAnswer(err)
}

// deleteIndex removes an index from the table's settings. A missing index is not an error. The name
// alone identifies the index, although some clients send its set as well.
func (s *session) deleteIndex(_ *view, q *question) string {
	named := func(x setting.Index) bool { return x.Name == q.keys["indexname"] }
	return editAnswer(s.front.o.EditIndexes(s.who, q.namespace(), func(all []setting.Index) ([]setting.Index, error) {
		return slices.DeleteFunc(all, named), nil
	}))
}

// editAnswer returns the answer to an info command that has asked the meta servers for a change.
func editAnswer(err error) string {
	code := aerospike.ServerError
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, acl.ErrRefused):
		code = aerospike.RoleViolation
	case errors.Is(err, errIndexCount):
		code = aerospike.TooManyIndexes
	case errors.Is(err, errIndexExists):
		code = aerospike.IndexExists
	case errors.Is(err, ErrNoNamespace):
		code = aerospike.UnknownNamespace
	case errors.Is(err, kv.ErrTimeout): // the change may have been made
		code = aerospike.Timeout
	}
	return infoError(code, err)
}

// index finds the index that a command names, in a namespace that this node has.
func (s *session) index(t *mapped, q *question) (x setting.Index, ok bool) {
	all := s.front.o.Inventory.Indexes(t.ID)
	if i := slices.IndexFunc(all, func(x setting.Index) bool { return x.Name == q.indexName() }); i >= 0 {
		return all[i], true
	}
	return x, false
}

func (q *question) indexName() string {
	if len(q.args) > 1 {
		return q.args[1]
	}
	return q.keys["indexname"]
}

// askHolder passes a question about a namespace of which this node has nothing on to a node that has it.
// Clients ask all nodes about an index, and wait until all agree. A namespace that the caller may not see
// is treated as unknown.
func (s *session) askHolder(q *question, command string) string {
	name := q.namespace()
	if name == "" || !nameable(name) || s.front.o.Gate.Knows(s.who, name) != nil {
		return unknownNamespace
	}
	p, known := s.survey(name)
	for _, one := range p {
		if one.Slots == nil || one.NodeID == s.front.o.NodeID {
			continue
		}
		index, _, _ := strings.Cut(q.indexName(), ";")
		if answer, ok := s.front.askNode(one.NodeID, fmt.Sprintf("%s:namespace=%s;indexname=%s", command, name, index)); ok {
			return answer
		}
	}
	if known {
		return infoError(aerospike.Timeout, "none of the servers that store the namespace responded")
	}
	return unknownNamespace
}

var unknownNamespace = infoError(aerospike.UnknownNamespace, "unknown namespace")

func (s *session) indexExists(v *view, q *question) string {
	t := v.table(q.namespace())
	if t == nil {
		return s.askHolder(q, "sindex-exists")
	}
	_, ok := s.index(t, q)
	return fmt.Sprint(ok)
}

// indexStat tells how far an index is built, and then what it holds. Clients wait for 100 percent on all nodes.
func (s *session) indexStat(v *view, q *question) string {
	if len(q.args) == 1 || q.name == "sindex" && len(q.args) == 0 {
		return s.listIndexes(v, q)
	}
	t := v.table(q.namespace())
	if t == nil {
		answer := s.askHolder(q, "sindex-stat")
		if at := strings.Index(answer, "load_pct="); at >= 0 {
			return newIndexCounts().text() + answer[at:] // tools add up the entries of all nodes
		}
		return answer
	}
	x, ok := s.index(t, q)
	switch {
	case ok:
	case s.front.catalogHasIndex(t.ID, q.indexName()): // clients that wait for a new index take NoIndex as final
		s.front.o.Refresh()
		return "load_pct=0;stat_gc_recs=0"
	default:
		return infoError(aerospike.NoIndex, "no index")
	}
	percent, figures := s.front.o.Inventory.IndexedPercent(t.ID, x.ID()), ""
	if percent == 100 {
		figures = s.indexFigures(t, x.Index)
	}
	// Entries go with their records, so there is no garbage to collect.
	return fmt.Sprintf("%sload_pct=%d;stat_gc_recs=0", figures, percent)
}

// listIndexes describes the indexes of one namespace, or of all. The state is WO (write-only) while
// an index is being built and RW once it can be queried.
func (s *session) listIndexes(v *view, q *question) string {
	if wanted := q.namespace(); wanted != "" && v.table(wanted) == nil {
		return s.askHolder(q, "sindex-list")
	}
	return ofCluster((*session).describeIndexes)(s, v, q)
}

func (s *session) describeIndexes(v *view, q *question) string {
	var texts []string
	for i := range v.tables {
		t := &v.tables[i]
		if wanted := q.namespace(); wanted != "" && wanted != t.Name {
			continue
		}
		for _, x := range s.front.settingsOf(t).Indexes {
			if isUnnamed(x) {
				continue
			}
			state := "RW"
			if !s.front.o.Inventory.Indexed(t.ID, x.ID()) {
				state = "WO"
			}
			texts = append(texts, fmt.Sprintf("ns=%s:indexname=%s:set=%s:bin=%s:type=%s:indextype=%s:context=%s:exp=%s:state=%s",
				t.Name, x.Name, cmp.Or(x.Set, "NULL"), cmp.Or(x.Bin, "null"), cmp.Or(x.TypeName(), "null"), x.PartName(),
				cmp.Or(encoded(x.Context), "null"), cmp.Or(encoded(cmp.Or(x.Source, x.Expression)), "null"), state))
		}
	}
	return strings.Join(texts, ";")
}
