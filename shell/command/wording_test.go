package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func TestPegasusWordingIsOnlyForItsScripts(t *testing.T) {
	terminal := func() (int, int) { return 80, 24 }
	for _, tc := range []struct {
		called  string
		session *cli.Session
		want    string
	}{
		{"create", &cli.Session{Printer: &render.Printer{}}, "pegasus"},
		{"table create", &cli.Session{Printer: &render.Printer{}}, "plain"},
		{"create", &cli.Session{Printer: &render.Printer{Screen: terminal}}, "plain"},
		{"create", &cli.Session{Printer: &render.Printer{}, Allow: func(string) error { return nil }}, "plain"},
	} {
		require.Equal(t, tc.want, (&cli.Invocation{Session: tc.session, Called: tc.called}).Wording("plain", "pegasus"), tc.called)
	}
}

func TestPeopleSeeShardsByTheNamesOfTheirTables(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.list", "shard slots partitions bytes leader followers state\n1.0 0000-7fff 2 100 "+node0+" - splits\n9.0 0000-ffff 2 100 - - serves")
		s.says("repair.status", "1 shards are not as they should be\n1.0 no leader")
		require.Regexp(t, `(?s)temp\.0 .* splitting\n.*9\.0 .* serving`, s.ok("shard list"), "a dropped table has no name")
		require.Contains(t, s.ok("job show split:temp.0"), "split:temp.0")
		require.Contains(t, s.ok("cluster status"), "temp.0")
		require.Equal(t, "1.0,splits 9.0,serves", s.cells("shard,state", "shard list"), "programs keep ids and states")
		require.Contains(t, s.ok("shard split temp.0 --dry-run"), "split shard temp.0")
		require.Contains(t, s.ok("shard split temp.0 --dry-run -o json"), `"would":"split shard 1.0"`)
		require.Contains(t, s.ok("shard add temp.0 "+node1+" --dry-run -o json"), "shard 1.0")
	})
}

func TestNodeListShowsZones(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("node.list", "address id alive state zone replicas leaders copies away\n"+
			node0+" 1 true active east 1 1 0 -\n"+node0+" 2 false replaced west 0 0 0 1s\n"+node1+" 3 true active - 1 0 0 -\n")
		require.Equal(t, node0+",east "+node1+", "+node2+",", s.cells("node,zone", "node list"))
		require.Contains(t, s.ok("node list"), "east")
		require.Contains(t, s.ok("node list -o json"), `"zone":"east"`)
		for _, verb := range []string{"node list", "nodes"} { // scripts read these by position
			require.Equal(t, node0+"\talive\n"+node1+"\talive\n"+node2+"\talive", s.ok(verb+" -o raw"))
			require.Contains(t, s.ok(verb+" -o csv"), "node,status\n"+node0+",alive\n")
			require.NotContains(t, s.ok(verb+" -d -o csv"), "zone")
		}
	})
}
