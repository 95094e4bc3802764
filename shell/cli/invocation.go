package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/duration"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// Invocation is one run of one command, from the words to the exit status. It exists before the
// Verb is known, so that an unknown command is reported like any other error.
type Invocation struct {
	Session *Session
	// Verb is the canonical name, or the first word if no verb has that name.
	Verb   string
	Called string // the name it was called by, which may be another
	typed  []string
	begin  time.Time
	// Result is nil until the verb has declared its columns. There is at most one, so that -o json
	// prints a single object even if the verb fails after some rows.
	Result render.Result
	// rowErr is the first write error of row, which done reports.
	rowErr error
	// Exit is the status if the verb returns no error. It is not 0 after a negative answer, or
	// after an import with rejects.
	Exit int
	// Position is what the verb has passed to OfferMore, if this run continues its result.
	Position string
	// rest is nil unless the result is shown in pages.
	rest *rest
	// previewed is set by a dry run, and incomplete by a listing that has stopped at a limit.
	previewed, incomplete bool
	// warned is for CheckStrict. doubts are those about the filter, which a confirmation repeats.
	warned warningLog
	doubts []doubt
	// expressions are those that the command has parsed, for the checks of its filter.
	expressions []writtenExpression
}

// Open starts the result. columns are the JSON names of a row's values; line
// writes a row for people, nil means an aligned table.
func (i *Invocation) Open(columns []render.Column, line func(*render.Printer, []any) string) render.Result {
	i.Result = i.Session.Printer.Begin(render.Shape{Verb: i.Verb, Columns: columns, Line: line})
	return i.Result
}

// Columns starts a result that people see as an aligned table.
func (i *Invocation) Columns(names ...string) { i.Open(render.Columns(names...), nil) }

// Row adds to a result of bounded length; done reports a failure to write it. Scans call
// Result.Row themselves, so that they stop at a closed pipe.
func (i *Invocation) Row(values ...any) {
	if i.rowErr == nil {
		i.rowErr = i.Result.Row(values...)
	}
}

// Done ends the result. A verb without rows need not have opened one. An error means that the
// output could not be produced; the operation itself has succeeded.
func (i *Invocation) Done(s render.Summary) error {
	if i.rowErr != nil {
		return i.rowErr
	}
	if i.Result == nil {
		i.Open(nil, nil)
	}
	i.incomplete = slices.Contains(s.Fields, render.Field{Name: "completed", Value: false})
	s.Took = time.Since(i.begin)
	return i.Result.Done(s)
}

// Negative ends the result of a command whose one record is missing or whose
// condition did not hold: an answer, no error, with a status of its own.
func (i *Invocation) Negative(code string, s render.Summary) error {
	i.Exit = ExitNotFound
	s.Code = code
	return i.Answered(s)
}

// NotFound ends the command with the answer that the record does not exist.
func (i *Invocation) NotFound() error {
	return i.Negative(CodeNotFound, render.Summary{Text: "Not found"})
}

// The codes of negative answers.
const (
	CodeNotFound = "NOT_FOUND"
	CodeNotMet   = "CONDITION_NOT_MET"
)

// fail prints err as the end of the result, after any rows, and returns the exit status. It also
// notes for Session.Stops that the status stems from an error and not from a negative answer.
func (i *Invocation) fail(err error) int {
	f := failureOf(err, i.Verb)
	i.Session.Failed = i.Verb != "table drop" // scripts drop what may not be there
	if IsUsage(err) {
		f.Try = cmp.Or(adviseOnHabit(i.typed), f.Try)
	}
	if errors.Is(err, client.ErrTooLarge) {
		f.Try = i.Session.adviseOnSize(err)
	}
	if f.Try == askForRight {
		f.Try = i.Session.adviseOnRight()
	}
	f.At, f.Try = i.Session.At, strings.Replace(f.Try, "help <command>", "help "+i.Verb, 1)
	if i.Result == nil {
		i.Open(nil, nil)
	}
	// A failing write of the failure itself has nowhere to go.
	_ = i.Result.Fail(f, time.Since(i.begin))
	return f.Exit
}

