package repl

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/lineedit"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// typist plays the line editor, and the person who uses it. Each of lines is one result of
// ReadLine. The suffix ^C stands for Ctrl-C in place of Enter, and the prefix … for a pause.
type typist struct {
	*prompt
	t       *testing.T
	kv      *fakekv.Cluster
	lines   []string
	prompts []string
	request lineedit.Request // the latest
	shown   strings.Builder
}

func (y *typist) ReadLine(r lineedit.Request) (string, error) {
	y.prompts, y.request = append(y.prompts, r.Prompt), r
	if len(y.lines) == 0 {
		return "", io.EOF
	}
	line, pauses := strings.CutPrefix(y.lines[0], "…")
	y.lines = y.lines[1:]
	if pauses {
		time.Sleep(10 * time.Second)
	}
	if line, interrupted := strings.CutSuffix(line, "^C"); interrupted {
		return line, lineedit.ErrInterrupt
	}
	return line, nil
}

func (y *typist) types(lines ...string) {
	y.lines = lines
	require.NoError(y.t, y.loop(y.t.Context()))
}

// atPrompt runs a subtest on a simulated clock, with a fake cluster whose table temp is in use.
func atPrompt(t *testing.T, name string, test func(*testing.T, *typist)) {
	t.Run(name, func(t *testing.T) {
		memnet.Run(t, func(t *testing.T, network *memnet.Network) {
			y := &typist{t: t, kv: fakekv.Start(t, fakekv.Options{Nodes: 1, Listen: network.Listen})}
			y.kv.CreateTable("temp", 2)
			y.prompt = &prompt{rl: y, interruptible: context.WithCancel, s: &command.Session{
				Metas: y.kv.Metas(), Table: "temp", Timeout: time.Second, Interactive: true,
				ClientOptions: []client.Option{client.WithDialer(network.Dial)},
				Printer:       &render.Printer{Out: &y.shown, Err: &y.shown, Format: render.Table, Quiet: true},
			}}
			y.attach()
			defer y.s.Close()
			defer time.Sleep(time.Minute) // lets a lookup of names time out
			test(t, y)
		})
	})
}

func TestWhatEndsThePrompt(t *testing.T) {
	for keys, leaves := range map[string]bool{
		"exit":               true,
		"quit; set k s v":    true,
		"^C|^C":              true,
		"ls|…^C|^C":          true,
		"^C":                 false,
		"half^C|^C":          false,
		"^C|half^C|^C":       false,
		"^C|ls|…^C":          false,
		"ls|^C|^C|^C":        false, // these were meant for ls
		"get 'open|^C|^C":    false,
		"nonsense":           false,
		`get \q`:             false,
		"table show missing": false,
	} {
		atPrompt(t, keys, func(t *testing.T, y *typist) {
			y.types(append(strings.Split(keys, "|"), "set k s v")...)
			require.Equal(t, leaves, y.kv.Len("temp") == 0)
		})
	}
}

func TestHowMuchOfALineRuns(t *testing.T) {
	for line, written := range map[string]int{
		"set a s v; set b s v":           2,
		"set a s v; nonsense; set b s v": 1,
		"get a s; set b s v":             1,
		"table show missing; set b s v":  0,
		"drop temp; set b s v":           0,
		`set a s v; get \q`:              0,
		"set a s v^C":                    0,
		"set a s 'never closed":          0,
		"set a s v\nset b s v":           2,
		"nonsense\nset b s v":            0,
		"# note\nset b s v":              1,
	} {
		atPrompt(t, line, func(t *testing.T, y *typist) {
			y.types(line)
			require.Equal(t, written, y.kv.Len("temp"))
		})
	}
}

