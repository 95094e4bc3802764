package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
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
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// Invocation is a single execution of a command, from parsing to the exit status. It is created before the
// Verb is looked up, so that an unknown command is reported like any other error.
type Invocation struct {
	Session *Session
	// Verb is the canonical name, or the first word if no verb has that name.
	Verb   string
	Called string // the name that the user typed, which may be an alias
	typed  []string
	begin  time.Time
	// Result is nil until the verb has declared its columns. An invocation has at most one result, so that -o
	// json prints a single object even if the verb fails after some rows.
	Result render.Result
	// sorted, if set, wraps the result when it is opened.
	sorted *sortedPart
	// rowErr is the first write error in Row. Done returns it.
	rowErr error
	// Exit is the exit status if the verb returns no error. It is non-zero after a negative answer such as "not
	// found", or after an import that rejected rows.
	Exit int
	// Position is the position that the verb passed to OfferMore, if this invocation continues an earlier
	// result.
	Position string
	// rest is nil unless the result is shown in pages.
	rest *rest
	// previewed is true after a dry run. incomplete is true if a listing stopped at a limit.
	previewed, incomplete bool
	warned                warningLog // the printed warnings, for CheckStrict
	// quoted holds the double-quoted strings of the statement that the command has parsed, for CheckChange.
	quoted []expr.QuotedName
}

// Open starts the command's result. The column names are the names that a row's values have in JSON output. The
// "line" callback formats one row for human-readable output. If the callback is nil, the rows are printed as an
// aligned table.
func (i *Invocation) Open(columns []render.Column, line func(*render.Printer, []any) string) render.Result {
	i.Result = i.Session.Printer.Begin(render.Shape{Verb: i.Verb, Columns: columns, Line: line})
	if i.sorted != nil {
		i.sorted.Result, i.Result = i.Result, i.sorted
	}
	return i.Result
}

// Columns starts a result whose human-readable form is an aligned table.
func (i *Invocation) Columns(names ...string) { i.Open(render.Columns(names...), nil) }

// Row adds a row to a result of bounded length. A write error is returned later by Done. Scans should call
// Result.Row directly, so that they stop when the output pipe is closed.
func (i *Invocation) Row(values ...any) {
	if i.rowErr == nil {
		i.rowErr = i.Result.Row(values...)
	}
}

// Done finishes the result. A verb that has no rows can call it without opening a result first. An error
// means that the output could not be written, although the operation succeeded.
func (i *Invocation) Done(s render.Summary) error {
	if i.rowErr != nil {
		return i.rowErr
	}
	if i.Result == nil {
		i.Open(nil, nil)
	}
	i.incomplete = slices.Contains(s.Fields, render.Field{Name: "completed", Value: false})
	s.Took, s.Exit = time.Since(i.begin), i.Exit
	return i.Result.Done(s)
}

// Negative finishes the result of a command whose record was not found or whose condition was not met. This
// is not an error, but it sets the exit status to ExitNotFound.
func (i *Invocation) Negative(code string, s render.Summary) error {
	i.Exit = ExitNotFound
	s.Code = code
	return i.Answered(s)
}

// NotFound finishes the command with the negative answer that the record does not exist.
func (i *Invocation) NotFound() error {
	return i.Negative(CodeNotFound, render.Summary{Text: "Not found"})
}

// Result codes for Negative.
const (
	CodeNotFound = "NOT_FOUND"
	CodeNotMet   = "CONDITION_NOT_MET"
)

