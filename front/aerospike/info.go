package aerospike

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/arionkv/arion/idl/aerospike"
)

// build is the Aerospike release that the server claims to be. Clients select features by it. From
// 8.2 on, some would send expressions as text, which is not supported.
const build = "8.1.2.0"

// defaultQuestions are answered when a request has none, as Node's infoAny() without an argument.
const defaultQuestions = "node\nbuild\nedition\nversion\nfeatures\nstatistics\npartition-generation\n"

// maxQuestionBytes bounds the memory of a parsed command. The longest carries a module, in base64.
const maxQuestionBytes = 4 * maxModuleBytes

// info serves the text protocol. A request has one command per line, and each line of the reply is
// the command, a tab and the answer. Clients look answers up by the command, so it is echoed byte
// for byte.
func (s *session) info(body []byte) {
	begin := len(s.out)
	s.out = aerospike.AppendFrameHeader(s.out, aerospike.TypeInfo)
	v := s.view() // one for all: clients keep the map under the generation beside it
	if len(bytes.TrimSpace(body)) == 0 {
		body = []byte(defaultQuestions)
	}
	for len(body) > 0 {
		var line []byte
		line, body, _ = bytes.Cut(body, []byte{'\n'})
		if len(line) == 0 {
			continue
		}
		text := strings.ReplaceAll(s.tell(&v, string(line)), "\n", ", ") // errors and names of sets may have some
		if len(s.out) > maxIdleOut && !s.afford(len(line)+len(text)+2) {
			text, body = infoError(aerospike.Overload, "no memory for more answers, ask for less at once"), nil
		}
		s.out = append(append(s.out, line...), '\t')
		s.out = append(append(s.out, text...), '\n')
	}
	aerospike.EndFrame(s.out, begin)
}

// question is a parsed info command. "sets/test/users" has the name sets and two args;
// "truncate:namespace=test;set=users" has the name truncate and two keys. Of a repeated key the
// last counts. The protocol has no escapes, so text that is put into a command for another server
// must not contain its separators.
type question struct {
	name string
	args []string
	keys map[string]string
	// repeated is a key that the command has more than once.
	repeated string
}

func parseQuestion(text string) question {
	q := question{name: strings.TrimSuffix(text, ";")}
	if name, rest, ok := strings.Cut(q.name, ":"); ok {
		q.name, q.keys = name, map[string]string{}
		for pair := range strings.SplitSeq(rest, ";") {
			if k, v, _ := strings.Cut(pair, "="); pair != "" {
				if _, again := q.keys[k]; again {
					q.repeated = k
				}
				q.keys[k] = v
			}
		}
	}
	parts := strings.SplitN(q.name, "/", 3) // the last is a set or an index, and may have slashes
	q.name, q.args = parts[0], parts[1:]
	return q
}

// namespace returns the namespace that the command refers to, in any of the three spellings that
// client versions use.
func (q *question) namespace() string {
	if len(q.args) > 0 {
		return q.args[0]
	}
	return cmp.Or(q.keys["namespace"], q.keys["ns"])
}

// tell executes one info command and returns its answer. It only rejects unauthenticated callers;
// each handler must check any further rights itself.
func (s *session) tell(v *view, text string) string {
	if len(text) > maxQuestionBytes {
		return infoError(aerospike.Parameter, fmt.Sprintf("a command has at most %d bytes", maxQuestionBytes))
	}
	q := parseQuestion(text)
	if !openQuestions[q.name] && s.front.o.Guard.Stranger(s.who) {
		return infoError(aerospike.NotAuthenticated, "not authenticated")
	}
	if answer, ok := answers[q.name]; ok {
		said := answer(s, v, &q)
		s.auditQuestion(&q, said)
		return said
	}
	return infoError(aerospike.Parameter, "unrecognized command")
}

// infoError is an error in the form of the info protocol.
func infoError(code uint8, problem any) string { return fmt.Sprintf("ERROR:%d:%v", code, problem) }

// answer makes the text that answers a question.
type answer func(s *session, v *view, q *question) string

func fixed(text string) answer { return func(*session, *view, *question) string { return text } }

// answers maps the names of info commands to their handlers. It is read-only after init.
var answers map[string]answer