func TestContinuationLines(t *testing.T) {
	atPrompt(t, "are aligned, and recalled as one command", func(t *testing.T, y *typist) {
		y.types(`set k \`, "s 'one", "", "two'")
		require.Equal(t, []string{"fakekv/temp> ", "...........> "}, y.prompts[:2])
		require.Len(t, y.history.lines, 1)
		y.types("del k s", y.history.lines[0])
		value, _ := y.kv.Value("temp", []byte("k"), []byte("s"))
		require.Equal(t, "one\n\ntwo", string(value))
	})
}

func TestWhatIsRemembered(t *testing.T) {
	for keys, want := range map[string][]string{
		"ls|ls|use|ls":                {"ls", "use", "ls"},
		"| ls|use^C":                  nil,
		`get \q|nonsense`:             {`get \q`, "nonsense"}, // to be corrected
		"set k s 'my|password'":       nil,
		"enable|drop temp|the answer": {"enable", "drop temp"},
	} {
		atPrompt(t, keys, func(t *testing.T, y *typist) {
			y.types(strings.Split(keys, "|")...)
			require.Equal(t, want, y.history.lines)
		})
	}
}

func TestTextOfThePrompt(t *testing.T) {
	atPrompt(t, "follows the session", func(t *testing.T, y *typist) {
		y.types("enable", "disable", `use "\x1b[2J"`)
		require.Equal(t, []string{"fakekv/temp> ", "fakekv/temp! ", "fakekv/temp> ", `fakekv/\x1B[2J> `}, y.prompts)
	})
	atPrompt(t, "warns of --yes in a colour", func(t *testing.T, y *typist) {
		y.s.Yes, y.s.Printer.Terminal, y.s.Profile = true, true, &profile.Profile{Name: "köln"}
		y.types()
		require.Equal(t, []string{"\x1b[31mköln/temp!\x1b[0m "}, y.prompts)
	})
	atPrompt(t, "is stale only while the meta servers are silent", func(t *testing.T, y *typist) {
		y.types()
		outage := y.kv.Script(fakekv.Match{}, 0, fakekv.Action{Silence: true})
		y.types("…", "…")
		require.Equal(t, "fakekv/temp (stale)> ", y.prompts[len(y.prompts)-1])
		outage.Remove()
		y.types("…", "…")
		require.Equal(t, "fakekv/temp> ", y.prompts[len(y.prompts)-1])
	})
}

func TestOnlyEnterConfirms(t *testing.T) {
	for answer, drops := range map[string]int{"temp": 1, "temp^C": 0, "^C": 0, "": 0} {
		atPrompt(t, answer, func(t *testing.T, y *typist) {
			y.types("enable", "drop temp", answer, "version")
			require.Equal(t, drops, y.kv.Count(frame.RPCDropApp))
			require.Empty(t, y.lines, "the shell stays")
		})
	}
}

// watch ends with status 0 at Ctrl-C, so the status alone does not stop the line.
func TestInterruptDropsTheRestOfTheLine(t *testing.T) {
	atPrompt(t, "after watch", func(t *testing.T, y *typist) {
		y.interruptible = func(ctx context.Context) (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(ctx)
			time.AfterFunc(time.Second, cancel)
			return ctx, cancel
		}
		y.types("watch 1m version; set a s v", "set b s v")
		require.Equal(t, 1, y.kv.Len("temp"))
	})
}

func TestMutationsAreSentOnlyAfterOK(t *testing.T) {
	for last, written := range map[string]int{"ok": 1, "ok^C": 0, "^C": 0} {
		atPrompt(t, last, func(t *testing.T, y *typist) {
			y.types("check_and_mutate k -c s -t not_exist", "set a 1", last)
			require.Equal(t, written, y.kv.Len("temp"))
		})
	}
}

// brokenEditor is a terminal that cannot be read.
type brokenEditor struct{ editor }

func (brokenEditor) ReadLine(lineedit.Request) (string, error) { return "temp", io.ErrClosedPipe }

// A prompt that went on after a read error would spin, and might act on what was half read.
func TestTerminalThatFails(t *testing.T) {
	atPrompt(t, "ends the prompt with its error", func(t *testing.T, y *typist) {
		y.rl = brokenEditor{y}
		require.ErrorIs(t, y.loop(t.Context()), io.ErrClosedPipe)
		require.Empty(t, y.history.lines)
	})
	atPrompt(t, "confirms nothing", func(t *testing.T, y *typist) {
		y.rl = brokenEditor{y}
		y.run(t.Context(), "enable; drop temp")
		require.Contains(t, y.shown.String(), io.ErrClosedPipe.Error())
		require.Zero(t, y.kv.Count(frame.RPCDropApp))
	})
}

// Unlike Ctrl-C, the end of the program's context also ends the shell.
func TestPromptEndsWithItsContext(t *testing.T) {
	atPrompt(t, "during a command", func(t *testing.T, y *typist) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		y.lines = []string{"watch 1m version", "unread"}
		require.NoError(t, y.loop(ctx))
		require.Equal(t, []string{"unread"}, y.lines)
	})
}

func TestUpdateWithoutSetGoesOnToItsSemicolon(t *testing.T) {
	for keys, want := range map[string]string{
		"update temp|set n = 0|where n > 0||and n < 2;": `{"n":0}{"n":2}`,
		"UPDATE temp|SET n = 0 WHERE n = 2;":            `{"n":1}{"n":0}`,
		"update temp|set n = 0 --yes|wher n = 1;":       `{"n":1}{"n":2}`,
		"update temp|set n = 0 --yes|^C":                `{"n":1}{"n":2}`,
		"update temp|set n = 0 --yes":                   `{"n":1}{"n":2}`,
		"update temp set n = 0 where n = 1":             `{"n":0}{"n":2}`,
		"update temp;|set a s v":                        `v{"n":2}`,
		"update --help|set a s v":                       `v{"n":2}`,
	} {
		atPrompt(t, keys, func(t *testing.T, y *typist) {
			y.types(`set a s {"n":1}; set b s {"n":2}`)
			y.types(strings.Split(keys, "|")...)
			require.Equal(t, want, y.value("a")+y.value("b"), y.shown.String())
			require.Equal(t, 2, y.kv.Len("temp"))
		})
	}
}

func TestTabKnowsTheLinesAbove(t *testing.T) {
	atPrompt(t, "after a backslash", func(t *testing.T, y *typist) {
		y.types(`output \`)
		missing, _ := y.request.Complete([]rune("vert"), len("vert"))
		require.Equal(t, [][]rune{[]rune("ical ")}, missing)
	})
	atPrompt(t, "within an update", func(t *testing.T, y *typist) {
		y.types("update temp", "set n = 1")
		missing, _ := y.request.Complete([]rune("wh"), len("wh"))
		require.Equal(t, [][]rune{[]rune("ere ")}, missing)
	})
}

func TestAdviceForHabitsOfOtherShells(t *testing.T) {
	atPrompt(t, "also where the line does not parse", func(t *testing.T, y *typist) {
		for line, want := range map[string]string{
			`insert into t values ('a');`: "in Arion, use set",
			`db.t.find({"a": 1})`:         "in Arion, use select",
			`db.t.find()`:                 "in Arion, use select",
			`\conninfo`:                   "in Arion, use config show",
			`set k s {a:"b"}`:             "the name of a field in double quotes",
			`backup create a"b"`:          "unexpected quote inside a word",
			`insert; get a"b"`:            "unexpected quote inside a word",
		} {
			require.Contains(t, y.sees(line), want, line)
		}
	})
}
