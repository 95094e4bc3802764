package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/repl"
	"github.com/arionkv/arion/shell/warn"
)

// An administrative command takes two requests. The first has no Confirm field and is answered with
// the plan from a dry run. The second repeats the command with Confirm set, which is fed to the
// shell's confirmation prompt. The server keeps no state in between, so the plan is computed anew.
// Writes to records need no confirmation, unless a person has written ambiguous arguments.
//
// Text with several commands takes a request for each, so that each can have its own confirmation. All these requests
// carry the whole text, because a command may depend on those that follow it.
//
// A command that fails still yields HTTP status 200, with the failure in runAnswer.Exit.

const (
	// runTimeout ends a command that a page waits for.
	runTimeout = 30 * time.Second
	// maxRequest and maxOutput bound what one command takes and gives: the largest value,
	// each byte written as \xHH, and what a browser can show.
	maxRequest = 5 * parse.MaxFile
	maxOutput  = 8 << 20
	// idleSessions keep their connections for the next command.
	idleSessions = 4
)

// runRequest is a command of the shell.
type runRequest struct {
	Line  string   `json:"line"`  // as it is typed at the prompt, or
	Words []string `json:"words"` // its words, parted already
	Table string   `json:"table"` // the one in use
	// Text asks for what the shell shows to people, so many columns wide, instead of JSON.
	Text  bool `json:"text"`
	Width int  `json:"width"`
	// Confirm lets a change happen: the name that the plan asks for, perhaps empty.
	Confirm *string `json:"confirm"`
	// At, if given, allows any number of commands in Line. It is the index of the one to run.
	At *int `json:"at"`
}

// runAnswer has one of Text, Result and Plan.
type runAnswer struct {
	Exit   int             `json:"exit"` // the exit status of the shell
	Table  string          `json:"table"`
	Text   string          `json:"text,omitempty"`
	Result json.RawMessage `json:"result,omitempty"`
	// Plan says what a change would do. Nothing has happened.
	Plan *plan `json:"plan,omitempty"`
	// Next is the At of the following command. It is 0 if there is none, or if an error has ended the text.
	Next int `json:"next,omitempty"`
	// Warnings are those that the command has printed. Text includes them instead.
	Warnings []string `json:"warnings,omitempty"`
	// WarningCodes has the code of each of the Warnings.
	WarningCodes []string `json:"warning_codes,omitempty"`
}

type plan struct {
	Would   string `json:"would"`
	Radius  string `json:"radius"`
	Confirm string `json:"confirm"` // what to repeat; empty = a yes is enough
}

// run runs one command of the shell. One that changes the cluster is only planned until
// the request confirms it.
func (v *visitor) run(w http.ResponseWriter, r *http.Request) {
	req, commands, err := readRun(w, r)
	if err != nil {
		refuse(w, http.StatusBadRequest, err)
		return
	}
	if len(commands) == 0 { // only comments
		answer(w, http.StatusOK, runAnswer{Table: req.Table})
		return
	}
	words := commands[0]
	if unhides(parse.Texts(words)) {
		refuse(w, http.StatusForbidden, errUnhide)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), runTimeout)
	defer cancel()
	s, release := v.sessionFor(command.Name(parse.Texts(words)))
	defer release(s)
	s.Table, s.Allow = req.Table, func(verb string) error { return v.mayRun(r, verb) }
	s.Queued = commands[1:]
	s.HideKeys = namingKeys[command.Name(parse.Texts(words))] && v.maySeeRecords(ctx) != nil
	showsDryRun := req.Text && slices.ContainsFunc(words, isDryRun) // there is nothing to confirm
	if req.Confirm == nil && !showsDryRun && command.Changes(parse.Texts(words)) {
		if p := planOf(ctx, s, words); p != nil {
			answer(w, http.StatusOK, runAnswer{Table: s.Table, Plan: p})
			return
		}
	}
	// The shell asks as it does at its prompt; the answer is in the request.
	s.Interactive, s.Enabled = true, req.Confirm != nil
	s.More = func(string) (string, error) {
		if req.Confirm == nil {
			return "", io.EOF
		}
		line := *req.Confirm
		req.Confirm = nil // check_and_mutate reads on until the end of its input
		return line, nil
	}
	out := &output{}
	s.Printer = &render.Printer{Out: out, Err: io.Discard, Format: render.JSON, Quiet: true}
	if req.Text {
		s.Printer = &render.Printer{Out: out, Err: out, Format: render.Table, Width: req.Width, Cut: 1 << 10}
	}
	s.Printer.MaxSorted = maxOutput
	var ambiguities, printed []warn.Warning
	s.Warned = func(w warn.Warning) {
		out.mu.Lock()
		defer out.mu.Unlock()
		printed = append(printed, w)
	}
	confirmed := req.Confirm != nil
	asksFirst := req.Text && req.At != nil && !confirmed // the Shell page; programs are refused
	s.AcceptAmbiguous = func(warnings []warn.Warning) bool {
		ambiguities = warnings
		return confirmed
	}
	a := runAnswer{Exit: s.Run(ctx, words), Table: s.Table}
	if asksFirst && len(ambiguities) > 0 {
		answer(w, http.StatusOK, runAnswer{Table: s.Table, Plan: ambiguousPlan(words, warn.Texts(ambiguities))})
		return
	}
	if !req.Text {
		a.Warnings, a.WarningCodes = warn.Texts(printed), warn.CodesOf(printed)
	}
	if req.At != nil && len(s.Queued) > 0 && !s.Stops(a.Exit) && !s.Quit() {
		a.Next = *req.At + len(commands) - len(s.Queued) // check_and_mutate consumes the lines of its mutations
	}
	v.auditCommand(r, parse.Texts(words), &a)
	switch {
	case out.full:
		refuse(w, http.StatusRequestEntityTooLarge,
			fmt.Errorf("the output is larger than %d MB: reduce it with --limit", maxOutput>>20))
		return
	case !req.Text && json.Valid(out.written):
		a.Result = out.written
	default:
		a.Text = string(out.written) // help is text even if JSON was asked for
	}
	answer(w, http.StatusOK, a)
}

