package chaos

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// A release runs this test on the packaged program. Go's monitor thread prints the scheduler's trace, so the thread
// that the server has slowed must be the one that writes.
func TestServerSlowsOnlyTheMonitorThread(t *testing.T) {
	skip.IfShort(t)
	for _, enabled := range []bool{true, false} {
		p := cluster.StartProcesses(t, cluster.ProcessOptions{Metas: 1, Replicas: 1, Env: []string{
			"GODEBUG=schedtrace=20", "ARION_LOG_LEVEL=debug", "ARION_LOG_FORMAT=json",
			fmt.Sprint("ARION_NODE_SLOW_MONITOR=", enabled),
		}})
		server := p.Replicas()[0]
		slowed := regexp.MustCompile(`slowed the monitor.*"thread":(\d+)`).FindStringSubmatch(p.Log(server))
		if !enabled {
			require.Nil(t, slowed)
			continue
		}
		require.NotNil(t, slowed, "%s", regexp.MustCompile(`.*slow_monitor has no effect.*`).FindString(p.Log(server)))
		cluster.Eventually(t, healing, "the thread prints the trace", func() error {
			counters, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/io", p.Pid(server), slowed[1]))
			if err == nil && !regexp.MustCompile(`syscw: \d{3}`).Match(counters) {
				err = fmt.Errorf("too few writes:\n%s", counters)
			}
			return err
		})
	}
}
