// Package deploy holds dashboards and alerts against what servers really measure, so that
// a metric that is renamed takes them along.
package deploy

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/ops/metrics"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

const (
	alerts    = "../../deploy/prometheus/alerts.yml"
	dashboard = "../../deploy/grafana/arion.json"
	runbook   = "../../docs/operating/alerts.md"

	// clusterLabel comes from the scrape configuration, not from the servers.
	clusterLabel = "arion_cluster"
)

var (
	metricName = regexp.MustCompile(`\b(arion|process)_[a-z0-9_]+`)
	// What stands in braces behind a name chooses by labels.
	selector = regexp.MustCompile(`\b((?:arion|process)_[a-z0-9_]+)\{([^}]*)\}`)
	label    = regexp.MustCompile(`([a-z_]+)\s*(?:=|!=|=~|!~)\s*"`)
)

func TestMetricsExist(t *testing.T) {
	known := measured(t)
	for file, text := range map[string]string{alerts: read(t, alerts), dashboard: queries(t)} {
		names := metricName.FindAllString(text, -1)
		require.NotEmpty(t, names, file)
		for _, name := range names {
			if known[name] == nil && name != clusterLabel {
				t.Errorf("%s asks for %s, which no server measures", file, name)
			}
		}
		for _, s := range selector.FindAllStringSubmatch(text, -1) {
			for _, l := range label.FindAllStringSubmatch(s[2], -1) {
				if labels := known[s[1]]; labels != nil && !labels[l[1]] && l[1] != "job" && l[1] != clusterLabel {
					t.Errorf("%s asks for %s by %s, a label that it does not have", file, s[1], l[1])
				}
			}
		}
	}
}

// usedCluster has served reads, writes, a slow request and one that failed. It has a consumer group.
func usedCluster(t *testing.T) *cluster.Cluster {
	certs := filepath.Join(t.TempDir(), "certs")
	require.NoError(t, cert.Init(certs))
	authority, err := cert.OpenAuthority(certs)
	require.NoError(t, err)
	c := cluster.Start(t, cluster.Options{Change: func(name string, c *config.Config) {
		c.TLS = config.TLS{Certs: filepath.Join(certs, name), Mode: config.TLSAccept}
		require.NoError(t, authority.Issue(c.TLS.Certs, cert.Request{Name: name, Node: true, End: time.Now().Add(time.Hour)}))
	}})
	conn := cluster.Connect(t, c.Metas())
	// Some are measured only once there is something to count, such as a slow request: the
	// second write of a second is held back.
	_, err = admin.New(conn).CreateTable(t.Context(), "users", admin.CreateOptions{Envs: map[string]string{
		"replica.slow_query_threshold": "20", "replica.write_throttling": "1*delay*100", "changes.keep": "3600",
	}})
	require.NoError(t, err)
	for range 3 {
		require.NoError(t, conn.Table("users").Set(t.Context(), []byte("ada"), nil, nil))
	}
	_, err = conn.Table("users").Get(t.Context(), []byte("ada"), nil)
	require.NoError(t, err)
	require.Error(t, conn.Table("users").Set(t.Context(), []byte("ada"), nil, make([]byte, 2<<20)))
	require.NoError(t, conn.Table("users").CreateGroup(t.Context(), "mailer", client.StartNow))
	return c
}

// measured gives the labels of all that the servers of a cluster in use measure, by name.
func measured(t *testing.T) map[string]map[string]bool {
	c := usedCluster(t)
	// These have series only for shards in trouble, or with zones.
	// The tests of meta/gauges and test/system hold their names and labels.
	known := map[string]map[string]bool{
		"arion_meta_shard_commit_stall_seconds": {"table": true, "shard": true},
		"arion_meta_zone_link_cut":              {"zone": true, "other": true},
		"arion_meta_zone_majority_shards":       {"zone": true},
		"arion_meta_replica_lag_entries":        {"table": true, "shard": true, "node": true, "state": true},
		"arion_replica_disputed_copy":           {"directory": true},
		// This one needs a duplication with a certificate.
		"arion_replica_duplication_certificate_end_timestamp_seconds": {"certs": true, "role": true, "name": true},
	}
	for _, name := range c.Names() {
		reply, err := http.Get("http://" + c.Addr(name) + "/metrics")
		require.NoError(t, err)
		set, err := metrics.Parse(time.Now(), reply.Body)
		require.NoError(t, err)
		require.NoError(t, reply.Body.Close())
		for name, samples := range set.Samples {
			if known[name] == nil {
				known[name] = map[string]bool{}
			}
			for _, s := range samples {
				for l := range s.Labels {
					known[name][l] = true
				}
			}
		}
	}
	return known
}

// queries gives the expressions of the dashboard, a line for each.
func queries(t *testing.T) string {
	var board struct {
		Panels []struct {
			Targets []struct{ Expr string }
		}
		Templating struct{ List []struct{ Query string } }
	}
	require.NoError(t, json.Unmarshal([]byte(read(t, dashboard)), &board))
	var all []string
	for _, p := range board.Panels {
		for _, x := range p.Targets {
			all = append(all, x.Expr)
		}
	}
	for _, v := range board.Templating.List {
		all = append(all, v.Query)
	}
	return strings.Join(all, "\n")
}

// Each alert leads to its section of the runbook.
func TestAlertsHaveRunbook(t *testing.T) {
	sections := map[string]bool{}
	for line := range strings.Lines(read(t, runbook)) {
		if title, is := strings.CutPrefix(line, "## "); is {
			sections[strings.ReplaceAll(strings.ToLower(strings.TrimSpace(title)), " ", "-")] = true
		}
	}
	text := read(t, alerts)
	links := regexp.MustCompile(`runbook_url: \S+/docs/operating/alerts\.md#(\S+)`).FindAllStringSubmatch(text, -1)
	require.Len(t, links, strings.Count(text, "- alert: "), "an alert has no runbook_url")
	for _, link := range links {
		require.True(t, sections[link[1]], "docs/operating/alerts.md has no section #%s", link[1])
	}
}

func TestAlertsAreValid(t *testing.T) {
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		skip.Missing(t, "promtool, from the package prometheus")
	}
	out, err := exec.CommandContext(t.Context(), promtool, "check", "rules", alerts).CombinedOutput()
	require.NoError(t, err, string(out))
}

func read(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(text)
}