// readRun decodes a request and returns its command, followed by the later ones of its text. Words take precedence
// over Line, which is split by the shell's rules. Without At, Line must hold exactly one command.
func readRun(w http.ResponseWriter, r *http.Request) (req runRequest, commands [][]parse.Word, err error) {
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequest)).Decode(&req); err != nil {
		return req, nil, fmt.Errorf("invalid JSON request: %w", err)
	}
	before, after, _ := parse.CutLiteral(req.Words)
	var words []parse.Word
	for _, text := range before {
		words = append(words, parse.Word{Text: text})
	}
	if words = append(words, after...); len(words) > 0 {
		return req, [][]parse.Word{words}, nil
	}
	commands, err = parse.Line(req.Line)
	switch {
	case err != nil:
		return req, nil, err
	case req.At == nil && len(commands) != 1:
		return req, nil, errors.New("the line must contain exactly one command")
	case req.At == nil || *req.At == 0:
		return req, commands, nil
	case *req.At < 0 || *req.At >= len(commands):
		return req, nil, fmt.Errorf("the line has no command with the index %d", *req.At)
	}
	return req, commands[*req.At:], nil
}

func ambiguousPlan(words []parse.Word, warnings []string) *plan {
	return &plan{
		Would:  "run " + command.Name(parse.Texts(words)) + " as it is written",
		Radius: "Warning: " + strings.Join(warnings, ". Warning: ") + ".",
	}
}

func isDryRun(w parse.Word) bool {
	return !w.Literal && (w.Text == "--dry-run" || w.Text == "--dry_run")
}

// planOf runs the command with --dry-run and returns its plan, or nil if it produces none. The
// session is made read-only as well, so nothing is changed even if the appended flag is parsed as
// an argument.
func planOf(ctx context.Context, s *command.Session, words []parse.Word) *plan {
	out := &output{}
	s.Interactive, s.Enabled, s.Printer = true, false, &render.Printer{Out: out, Err: io.Discard, Format: render.JSON, Quiet: true}
	s.Run(ctx, append(slices.Clone(words), parse.Word{Text: "--dry-run"}))
	var p struct {
		plan
		Removes string
		Notes   []string
	}
	if json.Unmarshal(out.written, &p) != nil || p.Would == "" {
		return nil
	}
	effects := append([]string{p.Radius, p.Removes}, p.Notes...)
	p.Radius = strings.Join(slices.DeleteFunc(effects, func(text string) bool { return text == "" }), "; ")
	return &p.plan
}

// complete gives what the last word of a line may become.
func (v *visitor) complete(w http.ResponseWriter, r *http.Request) {
	var req runRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequest)).Decode(&req); err != nil {
		refuse(w, http.StatusBadRequest, err)
		return
	}
	fitting := []string{}
	words, last, quoted := repl.WordsBefore(req.Line)
	if !quoted {
		s := v.session()
		defer v.release(s)
		s.Table, s.Allow = req.Table, func(verb string) error { return v.mayRun(r, verb) }
		fitting = append(fitting, s.Complete(words, last)...)
	}
	answer(w, http.StatusOK, map[string]any{"last": last, "fitting": fitting})
}

// output collects what a command writes, up to maxOutput. Once a write has been refused all later
// ones fail too, so that a truncated result cannot pass for a whole one.
type output struct {
	mu      sync.Mutex // --trace writes from other goroutines
	written []byte
	full    bool
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.full = o.full || len(o.written)+len(b) > maxOutput; o.full {
		return 0, errors.New("too much output")
	}
	o.written = append(o.written, b...)
	return len(b), nil
}

// sessions is a pool of idle shell sessions. A command.Session runs one command at a time, so each
// concurrent request needs its own.
type sessions chan *command.Session

func (v *visitor) session() *command.Session {
	select {
	case s := <-v.sessions:
		return s
	default:
		return v.newSession(client.WithDialer(v.dial))
	}
}

// sessionFor returns a session for a command, and the function that takes it back.
func (v *visitor) sessionFor(verb string) (_ *command.Session, release func(*command.Session)) {
	if namingServers[verb] {
		return v.newSession(client.WithDialer(v.dialMember)), (*command.Session).Close
	}
	return v.session(), v.release
}

// noInput makes the argument "-" fail. An empty input would silently store an empty value.
type noInput struct{}

func (noInput) Read([]byte) (int, error) { return 0, errors.New("the console has no standard input") }

func (v *visitor) newSession(dialer client.Option) *command.Session {
	return &command.Session{
		Metas: v.metas(), Proof: v.proof, Timeout: command.DefaultTimeout, Stdin: noInput{},
		ClientOptions: []client.Option{dialer},
	}
}

// release keeps a session for the next command, unless there are enough or the visitor has gone.
//
// closed is checked after the session has been pooled. Checking first could leak a session that
// arrives just after visitor.close has emptied the pool.
func (v *visitor) release(s *command.Session) {
	s.Table, s.Allow, s.More, s.Queued, s.Printer = "", nil, nil, nil, nil
	s.AcceptAmbiguous, s.Warned, s.Quitting = nil, nil, false
	select {
	case v.sessions <- s:
	default:
		s.Close()
	}
	if v.closed.Load() {
		v.sessions.close()
	}
}

func (idle sessions) close() {
	for {
		select {
		case s := <-idle:
			s.Close()
		default:
			return
		}
	}
}
