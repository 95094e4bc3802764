package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func (s *server) incidents(i incident) float64 {
	reg := prometheus.NewRegistry()
	reg.MustRegister(s.front.incidents.recent.WithLabelValues(gatetest.TableName, i.kind))
	families, err := reg.Gather()
	require.NoError(s.t, err)
	return families[0].GetMetric()[0].GetGauge().GetValue()
}

// refused sends a transaction of one command, which must fail as soon as that is queued.
func (c *conn) refused(limit limitError, args ...string) {
	c.t.Helper()
	c.script("MULTI -> +OK")
	require.Equal(c.t, "-OOM the transaction is too large: "+limit.Error(), c.do(args...).String())
	c.script("EXEC -> -" + errAborted + limit.Error())
}

// sendBatch sends a transaction that has a command for each of n keys, and returns a function that reads its reply.
func (c *conn) sendBatch(n int, name string, args ...string) (read func() reply) {
	var all strings.Builder
	for i := range n {
		all.WriteString(encode(append([]string{name, fmt.Sprint("k", i)}, args...)...))
	}
	c.send(encode("MULTI") + all.String() + encode("EXEC"))
	return func() reply {
		for range 1 + n {
			c.read()
		}
		return c.read()
	}
}

// uniform requires an array of n equal replies, and returns their text.
func uniform(t *testing.T, n int, r reply) string {
	t.Helper()
	require.Len(t, r.items, n, r.text)
	for _, item := range r.items {
		require.Equal(t, r.items[0].text, item.text)
	}
	return r.items[0].text
}

func TestTheLargestBatch(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	n := kv.MaxBatchKeys
	if raceDetector { // which could make the batch outlast its locks; the run without it has the full size
		n = 3 * kv.MaxStepKeys
	}
	s := startRemote(t, gatetest.Options{Shards: 2})
	s.front.budget = admission.NewBudget(64 << 20) // the least that node.memory gives
	c := s.dial()
	require.Equal(t, "OK", uniform(t, n, c.sendBatch(n, "SET", strings.Repeat("v", 1678), "EX", "9999")()))
	require.Len(t, uniform(t, n, c.do(strings.Fields("MGET"+numbered(n, " k%d"))...)), 1678)
	c.send(encode("MULTI") + encode(strings.Fields("HSET h"+numbered(16, " f%d "+strings.Repeat("v", 1<<20)))...) + encode("EXEC"))
	require.Equal(t, "+OK +QUEUED *[:16]", fmt.Sprint(c.read(), c.read(), c.read()))
}

func TestBatchesOnTheSameKeysAreAtomicInASplit(t *testing.T) {
	t.Parallel()
	const n = 2*kv.MaxStepKeys + 300
	s := start(t, gatetest.Options{})
	first, second, third := s.dial().sendBatch(n, "INCR"), serveOn(t, s.Node, s.skew).dial().sendBatch(n, "INCR"), s.dial().sendBatch(n, "INCR")
	counts := []string{uniform(t, n, first())}
	s.Split()
	s.OpenChild()
	uniform(t, n, s.dial().do(strings.Fields("MGET"+numbered(n, " k%d"))...))
	require.ElementsMatch(t, []string{"1", "2", "3"}, append(counts, uniform(t, n, second()), uniform(t, n, third())))
}

func TestOneChangedKeyUndoesAWholeBatch(t *testing.T) {
	t.Parallel()
	const n = 2 * kv.MaxStepKeys
	s := start(t, gatetest.Options{})
	c := s.dial()
	c.script("WATCH" + numbered(n, " k%d") + " -> +OK")
	s.dial().script("SET k7 0 -> +OK")
	require.Equal(t, "*-1", c.sendBatch(n, "INCR")().String())
	c.script("DBSIZE -> :1")
	c.script(fmt.Sprint("EVAL return(redis.call('del',unpack(KEYS))) ", n, numbered(n, " k%d"), " -> :1"))
}

func TestOneKeyTakesWhatSeveralTake(t *testing.T) {
	t.Parallel()
	fields := numbered(1500, " f%d "+strings.Repeat("v", 1000))
	for _, mode := range []string{"strict", "key_by_key"} {
		c := start(t, gatetest.Options{Envs: map[string]string{setting.RedisTransactions: mode}}).dial()
		c.transaction("DEL h, HSET h"+fields+", SET ready 1", "*[:0 :1500 +OK]")
		c.transaction("DEL h, HSET h"+fields, "*[:1 :1500]")
		c.script("HSET plain" + fields + " -> :1500")
		c.script("EVAL return(redis.call('hset',KEYS[1],unpack(ARGV))) 1 scripted" + fields + " -> :1500")
	}
}
