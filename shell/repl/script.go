// Package repl feeds commands to a session: from -e, from a file or a pipe,
// and from a person at a terminal.
package repl

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// maxLine bounds one command with its continuation lines: a value of the
// largest size, every byte written as \xHH, still fits.
const maxLine = 4*setting.LargestValue + 1<<20

var errTooLong = fmt.Errorf("the command is longer than the limit of %d MiB", maxLine>>20)

// inline is the name of commands given on the command line: they have no place
// worth telling.
const inline = "-e"

// Options of a script.
type Options struct {
	Name      string            // for messages: a file name or "-e"
	Variables map[string]string // what ${name} stands for; nil = nothing is replaced
	KeepGoing bool              // run what comes after an error
	Encoding  string            // as textfile.NewReader takes it
	// Whole says that the next line never has to be waited for, so a select or JSON may go on there.
	Whole bool
}

// place names a line in errors.
func (o Options) place(line int) string {
	if o.Name == inline {
		return ""
	}
	return fmt.Sprintf("%s:%d", o.Name, line)
}

// Script runs commands from r until the end, exit, or the first error, and gives
// the exit status. "Not found" and "condition not met" are answers: they do not
// stop the script, and count as its status when they come last. With KeepGoing
// the first error is the status.
func Script(ctx context.Context, s *command.Session, o Options, r io.Reader) int {
	allowSource(s)
	s.More = func(string) (string, error) {
		if s.ScriptLine == nil {
			return "", io.EOF
		}
		return s.ScriptLine()
	}
	return runScript(ctx, s, o, r)
}

// runScript may run within a command of another script or of the prompt, which then goes on.
func runScript(ctx context.Context, s *command.Session, o Options, r io.Reader) int {
	if o.Name == inline {
		o.Encoding = textfile.Raw // the system's shell has passed the bytes that are meant
	}
	in, err := textfile.NewReader(r, o.Encoding)
	if err != nil {
		return s.Complain(o.Name+": "+err.Error(), "")
	}
	lines := &lines{in: in, options: o, session: s}
	at, queued := s.At, s.Queued
	scriptLine, variables := s.ScriptLine, s.Variables
	defer func() {
		s.At, s.Queued = at, queued
		s.ScriptLine, s.Variables = scriptLine, variables
	}()
	s.ScriptLine, s.Variables = lines.next, o.Variables
	// status is that of the latest command, and failed that of the first error that was passed
	// over.
	status, failed := command.ExitOK, command.ExitOK
	goesOn := func() bool { return !s.Quit() && ctx.Err() == nil }
	for goesOn() {
		first := lines.number + 1
		text, commands, err := lines.commands()
		switch {
		case errors.Is(err, io.EOF):
			return cmp.Or(failed, status)
		case err != nil:
			status = syntaxError(s, fmt.Sprintf("%s:%d", o.Name, lines.number), text, err)
			// A read error would repeat for ever, so it ends even a script that keeps going.
			if !o.KeepGoing || lines.broken {
				return cmp.Or(failed, status)
			}
			failed = cmp.Or(failed, status)
		}
		s.At = o.place(first)
		for s.Queued = commands; len(s.Queued) > 0 && goesOn(); {
			status = s.Run(ctx, s.Dequeue())
			if s.Stops(status) {
				if !o.KeepGoing || status == command.ExitInterrupted {
					return status
				}
				failed = cmp.Or(failed, status)
			}
		}
	}
	if ctx.Err() != nil {
		return command.ExitInterrupted
	}
	return cmp.Or(failed, status)
}

// lines reads a script one command at a time, so that a pipe is run as it arrives. Commands that
// ask for more input read from it too, which keeps number, that of the last line read, correct.
type lines struct {
	in      *textfile.Reader
	options Options
	session *command.Session
	number  int
	end     string // of the last line read
	broken  bool   // nothing more can be read
	ahead   []lineAhead
}

// lineAhead is the result of a read whose line has not been used yet.
type lineAhead struct {
	line textfile.Piece
	err  error
}

// peek returns the line that follows n unused ones.
func (l *lines) peek(n int) (textfile.Piece, error) {
	for len(l.ahead) <= n {
		if len(l.ahead) > 0 { // the reader reuses its buffer
			last := &l.ahead[len(l.ahead)-1].line
			last.Text = bytes.Clone(last.Text)
		}
		line, err := l.in.Line(maxLine)
		l.ahead = append(l.ahead, lineAhead{line, err})
	}
	return l.ahead[n].line, l.ahead[n].err
}

// goesOn reports whether the next line continues a statement or a JSON value at the end of text.
func (l *lines) goesOn(text string, commands [][]parse.Word) bool {
	if len(commands) == 0 {
		return false
	}
	last := commands[len(commands)-1]
	awaited := parse.AwaitsClause(text, last)
	if !l.options.Whole && !awaited {
		return false
	}
	statement := awaited || parse.HasStatement(last)
	if !statement && !slices.ContainsFunc(commands, parse.HasBracket) {
		return false
	}
	line, err := l.peek(0)
	if err != nil {
		return awaited && !errors.Is(err, io.EOF) // the unread line may hold a clause
	}
	next := string(line.Text)
	if awaited && command.Name(strings.Fields(next)) == "" && !textfile.IsFence(line.Text) {
		return true // perhaps a misspelt clause, which the statement refuses if it is queued
	}
	if _, isJSON := parse.Nesting(next); isJSON && !statement { // a string alone does not tell yet
		if line, err := l.peek(1); err == nil {
			next += "\n" + string(line.Text)
		}
	}
	return parse.Continues(text, next)
}

