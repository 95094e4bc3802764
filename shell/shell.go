// Package shell is the interactive shell of Arion: package parse reads words,
// package command runs them, package render prints results, package repl asks
// for more.
//
// This package is the entry point for cmd/arion. It connects a command.Session to the process's
// standard streams, terminal and signals. Package profile stores named clusters, and package
// transfer has the file formats and the copiers from other stores. The web console bypasses this
// package and creates its own sessions.
package shell

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/chzyer/readline"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/repl"
	"github.com/arionkv/arion/shell/warn"
)

// Options are the settings of a shell, from whatever they come.
type Options struct {
	Metas     []string
	Table     string
	Proof     command.Proof // without the password of a user he is asked for it
	Format    render.Format
	Bytes     render.ByteForm
	Quiet     bool
	Yes       bool  // changes need no confirmation
	Strict    *bool // nil = as the profile says
	Timeout   time.Duration
	Version   string
	Profile   *profile.Profile
	Profiles  profile.Store
	Origins   command.Origins
	Command   string // -e
	File      string // -f
	Variables map[string]string
	KeepGoing bool
	Encoding  string         // of a script; empty = detected
	Warnings  []warn.Warning // about the command line, printed before anything runs
}

// longestShown is what a terminal shows of one value; pipes get all of it.
const longestShown = 1024

// session makes the session that all ways of running share.
func session(o Options) *command.Session {
	terminal := readline.IsTerminal(int(os.Stdout.Fd()))
	printer := &render.Printer{Out: os.Stdout, Err: os.Stderr, Format: o.Format, Bytes: o.Bytes, Quiet: o.Quiet}
	if terminal {
		printer.Screen = screenSize
		printer.Width, _ = screenSize()
		printer.Terminal = os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
		if o.Bytes == render.Raw {
			printer.Bytes = render.Quoted // a terminal obeys control bytes
		}
		printer.Cut = longestShown
	}
	s := &command.Session{
		Metas: o.Metas, Table: o.Table, Proof: o.Proof, Timeout: o.Timeout, Printer: printer, Version: o.Version, Yes: o.Yes,
		Profile: o.Profile, Profiles: o.Profiles, Origins: o.Origins, Strict: o.Strict,
	}
	if readline.IsTerminal(int(os.Stdin.Fd())) {
		s.Secret = func(prompt string) (string, error) {
			b, err := readline.Password(prompt)
			return string(b), err
		}
	}
	return s
}

// login asks for the password of the user that was named.
func login(s *command.Session) (err error) {
	switch {
	case s.User == "" || s.Password != "" || s.Token != "":
		return nil
	case s.Secret == nil:
		return errors.New("--user needs a password, but there is no terminal to prompt for it; set ARION_PASSWORD")
	}
	s.Password, err = s.Secret("password of " + render.SafeText(s.User) + ": ")
	return err
}

// screenSize is that of the terminal of standard output; 0 when it does not tell.
func screenSize() (width, height int) {
	width, height, err := readline.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return 0, 0
	}
	return width, height
}

// Run runs what the options ask for: -e, -f, a script on stdin, or the prompt.
// It gives the exit status.
func Run(ctx context.Context, o Options) int {
	s := session(o)
	defer s.Close()
	s.PrintWarnings(o.Warnings...)
	if err := login(s); err != nil {
		return s.Complain(err.Error(), "")
	}
	if o.Command == "" && o.File == "" && readline.IsTerminal(int(os.Stdin.Fd())) {
		if err := repl.Prompt(ctx, s); err != nil && !errors.Is(err, io.EOF) {
			return s.Complain(err.Error(), "")
		}
		return command.ExitOK
	}
	ctx, stop := interruptible(ctx, s)
	defer stop()
	script := repl.Options{Name: "stdin", Variables: o.Variables, KeepGoing: o.KeepGoing, Encoding: o.Encoding}
	switch {
	case o.Command != "":
		s.Stdin, script.Name = os.Stdin, "-e"
		script.Whole = true
		return repl.Script(ctx, s, script, strings.NewReader(o.Command))
	case o.File != "":
		f, err := os.Open(o.File)
		if err != nil {
			return s.Complain(err.Error(), "")
		}
		defer f.Close()
		s.Stdin, script.Name = os.Stdin, o.File
		script.Whole = isRegular(f)
		return repl.Script(ctx, s, script, f)
	}
	script.Whole = isRegular(os.Stdin)
	return repl.Script(ctx, s, script, os.Stdin)
}

