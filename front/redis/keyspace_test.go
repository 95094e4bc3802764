package redis

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// figure returns the number that follows a text in the reply to INFO, or -1.
func (c *conn) figure(section, before string) int {
	found := regexp.MustCompile(before + `(\d+)`).FindStringSubmatch(c.do("INFO", section).text)
	if found == nil {
		return -1
	}
	n, _ := strconv.Atoi(found[1])
	return n
}

// awaitEstimate keeps a slow machine from deciding a test: INFO does not wait for a slow estimate.
func (s *server) awaitEstimate() {
	_, err := s.front.keyspace.Fresh(s.t.Context(), 0)
	require.NoError(s.t, err)
}

func TestInfoCountsFewKeysAndEstimatesMany(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 2, Rules: `{"users": {"cy": {"grants": [{"role": "reader", "tables": "t", "part": "cy:*"}]}}}`})
	c := s.dialAs("root")
	c.script(`
		INFO keyspace -> $# Keyspace...
		SET permanent v -> +OK
		SET expiring v EX 10000 -> +OK
		HSET hash a 1 b 2 -> :2
		EXPIRE hash 30000 -> :1
		HSETEX fields EX 50 FIELDS 1 a 1 -> :1`)
	require.Equal(t, 7, c.figure("stats", "total_commands_processed:"))
	require.Greater(t, c.figure("memory", "used_memory:"), 1<<20)
	s.awaitEstimate()
	require.InDelta(t, 20_000_000, c.figure("all", "db0:keys=4,expires=2,avg_ttl="), 1_000_000)
	require.Equal(t, -1, s.dialAs("cy").figure("keyspace", "keys="), "the count is of keys that cy may not see")

	mset := []string{"MSET"}
	for i := range 4 * sampledKeys {
		mset = append(mset, fmt.Sprint("key", i), "v")
	}
	require.Equal(t, "+OK", c.do(mset...).String())
	s.awaitEstimate()
	require.InEpsilon(t, 4*sampledKeys, c.figure("keyspace", "db0:keys="), 0.1)
}

func TestDatabasesCoversTheNumbersInUse(t *testing.T) {
	t.Parallel()
	for number, want := range map[string]string{"0": "16", "40": "41"} {
		c := start(t, gatetest.Options{Envs: map[string]string{setting.RedisDatabase: number}}).dial()
		c.script("CONFIG GET databases -> *[$databases $" + want + "]")
	}
}

func TestMemoryUsageIsTheSizeOfTheRecords(t *testing.T) {
	t.Parallel()
	c, hset := startRemote(t, gatetest.Options{}).dial(), []string{"HSET", "wide"}
	for i := range 2 * minPageFields {
		hset = append(hset, fmt.Sprintf("%04d", i), strings.Repeat("v", 2+10*(i/minPageFields)))
	}
	c.do(hset...)
	c.script(`
		SET key value -> +OK
		HSET h a 12 bc 3 -> :2
		MEMORY USAGE key -> :8
		MEMORY USAGE h SAMPLES 1 -> :8
		MEMORY USAGE wide -> :10240
		MEMORY USAGE wide SAMPLES 0 -> :15360
		MEMORY USAGE none -> nil
		MEMORY USAGE h SAMPLES -1 -> -ERR syntax error
		MEMORY USAGE h SAMPLES -> -ERR syntax error`)
}
