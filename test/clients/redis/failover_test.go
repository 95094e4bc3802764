package redis

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A counting client increments the key of its name until the key "stop" exists. It reports each reply on a
// line: the sum, or the first word of the error. counter.py and counter.js do the same.
func count(ctx context.Context, c *goredis.Client, name string) string {
	var report strings.Builder
	for c.Exists(ctx, "stop").Val() == 0 && ctx.Err() == nil {
		if sum, err := c.Incr(ctx, name).Result(); err != nil {
			fmt.Fprintln(&report, strings.Fields(err.Error())[0])
		} else {
			fmt.Fprintln(&report, sum)
		}
	}
	return report.String()
}

// checkCounts verifies a report against the final value. Each acknowledged sum must exceed the one before by
// 1, and by at most one more for each unknown outcome so far that has not shown yet.
func checkCounts(t *testing.T, name, report string, final int) {
	last, unknown := 0, 0
	for line := range strings.Lines(report + strconv.Itoa(final+1)) {
		sum, err := strconv.Atoi(strings.TrimSpace(line))
		switch {
		case line == "UNKNOWN\n":
			unknown++
		case err != nil:
			require.Equal(t, "ERR\n", line, name)
		default:
			require.Greater(t, sum, last, "%s has lost a write", name)
			require.LessOrEqual(t, sum-last-1, unknown, "%s has an increment too many", name)
			last, unknown = sum, unknown-(sum-last-1)
		}
	}
	t.Logf("%s counted to %d, with %d unknown outcomes and %d other errors", name, final, strings.Count(report, "UNKNOWN"), strings.Count(report, "ERR"))
}

func leaderOfCounters(t *testing.T) string {
	return regexp.MustCompile(`"leader": ?"([^"]+)"`).FindStringSubmatch(arion(t, "shard", "list", "counters", "-o", "json"))[1]
}

func TestAllClientsCountThroughTheDeathOfTheLeader(t *testing.T) {
	ctx := t.Context()
	leader := leaderOfCounters(t)
	o, names := options(t, 2), servers(t)
	for address := range names {
		if address != leader {
			o.Addr = address
		}
	}
	_, port, err := net.SplitHostPort(o.Addr)
	require.NoError(t, err)
	c := connect(t, o)
	require.NoError(t, c.FlushDB(ctx).Err())

	script := filepath.Join(os.Getenv("REDIS_NODE_DIR"), "counter.js")
	programs := map[string][]string{
		"redis-py": {os.Getenv("PYTHON"), "-B", "counter.py"}, "asyncio": {os.Getenv("PYTHON"), "-B", "counter.py"},
		"ioredis": {"node", script}, "node-redis": {"node", script}, "go-redis": nil,
	}
	var running sync.WaitGroup
	var reports sync.Map
	t.Cleanup(running.Wait)
	for name, args := range programs {
		running.Go(func() {
			if args == nil {
				reports.Store(name, count(ctx, c, name))
				return
			}
			var problems bytes.Buffer
			cmd := exec.CommandContext(ctx, args[0], append(args[1:], name)...)
			cmd.Env, cmd.Stderr = append(os.Environ(), "REDIS_PORT="+port), &problems
			out, err := cmd.Output()
			assert.NoError(t, err, "%s: %s", name, &problems)
			reports.Store(name, string(out))
		})
	}
	value := func(name string) int {
		n, _ := c.Get(ctx, name).Int() // 0 if there is none yet, or no leader
		return n
	}
	awaitProgress := func() {
		for name := range programs {
			from := value(name)
			require.Eventually(t, func() bool { return value(name) > from+20 }, waitTimeout, 20*time.Millisecond, name)
		}
	}
	awaitProgress()
	cluster(t, "kill", names[leader])
	t.Cleanup(func() { cluster(t, "start") })
	awaitProgress()
	require.NoError(t, c.Set(ctx, "stop", 1, 0).Err())
	running.Wait()
	for name, report := range reports.Range {
		checkCounts(t, name.(string), report.(string), value(name.(string)))
	}
}
