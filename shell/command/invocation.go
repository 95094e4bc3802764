package command

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// invocation is one run of one command, from the words to the exit status. It exists before the
// verb is known, so that an unknown command is reported like any other error.
type invocation struct {
	session *Session
	// verb is the canonical name, or the first word if no verb has that name.
	verb   string
	called string // the name it was called by, which may be another
	begin  time.Time
	// result is nil until the verb has declared its columns. There is at most one, so that -o json
	// prints a single object even if the verb fails after some rows.
	result render.Result
	// rowErr is the first write error of row, which done reports.
	rowErr error
	// exit is the status if the verb returns no error. It is not 0 after a negative answer, or
	// after an import with rejects.
	exit int
}

// open starts the result. columns are the JSON names of a row's values; line
// writes a row for people, nil means an aligned table.
func (i *invocation) open(columns []render.Column, line func(*render.Printer, []any) string) render.Result {
	i.result = i.session.Printer.Begin(render.Shape{Verb: i.verb, Columns: columns, Line: line})
	return i.result
}

// columns starts a result that people see as an aligned table.
func (i *invocation) columns(names ...string) { i.open(render.Columns(names...), nil) }

// row adds to a result of bounded length; done reports a failure to write it. Scans call
// Result.Row themselves, so that they stop at a closed pipe.
func (i *invocation) row(values ...any) {
	if i.rowErr == nil {
		i.rowErr = i.result.Row(values...)
	}
}

// done ends the result. A verb without rows need not have opened one. An error means that the
// output could not be produced; the operation itself has succeeded.
func (i *invocation) done(s render.Summary) error {
	if i.rowErr != nil {
		return i.rowErr
	}
	if i.result == nil {
		i.open(nil, nil)
	}
	s.Took = time.Since(i.begin)
	return i.result.Done(s)
}

// negative ends the result of a command whose one record is missing or whose
// condition did not hold: an answer, no error, with a status of its own.
func (i *invocation) negative(code string, s render.Summary) error {
	i.exit = ExitNotFound
	s.Code = code
	return i.answered(s)
}

func (i *invocation) notFound() error {
	return i.negative(codeNotFound, render.Summary{Text: "Not found"})
}

// The codes of negative answers.
const (
	codeNotFound = "NOT_FOUND"
	codeNotMet   = "CONDITION_NOT_MET"
)

// fail prints err as the end of the result, after any rows, and returns the exit status. It also
// notes for Session.Stops that the status stems from an error and not from a negative answer.
func (i *invocation) fail(err error) int {
	f := failureOf(err, i.verb)
	i.session.failed = i.verb != "table drop" // scripts drop what may not be there
	if errors.Is(err, client.ErrTooLarge) {
		f.Try = i.session.adviseOnSize(err)
	}
	f.At, f.Try = i.session.At, strings.Replace(f.Try, "help <command>", "help "+i.verb, 1)
	if i.result == nil {
		i.open(nil, nil)
	}
	// A failing write of the failure itself has nowhere to go.
	_ = i.result.Fail(f, time.Since(i.begin))
	return f.Exit
}