func isRegular(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular()
}

// RunWords runs one command whose words the system's shell has parted already.
func RunWords(ctx context.Context, o Options, words []string) int {
	s := session(o)
	defer s.Close()
	s.PrintWarnings(o.Warnings...)
	if err := login(s); err != nil {
		return s.Complain(err.Error(), "")
	}
	s.Stdin, s.CommandLine = os.Stdin, true
	ctx, stop := interruptible(ctx, s)
	defer stop()
	s.More = func(string) (string, error) { return "", io.EOF }
	if readline.IsTerminal(int(os.Stdin.Fd())) && readline.IsTerminal(int(os.Stdout.Fd())) && readline.IsTerminal(int(os.Stderr.Fd())) {
		s.Ask = askTerminal
	}
	return s.Run(ctx, wordsOf(words))
}

func askTerminal(prompt string) (string, error) {
	_, _ = io.WriteString(os.Stderr, prompt) // the answer can be read without it
	return bufio.NewReader(os.Stdin).ReadString('\n')
}

// Literal is the command-line marker for untrusted input. It disables the forms hex:, file: and so
// on for the whole command, and no word after it is parsed as a flag. It is needed because the
// system shell removes the quotes that have this effect at the prompt.
const Literal = parse.LiteralMarker

// wordsOf converts command-line arguments to words and applies the Literal marker. A --flag=value
// whose value looks like a form is split in two, because only a whole word can be literal.
func wordsOf(args []string) []parse.Word {
	before, after, marked := parse.CutLiteral(args)
	var line []parse.Word
	for _, arg := range before {
		if flag, value, valued := strings.Cut(arg, "="); marked && valued && strings.HasPrefix(flag, "--") && parse.HasForm(value) {
			line = append(line, parse.Word{Text: flag}, parse.Word{Text: value, Literal: true})
		} else {
			line = append(line, parse.Word{Text: arg, Literal: marked && parse.HasForm(arg)})
		}
	}
	return append(parse.WithNegations(line), after...)
}

// CompleteWords gives what may follow words, for the completion of the system's
// shell.
func CompleteWords(o Options, words []string, last string) []string {
	s := session(o)
	defer s.Close()
	return s.Complete(words, last)
}

// interruptGrace is what a script's command gets to end by itself after Ctrl-C, or
// after the SIGTERM of a supervisor: it prints its cursor, or takes a node back.
// A script that waits for its next line cannot notice, so the process ends then.
const interruptGrace = time.Second

// reportGrace is the additional time for a command that has to report which records it has changed. Such a command
// ends by itself once its writes are answered or abandoned, unless its output is blocked.
const reportGrace = 30 * time.Second

// interruptible returns a context that ends on SIGINT, SIGTERM or SIGHUP. Unless the returned function is
// called within the grace periods after that, the process exits without running deferred calls.
func interruptible(ctx context.Context, s *command.Session) (context.Context, func()) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup has it ignored
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(ctx, signals...)
	done := make(chan struct{})
	endsWithin := func(grace time.Duration) bool {
		select {
		case <-done:
			return true
		case <-time.After(grace):
			return false
		}
	}
	context.AfterFunc(ctx, func() {
		if !endsWithin(interruptGrace) && (!s.MustReport.Load() || !endsWithin(reportGrace)) {
			os.Exit(command.ExitInterrupted)
		}
	})
	return ctx, func() { close(done); stop() }
}
