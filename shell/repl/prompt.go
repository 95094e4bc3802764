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

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/lineedit"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// editor is the part of the line editor that the prompt uses.
type editor interface {
	ReadLine(lineedit.Request) (string, error)
}

// prompt is an interactive session. It alternates between reading a line and running it. While it
// reads, the terminal is in raw mode and Ctrl-C is a key; while a command runs, Ctrl-C is a signal.
type prompt struct {
	s       *command.Session
	rl      editor
	history history
	offered string // the text with which the next command begins
	// interruptible derives a context that Ctrl-C cancels.
	interruptible func(context.Context) (context.Context, context.CancelFunc)
}

// Prompt talks to a person until exit or the end of input. Errors are shown and
// the next line is asked for.
func Prompt(ctx context.Context, s *command.Session) error {
	p := &prompt{s: s, interruptible: func(ctx context.Context) (context.Context, context.CancelFunc) {
		return signal.NotifyContext(ctx, os.Interrupt)
	}}
	p.open()
	// Ctrl-C between a command and the next line ends nothing.
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, os.Interrupt)
	defer signal.Stop(ignored)
	p.attach()
	s.Known() // on its way while the first line is typed
	return p.loop(ctx)
}

// open starts the line editor. The history is that of the profile at this moment, even if the
// session later switches to another.
func (p *prompt) open() {
	profile := ""
	if p.s.Profile != nil {
		profile = p.s.Profile.Name
	}
	p.rl, p.history = lineedit.New(), loadHistory(historyFile(profile))
}

// attach lets the session's commands use the prompt.
func (p *prompt) attach() {
	p.s.Interactive = true
	p.s.Prompt, p.s.More = p, p.ask
	p.s.AcceptAmbiguous = p.acceptAmbiguous
	p.s.Secret = func(prompt string) (string, error) { // the editor holds what was typed ahead
		return p.rl.ReadLine(lineedit.Request{Prompt: prompt, Secret: true})
	}
	allowSource(p.s)
}

func (p *prompt) acceptAmbiguous([]warn.Warning) bool {
	answer, err := p.ask("run the command as it is? [y/N] ")
	answer = strings.ToLower(strings.TrimSpace(answer))
	return err == nil && (answer == "y" || answer == "yes")
}

// History implements cli.Prompt.
func (p *prompt) History() []string { return p.history.lines }

// Offer implements cli.Prompt.
func (p *prompt) Offer(text string) { p.offered = text }

// loop asks for lines and runs them. Two Ctrl-C in a row at an empty line leave.
func (p *prompt) loop(ctx context.Context) error {
	// asked is set after the first of those. ended is when the last command returned.
	asked, ended := false, time.Time{}
	for !p.s.Quit() && ctx.Err() == nil {
		text, err := p.command()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, lineedit.ErrInterrupt):
			if time.Since(ended) < lateInterrupt {
				continue
			}
			if asked && text == "" {
				return nil
			}
			if asked = text == ""; asked {
				fmt.Fprintln(os.Stderr, "press Ctrl-C again to exit")
			}
			continue
		case err != nil:
			return err
		}
		asked = false
		understood := p.run(ctx, text)
		p.history.remember(text, understood)
		ended = time.Now()
	}
	return nil
}

// lateInterrupt is how soon after a command Ctrl-C was still meant for it.
const lateInterrupt = time.Second

// run runs the commands of one line. Ctrl-C stops the command, not the shell, and
// drops the rest of the line. The shell stays however often the signal comes, so that what is typed
// next does not reach another program.
//
// understood is false after a usage error, and if commands remain that nothing has checked.
func (p *prompt) run(ctx context.Context, text string) (understood bool) {
	commands, err := parse.Line(text)
	if err != nil {
		syntaxError(p.s, "syntax", text, err)
		return false
	}
	ctx, stop := p.interruptible(ctx)
	defer stop()
	for p.s.Queued = commands; len(p.s.Queued) > 0; {
		status := p.s.Run(ctx, p.s.Dequeue())
		if p.s.Quit() || p.s.Stops(status) || ctx.Err() != nil {
			return status != command.ExitUsage && len(p.s.Queued) == 0
		}
	}
	return true
}

// command reads a line, and continuation lines while a quote or JSON is open or the text ends with a
// backslash. Other syntax errors are left to run, so that the line gets into the history and can be
// corrected. With an error it returns what was typed so far.
func (p *prompt) command() (string, error) {
	plain, shown := p.text()
	text, err := p.read(shown, "", p.offered)
	p.offered = ""
	for inUpdate := false; err == nil; {
		commands, syntax := parse.Line(text)
		above := text + "\n"
		if !errors.Is(syntax, parse.ErrIncomplete) {
			if !updateGoesOn(text, commands, inUpdate) {
				return text, nil
			}
			if !inUpdate {
				_, _ = fmt.Fprintln(p.s.Printer.Err, "the statement continues until a semicolon; Ctrl-C discards it")
			}
			inUpdate = true
			above = text + " " // on a line of its own, half of a keyword would be completed as a command
		}
		more := strings.Repeat(".", len([]rune(plain))-2) + "> "
		var next string
		next, err = p.read(more, above, "")
		text += "\n" + next
	}
	return text, err
}

// updateGoesOn reports whether text ends with "update TABLE", or was begun so and still lacks its semicolon. As a
// command of its own, the next line "set n = 1" would write a record.
func updateGoesOn(text string, commands [][]parse.Word, begun bool) bool {
	if len(commands) == 0 {
		return false
	}
	last := commands[len(commands)-1]
	lacksSet := len(last) == 2 && strings.EqualFold(last[0].Text, "update")
	return (begun || lacksSet) && parse.AwaitsClause(text, last)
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
	text, err := p.read(prompt, "", "")
	if errors.Is(err, lineedit.ErrInterrupt) {
		return "", io.EOF
	}
	return text, err
}

// read reads one line, which begins as text. above has the earlier lines of its command.
func (p *prompt) read(prompt, above, text string) (string, error) {
	r := lineedit.Request{Prompt: prompt, Text: text, History: p.history.lines}
	r.Complete = func(line []rune, pos int) ([][]rune, int) {
		typed := append([]rune(above), line[:pos]...)
		return completer{p.s}.Do(typed, len(typed))
	}
	if p.s.Printer.Terminal && above == "" { // without colours, a hint could not be told from what was typed
		r.Hint = hint
	}
	return p.rl.ReadLine(r)
}