// adviseOnSize names the limit that a write has exceeded. The server's answer does not include it,
// so this asks the meta servers, and falls back to general advice if that fails.
func (s *Session) adviseOnSize(err error) string {
	const split = "split the value"
	var refused *client.Error
	if !errors.As(err, &refused) || s.client == nil {
		return split
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	limits, err := s.settingsOf(ctx, refused.Table)
	if err != nil {
		return split
	}
	return fmt.Sprintf("the table takes %d bytes; envs set %s <bytes> allows up to %d", limits.MaxValueSize, setting.MaxValueSize, setting.LargestValue)
}

// answered is like done, and adds the partition and server of the latest call. Verbs that call
// several partitions use done, since any one of them would be an arbitrary choice.
func (i *invocation) answered(s render.Summary) error {
	s.Where = i.session.last.where()
	return i.done(s)
}

// summaryWith is a summary with a text for people and one named value for programs.
func summaryWith(text, name string, value any) render.Summary {
	return render.Summary{Text: text, Fields: []render.Field{{Name: name, Value: value}}}
}

// acknowledge ends a write that has nothing to show, unless err says that it failed.
func (i *invocation) acknowledge(err error) error {
	if err != nil {
		return err
	}
	return i.answered(render.Summary{Text: "OK"})
}

// verbRun is the argument of a verb's run function: the invocation with its parsed command line.
type verbRun struct {
	*invocation
	// args holds the positional arguments, whose number has been checked against the verb's limits.
	// Quoted ones still carry the marker of parse.Args; use text or bytes to read them.
	args    []string
	flags   *pflag.FlagSet
	deletes bool // as in verb
}

// text is argument n as plain text, for names and numbers.
func (c *verbRun) text(n int) string { return parse.Text(c.args[n]) }

// texts are the arguments from n on, as plain text.
func (c *verbRun) texts(n int) (all []string) {
	for _, arg := range c.args[n:] {
		all = append(all, parse.Text(arg))
	}
	return all
}

// optional is argument n, or fallback when it is not there.
func (c *verbRun) optional(n int, fallback string) string {
	if n < len(c.args) {
		return c.text(n)
	}
	return fallback
}

// bytes is argument n as a key or value.
func (c *verbRun) bytes(n int) ([]byte, error) { return c.decode(c.args[n]) }

// decode converts an argument to bytes, expanding forms such as hex: and file:. It rejects file: in
// a remote session, where it would expose the server's files.
func (c *verbRun) decode(arg string) ([]byte, error) {
	if c.session.Allow != nil && strings.HasPrefix(arg, "file:") {
		return nil, usagef("file: names a file of the server's machine; write the bytes themselves, or quote it when it is meant as it stands")
	}
	b, err := parse.Bytes(arg, c.session.Stdin)
	if err != nil {
		return nil, &usageError{text: err.Error(), try: "quote it when it is meant as it stands"}
	}
	return b, nil
}

// keys reads arguments from n on as keys or values.
func (c *verbRun) keys(n int) ([][]byte, error) {
	var all [][]byte
	for _, arg := range c.args[n:] {
		b, err := c.decode(arg)
		if err != nil {
			return nil, err
		}
		all = append(all, b)
	}
	return all, nil
}

// decodeArgs reads the first arguments as keys or values, one for each destination.
func (c *verbRun) decodeArgs(to ...*[]byte) (err error) {
	for i := 0; i < len(to) && err == nil; i++ {
		*to[i], err = c.bytes(i)
	}
	return err
}

// ttl reads argument n, a number of seconds; absent means none.
func (c *verbRun) ttl(n int) (time.Duration, error) {
	if n >= len(c.args) {
		return 0, nil
	}
	return seconds("ttl_in_seconds", c.text(n))
}

// seconds parses a TTL: a number of seconds, a Go duration, or whole days or weeks such as 7d. Only
// a plain 0 yields zero, which means no expiry; a duration below one second is refused rather than
// rounded to it. The upper bound is that of the protocol's 32-bit field.
func seconds(name, text string) (time.Duration, error) {
	if n, err := strconv.ParseInt(text, 10, 32); err == nil && n >= 0 {
		return time.Duration(n) * time.Second, nil
	}
	d, err := time.ParseDuration(text)
	for unit, days := range map[string]time.Duration{"d": 1, "w": 7} {
		if digits, ok := strings.CutSuffix(text, unit); ok {
			var n uint64
			n, err = strconv.ParseUint(digits, 10, 16)
			d = min(time.Duration(n)*days, math.MaxUint16) * 24 * time.Hour // too long, where more would overflow
		}
	}
	if err != nil || d < time.Second || d > math.MaxInt32*time.Second {
		return 0, usagef(fmt.Sprintf("%s is %q; say seconds, or 90s, 15m, 2h, 7d, 4w", name, text))
	}
	return d.Truncate(time.Second), nil
}

// moment parses a flag that is either a time in RFC 3339 or an age. An age is subtracted from the
// local clock, while servers compare the result with times from theirs.
func (c *verbRun) moment(name string) (time.Time, error) {
	text := c.flagText(name)
	if t, err := time.Parse(time.RFC3339, text); err == nil && t.Unix() >= 0 { // the zero time would mean no bound
		return t, nil
	}
	age, err := seconds(name, text)
	if err != nil || isNumber(text) { // 2024 is more likely a year than seconds
		return time.Time{}, usagef("--" + name + " " + quoted(text) + " is no moment such as 2026-12-17T15:04:05Z, nor an age such as 90s, 2h or 7d")
	}
	return time.Now().Add(-age), nil
}

// flagBytes decodes a flag like a key or value. The result is nil only if the flag was not given;
// an empty value yields an empty slice. Each call reads a file or standard input again.
func (c *verbRun) flagBytes(name string) ([]byte, error) {
	if !c.flags.Changed(name) {
		return nil, nil
	}
	return c.decode(c.flags.Lookup(name).Value.String())
}

// flagText is the value of a flag as text; empty for a verb without the flag.
func (c *verbRun) flagText(name string) string {
	f := c.flags.Lookup(name)
	if f == nil {
		return ""
	}
	return parse.Text(f.Value.String())
}

// flagBool reads a flag that takes true or false as its own word, as the
// Pegasus shell has it (-a false).
func (c *verbRun) flagBool(name string) (bool, error) {
	text := c.flagText(name)
	value, err := strconv.ParseBool(text)
	if err != nil {
		return false, usagef(fmt.Sprintf("--%s is %q, neither true nor false", name, text))
	}
	return value, nil
}

// flagInt returns 0 for a verb without the flag. setFlag has refused negative numbers, except for a
// default such as the -1 of --partition.
func (c *verbRun) flagInt(name string) int {
	n, _ := c.flags.GetInt(name)
	return n
}

func (c *verbRun) flagOn(name string) bool {
	on, _ := c.flags.GetBool(name) // false for a verb without the flag
	return on
}

func (c *verbRun) flagDuration(name string) time.Duration {
	d, _ := c.flags.GetDuration(name) // the flag exists and pflag has parsed it
	return d
}

// need returns a usage error for the first of the flags that was not given. An empty value counts
// as given, because it is a valid key or value.
func (c *verbRun) need(names ...string) error {
	for _, name := range names {
		if !c.flags.Changed(name) {
			return usagef("--" + name + " is missing; help " + c.verb)
		}
	}
	return nil
}
