package repl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/fakekv"
)

// play runs a script on a fake cluster. It gives the exit status, the number of records afterwards, and the errors shown.
func play(t *testing.T, o Options, script io.Reader) (exit, records int, errs string) {
	fake := fakekv.Start(t, fakekv.Options{Nodes: 1})
	fake.CreateTable("temp", 2)
	var shown strings.Builder
	s := &command.Session{Metas: fake.Metas(), Table: "temp", Timeout: time.Minute,
		Printer: &render.Printer{Out: io.Discard, Err: &shown, Format: render.Table, Quiet: true}}
	defer s.Close()
	o.Name = "f"
	return Script(t.Context(), s, o, script), fake.Len("temp"), shown.String()
}

// The rules of docs/reference/shell.md, "Errors and exit status".
func TestWhereAScriptStops(t *testing.T) {
	for name, tc := range map[string]struct {
		script        string
		keepGoing     bool
		exit, records int
	}{
		"error":                   {"set a s v; nonsense; set b s v", false, command.ExitUsage, 1},
		"answer":                  {"get a s\nset b s v", false, command.ExitOK, 1},
		"answer at the end":       {"get a s\n\n# note", false, command.ExitNotFound, 0},
		"exit":                    {"set a s v; exit; set b s v\nset c s v", false, command.ExitOK, 1},
		"syntax spoils a line":    {"set a s v\nset b s v; get \\q", false, command.ExitUsage, 1},
		"cut off inside a quote":  {"set a s 'half a val", false, command.ExitUsage, 0},
		"first error counts":      {"clear_data\nget \\q\nnonsense; set a s v", true, command.ExitRefused, 1},
		"lines of a command":      {"check_and_mutate k -c s -t not_exist\nset a 1\nok\nset k b 2", false, command.ExitOK, 2},
		"line ends of Windows":    {"set a s \\\r\nv\r\nget a s\r\n", false, command.ExitOK, 1},
		"missing table":           {"set a s v; copy_data -a missing; clear_data -f", false, command.ExitNotFound, 1},
		"missing table, going on": {"set a s v --table missing; set a s v", true, command.ExitNotFound, 1},
		"nothing to drop":         {"drop missing; set a s v", false, command.ExitOK, 1},
	} {
		t.Run(name, func(t *testing.T) {
			exit, records, errs := play(t, Options{KeepGoing: tc.keepGoing}, strings.NewReader(tc.script))
			require.Equal(t, []int{tc.exit, tc.records}, []int{exit, records}, errs)
		})
	}
}

func TestScriptThatCannotBeRead(t *testing.T) {
	broken := io.MultiReader(strings.NewReader("set a s v\nset b s half"), iotest.ErrReader(io.ErrUnexpectedEOF))
	exit, records, errs := play(t, Options{KeepGoing: true}, broken)
	require.Equal(t, command.ExitUsage, exit)
	require.Equal(t, 1, records, "half a line is no command")
	require.Equal(t, 1, strings.Count(errs, "error:"))
}

func TestErrorNamesTheFirstLineOfItsCommand(t *testing.T) {
	_, _, errs := play(t, Options{}, strings.NewReader("set a s 'two\nlines'\n\nset b \\\ns"))
	require.Contains(t, errs, "f:4\n")
}

func TestCaretStandsUnderTheMistake(t *testing.T) {
	for _, before := range []string{"", "get ", "größe\t", "\x1b[2J", strings.Repeat("€", 100) + "x"} {
		line, below, _ := strings.Cut(caret(before+"!"+strings.Repeat("y", 500), len(before)), "\n")
		require.Equal(t, '!', []rune(line)[strings.Index(below, "^")])
		require.Less(t, len(line), 3*caretWidth)
		require.NotContains(t, line, "\x1b")
	}
}

func TestVariablesInLinesOfMutations(t *testing.T) {
	o := Options{Variables: map[string]string{"name": "Ada"}}
	const check = "check_and_mutate k -c s -t not_exist\n"
	exit, _, errs := play(t, o, strings.NewReader(check+"set s ${name}\nok\ncompare_exchange k s Ada Bob"))
	require.Equal(t, command.ExitOK, exit, errs)

	exit, records, _ := play(t, o, strings.NewReader(check+"set s ${unknown}\nok"))
	require.Equal(t, []int{command.ExitUsage, 0}, []int{exit, records})
}

// With --keep-going the remaining lines would otherwise run as commands, in which
// "set b 2 60" writes the value 60 under the hash key b.
func TestLinesAfterABadMutationAreNotCommands(t *testing.T) {
	for _, bad := range []string{"set a hex:z", `set a \q`} {
		script := "check_and_mutate k -c s -t not_exist\n" + bad + "\nset b 2 60\nok\nset after s v"
		exit, records, errs := play(t, Options{KeepGoing: true}, strings.NewReader(script))
		require.Equal(t, []int{command.ExitUsage, 1}, []int{exit, records}, errs)
	}
}

func TestInterruptEndsAScriptThatKeepsGoing(t *testing.T) {
	for _, slow := range []string{"get k s", "watch 1m version", "watch 1m version; use other"} {
		atPrompt(t, slow, func(t *testing.T, y *typist) {
			y.kv.Script(fakekv.Match{RPC: "GET"}, 0, fakekv.Action{Silence: true})
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Millisecond, cancel)
			script := strings.NewReader("nonsense\n" + slow + "\nuse other")
			require.Equal(t, command.ExitInterrupted, Script(ctx, y.s, Options{KeepGoing: true}, script))
			require.Equal(t, "temp", y.s.Table)
		})
	}
}

