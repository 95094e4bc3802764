package deploy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

// Every panel of the dashboard gets data from a real Prometheus that scrapes a real cluster.
func TestDashboardAgainstPrometheus(t *testing.T) {
	if _, err := exec.LookPath("prometheus"); err != nil {
		skip.Missing(t, "prometheus")
	}
	c := usedCluster(t)
	addr := startPrometheus(t, c)
	variables := strings.NewReplacer("$table", ".*", "$arion_cluster", ".*", "$__rate_interval", "1m")
	for query := range strings.Lines(variables.Replace(queries(t))) {
		if !metricName.MatchString(query) || strings.HasPrefix(query, "label_values(") {
			continue // variables, which Grafana evaluates itself
		}
		c.Eventually(query, func() error { return hasSeries(addr, query) })
	}
}

func startPrometheus(t *testing.T, c *cluster.Cluster) (addr string) {
	var targets []string
	for _, name := range c.Names() {
		targets = append(targets, `"`+c.Addr(name)+`"`)
	}
	dir, addr := t.TempDir(), ports.Address(t)
	settings := filepath.Join(dir, "prometheus.yml")
	require.NoError(t, os.WriteFile(settings, fmt.Appendf(nil,
		"scrape_configs: [{job_name: arion, scrape_interval: 1s, static_configs: [{targets: [%s]}]}]", strings.Join(targets, ",")), 0o600))
	launch.Start(t, exec.Command("prometheus", "--config.file", settings, "--storage.tsdb.path", dir, "--web.listen-address", addr))
	return addr
}

func hasSeries(addr, query string) error {
	reply, err := http.PostForm("http://"+addr+"/api/v1/query", url.Values{"query": {query}})
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	var answer struct {
		Error string
		Data  struct{ Result []any }
	}
	if err := json.NewDecoder(reply.Body).Decode(&answer); err != nil {
		return err
	}
	if len(answer.Data.Result) == 0 {
		return fmt.Errorf("no series %s", answer.Error)
	}
	return nil
}
