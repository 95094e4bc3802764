package aerospike

import (
	"bytes"
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/version"
)

// build is the Aerospike release that the server claims to be. Clients select features by it: from 8.2.0 on
// they send expressions as text, and from 8.2.1 on vectors, which are not supported.
const build = "8.2.0.0"

// defaultQuestions are answered when a request has none, as Node's infoAny() without an argument.
const defaultQuestions = "node\nbuild\nedition\nversion\nfeatures\nstatistics\npartition-generation\n"

// maxQuestionBytes bounds the memory of a parsed command. The longest carries a module, in base64.
const maxQuestionBytes = 4 * maxModuleBytes

// info serves the text protocol. A request has one command per line, and each line of the reply is
// the command, a tab and the answer. Clients look answers up by the command, so it is echoed byte
// for byte.
func (s *session) info(body []byte) {
	begin := len(s.out)
	s.infoBegan = time.Now()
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
			text, body = infoError(aerospike.Overload, "not enough memory for more replies; send fewer commands per request"),
				nil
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
// further rights are checked by requiring, or by the handler.
func (s *session) tell(v *view, text string) string {
	if len(text) > maxQuestionBytes {
		return infoError(aerospike.Parameter, fmt.Sprintf("a command must be at most %d bytes long", maxQuestionBytes))
	}
	q := parseQuestion(text)
	if !openQuestions[q.name] && s.front.o.Guard.Stranger(s.who) {
		s.front.o.Guard.Audit(s.who, auth.Event{Remote: s.remote, Call: q.name, Err: acl.ErrRefused})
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
func infoError(code uint8, problem any) string {
	// In the info protocol, a semicolon separates the items of a reply.
	return fmt.Sprintf("ERROR:%d:%s", code, strings.ReplaceAll(fmt.Sprint(problem), ";", ","))
}

// answer makes the text that answers a question.
type answer func(s *session, v *view, q *question) string

func fixed(text string) answer { return func(*session, *view, *question) string { return text } }

// answers maps the names of info commands to their handlers. It is read-only after init.
var answers map[string]answer

func init() { // not a literal, since some lead back here
	node := func(s *session, _ *view, _ *question) string { return s.front.views.node }
	address := func(s *session, _ *view, _ *question) string { return s.front.o.Address }
	paid := fixed(infoError(aerospike.PaidOnly, "not in this edition"))
	answers = map[string]answer{
		"node":                    node,
		"name":                    node,
		aerospike.InfoPinTable:    (*session).pinTable,
		"build":                   fixed(build),
		"build_os":                fixed(runtime.GOOS),
		"build_arch":              fixed(runtime.GOARCH),
		"build_sha":               fixed(version.Commit()),
		"build_time":              unsupported("the build time is not recorded"),
		"build_ee_sha":            paid,
		"help":                    help,
		"connection":              fixed("admin=false"),
		"cluster-name":            func(s *session, _ *view, _ *question) string { return s.front.o.Cluster },
		"partition-generation":    func(_ *session, v *view, _ *question) string { return fmt.Sprint(v.partitionGeneration) },
		"peers-generation":        func(_ *session, v *view, _ *question) string { return fmt.Sprint(v.peersGeneration) },
		"replicas":                ofWholeMap(replicas),
		"replicas-all":            ofWholeMap(replicas),
		"replicas-master":         ofWholeMap(replicas),
		"partitions":              fixed(fmt.Sprint(aerospike.Partitions)),
		"digests":                 fixed("RIPEMD160"),
		"mesh":                    unsupported(noHeartbeat),
		"mcast":                   unsupported(noHeartbeat),
		"partition-info":          ofCluster((*session).partitionInfo),
		"peers-clear-std":         (*session).listPeers,
		"peers-clear-alt":         (*session).listPeers,
		"peers-tls-std":           (*session).listPeers,
		"peers-tls-alt":           (*session).listPeers,
		"alumni-clear-std":        (*session).listPeers,
		"alumni-clear-alt":        (*session).listPeers,
		"alumni-tls-std":          (*session).listPeers,
		"alumni-tls-alt":          (*session).listPeers,
		"service-tls-std":         address,
		"service-tls-alt":         address,
		"service-clear-std":       address,
		"service-clear-alt":       address,
		"service":                 address,
		"endpoints":               (*session).endpoints,
		"user-agent-set":          (*session).setAgent,
		"user-agents":             (*session).listAgents,
		"truncate-undo":           unsupported(noUndo),
		"truncate-namespace-undo": unsupported(noUndo),
		"truncate":                (*session).truncate,
		"truncate-namespace":      (*session).truncate,
		"status":                  fixed("ok"),
		"edition":                 fixed("arion"),
		"version":                 fixed("arion build " + build),
		"release":                 fixed("edition=arion;version=" + build),
		"features":                fixed(strings.Join(features, ";")),
		"namespaces":              ofCluster(func(_ *session, v *view, _ *question) string { return strings.Join(v.names(), ";") }),
		"namespace":               ofCluster((*session).namespaceFigures),
		"statistics":              (*session).statistics,
		"objects":                 (*session).objects,
		"histogram":               taking("namespace type", "", ofCluster((*session).histogram)),
		"latencies":               (*session).latencies,
		"get-stats":               statsOfContext,
		"health-outliers":         fixed(""), // as the original without enable-health-check
		"best-practices":          unsupported("best practices are not checked by this command; use arion doctor"),
		"logs":                    fixed("0:stderr"),
		"log":                     (*session).logLevel,
		"rack-ids":                ofWholeMap(rackIDs),
		"rebalance-generation":    func(_ *session, v *view, _ *question) string { return fmt.Sprint(v.partitionGeneration) },
		"cluster-stable":          taking("", "size ignore-migrations namespace", (*session).clusterStable),
		askSmallest:               requiring(isServer, (*session).tellSmallest),
		askReplicas:               requiring(isServer, (*session).tellReplicas),
		"services":                services,
		"services-alternate":      services,
		"services-alumni":         services,
		"get-config":              (*session).getConfig,
		"config-get":              (*session).getConfig,
		"set-config":              (*session).setConfig,
		"config-set":              (*session).setConfig,
		"udf-clear-cache":         fixed("ok"), // there is none
		"xdr-get-filter":          taking("dc", "namespace b64", ofCluster((*session).getFilter)),
		"xdr-set-filter":          requiring(mayDuplicate, taking("dc namespace exp", "", (*session).setFilter)),
		"feature-key":             paid,
		"racks":                   ofCluster((*session).racks),
		"quiesce":                 unsupported("use arion node drain"),
		"quiesce-undo":            unsupported("use arion node resume"),
		"recluster":               unsupported("not needed: arion node drain and node resume take effect automatically"),
		"roster":                  paid,
		"sindex":                  (*session).indexStat,
		"sindex-list":             (*session).listIndexes,
		"sindex-exists":           (*session).indexExists,
		"sindex-stat":             (*session).indexStat,
		"sindex-delete":           requiring(mayEditIndexes, taking("namespace indexname", "set", (*session).deleteIndex)),
		"sindex-create":           requiring(mayEditIndexes, taking("namespace indexname", "set bin type indexdata indextype context exp numbins priority", (*session).createIndex)),
		"udf-list":                (*session).listModules,
		"udf-get":                 (*session).getModule,
		"udf-remove":              requiring(mayEditModules, taking("filename", "", (*session).removeModule)),
		"udf-put":                 requiring(mayEditModules, taking("filename content", "content-len udf-type", (*session).putModule)),
		"sets":                    ofCluster((*session).listSets),
		moduleHash:                (*session).moduleHash,
		refreshCatalog:            requiring(isServer, func(s *session, _ *view, _ *question) string { s.front.o.Refresh(); return "ok" }),
		askRules:                  requiring(mayGrant, (*session).tellRules),
		askLed:                    requiring(isServer, (*session).tellLed),
		offerPlan:                 requiring(isServer, (*session).takePlan),
		askShare:                  requiring(isServer, (*session).tellShare),
		appointDeputy:             requiring(isServer, (*session).becomeDeputy),
		"query-abort-all":         taking("", "", (*session).abortAllJobs),
		"query-show":              (*session).showJob,
		"query-abort":             taking("id", "", (*session).abortJob),
	}
}

// features lists capabilities for clients that do not derive them from the build number.
var features = []string{
	"peers", "replicas", "pscans", "pquery", "truncate-namespace", "batch-any", "batch-index", "query-show", "float", "geo", "blob-bits", "cdt-list", "cdt-map", "cdt-index",
	"udf", "sindex-exists", "cluster-stable", "relaxed-sc", "replicas-all", "replicas-master", "replicas-max",
}

const (
	noUndo      = "a truncation cannot be undone; restore a backup instead"
	noHeartbeat = "servers find each other through the meta servers"
)

// unsupported answers a command for which Arion has nothing true to tell.
func unsupported(why string) answer { return fixed(infoError(aerospike.Unsupported, why)) }

// help lists the commands for clients.
func help(*session, *view, *question) string {
	return strings.Join(slices.DeleteFunc(Questions(), func(name string) bool { return strings.HasPrefix(name, "arion-") }), ";")
}

// listPeers answers peers-… and alumni-…, which also lists former peers.
func (s *session) listPeers(v *view, q *question) string {
	peers := v.peers
	if strings.HasPrefix(q.name, "alumni") {
		peers = v.alumni
	}
	if !strings.Contains(q.name, "-tls-") || s.front.o.TLS == nil {
		return v.peersText(peers, nil)
	}
	until := time.Now().Add(watchTimeout / 2)
	return v.peersText(peers, func(address string) string { return s.front.watches.tlsName(address, until) })
}

func (v *view) names() []string {
	names := make([]string, len(v.tables))
	for i := range v.tables {
		names[i] = v.tables[i].Name
	}
	return names
}

func services(_ *session, v *view, q *question) string {
	peers := v.peers
	if q.name == "services-alumni" {
		peers = v.alumni
	}
	addresses := make([]string, len(peers))
	for i, p := range peers {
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

// racks lists the nodes of that one rack, for one namespace or for each.
func (s *session) racks(v *view, q *question) string {
	nodes, texts := []string{s.front.views.node}, v.names()
	for _, p := range v.peers {
		nodes = append(nodes, nodeName(p.NodeID))
	}
	slices.Sort(nodes)
	rack := "rack_0=" + strings.Join(nodes, ",")
	if wanted := q.namespace(); wanted != "" {
		if v.table(wanted) == nil {
			return unknownNamespace
		}
		texts = []string{wanted}
	}
	for i, name := range texts {
		texts[i] = "ns=" + name + ":" + rack
	}
	return strings.Join(texts, ";")
}