func (l *lines) next() (string, error) {
	line, err := l.peek(0)
	l.ahead = l.ahead[1:]
	if errors.Is(err, io.EOF) {
		return "", err
	}
	l.number, l.end = l.number+1, line.End
	if err == nil {
		if err = l.in.Check(line.Text); err != nil {
			err = fmt.Errorf("%w; set the encoding with --encoding, or use --encoding raw to keep the bytes", err)
		}
	}
	if l.broken = err != nil; l.broken {
		return "", err
	}
	return string(line.Text), nil
}

// commands reads the next line and as many more as its quotes ask for.
func (l *lines) commands() (text string, commands [][]parse.Word, err error) {
	text, err = l.next()
	if err != nil || len(text) < 20 && textfile.IsFence([]byte(text)) {
		return "", nil, err
	}
	// The end of the command is found in an abridged text, so that a long command is not parsed again for each line.
	all, tail := []byte(text), text
	for {
		commands, err = parse.Expand(tail, l.options.Variables)
		incomplete := errors.Is(err, parse.ErrIncomplete)
		if !incomplete && !l.goesOn(tail, commands) {
			if tail == string(all) {
				return tail, commands, err
			}
			tail = string(all)
			continue
		}
		var more string
		if errors.Is(err, parse.ErrOpenJSON) {
			more, err = l.continuedJSON(len(all))
		} else {
			more, err = l.continued(len(all), incomplete && !strings.HasSuffix(tail, `\`))
		}
		all = textfile.Append(all, []byte(more), maxLine+1)
		if err != nil {
			return string(all), nil, err
		}
		tail = parse.Abridge(tail, l.options.Variables) + more
	}
}

// continued returns the next line of an incomplete command that has the given length, with a line break before it.
func (l *lines) continued(length int, quoted bool) (string, error) {
	joint := "\n"
	if quoted && l.end == "\r" { // a part of a quoted value
		joint = l.end
	}
	more, err := l.next()
	switch {
	case errors.Is(err, io.EOF):
		return "", &parse.SyntaxError{At: length, Text: "the script ends inside a quote or a continued line"}
	case err != nil:
		return "", err
	case length+len(more) > maxLine:
		l.broken = true
		return "", errTooLong
	}
	return joint + more, nil
}

// continuedJSON returns the next lines of an open JSON value, up to the first that closes an earlier bracket or is no
// JSON. It leaves a command unread, since a script that keeps going must run it.
func (l *lines) continuedJSON(length int) (string, error) {
	var all []byte
	for depth := 0; ; {
		line, err := l.peek(0)
		if errors.Is(err, io.EOF) || beginsCommand(string(line.Text)) {
			return string(all), &parse.SyntaxError{At: length + len(all), Text: parse.ErrOpenJSON.Error()}
		}
		more, err := l.next()
		if err != nil {
			return "", err
		}
		if length+len(all)+len(more) > maxLine {
			l.broken = true
			return "", errTooLong
		}
		all = append(append(all, '\n'), more...)
		change, isJSON := parse.Nesting(more)
		depth += change
		if depth < 0 || !isJSON {
			return string(all), nil
		}
	}
}

// beginsCommand reports whether a line begins with the unquoted name of a command, or with a backslash.
func beginsCommand(line string) bool {
	first, _, _ := strings.Cut(strings.TrimSpace(line), ";")
	if _, isJSON := parse.Nesting(first); isJSON {
		return false
	}
	return strings.HasPrefix(first, `\`) || command.Name(strings.Fields(first)) != ""
}

// syntaxError shows the line with a caret under the mistake.
func syntaxError(s *command.Session, where, text string, err error) int {
	var syntax *parse.SyntaxError
	if !errors.As(err, &syntax) {
		return s.Complain(where+": "+err.Error(), "")
	}
	if advice := adviseOnForeignCommand(text, syntax.At); advice != "" {
		return s.Complain(where+": "+advice, "")
	}
	return s.Complain(where+": "+syntax.Text, caret(text, syntax.At))
}

// adviseOnForeignCommand explains a mistake at an offset of text, if it lies in the first command and that command
// belongs to another tool. Correcting its syntax would not help.
func adviseOnForeignCommand(text string, at int) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || r == '(' || r == ';' })
	if len(words) == 0 || strings.ContainsAny(text[:min(at, len(text))], ";\n") || command.Name(words) != "" {
		return ""
	}
	advice := cli.AdviceFor(words[0])
	if advice == "" || len(cli.Under(words[0])) > 0 {
		return ""
	}
	return "there is no command " + render.SafeText(words[0]) + "; " + advice
}

// caretWidth is how much of a long line is shown around the mistake.
const caretWidth = 60

// caret returns the text around the byte offset at, and a second line that points to it. The column
// is counted after escaping, which can lengthen the text.
func caret(text string, at int) string {
	start := max(0, at-caretWidth)
	end := min(len(text), at+caretWidth)
	before := render.SafeText(text[start:min(at, len(text))])
	shown := before + render.SafeText(text[min(at, len(text)):end])
	return shown + "\n" + strings.Repeat(" ", len([]rune(before))) + "^"
}
