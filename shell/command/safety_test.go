package command

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

// At the prompt, what can do harm asks for the name of its object, and nothing else does.
func TestWhatAsksForAName(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.recover", "would form 1.0 anew")
		for line, name := range map[string]string{
			"drop temp": "temp", "rename temp t2": "temp", "table double": "temp", "envs clear -a": "temp",
			"table replicas temp 1": "temp", "table replicas temp 5": "",
			"cluster level stopped": "stopped", "cluster level fl_blind": "blind", "cluster level lively": "",
			"node drain n:1": "n:1", "node replace n:1": "n:1", "node forget n:1": "n:1", "node resume n:1": "",
			"cluster remove_meta m:1": "m:1", "cluster finalize": "finalize", "shard recover all": "all",
			"session end host": "host", "job cancel restore:c": "c", "create t2": "", "envs del default_ttl": "",
		} {
			assert.Equal(t, name, s.object(line + " --dry-run")["confirm"], line)
		}
	})
}

func TestTimeToAnswerIsNotThatOfTheCommand(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Interactive, s.Enabled = true, true
		s.More = func(string) (string, error) {
			time.Sleep(2 * s.Timeout)
			return "temp", nil
		}
		s.ok("drop temp")
		require.Equal(t, "other", s.cells("table", "ls"))
	})
}

func TestRecoveryNeedsAYes(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.recover", "1.0 would go on\nfrom index 5\nnothing was changed")
		require.Contains(t, s.ends(ExitRefused, "shard recover all"), "would go on from index 5")
		require.Equal(t, []string{"all"}, s.asked("shard.recover"))

		s.says("shard.recover", "error: its nodes answer")
		s.ends(ExitFailed, "shard recover all --yes")
		require.NotContains(t, s.asked("shard.recover"), "all yes")

		s.says("shard.recover", "would go on", "error: 1.0 waits\n1.1 waits\n")
		require.Contains(t, s.ends(ExitFailed, "shard recover all --yes"), "1.0 waits; 1.1 waits")
		require.Contains(t, s.asked("shard.recover"), "all yes")
	})
}

// Whatever the verb, a cluster that refuses everything must not look like an empty one, or like a success.
func TestNoVerbHidesARefusal(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("ls")
		s.refuse("", "ERR_ACL_DENY")
		s.Yes = true
		for _, g := range cli.Groups() {
			for _, v := range g.Verbs {
				if g.Title == "Session" || v.Name() == "envs list" || v.Name() == "debug bundle" {
					continue // these need no answer
				}
				line, _, _ := strings.Cut(v.Example, "\n")
				line = strings.NewReplacer(" --dry-run", "", "/tmp/", "", "10.0.0.5:3000", "127.0.0.1:1").Replace(line)
				assert.NotContains(t, []int{ExitOK, ExitNotFound}, s.run(line), line)
			}
		}
	})
}
