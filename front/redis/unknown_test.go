package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

// unknownCommands returns the counts by name.
func (s *server) unknownCommands() map[string]float64 {
	reg := prometheus.NewRegistry()
	reg.MustRegister(s.front.incidents.unknown.GaugeVec)
	families, err := reg.Gather()
	require.NoError(s.t, err)
	counts := map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			require.Equal(s.t, gatetest.TableName, m.GetLabel()[1].GetValue())
			counts[m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
		}
	}
	return counts
}

func TestUnknownCommandsAreReportedByName(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	c.script(`
		CLIENT maint_notifications ON -> -ERR unknown subcommand...
		CLUSTER SLOTS -> -ERR unknown command...
		COMMAND DOCS -> -ERR unknown subcommand...
		CLIENT SETNAME -> -ERR wrong number...
		GET -> -ERR wrong number...`)
	require.Empty(t, s.unknownCommands())

	c.script(`
		sadd tags a -> -ERR unknown command...
		CLIENT TRACKING ON -> -ERR unknown subcommand...
		MULTI -> +OK
		SADD tags a -> -ERR unknown command...
		CONFIG SET a b -> -ERR unknown subcommand...
		EXEC -> -EXECABORT...`)
	c.do("\xff\xfe")
	c.do("hunter2")
	c.do("CLIENT", "f81d4fae7dec")
	c.do(strings.Repeat("x", 33))
	c.do("EVAL", "for i = 1, 3 do redis.pcall('zadd', KEYS[1], 1, 'a') end return 1", "1", "k")
	c.do("EVAL_RO", "return redis.call('zcard', KEYS[1])", "1", "k")
	c.do("EVAL", "return redis.call('keys', '*')", "0")
	require.Equal(t, map[string]float64{
		"SADD": 2, "CLIENT TRACKING": 1, "CONFIG SET": 1, "other": 4, "ZADD": 1, "ZCARD": 1, "KEYS in a script": 1,
	}, s.unknownCommands())
}

func TestTheNamesOfUnknownCommandsAreBounded(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	for i := range maxUnknownNames + 20 {
		c.do(fmt.Sprintf("X%c%c", 'A'+i/26, 'A'+i%26))
	}
	c.do("XAA")
	counts := s.unknownCommands()
	require.Len(t, counts, maxUnknownNames+1)
	require.EqualValues(t, 20, counts[otherCommands])
	require.EqualValues(t, 2, counts["XAA"])
}

func TestPublishReachesNobody(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	c.script(`
		PUBLISH news hello -> :0
		PUBLISH news -> -ERR wrong number of arguments for 'publish' command
		MULTI -> +OK
		SETEX result 60 done -> +QUEUED
		PUBLISH result done -> +QUEUED
		EXEC -> *[+OK :0]
		MULTI -> +OK
		RENAME result lock -> +QUEUED
		PUBLISH result done -> +QUEUED
		EXEC -> *[+OK :0]
		ROLE -> *[$master :0 *[]]`)
	const unlock = "redis.call('del', KEYS[1]); return redis.call('publish', KEYS[2], 0) + 1"
	require.Equal(t, ":1", c.do("EVAL", unlock, "2", "lock", "channel").String())
	c.script("EXISTS lock -> :0")
	require.Contains(t, c.do("EVAL_RO", "return redis.call('publish', 'a', 'b')", "0").String(), errReadOnlyScript)
	require.Regexp(t, `arch_bits:(32|64)`, c.do("INFO", "server").String())
	require.Empty(t, s.unknownCommands())
}