// runs plays a script in the typist's session, which then is not interactive.
func (y *typist) runs(o Options, script string) int {
	y.s.Interactive = false
	return Script(y.t.Context(), y.s, o, strings.NewReader(script))
}

// A mistake in the condition must not turn conditional writes into unconditional ones.
func TestLinesAfterABadCheckAreNotCommands(t *testing.T) {
	for name, separator := range map[string]string{"lines": "\n", "semicolons": ";"} {
		atPrompt(t, name, func(t *testing.T, y *typist) {
			script := strings.Join([]string{"check_and_mutate k -c s -t exsit", "set b 2 60", "ok", "set after s v"}, separator)
			require.Equal(t, command.ExitUsage, y.runs(Options{KeepGoing: true}, script))
			require.Equal(t, "after,s,v", y.stored())
		})
	}
}

// Every script of three commands, against the rules of docs/reference/shell.md: the first error is the status
// and stops the script unless it keeps going; otherwise the status is that of the last command.
func TestStatusOfEveryShortScript(t *testing.T) {
	type step struct {
		line    string
		status  int
		isError bool
	}
	steps := []step{
		{"set k s v", command.ExitOK, false},
		{"get none s", command.ExitNotFound, false},
		{"cluster finalize", command.ExitRefused, true},
		{`get \q`, command.ExitUsage, true},
		{"exit", command.ExitOK, false},
	}
	model := func(script []step, keepGoing bool) (status, writes int) {
		firstError := 0
		for _, x := range script {
			status = x.status
			if x == steps[0] {
				writes++
			}
			if x.isError && firstError == 0 {
				firstError = status
			}
			if x.line == "exit" || x.isError && !keepGoing {
				break
			}
		}
		return cmp.Or(firstError, status), writes
	}
	for _, keepGoing := range []bool{false, true} {
		atPrompt(t, fmt.Sprint("keep going: ", keepGoing), func(t *testing.T, y *typist) {
			for n := range 5 * 5 * 5 {
				script := []step{steps[n%5], steps[n/5%5], steps[n/25]}
				text := script[0].line + "\n" + script[1].line + "\n" + script[2].line
				status, writes := model(script, keepGoing)
				s := &command.Session{Metas: y.s.Metas, Table: "temp", Timeout: time.Second, ClientOptions: y.s.ClientOptions, Printer: y.s.Printer}
				before := y.kv.Count("PUT")

				got := Script(t.Context(), s, Options{KeepGoing: keepGoing}, strings.NewReader(text))
				s.Close()
				require.Equal(t, status, got, text)
				require.Equal(t, writes, y.kv.Count("PUT")-before, text)
			}
		})
	}
}

// Line numbers are how a failed script is resumed, so they count the lines that commands consume.
func TestPlaceOfAnError(t *testing.T) {
	atPrompt(t, "after lines of mutations", func(t *testing.T, y *typist) {
		y.runs(Options{Name: "f"}, "check_and_mutate k -c s -t not_exist\nset a 1\nok\nnonsense")
		require.Contains(t, y.shown.String(), "f:4")
	})
	atPrompt(t, "is not told for the command line", func(t *testing.T, y *typist) {
		y.runs(Options{Name: inline}, "nonsense")
		require.NotContains(t, y.shown.String(), "at:")
	})
	atPrompt(t, "does not outlive its script", func(t *testing.T, y *typist) {
		y.runs(Options{Name: "f"}, "use temp")
		y.types("nonsense")
		require.NotContains(t, y.shown.String(), "f:1")
	})
}

// A value may be far longer than the 64 KB at which a bufio.Scanner gives up by default.
func TestLongLineOfAScript(t *testing.T) {
	atPrompt(t, "of escaped bytes", func(t *testing.T, y *typist) {
		require.Zero(t, y.runs(Options{}, `set k s "`+strings.Repeat(`\xff`, 20_000)+`"`))
		value, _ := y.kv.Value("temp", []byte("k"), []byte("s"))
		require.Len(t, value, 20_000)
	})
}

// The missing part may be the filter of a deletion, so a command that was cut off must not run.
func TestScriptThatEndsInAContinuation(t *testing.T) {
	for name, end := range map[string]error{"end of file": io.EOF, "read error": io.ErrUnexpectedEOF} {
		atPrompt(t, name, func(t *testing.T, y *typist) {
			script := io.MultiReader(strings.NewReader("set k s v\nclear_data -f \\\n"), iotest.ErrReader(end))
			require.Equal(t, command.ExitUsage, Script(t.Context(), y.s, Options{KeepGoing: true}, script))
			require.Equal(t, 1, y.kv.Len("temp"))
		})
	}
}

func TestSelectGoesOnInTheNextLineOfAFile(t *testing.T) {
	const script = "select a,\n b\n-- it's a note\nwhere a = 1\nset a s v\nselect a;\nwhere a = 1"
	exit, records, errs := play(t, Options{Whole: true}, strings.NewReader(script))
	require.Equal(t, command.ExitUsage, exit)
	require.Equal(t, 1, records)
	require.Contains(t, errs, "f:7")
}

func TestReadErrorStopsAnOpenChange(t *testing.T) {
	start := strings.NewReader("set k s v\ndelete from temp --yes\n")
	exit, records, errs := play(t, Options{}, io.MultiReader(start, iotest.ErrReader(io.ErrClosedPipe)))
	require.Equal(t, command.ExitUsage, exit)
	require.Contains(t, errs, io.ErrClosedPipe.Error())
	require.Equal(t, 1, records)
}