func init() { // not a literal, since some lead back here
	node := func(s *session, _ *view, _ *question) string { return s.front.views.node }
	address := func(s *session, _ *view, _ *question) string { return withoutPort(s.front.o.Address) }
	peers := func(_ *session, v *view, _ *question) string { return v.peersText() }
	paid := fixed(infoError(aerospike.PaidOnly, "not in this edition"))
	answers = map[string]answer{
		"node":                 node,
		"build":                fixed(build),
		"cluster-name":         func(s *session, _ *view, _ *question) string { return s.front.o.Cluster },
		"partition-generation": func(_ *session, v *view, _ *question) string { return fmt.Sprint(v.partitionGeneration) },
		"peers-generation":     func(_ *session, v *view, _ *question) string { return fmt.Sprint(v.peersGeneration) },
		"replicas":             replicas,
		"partitions":           fixed(fmt.Sprint(aerospike.Partitions)),
		"peers-clear-std":      peers,
		"peers-clear-alt":      peers,
		"peers-tls-std":        peers,
		"peers-tls-alt":        peers,
		"service-tls-std":      address,
		"service-tls-alt":      address,
		"service-clear-std":    address,
		"service-clear-alt":    address,
		"service":              address,
		"user-agent-set":       (*session).setAgent,
		"truncate":             (*session).truncate,
		"truncate-namespace":   (*session).truncate,
		truncateHere:           forServers((*session).truncateHere),
		"status":               fixed("ok"),
		"edition":              fixed("arion"),
		"version":              fixed("arion build " + build),
		"release":              fixed("edition=arion;version=" + build),
		"features":             fixed(strings.Join(features, ";")),
		"namespaces":           func(_ *session, v *view, _ *question) string { return strings.Join(v.names(), ";") },
		"namespace":            namespaceFigures,
		"statistics":           statistics,
		"rack-ids":             rackIDs,
		"rebalance-generation": func(_ *session, v *view, _ *question) string { return fmt.Sprint(v.partitionGeneration) },
		"cluster-stable":       clusterKey,
		"services":             services,
		"get-config":           configuration,
		"xdr-set-filter":       paid,
		"feature-key":          paid,
		"racks":                paid,
		"roster":               paid,
		"sindex":               (*session).indexStat,
		"sindex-list":          (*session).listIndexes,
		"sindex-exists":        (*session).indexExists,
		"sindex-stat":          (*session).indexStat,
		"sindex-delete":        (*session).deleteIndex,
		"sindex-create":        (*session).createIndex,
		"udf-list":             (*session).listModules,
		"udf-get":              (*session).getModule,
		"udf-remove":           (*session).removeModule,
		"udf-put":              (*session).putModule,
		"sets":                 (*session).listSets,
		moduleHash:             (*session).moduleHash,
		refreshCatalog:         forServers(func(s *session, _ *view, _ *question) string { s.front.o.Refresh(); return "ok" }),
		askLed:                 forServers((*session).tellLed),
		offerPlan:              forServers((*session).takePlan),
		askShare:               forServers((*session).tellShare),
		appointDeputy:          forServers((*session).becomeDeputy),
		"query-abort-all":      (*session).abortAllJobs,
		"query-show":           (*session).showJob,
		"query-abort":          (*session).abortJob,
	}
}

// features lists capabilities for clients that do not derive them from the build number.
var features = []string{
	"peers", "replicas", "pscans", "pquery", "truncate-namespace", "batch-any", "batch-index", "query-show", "float", "geo", "blob-bits", "cdt-list", "cdt-map", "cdt-index",
	"udf", "sindex-exists", "cluster-stable",
}

// setAgent takes note that the client has introduced itself, which it may once.
func (s *session) setAgent(_ *view, _ *question) string {
	if s.agent {
		return infoError(aerospike.Parameter, "already set")
	}
	s.agent = true
	return "ok"
}

func (v *view) names() []string {
	names := make([]string, len(v.tables))
	for i := range v.tables {
		names[i] = v.tables[i].Name
	}
	return names
}

// namespaceFigures describes a namespace. Only the cluster size, the replica count and the default
// TTL vary; the other values are constants.
func namespaceFigures(_ *session, v *view, q *question) string {
	for i := range v.tables {
		if t := &v.tables[i]; t.Name == q.namespace() {
			// Tools divide the sum of the nodes' counts by the effective factor, and nodes count only what they lead.
			return fmt.Sprintf("ns_cluster_size=%d;effective_replication_factor=1;replication-factor=%d;default-ttl=%d;"+
				"strong-consistency=true;nsup-period=1;stop_writes=false", len(v.peers)+1, t.Copies, t.DefaultTTL)
		}
	}
	return "type=unknown"
}

func statistics(s *session, v *view, _ *question) string {
	return fmt.Sprintf("cluster_size=%d;cluster_key=%s;cluster_integrity=true", len(v.peers)+1, clusterKey(s, v, nil))
}

// clusterKey returns the XOR of the ids of all visible nodes, which is equal on nodes that agree
// about the membership.
func clusterKey(s *session, v *view, _ *question) string {
	key := s.front.o.NodeID
	for _, p := range v.peers {
		key ^= p.NodeID
	}
	return nodeName(key)
}

func services(_ *session, v *view, _ *question) string {
	addresses := make([]string, len(v.peers))
	for i, p := range v.peers {
		addresses[i] = p.Address
	}
	return strings.Join(addresses, ";")
}

// rackIDs puts all nodes into rack 0, so that clients which prefer a rack work, and ask leaders.
func rackIDs(_ *session, v *view, _ *question) string {
	texts := v.names()
	for i := range texts {
		texts[i] += ":0"
	}
	return strings.Join(texts, ";")
}

func configuration(s *session, v *view, q *question) string {
	if q.keys["context"] == "namespace" {
		return namespaceFigures(s, v, &question{args: []string{cmp.Or(q.namespace(), q.keys["id"])}})
	}
	return fmt.Sprintf("cluster-name=%s;node-id=%s;batch-max-requests=%d", s.front.o.Cluster, s.front.views.node, maxRows)
}
