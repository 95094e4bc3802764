package command

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

// hashKeyIn finds a hash key of a partition of temp.
func hashKeyIn(partition int32) string {
	for i := 0; ; i++ {
		if k := strconv.Itoa(i); key.PartitionIndex(key.Hash([]byte(k), nil), 4) == partition {
			return k
		}
	}
}

func TestBatchThatFailsInPart(t *testing.T) {
	a, b := hashKeyIn(0), hashKeyIn(1)
	for verb, line := range map[string]string{"set": "batch_set " + a + " s v " + b + " s v", "del": "batch_del " + a + " s " + b + " s"} {
		scenario(t, verb+" says what was done", func(t *testing.T, s *testShell) {
			s.kv.Script(fakekv.Match{Table: "temp", Partition: 1}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
			require.Contains(t, s.ends(ExitRefused, line), "1 records were done")
		})
		scenario(t, verb+" is in doubt if any record is", func(t *testing.T, s *testShell) {
			s.kv.Script(fakekv.Match{Table: "temp", Partition: 1}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
			s.kv.Script(fakekv.Match{Table: "temp", Partition: 2}, 0, fakekv.Action{Apply: true, Silence: true})
			s.ends(ExitInDoubt, line)
		})
	}
	scenario(t, "get shows no failure as an empty value", func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{Table: "temp", Partition: 2}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		s.ends(ExitRefused, "batch_get "+a+" s "+b+" s")
		require.Empty(t, s.out.String())
	})
}