// fail prints err at the end of the result, after any rows, and returns the exit status. It also records in the
// session that the command failed, so that Session.Stops can distinguish an error from a missing record or an
// unmet condition.
func (i *Invocation) fail(err error) int {
	f := failureOf(err, i.Verb)
	i.Session.Failed = i.Verb != "table drop" // scripts often drop a table that may not exist
	if IsUsage(err) {
		f.Try = cmp.Or(adviseOnHabit(i.typed), f.Try)
	}
	if errors.Is(err, client.ErrTooLarge) {
		f.Try = i.Session.adviseOnSize(err)
	}
	f.OtherCluster = errors.Is(err, client.ErrOtherCluster)
	if pinned := i.Session.ClusterID; pinned != 0 && code.Of(err) == code.Unauthenticated {
		f.Try = fmt.Sprintf("check --meta, because the server may not belong to the pinned cluster %d; %s", pinned, f.Try)
	}
	if f.Try == askForRight {
		f.Try = i.Session.adviseOnRight()
	}
	f.At, f.Try = i.Session.At, strings.Replace(f.Try, "help <command>", "help "+i.Verb, 1)
	if i.Result == nil {
		i.Open(nil, nil)
	}
	// If the error cannot be written, there is nowhere left to report that.
	_ = i.Result.Fail(f, time.Since(i.begin))
	return f.Exit
}

