package command

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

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
			require.Contains(t, s.ends(ExitRefused, line), "1 record done")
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

// The status of a batch is about all of its records, whichever of them failed first.
func TestStatusOfABatchHidesNoWrite(t *testing.T) {
	scenario(t, "one record is invalid and one is written", func(t *testing.T, s *testShell) {
		s.write("long", strings.Repeat("k", key.MaxHashKeyLen+1))
		s.ends(ExitUsage, "batch_set file:long s v")
		s.ends(ExitFailed, "batch_set file:long s v short s v")
		require.Equal(t, 1, s.kv.Len("temp"))
	})
	scenario(t, "one record is refused and one is unanswered", func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value\n"+hashKeyIn(0)+",v\n"+hashKeyIn(1)+",v\n")
		s.kv.Script(fakekv.Match{Table: "temp", Partition: 1}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		s.kv.Script(fakekv.Match{Table: "temp", Partition: 2}, 0, fakekv.Action{Apply: true, Silence: true})
		s.ends(ExitInDoubt, "import x.csv")
	})
}

// Partitions answer in any order and leave out what is missing. Values must stay with their keys.
func TestBatchGetKeepsTheOrderOfItsArguments(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		slow, fast := hashKeyIn(0), hashKeyIn(1)
		s.ok(fmt.Sprintf("batch_set %s a 1 %s b 2", slow, fast))
		s.kv.Script(fakekv.Match{Table: "temp", Partition: 1}, 0, fakekv.Action{Delay: 10 * time.Millisecond})
		line := fmt.Sprintf("batch_get %[1]s missing %[1]s a %[2]s b %[1]s a", slow, fast)
		require.Equal(t, "a,1 b,2 a,1", s.cells("sort_key,value", line))
	})
}
