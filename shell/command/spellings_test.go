package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

const nodeID = "00000000000000a1"

// resolvesTo has the meta servers resolve every argument to node.
func (s *testShell) resolvesTo(node string) {
	s.says("node.drain-status", strings.Replace(drainMoving, node2, node, 1))
}

func TestEverySpellingOfANodeGivesTheSameResult(t *testing.T) {
	for _, line := range []string{
		"node disk NODE",
		"node disk NODE --shards",
		"node drain NODE --dry-run",
		"node add_disk NODE /mnt/a",
		"node add_disk NODE /mnt/a --dry-run",
		"node remove_disk NODE ssd1 --dry-run",
		"cluster restart --node NODE --dry-run",
		"cluster events NODE",
		"shard lead temp.0 NODE --dry-run",
		"shard remove temp.0 NODE --dry-run",
		"job show drain:NODE",
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.oneShard()
			s.hasDisks()
			s.resolvesTo(node1)
			s.says("node.list", "address id alive state zone replicas leaders copies away\n"+
				node1+" "+nodeID+" true active - 1 0 0 -")
			s.says("replica.add-disk", "a")
			s.says("event.list", `[{"subject":"`+node1+`","text":"died"},{"subject":"other","text":"made"}]`)
			want := s.ok(strings.Replace(line, "NODE", node1, 1) + " -o csv")
			for _, spelling := range []string{"store-1:34801", "STORE-1.example.com:34801", nodeID} {
				got := s.ok(strings.Replace(line, "NODE", spelling, 1) + " -o csv")
				require.Equal(t, want, strings.ReplaceAll(got, spelling, node1))
			}
		})
	}
}

func TestWaitForADrainUnderAnotherSpelling(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("node.drain-status", drainMoving, drainMoving, drainMoving, drainDone)
		require.Contains(t, s.ok("job wait drain:store-2:34801"), "is done")
	})
}

func TestProposalsTakeTheIDOfANode(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.resolvesTo(node1)
		sent := s.proposals()
		s.ok("propose -g 1.0 -p ADD_SECONDARY -t " + node0 + " -n " + nodeID)
		require.Equal(t, node1, (<-sent).ActionList[0].Node.String())
	})
}

func TestServerThatCannotBeDialledAsTypedIsLookedUp(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.resolvesTo(node1)
		s.says("server-info", "up")
		require.Equal(t, node1+" "+nodeID, s.cells("node", "server_info -l "+node1+","+nodeID))
		require.Equal(t, []string{nodeID}, s.asked("node.drain-status"))
	})
}

func TestEventsOfAnUnknownNode(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("node.drain-status", "error: "+fault.Text(fault.Errorf(fault.NotFound, "no node")))
		s.says("event.list", `[{"subject":"forgotten:1","text":"died"}]`)
		for _, unknown := range []string{"typo:1", "10.9.9.9:1", nodeID} {
			require.Contains(t, s.ends(ExitNotFound, "cluster events "+unknown), "no event mentions it")
		}
		require.Equal(t, "died", s.cells("event", "cluster events forgotten:1"))
		s.ok("table create a:b")
		for _, quiet := range []string{node0, s.Metas[0], "a:b", "dropped"} {
			require.Empty(t, s.cells("event", "cluster events "+quiet))
		}
	})
}
