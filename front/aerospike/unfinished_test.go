package aerospike

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/replica/gate"
	background "github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestAJobWithAnInvalidExpressionIsRejected(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.OK, add("s", 1, 30))
	const sumWithN, half = "\x93\x14\x93\x51\x02\xa1n", "\xcb\x3f\xe0\x00\x00\x00\x00\x00\x00"
	writing := func(m request, expressions ...string) request {
		m = m.flags(0, aerospike.Info2Write, 0, 0)
		for _, e := range expressions {
			m = m.op(bins.OpExpWrite, bins.ParticleBytes, "next", "\x92"+e+"\x00")
		}
		return m
	}
	for _, invalid := range []string{sumWithN + half, "\x92\x53\xa1n"} { // the second has an unknown code
		c.expect(aerospike.Parameter, writing(about("s", 1), invalid))
		c.expect(aerospike.Parameter, writing(inSet("s"), invalid).asJob(1))
		c.expect(aerospike.Parameter, writing(inSet("s"), sumWithN+"\x01", invalid).asJob(1))
	}
	require.Empty(t, c.ask("query-show"))
	c.expect(aerospike.OK, writing(inSet("s"), sumWithN+"\x01").asJob(1), "the expression is unknown without the bin")
	require.Contains(t, s.awaitJob(1), "recs-succeeded=1:recs-failed=0")
	require.Equal(t, u64(31), binsOf(c.call(get("s", 1)))["next"])
}

func TestAFinishedJobIsNotRunAgain(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.OK, add("s", 1, 0))
	increment := inSet("s").adding(1)
	for id := 1; id <= 2; id++ {
		c.expect(aerospike.OK, increment.asJob(id))
		require.Contains(t, s.awaitJob(id), "done(ok)")
		c.expect(aerospike.Parameter, increment.asJob(id))
		require.Equal(t, id, number(c.call(get("s", 1))))
	}
}

func TestAQueryWaitsForAnIndexThatIsBeingFinished(t *testing.T) {
	s, c := alone(t)
	want := c.fill(18)
	s.createIndex()
	s.indexWait = time.Hour
	building := failingPage{fail: func(c gate.Caller) { c.Rows(kv.Rows{Status: kv.Unmet}) }}
	found, unavailable, result := s.queryWith(building, between(0, 99))
	require.Equal(t, aerospike.OK, result)
	require.ElementsMatch(t, want, found)
	require.Empty(t, unavailable)
}

func TestUnknownCountsAreNotReported(t *testing.T) {
	skip.IfShort(t)
	s := serve(t, gatetest.Options{})
	c := s.dial("root")
	c.fill(20)
	require.Equal(t, "20", c.counted("objects"))
	s.Host.Jobs().SetLimit(background.Recount, 0)
	s.Split()
	for _, command := range []string{"objects", "sets", "sets/t/s"} {
		require.Regexp(t, "^ERROR:1:.*still being counted", c.ask(command))
	}
	for command, other := range map[string]string{"namespace/t": "replication-factor=3", "statistics": "uptime="} {
		answer := c.ask(command)
		require.Contains(t, answer, other)
		require.NotContains(t, answer, "objects=")
	}
	s.Host.Jobs().SetLimit(background.Recount, 1)
	s.OpenChild()
	s.Await("the counts of both shards", func() bool { return strings.HasPrefix(c.ask("sets/t/s"), "objects=20:") })
}
