package redis

import (
	"bytes"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// runsAsEdit reports whether a transaction on one key would run as a kv.Edit. Commas separate the commands.
func (s *server) runsAsEdit(commands string) bool {
	near, far := net.Pipe()
	defer far.Close()
	defer near.Close()
	b := &newSession(s.front, near, nil).batch
	defer b.clear()
	var requests []*request
	for command := range strings.SplitSeq(commands, ",") {
		args := bytes.Fields([]byte(command))
		requests = append(requests, b.plan(findCommand(args[0]), args))
	}
	b.addAll(requests)
	require.Len(s.t, b.units, 1)
	return !b.needsTransaction(b.units[0], false)
}

func TestOnlyWorkThatFitsRunsAsAnEdit(t *testing.T) {
	useLevel(t, release.WholeEdits.Level()-1)
	s := start(t, gatetest.Options{})
	const counting = "HINCRBY h f 1, EXPIRE h 60"
	longKey := strings.Repeat("k", 60_000)
	for commands, want := range map[string]bool{
		counting: true,
		"DEL h, HSET h a 1 b 2, HDEL h c, EXPIRE h 60, TTL h": true,
		strings.Repeat(counting+",", 9) + counting:            true,

		"HSET h a 1, HLEN h":                                                 false,
		"HSET h a 1, HGET h a":                                               false,
		"HSET h a 1, HDEL h" + numbered(64, " f%d"):                          false,
		strings.Repeat("APPEND s x,", 63) + "APPEND s x":                     false,
		strings.Repeat("PERSIST h, EXPIRE h 60,", 15) + "TTL h":              false,
		"DEL " + longKey + ", HSET " + longKey + numbered(1200, " f%[1]d v"): false,
	} {
		require.Equal(t, want, s.runsAsEdit(commands), "%.60s", commands)
	}
	s.Set(setting.MaxValueSize, "16MB")
	require.False(t, s.runsAsEdit("HSET h a 1, HDEL h b c d e"))
}

func TestTheLargestEditIsAppliedWhole(t *testing.T) {
	useLevel(t, release.WholeEdits.Level()-1)
	const appends, largest = 28, 1 << 20
	s := start(t, gatetest.Options{})
	require.True(t, s.runsAsEdit(strings.Repeat("APPEND s x,", appends-1)+"APPEND s x"))
	require.False(t, s.runsAsEdit(strings.Repeat("APPEND s x,", appends)+"APPEND s x"))
	c := s.dial()
	c.do("SET", "s", strings.Repeat("v", largest-appends))
	c.exec(slices.Repeat([][]string{{"APPEND", "s", "x"}}, appends)...)
	c.script("STRLEN s -> :1048576")
}
