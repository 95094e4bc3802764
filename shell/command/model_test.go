package command

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestVerbOfAnotherModel(t *testing.T) {
	// Servers answer such a request with a bare code.
	useModel := func(s *testShell, model string) {
		s.ok("create m -p 2 --model " + model)
		s.ok("use m")
		s.kv.Script(fakekv.Match{Table: "m"}, 0, fakekv.Action{Error: "ERR_INVALID_PARAMETERS"})
	}
	scenario(t, "on bins", func(t *testing.T, s *testShell) {
		useModel(s, "bins")
		for _, line := range []string{"get users ada", "get ada", "set a b c", "scan", "count_data", "multi_get a", "export x"} {
			require.NotEqual(t, ExitOK, s.run(line))
			require.Contains(t, s.errs.String(), `table "m" has the model bins`, line)
			require.Contains(t, s.errs.String(), "bins get <set> <key>", line)
		}
		require.NotContains(t, s.ends(ExitUsage, "bins get users"), "model")
		require.NotContains(t, s.ends(ExitUsage, "drop"), "model")
	})
	scenario(t, "on ordered", func(t *testing.T, s *testShell) {
		useModel(s, "ordered")
		require.Contains(t, s.ends(ExitFailed, "incr a b"), "has the model ordered")
		require.NotContains(t, s.ends(ExitFailed, "get a"), "model")
	})
	scenario(t, "on records", func(t *testing.T, s *testShell) {
		for i := range 3 {
			s.kv.Node(i).Stop() // to the protocol of bins, no server has such a table
		}
		require.Contains(t, s.ends(ExitFailed, "bins scan"), "has the model records")
	})
	scenario(t, "import rejects no record for it", func(t *testing.T, s *testShell) {
		useModel(s, "bins")
		s.write("x.csv", "hash_key,value\nk,v\n")
		require.Contains(t, s.ends(ExitFailed, "import x.csv"), "has the model bins")
		require.NoFileExists(t, "x.csv.rejects")
	})
	scenario(t, "somebody else has made the table anew", func(t *testing.T, s *testShell) {
		s.ok("set k s v")
		s.kv.DropTable("temp")
		s.kv.OrderedSteps("temp")
		time.Sleep(time.Minute)
		s.ok("set /k v")
	})
	scenario(t, "the model is remembered while the meta servers are away", func(t *testing.T, s *testShell) {
		s.useOrdered("/k")
		s.kv.Meta(0).Stop()
		time.Sleep(time.Minute)
		s.ok("get /k")
	})
}

// A script of many reads must not ask the meta servers before each of them.
func TestModelIsLookedUpOnceInItsLife(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("incr k s")
		require.Zero(t, s.kv.Count(frame.RPCListApps), "a verb without variants needs no model")
		s.ok("get k s")
		time.Sleep(modelLife - time.Millisecond)
		s.ok("get k s")
		require.Equal(t, 1, s.kv.Count(frame.RPCListApps))
		time.Sleep(time.Millisecond)
		s.ok("get k s")
		require.Equal(t, 2, s.kv.Count(frame.RPCListApps))
	})
}

// "del a c" deletes one record or a whole range, depending on the model. The variant must be chosen
// by the same --table that the flag parser picks, which is the last.
func TestLastTableFlagChoosesTheVariant(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set a c v")
		s.useOrdered("a", "b", "c")
		require.Contains(t, s.ok("del --help"), "del <key> [end]")

		s.ok("del a c --table o --table=temp")
		require.Zero(t, s.kv.Len("temp"))
		require.Equal(t, "a b c", s.cells("key", "scan"))

		s.ok("del a c --table=temp --table 'o'")
		require.Equal(t, "c", s.cells("key", "scan"))
	})
}