// adviseOnSize names the limit that a write has exceeded. The server's answer does not include it,
// so this asks the meta servers, and falls back to general advice if that fails.
func (s *Session) adviseOnSize(err error) string {
	const split = "split the value"
	var refused *client.Error
	if !errors.As(err, &refused) || s.Client == nil {
		return split
	}
	if isTransaction(refused) && refused.Code != code.InvalidData { // that code stands for the limit on values
		return "divide the work among several transactions"
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	limits, err := s.SettingsOf(ctx, refused.Table)
	if err != nil {
		return split
	}
	return fmt.Sprintf("the table takes %d bytes; envs set %s <bytes> allows up to %d; "+
		"a write above 8 MB also needs a node.memory of over 20 times its size",
		limits.MaxValueSize, setting.MaxValueSize, setting.LargestValue)
}

// adviseOnRight names the user who was refused. A refusal does not always say who that is, so this asks
// the meta servers, and falls back to general advice if that fails.
func (s *Session) adviseOnRight() string {
	if s.Client == nil {
		return askForRight
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	switch who, err := admin.New(s.Client).WhoAmI(ctx); {
	case err != nil:
		return askForRight
	case !who.Checked:
		return "run it on the onebox's own machine, as with docker exec, or start the onebox with --remote-admin"
	case who.User == "" || who.User == acl.Anonymous:
		return logIn
	default:
		return fmt.Sprintf("you are logged in as %s; an administrator can give you the right with grant %[1]s ROLE [TABLE], and role list shows the roles", AsWord(who.User))
	}
}

// Answered is like done, and adds the partition and server of the latest call. Verbs that call
// several partitions use done, since any one of them would be an arbitrary choice.
func (i *Invocation) Answered(s render.Summary) error {
	s.Where = i.Session.last.where()
	return i.Done(s)
}

// SummaryWith is a summary with a text for people and one named value for programs.
func SummaryWith(text, name string, value any) render.Summary {
	return render.Summary{Text: text, Fields: []render.Field{{Name: name, Value: value}}}
}

// Acknowledge ends a write that has nothing to show, unless err says that it failed.
func (i *Invocation) Acknowledge(err error) error {
	if err != nil {
		return err
	}
	return i.Answered(render.Summary{Text: "OK"})
}

// Run is the argument of a verb's run function: the invocation with its parsed command line.
type Run struct {
	*Invocation
	// Args holds the positional arguments, whose number has been checked against the verb's limits.
	// Quoted ones still carry the marker of parse.Args; use text or bytes to read them.
	Args    []string
	Flags   *pflag.FlagSet
	Deletes bool // as in verb
}

// Text is argument n as plain text, for names and numbers.
func (c *Run) Text(n int) string { return parse.Text(c.Args[n]) }

// Texts are the arguments from n on, as plain text.
func (c *Run) Texts(n int) (all []string) {
	for _, arg := range c.Args[n:] {
		all = append(all, parse.Text(arg))
	}
	return all
}

// Optional is argument n, or fallback when it is not there.
func (c *Run) Optional(n int, fallback string) string {
	if n < len(c.Args) {
		return c.Text(n)
	}
	return fallback
}

// Bytes is argument n as a key or value.
func (c *Run) Bytes(n int) ([]byte, error) { return c.Decode(c.Args[n]) }

// Decode converts an argument to bytes, expanding forms such as hex: and file:. It rejects file: in
// a remote session, where it would expose the server's files.
func (c *Run) Decode(arg string) ([]byte, error) {
	if c.Session.Allow != nil && strings.HasPrefix(arg, "file:") {
		return nil, Usagef("file: is not available here, because it would read a file on the server; enter the bytes " +
			"directly, or quote the argument to use it literally")
	}
	b, err := parse.Bytes(arg, c.Session.Stdin)
	if err != nil {
		return nil, &UsageError{Text: err.Error(), Try: "quote the argument to use it literally"}
	}
	return b, nil
}

// Keys reads arguments from n on as keys or values.
func (c *Run) Keys(n int) ([][]byte, error) {
	var all [][]byte
	for _, arg := range c.Args[n:] {
		b, err := c.Decode(arg)
		if err != nil {
			return nil, err
		}
		all = append(all, b)
	}
	return all, nil
}

// DecodeArgs reads the first arguments as keys or values, one for each destination.
func (c *Run) DecodeArgs(to ...*[]byte) (err error) {
	for i := 0; i < len(to) && err == nil; i++ {
		*to[i], err = c.Bytes(i)
	}
	return err
}

// Seconds parses a TTL; see duration.TTL.
func Seconds(name, text string) (time.Duration, error) {
	d, ok := duration.TTL(text)
	if !ok {
		return 0, Usagef(fmt.Sprintf("%s is %q; give seconds, or a form such as 90s, 15m, 2h, 7d, 4w", name, text))
	}
	return d, nil
}

// Moment parses a flag that is either a time in RFC 3339 or an age. An age is subtracted from the
// local clock, while servers compare the result with times from theirs.
func (c *Run) Moment(name string) (time.Time, error) {
	text := c.FlagText(name)
	if t, err := time.Parse(time.RFC3339, text); err == nil && t.Unix() >= 0 { // the zero time would mean no bound
		return t, nil
	}
	age, err := Seconds(name, text)
	if err != nil || IsNumber(text) { // 2024 is more likely a year than seconds
		return time.Time{}, Usagef("--" + name + " " + Quoted(text) + " is neither a time such as 2026-12-17T15:04:05Z nor an age such as 90s, 2h or 7d")
	}
	return time.Now().Add(-age), nil
}

// FlagBytes decodes a flag like a key or value. The result is nil only if the flag was not given;
// an empty value yields an empty slice. Each call reads a file or standard input again.
func (c *Run) FlagBytes(name string) ([]byte, error) {
	if !c.Flags.Changed(name) {
		return nil, nil
	}
	return c.Decode(c.Flags.Lookup(name).Value.String())
}

// FlagText is the value of a flag as text; empty for a verb without the flag.
func (c *Run) FlagText(name string) string {
	f := c.Flags.Lookup(name)
	if f == nil {
		return ""
	}
	return parse.Text(f.Value.String())
}

// FlagList returns the values of a flag that may be repeated, and nil for a verb without the flag.
func (c *Run) FlagList(name string) []string {
	if f := c.Flags.Lookup(name); f != nil {
		return f.Value.(pflag.SliceValue).GetSlice()
	}
	return nil
}

// FlagBool reads a flag that takes true or false as its own word, as the
// Pegasus shell has it (-a false).
func (c *Run) FlagBool(name string) (bool, error) {
	text := c.FlagText(name)
	value, err := strconv.ParseBool(text)
	if err != nil {
		return false, Usagef(fmt.Sprintf("--%s is %q, neither true nor false", name, text))
	}
	return value, nil
}

// FlagInt returns 0 for a verb without the flag. setFlag has refused negative numbers, except for a
// default such as the -1 of --partition.
func (c *Run) FlagInt(name string) int {
	n, _ := c.Flags.GetInt(name)
	return n
}

// FlagOn returns a boolean flag.
func (c *Run) FlagOn(name string) bool {
	on, _ := c.Flags.GetBool(name) // false for a verb without the flag
	return on
}

// FlagDuration returns a flag that is a duration.
func (c *Run) FlagDuration(name string) time.Duration {
	d, _ := c.Flags.GetDuration(name) // the flag exists and pflag has parsed it
	return d
}

// Need returns a usage error for the first of the flags that was not given. An empty value counts
// as given, because it is a valid key or value.
func (c *Run) Need(names ...string) error {
	for _, name := range names {
		if !c.Flags.Changed(name) {
			return Usagef("--" + name + " is missing; help " + c.Verb)
		}
	}
	return nil
}

// IsNumber reports whether arg is an unsigned decimal number.
func IsNumber(arg string) bool {
	_, err := strconv.ParseUint(arg, 10, 64)
	return err == nil
}

// TableArgument is argument n, or the table in use.
func (c *Run) TableArgument(n int) (string, error) {
	table := c.Optional(n, c.TableInUse())
	if table == "" {
		return "", Usagef("no table is in use; choose one: use <table>, or name one")
	}
	return table, nil
}
