package command

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// runExpanded runs a line of a script in which ${v} has the given value.
func (s *testShell) runExpanded(line, value string) {
	s.t.Helper()
	commands, err := parse.Expand(line, map[string]string{"v": value})
	require.NoError(s.t, err)
	require.Equal(s.t, ExitOK, s.Run(s.ctx, commands[0]), "%s: %s", line, &s.errs)
}

func TestVariableNeverSelectsAForm(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("secret", "leaked")
		s.Stdin = strings.NewReader("leaked")
		stored := func(flag, value string) string {
			s.runExpanded("check_and_set k -c none -t not_exist -s s "+flag, value)
			got, _ := s.kv.Value("temp", []byte("k"), []byte("s"))
			return string(got)
		}
		for _, flag := range []string{"--set_value ${v}", "--set_value=${v}", `--set-value="${v}"`, "-v=${v}", "-v${v}", "-rv${v}"} {
			for _, value := range []string{"file:secret", "-", "hex:41", "\x00a", "=a", "--help", ""} {
				require.Equal(t, value, stored(flag, value), flag)
			}
		}
		for _, flag := range []string{"-v ", "--set_value="} {
			require.Equal(t, "file:secret", stored(flag+"f${v}", "ile:secret"))
			require.Equal(t, "-", stored(flag+"-${v}", ""))
			require.Equal(t, "--a=b", stored(flag+"--a=${v}", "b"))
			require.Equal(t, "A", stored(flag+"hex:${v}", "41"))
		}
		s.kv.OrderedSteps("o")
		s.runExpanded("set /k v --table=${v}", "o")
		s.runExpanded("scan --limit=${v} -n${v}", "1")
	})
}

// The place of a call is noted by a hook that outlives the command. It must be that of this
// command's call, or be absent.
func TestResultNamesOnlyItsOwnServer(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for partition, node := range []string{node0, node1, node2} {
			result := s.object("set " + hashKeyIn(int32(partition)) + " s v")
			require.EqualValues(t, partition, result["partition"])
			require.Equal(t, node, result["node"])
		}
		require.NotContains(t, s.ends(ExitNotFound, "bins get users ada -o json"), `"node"`)
		require.NotContains(t, s.object("batch_set a s v b s v"), "node")
	})
}

// The caret under a syntax error needs a line of its own for people, and must not break JSON.
func TestComplaintAboutALine(t *testing.T) {
	const shown = "get \\q\n    ^"
	var out bytes.Buffer
	s := cli.Session{Printer: &render.Printer{Out: &out, Err: &out, Format: render.Table}}
	require.Equal(t, ExitUsage, s.Complain("unknown escape", shown))
	require.Equal(t, "error: unknown escape (USAGE)\n  get \\q\n      ^\n", out.String())

	for _, s.Printer.Format = range []render.Format{render.JSON, render.JSONL} {
		var answer struct{ Error struct{ Cause string } }
		out.Reset()
		s.Complain("unknown escape", shown)
		require.NoError(t, json.Unmarshal(out.Bytes(), &answer))
		require.Equal(t, shown, answer.Error.Cause)
	}
}
