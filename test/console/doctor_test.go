package console_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		"ADDR", s.cluster.Metas()[2],
	).Replace(step.Text)
	switch {
	case strings.HasPrefix(line, "arion "):
		s.checkUsage(line)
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

// checkUsage is for a command that works on a server's own machine. The program must know its name and its flags.
func (s *stage) checkUsage(line string) {
	words := strings.Fields(line)
	output, err := exec.CommandContext(s.Context(), cluster.Binary(s), append(words[1:], "--help")...).CombinedOutput()
	assert.NoError(s, err, "%s: %s", line, output)
	name, _, _ := strings.Cut(strings.Join(words[:3], " "), " --")
	assert.Contains(s, string(output), name, line)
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
