package repl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/command"
)

// inDirectory is atPrompt in an empty directory, on a screen of ten rows.
func inDirectory(t *testing.T, name string, test func(*testing.T, *typist)) {
	t.Chdir(t.TempDir())
	atPrompt(t, name, func(t *testing.T, y *typist) {
		y.s.Printer.Screen = func() (width, height int) { return 80, 10 }
		test(t, y)
	})
}

func (y *typist) sees(lines ...string) string {
	y.shown.Reset()
	y.types(lines...)
	return y.shown.String()
}

func (y *typist) writes(path, text string) {
	require.NoError(y.t, os.WriteFile(path, []byte(text), 0o600))
}

func (y *typist) reads(path string) string {
	text, err := os.ReadFile(path)
	require.NoError(y.t, err)
	return string(text)
}

func TestSource(t *testing.T) {
	inDirectory(t, "nests, and returns to its line", func(t *testing.T, y *typist) {
		y.writes("outer", "source inner; set b s 2\ncheck_and_mutate c -c s -t not_exist\nset s 3 60\nok\n")
		y.writes("inner", "set a s 1\noutput raw\nget missing s")
		y.types(`\i outer; set d s 4`)
		require.Equal(t, "a,s,1 b,s,2 c,s,3 d,s,4", y.stored())
		require.Equal(t, "raw\n", y.sees("output"))
	})
	inDirectory(t, "stops at an error", func(t *testing.T, y *typist) {
		y.writes("file", "\ntable show missing\nset a s 1")
		y.writes("loop", "source loop\nset a s 1")
		for path, want := range map[string]string{"file": "file:2", "loop": "itself", "none": "no such", ".": "directory"} {
			require.Contains(t, y.sees("source "+path+"; set b s 2"), want)
		}
		require.Zero(t, y.kv.Len("temp"))
		require.NotContains(t, y.sees("nonsense"), "at:")
	})
	inDirectory(t, "keeps the guards of the prompt", func(t *testing.T, y *typist) {
		y.writes("file", "drop temp\ntemp\n")
		require.Contains(t, y.sees("source file"), "READ_ONLY")
		require.Contains(t, y.sees("enable", "source file", "no"), "NOT_CONFIRMED")
		require.Zero(t, y.kv.Count(frame.RPCDropApp))
		y.types("source file", "temp")
		require.Equal(t, 1, y.kv.Count(frame.RPCDropApp))
	})
	inDirectory(t, "passes on variables and flags", func(t *testing.T, y *typist) {
		y.kv.CreateTable("other", 2)
		y.writes("file", "set a s ${v}")
		o := Options{Variables: map[string]string{"v": "1"}}
		require.Zero(t, Script(t.Context(), y.s, o, strings.NewReader("source file --table other\nset b s ${v}")))
		require.Equal(t, "OK\nOK\n", y.shown.String())
		require.Equal(t, "b,s,1", y.stored())
		value, _ := y.kv.Value("other", []byte("a"), []byte("s"))
		require.Equal(t, "1", string(value))
	})
}

