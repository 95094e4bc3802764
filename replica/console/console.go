// Package console is what a replica server shows to operators and their tools:
// remote commands, figures under the names that the Pegasus tools ask for, and
// the HTTP paths behind them.
//
// There are three views of the same figures. counters.go serves rates under the names that
// Pegasus's admin-cli reads, entities.go serves running totals in the JSON form of its C++ shell,
// and commands.go has the commands behind Arion's shell and web console. All of them describe this
// node only, and the tools add up the nodes. table.go lists the remote commands, including those that
// change replicas and disks.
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
type Console struct {
	o     Options
	reads checksumReads
}

// New makes a Console.
func New(o Options) *Console { return &Console{o: o} }

// HTTP registers the console's paths with h and returns the handler to serve. That handler
// delegates to h, except for /metrics requests with the parameters of Pegasus's C++ shell, which
// get JSON.
func (c *Console) HTTP(h *obs.HTTP) http.Handler {
	settings.New(settings.OfReplicas, c.o.Config, c.o.Log, c.liveSettings()...).Register(h)
	h.Route("/replica/manual_compaction", "manual compactions of a table's replicas on this server: ?app_id=N",
		http.HandlerFunc(c.manualCompaction))
	h.Route("/replica/duplication", "duplications of a table on this server: ?appid=N", http.HandlerFunc(c.duplication))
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