// adviseOnSize returns advice that names the size limit which a write exceeded. The server's reply does not
// include the limit, so it is fetched from the meta servers. If that fails, the advice is generic.
func (s *Session) adviseOnSize(err error) string {
	const split = "split the value"
	var refused *client.Error
	if !errors.As(err, &refused) || s.Client == nil {
		return split
	}
	// InvalidData means that a single value was too large
	if isTransaction(refused) && refused.Code != code.InvalidData {
		return "divide the work among several transactions"
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	limits, err := s.SettingsOf(ctx, refused.Table)
	if err != nil {
		return split
	}
	return fmt.Sprintf("the table's size limit is %d bytes; envs set %s <bytes> allows up to %d; a write above 8 MB "+
		"also requires node.memory to be more than 20 times the size of the write",
		limits.MaxValueSize, setting.MaxValueSize, setting.LargestValue)
}

// adviseOnRight returns advice for a permission error, naming the current user. The error does not always
// include the user name, so it is fetched from the meta servers. If that fails, the advice is generic.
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

// Answered is like Done, but also reports the partition and server of the last call. Verbs that call several
// partitions use Done instead, because naming one of them would be arbitrary.
func (i *Invocation) Answered(s render.Summary) error {
	s.Where = i.Session.last.where()
	return i.Done(s)
}

// SummaryWith returns a result summary. Human-readable output shows the given text, and machine-readable output
// has one field with the given name and value.
func SummaryWith(text, name string, value any) render.Summary {
	return render.Summary{Text: text, Fields: []render.Field{{Name: name, Value: value}}}
}

// Acknowledge finishes a write that has no output by printing OK. If err is not nil, it returns err instead.
func (i *Invocation) Acknowledge(err error) error {
	if err != nil {
		return err
	}
	return i.Answered(render.Summary{Text: "OK"})
}

// Run is passed to a verb's function. It combines the invocation with its parsed arguments and flags.
type Run struct {
	*Invocation
	// Args holds the positional arguments. Their number has been checked against the verb's limits. Quoted
	// arguments still carry the marker added by parse.Args, so read them with Text or Bytes.
	Args    []string
	Flags   *pflag.FlagSet
	Deletes bool // copied from the Verb
}

// Text returns argument n as plain text. Use it for names and numbers.
func (c *Run) Text(n int) string { return parse.Text(c.Args[n]) }

// Texts returns the arguments from index n onwards as plain text.
func (c *Run) Texts(n int) (all []string) {
	for _, arg := range c.Args[n:] {
		all = append(all, parse.Text(arg))
	}
	return all
}

// Optional returns argument n, or fallback if there is no such argument.
func (c *Run) Optional(n int, fallback string) string {
	if n < len(c.Args) {
		return c.Text(n)
	}
	return fallback
}

// Bytes decodes argument n as a key or value.
func (c *Run) Bytes(n int) ([]byte, error) { return c.Decode(c.Args[n]) }

// Decode converts an argument to bytes, expanding forms such as hex: and file:. It rejects file: in
// a remote session, where it would expose the server's files, and on the command line, where quotes cannot mark it
// as data.
func (c *Run) Decode(arg string) ([]byte, error) {
	if c.Session.Allow != nil && strings.HasPrefix(arg, "file:") {
		return nil, Usagef("the file: prefix is not allowed here, because it would read a file on the server; enter the bytes " +
			"directly, or quote the argument to use it literally")
	}
	if c.Session.CommandLine && c.Session.ScriptLine == nil && strings.HasPrefix(arg, "file:") {
		return nil, Usagef("a key or value on the command line cannot start with file:, because it may be data; to " +
			"read the file, write - and redirect the input with < PATH; to use the text, put " + parse.LiteralMarker +
			" before it")
	}
	return c.decode(arg)
}

func (c *Run) decode(arg string) ([]byte, error) {
	b, err := parse.Bytes(arg, c.Session.Stdin)
	if err != nil {
		return nil, &UsageError{Text: err.Error(), Try: "quote the argument to use it literally"}
	}
	return b, nil
}

// Keys decodes the arguments from index n onwards as keys or values.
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

// DecodeArgs decodes the command's first arguments as keys or values, and stores one in each of the given
// destinations.
func (c *Run) DecodeArgs(to ...*[]byte) (err error) {
	for i := 0; i < len(to) && err == nil; i++ {
		*to[i], err = c.Bytes(i)
	}
	return err
}

// Seconds parses a TTL; see duration.TTL.
func Seconds(name, text string) (time.Duration, error) {
	d, ok := duration.TTL(text)
	if long, err := duration.Parse(text); !ok && err == nil && long > math.MaxInt32*time.Second {
		return 0, Usagef(fmt.Sprintf("%s is %q; give at most %dd, which is 68 years", name, text, math.MaxInt32/86400))
	}
	if !ok {
		return 0, Usagef(fmt.Sprintf("%s is %q; give seconds, or a duration such as 90s, 15m, 2h, 7d or 4w", name, text))
	}
	return d, nil
}

// Moment parses a flag whose value is either an RFC 3339 time or an age such as 2h. An age is subtracted from
// the local time, but servers compare the result with times from their own clocks.
func (c *Run) Moment(name string) (time.Time, error) {
	text := c.FlagText(name)
	if t, err := time.Parse(time.RFC3339, text); err == nil && t.Unix() >= 0 { // the zero time would mean no bound
		return t, nil
	}
	age, err := Seconds(name, text)
	if err != nil || IsNumber(text) { // a plain number such as 2024 is more likely a year than seconds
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
	arg := c.Flags.Lookup(name).Value.String()
	if name == "cursor" && c.Session.Allow == nil { // no cursor starts with file:
		return c.decode(arg)
	}
	return c.Decode(arg)
}

// FlagText returns the value of a flag as text, or "" if the verb has no such flag.
func (c *Run) FlagText(name string) string {
	f := c.Flags.Lookup(name)
	if f == nil {
		return ""
	}
	return parse.Text(f.Value.String())
}

// FlagList returns the values of a repeatable flag, or nil if the verb has no such flag.
func (c *Run) FlagList(name string) []string {
	if f := c.Flags.Lookup(name); f != nil {
		return f.Value.(pflag.SliceValue).GetSlice()
	}
	return nil
}

// FlagBool parses a flag that takes true or false as a separate word, as in the Pegasus shell (-a false).
func (c *Run) FlagBool(name string) (bool, error) {
	text := c.FlagText(name)
	value, err := strconv.ParseBool(text)
	if err != nil {
		return false, Usagef(fmt.Sprintf("--%s is %q, but must be true or false", name, text))
	}
	return value, nil
}

// FlagInt returns the value of an integer flag, or 0 if the verb has no such flag. setFlag rejects negative
// numbers, so the result is negative only for a default value, such as -1 for --partition.
func (c *Run) FlagInt(name string) int {
	n, _ := c.Flags.GetInt(name)
	return n
}

// FlagOn returns the value of a boolean flag.
func (c *Run) FlagOn(name string) bool {
	on, _ := c.Flags.GetBool(name) // false if the verb has no such flag
	return on
}

// FlagDuration returns the value of a duration flag.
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

// TableArgument returns argument n or, if it is absent, the current table. It returns a usage error if there
// is neither.
func (c *Run) TableArgument(n int) (string, error) {
	table := c.Optional(n, c.TableInUse())
	if table == "" {
		return "", Usagef("no table is in use; choose one: use <table>, or pass a table name as an argument")
	}
	return table, nil
}
