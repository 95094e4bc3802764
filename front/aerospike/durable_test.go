package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/test/gatetest"
)

func (m request) durably() request { return m.flags(0, aerospike.Info2DurableDelete, 0, 0) }

func TestTheGenerationContinuesAfterADurableDelete(t *testing.T) {
	s := serve(t, gatetest.Options{})
	c := s.dial("root")
	generation := func() int { return int(c.call(add("s", 1, 1)).Generation) }
	require.Equal(t, 1, generation())
	c.expect(aerospike.OK, remove("s", 1).durably())
	require.Equal(t, 3, generation())
	stale := add("s", 1, 1).flags(0, aerospike.Info2GenerationEqual, 0, 0)
	stale.Generation = 1
	c.expect(row.Generation, stale)

	lastBin := inSet("s").flags(0, aerospike.Info2Write, 0, 0).op(bins.OpWrite, bins.ParticleNone, "n", "")
	c.expect(aerospike.OK, lastBin.durably().asJob(1))
	require.Contains(t, s.awaitJob(1), "recs-succeeded=1:")
	require.Equal(t, 5, generation())

	c.expect(aerospike.OK, remove("s", 1))
	require.Equal(t, 1, generation())
}

func TestAnUndecidedFilterFailsAWriteAndCountsAsAJobsFailure(t *testing.T) {
	s, c := withLargeRecord(t)
	s.register()
	for _, m := range []request{add("s", 1, 10), remove("s", 1), about("s", 1).calling("sum")} {
		c.expect(aerospike.Parameter, m.matching(costly))
		c.expect(row.FilteredOut, m.matching("$.absent == 1"), "merely unknown")
	}
	c.expect(aerospike.OK, inSet("s").adding(10).asJob(1).matching(costly))
	require.Contains(t, s.awaitJob(1), "recs-succeeded=2:recs-failed=1")
	c.expect(aerospike.OK, inSet("s").adding(10).asJob(2).matching("$.absent == 1"))
	require.Contains(t, s.awaitJob(2), "recs-succeeded=0:recs-failed=0")
	require.ElementsMatch(t, []int{10, 1, 12}, c.numbers(scan("s")))
}
