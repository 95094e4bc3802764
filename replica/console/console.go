// Package console is what a replica server shows to operators and their tools:
// remote commands, figures under the names that the Pegasus tools ask for, and
// the HTTP paths behind them.
//
// There are three views of the same figures. counters.go serves rates under the names that
// Pegasus's admin-cli reads, entities.go serves running totals in the JSON form of its C++ shell,
// and commands.go has the commands behind Arion's shell and web console. All of them describe this
// node only, and the tools add up the nodes.
//
// Nothing here checks rights. That is done before a command or path is dispatched; see needs.Command
// and needs.Path. The web console is the top-level package console.
package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/settings"
	"github.com/arionkv/arion/replica/host"
)

// Memory is what engines share, in bytes.
type Memory interface {
	SharedBytes() (blockCache, memtables uint64)
}

// Options of a Console.
type Options struct {
	Host     *host.Host
	Config   *config.Config
	Log      *logrus.Entry
	Gatherer prometheus.Gatherer
	Memory   Memory // nil = unknown
}

// Console implements the remote commands and HTTP endpoints of a replica server.
type Console struct{ o Options }

// New makes a Console.
func New(o Options) *Console { return &Console{o} }

// Register adds the remote commands.
func (c *Console) Register(r *remotecmd.Registry) {
	for _, cmd := range []remotecmd.Command{
		{Name: "perf-counters", Help: "all counters as JSON", Run: c.counters(func(string, string) bool { return true })},
		{Name: "perf-counters-by-substr", Args: "text...", Help: "counters with one of the texts in their name", Run: c.counters(strings.Contains)},
		{Name: "perf-counters-by-prefix", Args: "text...", Help: "counters whose name begins so", Run: c.counters(strings.HasPrefix)},
		{Name: "perf-counters-by-postfix", Args: "text...", Help: "counters whose name ends so", Run: c.counters(strings.HasSuffix)},
		{Name: "flush-log", Help: "write out the log, which is never held back here", Run: func([]string) (string, error) { return "Flush done.", nil }},
		{Name: "reset-log-start-level", Args: "[debug|info|warning|error]", Help: "change the log level; without one, back to the configured", Run: c.resetLogLevel},
		{Name: "replica.query-compact", Args: "[table[.shard]...]", Help: "state of manual compactions", Run: c.onReplicas(c.queryCompact)},
		{Name: "replica.query-app-envs", Args: "[table[.shard]...]", Help: "envs in force, per replica", Run: c.onReplicas(queryEnvs)},
		{Name: "replica.hot-clients", Args: "[table[.shard]...]", Help: "machines that sent most requests in the last seconds, per replica", Run: c.onReplicas(hotClients)},
		{Name: "replica.hot-keys", Args: "[table[.shard]...]", Help: "hottest hash keys of the last seconds, per replica", Run: c.onReplicas(hotKeys)},
		{Name: "replica.bulk-loads", Help: "how far the replicas here are with their bulk loads", Run: c.bulkLoads},
		{Name: "replica.ingest", Args: "JSON", Help: "for meta servers: the shards that have staged a bulk load", Run: c.ingest},
		{Name: "replica.duplications", Help: "how far the shards led here are that are sent to other clusters", Run: c.duplications},
		{Name: "replica.rates", Args: "[table[.shard]...]", Help: "requests and bytes per second of replicas, busiest first", Run: c.onReplicas(rates)},
		{Name: "replica.heat", Args: "minutes [table]", Help: "requests of the last minutes, up to a day, by table, or by ranges of one", Run: c.heat},
	} {
		r.Add(cmd)
	}
}

// HTTP registers the console's paths with h and returns the handler to serve. That handler
// delegates to h, except for /metrics requests with the parameters of Pegasus's C++ shell, which
// get JSON.
func (c *Console) HTTP(h *obs.HTTP) http.Handler {
	settings.New(settings.OfReplicas, c.o.Config, c.o.Log, c.liveSettings()...).Register(h)
	h.Route("/replica/manual_compaction", "manual compactions of a table's replicas here: ?app_id=N", http.HandlerFunc(c.manualCompaction))
	h.Route("/replica/duplication", "duplications of a table here: ?appid=N", http.HandlerFunc(c.duplication))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/metrics" && wantsEntities(r.URL.Query()) {
			c.entities(w, r)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// onReplicas makes a command whose arguments select the replicas that it describes.
func (c *Console) onReplicas(describe func([]shown) (string, error)) func([]string) (string, error) {
	return func(selectors []string) (string, error) {
		replicas, err := c.replicas(selectors)
		if err != nil {
			return "", err
		}
		return describe(replicas)
	}
}

// shown is a replica with the place of its shard.
type shown struct {
	table, index int32
	*host.Replica
}

// replicas lists the open replicas, sorted by table and shard. A selector is a table id or a shard
// such as 2.0, and no selectors select everything. It fails if a selector is malformed, or if the
// selectors together match nothing.
func (c *Console) replicas(selectors []string) ([]shown, error) {
	for _, s := range selectors {
		table, index, ok := strings.Cut(s, ".")
		_, err := strconv.ParseInt(table, 10, 32)
		if ok && err == nil {
			_, err = strconv.ParseInt(index, 10, 32)
		}
		if err != nil {
			return nil, fmt.Errorf("'%s' is neither a table id nor a shard such as 2.0", s)
		}
	}
	var out []shown
	c.o.Host.Each(func(table, index int32, r *host.Replica) {
		s := shown{table, index, r}
		if r.Table() != nil && selected(s, selectors) {
			out = append(out, s)
		}
	})
	slices.SortFunc(out, func(a, b shown) int { return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.index, b.index)) })
	if len(out) == 0 && len(selectors) > 0 {
		return nil, fmt.Errorf("no replica of %s on this node", strings.Join(selectors, ", "))
	}
	return out, nil
}

func selected(s shown, selectors []string) bool {
	routed := strconv.Itoa(int(s.Table().RouteID()))
	return passes(selectors, s.Name()) || passes(selectors, strconv.Itoa(int(s.table))) ||
		passes(selectors, routed) || passes(selectors, routed+"."+strconv.Itoa(int(s.index)))
}