func TestOutputOfTheSession(t *testing.T) {
	inDirectory(t, "format", func(t *testing.T, y *typist) {
		y.types("multi_set k a 1 b 2")
		const want = "--- row 1\nsort_key : \"a\"\nvalue    : \"1\"\n--- row 2\nsort_key : \"b\"\n"
		require.Contains(t, y.sees(`\x`, "multi_get k --columns sort_key,value"), want)
		require.Equal(t, "\"1\"\n", y.sees(`\x`, "get k a"))
		require.Equal(t, "\"1\"\n", y.sees("output jsonl", "get k a -o table"))
		require.Contains(t, y.sees("output xml"), "vertical")
		require.JSONEq(t, `{"output": "jsonl"}`, y.sees("output"))
	})
	inDirectory(t, "vertical stays an operand", func(t *testing.T, y *typist) {
		y.types("set k s vertical", "check_and_set k -c s -t bytes_equal -o vertical -o json -s s -v new")
		require.Equal(t, "new", y.value("k"))
	})
	inDirectory(t, "file", func(t *testing.T, y *typist) {
		y.s.Printer.Cut = 2
		y.types("set k s whole")
		require.Equal(t, "OK\n", y.sees(`\o file`, "use temp", "get k s", `\o`))
		require.Contains(t, y.sees("output_file file"), "--overwrite")
		require.Contains(t, y.sees("SHOW TABLES;"), "temp")
		require.Equal(t, "\"whole\"\n", y.reads("file"))
		y.types("output_file file --overwrite; get k s -o raw")
		require.Equal(t, "whole", y.reads("file"))
		require.Contains(t, y.sees("get k -o json", "output_file"), "error:")
	})
	inDirectory(t, "pager", func(t *testing.T, y *typist) {
		t.Setenv("PAGER", "cat > paged")
		y.types("multi_set k a 1 b 2 c 3 d 4 e 5 f 6 g 7 h 8", "pager on")
		require.Equal(t, "\"1\"\n", y.sees("get k a"))
		require.Contains(t, y.sees("watch 1s scan k -o csv -n 1"), ",8")
		require.NoFileExists(t, "paged")
		require.Empty(t, y.sees("scan k"))
		require.Contains(t, y.reads("paged"), `"8"`)
		require.Contains(t, y.sees("pager off", "scan k"), "type more")
		t.Setenv("PAGER", "false")
		require.Regexp(t, `(?s)"8".*the pager failed`, y.sees("pager on", "scan k"))
	})
}

func TestEditAndHistory(t *testing.T) {
	inDirectory(t, "edit offers its result, and runs nothing", func(t *testing.T, y *typist) {
		t.Setenv("TMPDIR", ".")
		t.Setenv("VISUAL", "sh editor")
		y.writes("editor", `text=$(sed s/old/new/ "$1"); echo "$text" > "$1"`)
		y.types("set k s old", `\e`, "^C", "edit")
		require.Equal(t, "set k s new", y.request.Text)
		require.Equal(t, "old", y.value("k"))
		drafts, _ := filepath.Glob("*.arion")
		require.Empty(t, drafts)
		y.writes("a; b", "old\nlines\n")
		y.types("edit 'a; b'")
		require.Equal(t, "new\nlines", y.request.Text)
		t.Setenv("VISUAL", "false")
		require.Contains(t, y.sees("edit"), "exit status 1")
		require.Empty(t, y.request.Text)
	})
	atPrompt(t, "history", func(t *testing.T, y *typist) {
		y.types("ls", "use", "auth hunter2", "get a b\nget c d")
		require.Equal(t, "    2  use\n    3  get a b\n       get c d\n", y.sees("history 2"))
		require.Equal(t, "    1  ls\n", y.sees("history 0 --like ^l"))
		y.s.Prompt = nil
		require.Equal(t, command.ExitRefused, y.runsFile("history"))
	})
}

func TestRemoteSessionGetsNoFilesEvenIfItsListAllowsThem(t *testing.T) {
	inDirectory(t, "under any spelling", func(t *testing.T, y *typist) {
		t.Setenv("VISUAL", "touch")
		y.s.Allow = func(string) error { return nil }
		for _, line := range []string{"source f", `\o f`, "edit f", "pager on", "history"} {
			require.Contains(t, y.sees(line), "NOT_ALLOWED", line)
		}
		require.NoFileExists(t, "f")
	})
}

func TestFilesInTheHomeDirectory(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("VISUAL", "true")
	inDirectory(t, "begin with ~/", func(t *testing.T, y *typist) {
		y.writes(filepath.Join(home, "in"), "get k s")
		y.types("set k s v", `\o ~/out`, `\i ~/in`, `\o ~out`, `\o`, `\e ~/in`)
		require.Equal(t, "\"v\"\n", y.reads(filepath.Join(home, "out")))
		require.Equal(t, "get k s", y.request.Text)
		require.FileExists(t, "~out")
	})
}
