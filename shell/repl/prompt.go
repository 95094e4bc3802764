package repl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/chzyer/readline"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// editor is the part of the line editor that the prompt uses.
type editor interface {
	SetPrompt(string)
	// Readline returns io.EOF for Ctrl-D on an empty line. For Ctrl-C it returns
	// readline.ErrInterrupt together with what had been typed.
	Readline() (string, error)
	SaveHistory(string) error
	Close() error
}

// prompt is an interactive session. It alternates between reading a line and running it. While it
// reads, the terminal is in raw mode and Ctrl-C is a key; while a command runs, Ctrl-C is a signal.
type prompt struct {
	s       *command.Session
	rl      editor
	keys    pasteReader // the input of rl
	history history
	columns int // width of the current prompt text, which the painter needs to place hints
	// interruptible derives a context that Ctrl-C cancels.
	interruptible func(context.Context) (context.Context, context.CancelFunc)
}

// Prompt talks to a person until exit or the end of input. Errors are shown and
// the next line is asked for.
func Prompt(ctx context.Context, s *command.Session) error {
	p := &prompt{s: s, interruptible: func(ctx context.Context) (context.Context, context.CancelFunc) {
		return signal.NotifyContext(ctx, os.Interrupt)
	}}
	if err := p.open(); err != nil {
		return fmt.Errorf("prompt: %w", err)
	}
	defer p.close()
	// Ctrl-C between a command and the next line ends nothing.
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, os.Interrupt)
	defer signal.Stop(ignored)
	s.Interactive = true
	s.More = p.ask
	s.Known() // on its way while the first line is typed
	return p.loop(ctx)
}

// open starts the line editor. The history is that of the profile at this moment, even if the
// session later switches to another. Automatic saving is off, since history.remember decides what
// is kept.
func (p *prompt) open() (err error) {
	profile := ""
	if p.s.Profile != nil {
		profile = p.s.Profile.Name
	}
	path := historyFile(profile)
	tidy(path)
	p.keys.in = readline.NewCancelableStdin(os.Stdin)
	p.rl, err = readline.NewEx(&readline.Config{
		HistoryFile: path, HistoryLimit: historyLines, DisableAutoSaveHistory: true, HistorySearchFold: true,
		AutoComplete: completer{p.s}, Painter: &painter{width: readline.GetScreenWidth, prompt: &p.columns, plain: !p.s.Printer.Terminal},
		Stdin: &p.keys, Stdout: os.Stdout, Stderr: os.Stderr,
	})
	protect(path)
	return err
}

func (p *prompt) close() {
	mark(pasteOff)
	p.rl.Close()
}

// loop asks for lines and runs them. Two Ctrl-C in a row at an empty line leave.
func (p *prompt) loop(ctx context.Context) error {
	// asked is set after the first of those. ended is when the last command returned.
	asked, ended := false, time.Time{}
	for !p.s.Quit() && ctx.Err() == nil {
		text, err := p.command()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, readline.ErrInterrupt):
			if time.Since(ended) < lateInterrupt {
				continue
			}
			if asked && text == "" {
				return nil
			}
			if asked = text == ""; asked {
				fmt.Fprintln(os.Stderr, "once more to leave")
			}
			continue
		case err != nil:
			return err
		}
		asked = false
		p.history.remember(p.rl, text)
		p.run(ctx, text)
		ended = time.Now()
	}
	return nil
}

// lateInterrupt is how soon after a command Ctrl-C was still meant for it.
const lateInterrupt = time.Second

// run runs the commands of one line. Ctrl-C stops the command, not the shell, and
// drops the rest of the line. The shell stays however often the signal comes, so that what is typed
// next does not reach another program.
func (p *prompt) run(ctx context.Context, text string) {
	commands, err := parse.Line(text)
	if err != nil {
		syntaxError(p.s, "syntax", text, err)
		return
	}
	warnOfBracket(p.s, commands)
	ctx, stop := p.interruptible(ctx)
	defer stop()
	for p.s.Queued = commands; len(p.s.Queued) > 0; {
		status := p.s.Run(ctx, p.s.Dequeue())
		if p.s.Quit() || p.s.Stops(status) || ctx.Err() != nil {
			return
		}
	}
}

// command reads a line, and continuation lines while a quote is open or the text ends with a
// backslash. Other syntax errors are left to run, so that the line gets into the history and can be
// corrected. With an error it returns what was typed so far.
func (p *prompt) command() (string, error) {
	plain, shown := p.text()
	text, err := p.read(plain, shown)
	for err == nil {
		if _, syntax := parse.Line(text); !errors.Is(syntax, parse.ErrIncomplete) {
			return text, nil
		}
		more := strings.Repeat(".", len([]rune(plain))-2) + "> "
		var next string
		next, err = p.read(more, more)
		text += "\n" + next
	}
	return text, err
}

// text is the prompt: cluster and table; red with ! when administration is
// allowed, (stale) when the meta servers do not answer.
func (p *prompt) text() (plain, shown string) {
	known := p.s.Known()
	name := cmp.Or(known.Cluster, "arion")
	if p.s.Profile != nil {
		name = p.s.Profile.Name
	}
	plain = render.SafeText(name + "/" + p.s.Table)
	if known.Stale {
		plain += " (stale)"
	}
	if !p.s.Enabled && !p.s.Yes {
		return plain + "> ", plain + "> "
	}
	plain += "! "
	if !p.s.Printer.Terminal {
		return plain, plain
	}
	return plain, "\x1b[31m" + strings.TrimSuffix(plain, " ") + "\x1b[0m "
}

// ask reads one line for a running command. After Ctrl-C it discards what was typed, which might
// otherwise count as a confirmation.
func (p *prompt) ask(prompt string) (string, error) {
	text, err := p.read(prompt, prompt)
	if errors.Is(err, readline.ErrInterrupt) {
		return "", io.EOF
	}
	return text, err
}

// mark sends a control sequence to the terminal, unless that is a dumb one.
func mark(sequence string) {
	if os.Getenv("TERM") != "dumb" {
		fmt.Fprint(os.Stdout, sequence)
	}
}

// read reads one line. shown is the prompt, and plain the same without colour, for its width.
// Bracketed paste is on only during the read, so that no other reader of the terminal gets its
// markers.
func (p *prompt) read(plain, shown string) (string, error) {
	p.columns = len([]rune(plain))
	p.rl.SetPrompt(shown)
	mark(pasteOn)
	text, err := p.rl.Readline()
	mark(pasteOff)
	if p.keys.ended.Load() { // the editor hands over a half-typed line as if it had been entered
		return "", io.EOF
	}
	return strings.Map(undisguised, text), err
}
