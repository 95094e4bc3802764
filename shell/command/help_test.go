package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

// Help is needed most while the cluster is down.
func TestEveryNameOfAVerbHasHelpWithoutACluster(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Table = ""
		overview := s.ok("help all")
		for _, g := range cli.Groups() {
			for _, v := range g.Verbs {
				assert.Contains(t, overview, "\n  "+v.Name()+" ")
				for _, name := range append([]string{v.Name()}, v.Aliases...) {
					text := s.ok("help " + name)
					assert.Contains(t, text, "usage: "+v.Use+"\n", name)
					assert.Equal(t, v.Changes, strings.Contains(text, "changes the cluster:"), name)
				}
			}
		}
		require.Zero(t, s.kv.Count(""))
	})
}

func TestAskingForHelpRunsNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for line, topic := range map[string]string{"drop temp --yes --help": "drop", "drop --help temp": "drop", "dup --help": "dup"} {
			assert.Equal(t, s.ok("help "+topic), s.ok(line), line)
		}
		require.Equal(t, "temp other", s.cells("table", "ls"))
		s.ok("set k s '--help'")
		require.Equal(t, `"--help"`, s.ok("get k s"))
	})
}

func TestHelpAsData(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for topic, want := range map[string]string{
			"dup ls":     "dup ls,false",
			"remove_dup": "dup rm,true",
			"envs":       "envs get,false envs set,true envs del,true envs clear,true envs list,false",
		} {
			assert.Equal(t, want, s.cells("command,changes", "help "+topic), topic)
		}
		s.ends(ExitUsage, "help nonsense -o json")
	})
}
