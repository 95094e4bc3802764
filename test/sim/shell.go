package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// commandTimeout is how long the operator waits for a command before interrupting it. It outlasts any fault.
const commandTimeout = 5 * time.Minute

// A reply is what the shell says to a command.
type reply struct {
	line, output string
	exit         int

	Rows []map[string]any
	// Tables are those of a restore.
	Tables []struct {
		Table, Backup string
		Until         time.Time
	}
}

func (a *reply) ok() bool { return a.exit == command.ExitOK }

// inDoubt reports whether a failed command admits that it may have done something.
func (a *reply) inDoubt() bool {
	return a.exit == command.ExitInDoubt || a.exit == command.ExitInterrupted
}

func (a *reply) String() string { return fmt.Sprintf("%s: exit %d: %s", a.line, a.exit, a.output) }

// ask runs a command in a new session, as `arion COMMAND -o json --yes` would.
func (s *site) ask(ctx context.Context, format string, args ...any) *reply {
	a := &reply{line: fmt.Sprintf(format, args...)}
	var out, remarks bytes.Buffer
	session := command.Session{
		Metas: s.Metas(), Timeout: command.DefaultTimeout, Yes: true, ClientOptions: s.ClientOptions(),
		Printer: &render.Printer{Out: &out, Err: &remarks, Format: render.JSON},
	}
	defer session.Close()
	var words []parse.Word
	for _, text := range strings.Fields(a.line) {
		words = append(words, parse.Word{Text: text})
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(commandTimeout, cancel).Stop()
	a.exit = session.Run(ctx, words)
	a.output = strings.TrimSpace(out.String() + remarks.String())
	if err := json.Unmarshal(out.Bytes(), a); err != nil && a.ok() {
		a.exit, a.output = -1, fmt.Sprintf("%v in %s", err, a.output)
	}
	return a
}

// shell is ask with a line in the journal.
func (r *run) shell(s *site, format string, args ...any) *reply {
	a := s.ask(r.ctx, format, args...)
	r.note("  %s> %.600s", s.name, a)
	return a
}

// insist runs a command that may be repeated. Faults excuse a failure, so after one it waits for
// their end. Then the command must succeed.
func (r *run) insist(s *site, format string, args ...any) (*reply, error) {
	if a := r.shell(s, format, args...); a.ok() {
		return a, nil
	}
	if err := r.calm(); err != nil {
		return nil, err
	}
	var a *reply
	err := r.within(serveBound, "command succeeds", func() error {
		if a = r.shell(s, format, args...); !a.ok() {
			return fmt.Errorf("%v", a)
		}
		return nil
	})
	return a, err
}

// must is insist for a command whose output does not matter.
func (r *run) must(s *site, format string, args ...any) error {
	_, err := r.insist(s, format, args...)
	return err
}

// change runs a command whose effect can be observed, and judges what it says. Without an error the
// effect is there in the end, since the command is repeated when the faults are over.
func (r *run) change(s *site, done func() (bool, error), format string, args ...any) error {
	if happened, err := r.judge(r.shell(s, format, args...), done); err != nil || happened {
		return err
	}
	return r.must(s, format, args...)
}

// judge checks that a command's effect is there after a success, and that it is not after a failure,
// unless the command admits doubt. After a failure it first waits for the end of all faults.
func (r *run) judge(a *reply, done func() (bool, error)) (happened bool, err error) {
	if !a.ok() {
		if err := r.calm(); err != nil {
			return false, err
		}
	}
	err = r.within(commandTimeout, "serves", func() (err error) {
		happened, err = done()
		return err
	})
	switch {
	case err != nil:
	case a.ok() && !happened:
		err = violated("success is true", "this had no effect: %v", a)
	case !a.ok() && happened && !a.inDoubt():
		err = violated("failure is true", "this had its effect: %v", a)
	}
	return happened, err
}

// mentions reports whether the output has any of the texts.
func (a *reply) mentions(texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(a.output, text) })
}
