package command

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

func TestMomentsAndAges(t *testing.T) {
	read := func(text string) (time.Time, error) {
		c := &verbRun{flags: pflag.NewFlagSet("", pflag.ContinueOnError)}
		c.flags.String("before", text, "")
		return c.moment("before")
	}
	synctest.Test(t, func(t *testing.T) {
		for text, want := range map[string]time.Time{
			"1970-01-01T00:00:00Z":      time.Unix(0, 0),
			"1970-01-01T03:00:00+02:00": time.Unix(3600, 0),
			"90s":                       time.Now().Add(-90 * time.Second),
			"2w":                        time.Now().Add(-14 * 24 * time.Hour),
		} {
			got, err := read(text)
			require.NoError(t, err)
			assert.WithinDuration(t, want, got, 0, text)
		}
	})
	// Read as "now" or as "no bound", any of these would have a deletion by age take every record.
	for _, text := range []string{"", "0", "0s", "0d", "2024", "-1h", "2024-01-01", "2024-01-01T00:00:00", "0001-01-01T00:00:00Z"} {
		_, err := read(text)
		assert.ErrorContains(t, err, "--before", text)
	}
}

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
	s := Session{Printer: &render.Printer{Out: &out, Err: &out, Format: render.Table}}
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
