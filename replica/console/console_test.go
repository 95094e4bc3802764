package console

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/throttle"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// alone is a node that no meta server answers, so that it holds nothing.
type alone struct{}

func (alone) Call(context.Context, string, string, frame.Message, frame.Message) error {
	return errors.New("nobody there")
}

func (alone) SharedBytes() (blockCache, memtables uint64) { return 5 << 20, 3 << 20 }

func newConsole(t *testing.T) *Console {
	logger, _ := test.NewNullLogger()
	log := logger.WithField("component", "test")
	dir := t.TempDir()
	cfg := config.Default()
	cfg.Node.Cluster, cfg.Node.Dir = "c", dir
	throttles := throttle.NewRegistry()
	t.Cleanup(throttles.Close)
	h, err := host.Open(host.Options{
		Dir: dir, Endpoint: &arion.NodeEndpoint{NodeID: 1}, Pool: alone{}, Disk: storage.NewDisk(dir, 1<<20, log), Log: log,
		Clock: clock.New(clock.Options{Log: log}), Publish: func([]*arion.ReplicaReport) {}, Throttles: throttles,
		Life: host.Life{Log: func() uint64 { return 0 }},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	registry := prometheus.NewRegistry()
	latencies := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: latencyMetric, Buckets: []float64{.001, .002}}, []string{"name"})
	registry.MustRegister(latencies)
	latencies.WithLabelValues("RPC_GET").Observe(.0015)
	return New(Options{Host: h, Config: cfg, Log: log, Gatherer: registry, Memory: alone{}})
}

// Each command says what is wrong with its arguments; what the tools parse is whole on a node without replicas, too.
func TestCommands(t *testing.T) {
	commands := remotecmd.New()
	newConsole(t).Register(commands)
	for _, tc := range []struct{ command, want string }{
		{"replica.heat", "error: expected a number of minutes"},
		{"replica.heat 0", `error: "0" is not a number of minutes from 1 to 1440`},
		{"replica.heat 1441", "is not a number of minutes"},
		{"replica.heat 5", "[]"},
		{"replica.rates", "[]"},
		{"replica.rates x.1", "error: 'x.1' is neither a table id nor a shard"},
		{"replica.rates 1.x", "error: '1.x' is neither a table id nor a shard"},
		{"replica.hot-keys 3", "error: no replica of 3 on this node"},
		{"replica.query-app-envs", "{}"},
		{"perf-counters-by-prefix replica*app", `"name":"replica*app.pegasus*rdb.block_cache.memory_usage","type":"NUMBER","value":5242880`},
		{"perf-counters-by-substr nothing", `"counters":[]`},
		{"reset-log-start-level warning", "OK, current level is warning"},
		{"reset-log-start-level", "OK, current level is info"},
		{"reset-log-start-level loud", "error: "},
	} {
		words := strings.Fields(tc.command)
		require.Contains(t, commands.Call(words[0], words[1:]), tc.want, tc.command)
	}
}

// /metrics speaks JSON to those who ask in the way of the Pegasus shell, and is reduced to what they ask for.
func TestEntities(t *testing.T) {
	c := newConsole(t)
	h := c.HTTP(obs.NewHTTP(obs.HTTPOptions{}))
	for _, tc := range []struct {
		query  string
		status int
		ids    []string
	}{
		{"detail", http.StatusOK, []string{"replica", "data", "RPC_GET"}},
		{"types=disk,profiler", http.StatusOK, []string{"data", "RPC_GET"}},
		{"attributes=task_name,RPC_GET", http.StatusOK, []string{"RPC_GET"}},
		{"attributes=task_name", http.StatusBadRequest, nil},
		{"metrics=total_replicas", http.StatusOK, []string{"replica"}},
		{"with_metric_fields=p99", http.StatusOK, []string{"RPC_GET"}},
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics?"+tc.query, nil))
		require.Equal(t, tc.status, w.Code, tc.query)
		var answer struct {
			Cluster  string
			Entities []entity
		}
		if tc.status != http.StatusOK {
			continue
		}
		require.NoError(t, json.Unmarshal(w.Body.Bytes(), &answer))
		require.Equal(t, "c", answer.Cluster)
		var ids []string
		for _, e := range answer.Entities {
			ids = append(ids, e.ID)
		}
		require.Equal(t, tc.ids, ids, tc.query)
	}
	require.False(t, wantsEntities(url.Values{"name": {"x"}}), "Prometheus gets its text")
}

// The pages of tables answer for those that are here only.
func TestPages(t *testing.T) {
	h := newConsole(t).HTTP(obs.NewHTTP(obs.HTTPOptions{}))
	for path, want := range map[string]int{
		"/replica/manual_compaction":           http.StatusBadRequest,
		"/replica/manual_compaction?app_id=-1": http.StatusBadRequest,
		"/replica/manual_compaction?app_id=2":  http.StatusNotFound,
		"/replica/duplication?appid=x":         http.StatusBadRequest,
		"/replica/duplication?appid=2":         http.StatusNotFound,
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		require.Equal(t, want, w.Code, path)
	}
}

// What may be changed while the server runs is read back as it was set; nonsense changes nothing.
func TestLiveSettings(t *testing.T) {
	for _, s := range newConsole(t).liveSettings() {
		good, bad := "2GB", []string{"", "-1GB", "much"}
		if s.Kind == "int" {
			good, bad = "7", []string{"", "-1", "1001", "many"}
		}
		require.NoError(t, s.Set(good), s.Name)
		require.Equal(t, good, s.Get(), s.Name)
		for _, text := range bad {
			require.Error(t, s.Set(text), "%s %q", s.Name, text)
		}
		require.Equal(t, good, s.Get(), s.Name)
	}
}

func TestQuantile(t *testing.T) {
	h := histogram{count: 10, buckets: []bucket{{1, 4}, {2, 4}, {4, 8}, {math.Inf(1), 10}}}
	for q, want := range map[float64]float64{.2: .5, .4: 1, .5: 2.5, .8: 4, .99: 4} {
		require.InDelta(t, want, h.quantile(q), 1e-9, "%v", q)
	}
}
