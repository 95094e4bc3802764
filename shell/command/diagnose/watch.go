package diagnose

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// LiveVerbs returns the commands that refresh their output until the user presses q or Ctrl-C.
func LiveVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "watch <interval> <command> [argument ...]",
			Short:   "repeat a command and highlight the changes, until you press q",
			Example: "watch 2s table stat -n 1\nwatch 500ms cluster status -n 2\nwatch 1s get user1 visits -n 1",
			Min:     2, Max: cli.Unlimited, Flags: watchFlags, Run: runWatch, Related: []string{"top"},
		}, {
			Use: "top", Short: "show a live view of nodes and tables with rates and latencies; press q to quit",
			Example: "top\ntop -i 5s\ntop -n 1",
			Flags:   topFlags, Run: runTop, Related: []string{"table stat", "node list", "watch"},
		},
	}
}

func watchFlags(f *pflag.FlagSet) {
	// All arguments after the watched command belong to that command, except for a trailing -n.
	f.SetInterspersed(false)
}

// runWatch repeats a command, pausing for the interval after each run. A failure is shown like any
// other output, and the exit status is that of the last run.
func runWatch(ctx context.Context, c *cli.Run) error {
	every, err := cli.ParseDuration(c.Text(0))
	if err != nil {
		return err
	}
	words, times, err := watched(c.Args[1:])
	if err != nil {
		return err
	}
	if cli.Name(parse.Texts(words)) == c.Verb {
		return cli.Usagef("watch cannot run inside watch")
	}
	if texts := parse.Texts(words); cli.Changes(texts) {
		return cli.Usagef("watch runs only read-only commands, but " + cli.Quoted(cli.Name(texts)) + " makes changes")
	}
	ctx, stop := c.UntilQuit(ctx)
	defer stop()
	screen := NewScreen(c.Session.Printer)
	defer screen.close()
	for n := 1; ; n++ {
		showFrame(ctx, c, screen, every, words)
		if n == times {
			return c.Done(render.Summary{Local: true})
		}
		if err := cli.Sleep(ctx, every); err != nil {
			return c.Ended(err)
		}
	}
}

// watched splits args into the command to watch and the count from a trailing "-n COUNT", which sets how many
// times to run the command.
func watched(args []string) (words []parse.Word, times int, err error) {
	if n := len(args); n > 2 && args[n-2] == "-n" {
		if _, err := fmt.Sscanf(args[n-1], "%d", &times); err != nil || times < 1 {
			return nil, 0, cli.Usagef("-n must be a positive number of times to run the command")
		}
		args = args[:n-2]
	}
	for _, arg := range args {
		words = append(words, parse.WordOf(arg))
	}
	return words, times, nil
}

// showFrame runs the watched command once and displays its output on screen.
func showFrame(ctx context.Context, c *cli.Run, screen *Screen, every time.Duration, words []parse.Word) {
	var out bytes.Buffer
	printer := *c.Session.Printer
	printer.Out, printer.Err, printer.Terminal = &out, &out, false
	outerPrinter := c.Session.Printer
	c.Session.Printer = &printer
	c.Exit = c.Session.Run(ctx, words)
	c.Session.Printer = outerPrinter
	screen.Show(fmt.Sprintf("every %s: %s    %s", every, render.SafeText(strings.Join(parse.Texts(words), " ")), time.Now().Format(time.TimeOnly)), out.String())
}

// Screen displays successive pages of output. On a terminal, it redraws the alternate screen in place and
// highlights changed words in reverse video. Otherwise it prints one page after another.
type Screen struct {
	Out      io.Writer
	Terminal bool
	data     bool // machine-readable output, without titles
	Size     func() (width, height int)
	last     []string
	begun    bool
}

// NewScreen returns a Screen that writes to p's output.
func NewScreen(p *render.Printer) *Screen {
	return &Screen{Out: p.Out, Terminal: p.Terminal && p.People(), data: !p.People(), Size: p.Screen}
}

// Show displays the next page.
func (s *Screen) Show(title, text string) {
	if s.data {
		_, _ = io.WriteString(s.Out, text) // a closed pipe terminates the program anyway
		return
	}
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if !s.Terminal {
		_, _ = fmt.Fprintf(s.Out, "%s\n%s\n", title, strings.Join(lines, "\n"))
		return
	}
	title, lines = s.fit(title, lines)
	var page strings.Builder
	if !s.begun {
		page.WriteString("\x1b[?1049h\x1b[?25l") // switch to the alternate screen and hide the cursor
	}
	page.WriteString("\x1b[H\x1b[1m" + title + "\x1b[0m\x1b[K\r\n")
	for i, line := range lines {
		before := line
		if i < len(s.last) {
			before = s.last[i]
		}
		page.WriteString(marked(line, before) + "\x1b[K\r\n")
	}
	page.WriteString("\x1b[J")
	_, _ = io.WriteString(s.Out, page.String()) // losing the terminal terminates the program anyway
	s.last, s.begun = lines, true
}

// fit truncates a page to the size of the screen, so that it does not scroll.
func (s *Screen) fit(title string, lines []string) (string, []string) {
	if s.Size == nil {
		return title, lines
	}
	width, height := s.Size()
	if most := height - 2; most > 1 && len(lines) > most { // reserve lines for the title and the cursor
		more := fmt.Sprintf("… %d more lines: the screen is not tall enough", len(lines)-most+1)
		lines = append(slices.Clone(lines[:most-1]), more)
	}
	cut := func(line string) string {
		if r := []rune(line); width > 0 && len(r) > width {
			return string(r[:width-1]) + "…"
		}
		return line
	}
	return cut(title), cli.Mapped(lines, cut)
}

// close leaves the alternate screen and prints the last page again, so that it stays visible above
// the prompt.
func (s *Screen) close() {
	if s.begun {
		_, _ = io.WriteString(s.Out, "\x1b[?25h\x1b[?1049l"+strings.Join(s.last, "\n")+"\n")
	}
}

// marked highlights the words in a line that differ from the line's previous version. If the number of spaces
// has changed, the words cannot be paired, and nothing is highlighted.
func marked(line, before string) string {
	now, was := strings.SplitAfter(line, " "), strings.SplitAfter(before, " ")
	if line == before || len(now) != len(was) {
		return line
	}
	for i, word := range now {
		if text := strings.TrimRight(word, " "); word != was[i] && text != "" {
			now[i] = "\x1b[7m" + text + "\x1b[0m" + word[len(text):]
		}
	}
	return strings.Join(now, "")
}
