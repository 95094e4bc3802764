package console

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
)

// serving returns the console of a node with four shards, and their replicas.
func serving(t *testing.T, o gatetest.Options) (*Console, []shown) {
	t.Parallel()
	o.Shards = 4
	n := gatetest.Start(t, o)
	c := New(Options{Host: n.Host, Config: config.Default(), Log: obs.Discard(), Gatherer: prometheus.NewRegistry()})
	replicas, err := c.replicas(nil)
	require.NoError(t, err)
	return c, replicas
}

// answer runs a command that answers with JSON.
func answer[T any](t *testing.T, c *Console, line string) (out T) {
	t.Helper()
	commands, words := remotecmd.New(), strings.Fields(line)
	c.Register(commands)
	text := commands.Call(words[0], words[1:])
	require.NoError(t, json.Unmarshal([]byte(text), &out), text)
	return out
}

func TestSelectorsNameTablesAndShards(t *testing.T) {
	c, _ := serving(t, gatetest.Options{Follows: true})
	const all = "1.0 1.1 1.2 1.3"
	for selectors, want := range map[string]string{"": all, "1": all, "1.2 1": all, "1.3 1.1 1.3": "1.1 1.3", "2 1.0": "1.0", "1.4": "", "11": "", "0": ""} {
		replicas, err := c.replicas(strings.Fields(selectors))
		var names []string
		for _, r := range replicas {
			names = append(names, r.Name())
		}
		require.Equal(t, want, strings.Join(names, " "), selectors)
		require.Equal(t, want == "", err != nil, selectors)
	}
}

func TestHotKeysAndClientsOfAShard(t *testing.T) {
	c, replicas := serving(t, gatetest.Options{Follows: true})
	l, second := replicas[2].Load, time.Now().Unix()+3600 // so that nothing fades during the test
	for _, k := range strings.Split("abcdefghhh", "") {
		l.Reads.Observe([]byte(k), second)
	}
	l.Writes.Observe([]byte("\xff"), second)
	l.ObserveClient("10.0.0.1:4711", second)
	l.ObserveClient("10.0.0.1:4712", second)

	keys := answer[[]hotKeyLine](t, c, "replica.hot-keys")
	require.Len(t, keys, hotKeysShown+1)
	require.Equal(t, hotKeyLine{"1.2", "read", "h", 1, 0.3, 3}, keys[0])
	require.Equal(t, hotKeyLine{"1.2", "write", `\xFF`, 1, 1, 1}, keys[hotKeysShown], "JSON would spoil the raw bytes")
	require.Empty(t, answer[[]hotKeyLine](t, c, "replica.hot-keys 1.1"))
	require.Equal(t, []ops.HotClient{{Shard: "1.2", Client: "10.0.0.1", Share: 1, Requests: 2 * load.ClientSample}}, answer[[]ops.HotClient](t, c, "replica.hot-clients"))
}

func TestHeatAddsUpTheShardsOfATable(t *testing.T) {
	c, replicas := serving(t, gatetest.Options{Follows: true})
	require.Empty(t, answer[[]ops.Heat](t, c, "replica.heat 60"), "it was asked nothing")
	for _, r := range replicas {
		r.Load.Tick(time.Now())
		r.Load.Heat.Count(uint16(r.Slots().From), false)
		r.Load.Tick(time.Now())
	}
	for line, ranges := range map[string]int{"replica.heat 1440": 1, "replica.heat 60 t": ops.HeatRanges} {
		got := answer[[]ops.Heat](t, c, line)
		require.Len(t, got, 1)
		require.Len(t, got[0].Reads, ranges)
		require.EqualValues(t, 4, got[0].Requests())
	}
	require.Empty(t, answer[[]ops.Heat](t, c, "replica.heat 60 other"))
}

// admin-cli finds a counter by its name, and the leader by what follows the @.
func TestCountersHaveTheNamesThatToolsParse(t *testing.T) {
	c, _ := serving(t, gatetest.Options{Follows: true})
	for line, want := range map[string][]string{
		"perf-counters-by-postfix *get_qps@1.3 scan_qps@1.0":              {"scan_qps@1.0", "get_qps@1.3"},
		"perf-counters-by-substr get_bytes@1.1 multi_get_bytes@1.1":       {"get_bytes@1.1", "multi_get_bytes@1.1", "batch_get_bytes@1.1"},
		"perf-counters-by-prefix replica*app.pegasus*disk.storage.sst(MB": {"disk.storage.sst(MB)@1.0", "disk.storage.sst(MB)@1.1", "disk.storage.sst(MB)@1.2", "disk.storage.sst(MB)@1.3"},
		"perf-counters-by-prefix get_qps":                                 nil,
		"perf-counters-by-postfix get_qps":                                nil,
	} {
		var names []string
		for _, x := range answer[struct{ Counters []counter }](t, c, line).Counters {
			names = append(names, strings.TrimPrefix(x.Name, "replica*app.pegasus*"))
		}
		require.Equal(t, want, names, line)
	}
}

func TestCommandsAndPagesAboutTheReplicasOfATable(t *testing.T) {
	envs := map[string]string{"default_ttl": "60"}
	c, replicas := serving(t, gatetest.Options{Follows: true, Envs: envs})
	require.Equal(t, map[string]map[string]string{"1.1": envs, "1.3": envs}, answer[map[string]map[string]string](t, c, "replica.query-app-envs 1.3 1.1"))
	require.Equal(t, []ops.Traffic{{Shard: "1.2", Table: "t"}}, answer[[]ops.Traffic](t, c, "replica.rates 1.2"))
	text, err := c.queryCompact(replicas[:2])
	require.NoError(t, err)
	require.Equal(t, "1.0: idle\n1.1: idle\n", text)

	w := httptest.NewRecorder()
	c.duplication(w, httptest.NewRequest(http.MethodGet, "/replica/duplication?appid=1", nil))
	require.JSONEq(t, "{}", w.Body.String())
}

func TestMalformedOrdersToIngestAreRefused(t *testing.T) {
	c := newConsole(t)
	for _, args := range [][]string{nil, {"{}", "{}"}, {"[]"}, {`{"group": {}}`}, {`{"7": {}`}} {
		_, err := c.ingest(args)
		require.Error(t, err, args)
	}
	_, err := c.ingest([]string{`{"7": {}}`})
	require.NoError(t, err, "the replica may have left this node")
}
