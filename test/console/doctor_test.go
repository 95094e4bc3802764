package console_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/console"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/cluster"
)

// Every command that doctor can suggest is produced by one of the troubles, and is then run on a real cluster.
func TestEverySuggestionWorks(t *testing.T) {
	t.Parallel()
	s := serve(t, cluster.Options{Metas: 3, Replicas: 4, Change: func(_ string, c *config.Config) {
		c.Meta.ReplaceAfter = time.Hour
	}}, "")
	s.terminal("table create temp -p 4 --shards 2")
	untested, done := suggestedCommands(t), map[string]bool{}
	for _, trouble := range troubles {
		v := s.healthySurvey()
		trouble.cause(v)
		found := ops.Findings(v.before, v.Cluster)
		assert.True(t, slices.ContainsFunc(found, func(f ops.Finding) bool { return f.Code == trouble.code }),
			"%s is not among %v", trouble.code, found)
		for _, f := range found {
			for _, step := range commandsIn(f.Next) {
				if !done[step.Text] {
					done[step.Text] = true
					s.followStep(step)
				}
				maps.DeleteFunc(untested, func(_ string, p *regexp.Regexp) bool { return p.MatchString(step.Text) })
			}
		}
	}
	assert.Empty(t, slices.Sorted(maps.Keys(untested)), "add a trouble for which doctor suggests each of these")
}

var doctorSummary = regexp.MustCompile(`4 nodes, 1 table: (no problems|\d+ critical)`)

// followStep fills in the placeholders of a suggested command, and runs it where the console says to.
func (s *stage) followStep(step console.Step) {
	s.Helper()
	dir := s.TempDir()
	line := strings.NewReplacer(
		"DIRECTORY", dir, "DIR", dir, "FILE", filepath.Join(dir, "file.jsonl"), "TABLE", "temp",
		"ADDR", s.cluster.Metas()[2], "NAME", "n1", "HOST...", "127.0.0.1",
	).Replace(step.Text)
	switch {
	case strings.HasPrefix(line, "arion meta "):
		s.checkRescue(line, dir)
	case strings.HasPrefix(line, "arion "):
		require.NoError(s, cert.Init(filepath.Join(dir, "certs")))
		authority, err := cert.OpenAuthority(filepath.Join(dir, "certs"))
		require.NoError(s, err)
		require.NoError(s, authority.Issue(dir, cert.Request{Name: "n1", Node: true, End: time.Now().AddDate(0, 0, 1)}))
		s.eventuallySucceeds(line, func(line string) (int, string) { return s.tryProgram(line, dir) })
	case strings.Contains(line, ops.UseCopyCommand): // test/sim follows it in a cluster with real damage
		_, output := s.tryInTerminal(line)
		assert.Contains(s, output, "is not the directory of a replica on this machine", line)
	case line == "doctor": // its exit status tells whether it has findings
		s.cluster.Eventually(line, func() error {
			if _, output := s.tryInConsole(line); !doctorSummary.MatchString(output) {
				return errors.New(output)
			}
			return nil
		})
	case step.Terminal:
		s.eventuallySucceeds(line, s.tryInTerminal)
	default:
		s.eventuallySucceeds(line, s.tryInConsole)
	}
}

// checkRescue requires that a command for lost meta servers gets as far as reading its settings. In test/chaos,
// TestMetasRecovered and TestMetasRebuilt run these commands on clusters that have lost their meta servers.
func (s *stage) checkRescue(line, dir string) {
	_, output := s.tryProgram(line, dir)
	assert.Contains(s, output, filepath.Join(dir, "file.jsonl"), line)
	assert.Contains(s, output, "no such file", line)
}

// tryProgram runs a line that starts with the program's name in a directory.
func (s *stage) tryProgram(line, dir string) (exit int, output string) {
	cmd := exec.CommandContext(s.Context(), cluster.Binary(s), strings.Fields(line)[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "ARION_META="+s.cluster.MetaList())
	out, err := cmd.CombinedOutput()
	return cmd.ProcessState.ExitCode(), fmt.Sprintln(string(out), err)
}

// tryInConsole runs a line as the Shell page does, and confirms its plan.
func (s *stage) tryInConsole(line string) (exit int, output string) {
	var answer struct {
		Exit        int
		Text, Error string
		Plan        *struct{ Confirm string }
	}
	request := fmt.Sprintf(`{"line": %q, "text": true, "at": 0`, line)
	require.NoError(s, json.Unmarshal([]byte(s.call("POST", "run", request+"}")), &answer))
	if answer.Plan != nil {
		request += fmt.Sprintf(`, "confirm": %q`, answer.Plan.Confirm)
		require.NoError(s, json.Unmarshal([]byte(s.call("POST", "run", request+"}")), &answer))
	}
	if answer.Error != "" {
		return 1, answer.Error
	}
	return answer.Exit, answer.Text
}
