package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWhichServersAreAsked(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const replicas = node0 + " " + node1 + " " + node2
		s.says("flush-log", "done")
		for line, want := range map[string]string{
			"remote help":                                   meta0 + " " + replicas,
			"remote help -t meta-server":                    meta0,
			"remote-command meta help":                      meta0,
			"remote-command replica help":                   replicas,
			"flush_log":                                     replicas,
			"remote help -l '" + node2 + ", " + meta0 + "'": node2 + " " + meta0,
			"remote help -l " + node2 + " -n " + node0:      node2 + " " + node0,
		} {
			assert.Equal(t, want, s.cells("node", line), line)
		}
		s.rejects(map[string]string{"remote help -t metas": "metas", "remote help -l ''": "empty"})
	})
}

func TestOneServerFailsACommandForAll(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("server-stat", "fine\n\x1b[2Jreally")
		s.says("server-stat@"+node0, "error: not now")
		s.kv.Node(1).Pause()
		shown := s.ends(ExitFailed, "server_stat")
		require.Contains(t, shown, "4 servers, 2 failed")
		require.Equal(t, 2, strings.Count(shown, "fine\n\\x1B[2Jreally"))
	})
}

func TestTextsOfMetaServersBecomeRows(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("meta.list", "address role note\na leader two words\nb -\n")
		require.Equal(t, "a,leader,two words b,,", s.cells("address,role,note", "cluster metas"))
		s.says("balance.plan", "2 would move\nleader  1.0  a  ->  b\nreplica 1.1")
		require.Equal(t, "1.0,a,b 1.1,,", s.cells("shard,from,to", "cluster plan"))
	})
}

func TestAdviceOfServersNamesVerbs(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("node.forget", "error: node.drain it, then see node.drain-status")
		require.Contains(t, s.ends(ExitFailed, "node forget n:1"), "node drain it, then see node drain_status")
	})
}
