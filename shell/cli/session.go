package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// DefaultTimeout is the default timeout of a command. Scans apply it to each page.
const DefaultTimeout = 5 * time.Second

// Session holds the state that commands share, such as the connection and output settings. Commands run one
// at a time.
type Session struct {
	Metas []string
	Table string // the current table; empty if none
	Proof
	Timeout time.Duration
	Printer *render.Printer
	Stdin   io.Reader // input for the argument "-"; nil if commands are read from standard input
	Version string
	// ClientOptions are extra options for every connection, such as a dialer.
	ClientOptions []client.Option
	// CommandLine is true if the system shell has split the command into words, and has removed their quotes.
	CommandLine bool
	// Interactive is true at the prompt, where administrative changes are rejected until Enabled is set.
	Interactive bool
	Enabled     bool
	Yes         bool // changes need no confirmation
	Profile     *profile.Profile
	Profiles    profile.Store
	Origins     Origins // the source of each setting
	// Allow is set when the session runs inside a server on behalf of a remote user. It is called
	// with a verb's canonical name and returns an error to forbid it. A non-nil Allow also disables
	// file: arguments, resume files and --yes. Verbs that open files themselves, such as export,
	// must be forbidden by Allow.
	Allow func(verb string) error
	// Warned, if not nil, also receives each printed warning.
	Warned func(warn.Warning)
	// MustReport is true from the first write of a change that is unsafe to repeat, until the command has finished. It
	// stays true if the command is interrupted, so that the process does not exit before it has printed the result.
	MustReport atomic.Bool
	// HideKeys omits record keys from the output of hot_keys and slow_log.
	HideKeys bool
	// Strict is the value of the program's --strict flag or of ARION_STRICT. If it is nil, the profile's
	// setting applies.
	Strict *bool
	// At is the script file and line of the current command.
	At string
	// Variables holds the variables of the running script, for commands that read and parse further script
	// lines.
	Variables map[string]string
	// Queued holds the commands that were entered together with the running command, on the same line or in the
	// same paste, and have not run yet. check_and_mutate reads its mutations from Queued before it calls More.
	// Confirmations and passwords are never read from it.
	Queued [][]parse.Word
	// More prompts for and reads another line of input. It returns io.EOF at the end of the input.
	More func(prompt string) (string, error)
	// Secret is like More, but does not echo the input. It is nil if there is no terminal.
	Secret func(prompt string) (string, error)
	// Ask reads an answer from the terminal when a single command was given on the command line. It is nil for
	// scripts, and if any standard stream is redirected.
	Ask func(prompt string) (string, error)
	// AcceptAmbiguous, if set, decides whether to run a change whose arguments are ambiguous. The warnings have
	// already been printed when it is called.
	AcceptAmbiguous func(warnings []warn.Warning) bool
	// ScriptLine reads the next line of the running script. It is nil if no script is running.
	ScriptLine func() (string, error)
	// Source runs a script file and returns its exit status. It is set only in scripts and at the prompt.
	Source func(ctx context.Context, path, encoding string) (int, error)
	Prompt Prompt // nil unless the session is interactive
	Output Output

	Client   *client.Client
	cluster  int64  // that Client has reached; a new Client stays with it
	scope    *scope // nil between commands
	last     lastCall
	trace    trace
	names    names
	models   map[string]knownModel // by table
	rest     *rest                 // the unshown part of the last long result
	paging   bool                  // a paged command is running
	Quitting bool
	Failed   bool // the last command returned an error; see Stops
	// Pending settings from the commands timeout, escape_all and output. They are applied after the command has
	// finished, because the session's settings are restored at that point to undo the command's flags.
	NextTimeout time.Duration
	NextBytes   *render.ByteForm
	NextFormat  render.Format
}

// Prompt gives commands access to the interactive prompt.
type Prompt interface {
	// History returns the previously entered lines, oldest first.
	History() []string
	// Offer pre-fills the next input line with text, which the user can run by pressing Enter.
	Offer(text string)
}

// NextLine reads another line of input for the running command. The line comes from the same source as the
// command's first line. If the user has started a script from the prompt, NextLine therefore reads from the
// script, whereas Session.More would read from the prompt.
func (s *Session) NextLine(prompt string) (string, error) {
	if s.ScriptLine != nil {
		return s.ScriptLine()
	}
	return s.More(prompt)
}

// lastCall is a client hook that records the destination of the latest call, for the result's footer. The
// client calls it on its own goroutines, before it returns the call's result to the verb.
type lastCall struct {
	mu    sync.Mutex
	event client.CallEvent
}

// OnCall records e as the latest call.
func (l *lastCall) OnCall(e client.CallEvent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.event = e
}

func (l *lastCall) where() render.Where {
	l.mu.Lock()
	defer l.mu.Unlock()
	return render.Where{Table: l.event.Table, Partition: l.event.Partition, Node: l.event.Node, Index: l.event.Index}
}

// Dequeue removes and returns the first command of Queued, which must not be empty.
func (s *Session) Dequeue() []parse.Word {
	words := s.Queued[0]
	s.Queued = s.Queued[1:]
	return words
}

// Quit reports whether the user has run the exit command.
func (s *Session) Quit() bool { return s.Quitting }

// Stops reports whether a script must stop, given the exit status of its last command. The status ExitNotFound
// has two meanings. For a missing record or an unmet condition, the script continues. For an error, such as a
// missing table, the script stops.
func (s *Session) Stops(status int) bool {
	return status != ExitOK && (status != ExitNotFound || s.Failed)
}

// Close closes the client and forgets the cached table models. The session stays usable and
// reconnects on the next command.
func (s *Session) Close() {
	clear(s.models)
	if s.Client != nil {
		s.cluster = s.reachedCluster()
		s.Client.Close()
		s.Client = nil
	}
}

// Run executes one command, prints its result, and returns its exit status (see ExitOK and the related
// constants).
//
// words must not be empty. Errors are printed, not returned. A verb may call Run recursively, as watch does,
// but Run must not be called concurrently.
func (s *Session) Run(ctx context.Context, words []parse.Word) int {
	words = reorder(words)
	texts := parse.Texts(words)
	if s.Printer.Screen != nil {
		s.Printer.Width, _ = s.Printer.Screen()
	}
	// calls on bins do not invoke the hook, and their footer must not show an earlier call
	s.last.OnCall(client.CallEvent{})
	s.Failed = false
	inv := &Invocation{Session: s, begin: time.Now(), Verb: texts[0], typed: texts}
	v, used := Find(texts)
	if v == nil && wantsHelp(words[1:]) { // --help also works after a noun such as "cluster"
		words, texts = helpOf(words)
		v, used = Find(texts)
	}
	switch {
	case v == nil:
		return inv.fail(unknownVerb(texts))
	case wantsHelp(words[used:]):
		if s.models[s.Table].name == ModelOrdered {
			v = s.formFor(ctx, v, s.Table, nil)
		}
		inv.explain(v)
		return ExitOK
	}
	args := parse.Args(words[used:])
	v = s.formFor(ctx, v, cmp.Or(tableNamedIn(args), s.Table), args)
	inv.Verb, inv.Called = v.Name(), strings.Join(texts[:used], " ")
	if s.Allow != nil {
		if err := s.Allow(inv.Verb); err != nil {
			return inv.fail(&Refusal{Code: "NOT_ALLOWED", What: inv.Verb + ": not allowed here", Cause: err.Error()})
		}
	}
	defer s.settle()
	defer s.divert(v)()
	if v.Changes { // the change may reassign a table name
		defer clear(s.models)
	}
	return inv.execute(ctx, v, args)
}

// settle applies the session settings that the commands "timeout", "escape_all" and "output" have requested. It
// runs after the session has been restored from a command's temporary flag overrides, because restoring the
// session would otherwise discard the new settings.
func (s *Session) settle() {
	if s.NextTimeout > 0 {
		s.Timeout, s.NextTimeout = s.NextTimeout, 0
		s.Close() // reconnect, because the client was opened with the old timeout
		s.Origins.Set("timeout", "timeout")
	}
	if s.NextBytes != nil {
		s.Printer.Bytes, s.NextBytes = *s.NextBytes, nil
		s.Origins.Set("bytes", "escape_all")
	}
	if s.NextFormat != "" {
		s.Printer.Format, s.NextFormat = s.NextFormat, ""
		s.Origins.Set("output", "output")
	}
}

func unknownVerb(words []string) error {
	what := "there is no command " + Quoted(words[0])
	if len(Under(words[0])) > 0 && len(words) > 1 {
		what = "there is no command " + Quoted(words[0]+" "+words[1])
	}
	return unknownCommandError{&UsageError{Text: what, Try: Suggestion(words)}}
}

// unknownCommandError is a usage error that belongs to no verb.
type unknownCommandError struct{ *UsageError }

func (e unknownCommandError) Unwrap() error { return e.UsageError }

// Connect returns the session's client. It opens the client on first use, so that help and usage errors need
// no network access.
func (s *Session) Connect(ctx context.Context) (*client.Client, error) {
	if s.Client != nil {
		return s.Client, nil
	}
	if len(s.Metas) == 0 {
		return nil, Usagef("no meta server given; start the shell with --meta HOST:PORT")
	}
	c, err := s.Open(ctx, s.Metas, s.Proof, s.sameCluster())
	if err != nil {
		return nil, err
	}
	s.Client = c
	return c, nil
}

// reachedCluster returns the ID of the cluster with which the session stays, or 0.
func (s *Session) reachedCluster() int64 {
	if s.Client == nil {
		return s.cluster
	}
	return toolapi.Of(s.Client).FinalCluster()
}

func (s *Session) sameCluster() client.Option {
	return client.WithKnownCluster(s.reachedCluster(), nil)
}

// Open connects to a cluster. The caller must close the client.
//
// The client's timeouts are set here and cannot be changed later. They limit each step of a verb that sets no
// deadline of its own, such as multi_del_range or a scan of an ordered table.
func (s *Session) Open(
	ctx context.Context, metas []string, proof Proof, more ...client.Option,
) (*client.Client, error) {
	if proof.Refusal != nil {
		return nil, Usagef(proof.Refusal.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return client.Open(ctx, metas, append(s.CommandOptions(proof), more...)...)
}

// CommandOptions returns the options for a client that runs commands.
func (s *Session) CommandOptions(proof Proof) []client.Option {
	limit := 2 * s.Timeout // the command's own timeout should expire first
	return append(s.options(proof), client.WithHooks(&s.last, &s.trace),
		client.WithTimeouts(client.Timeouts{Read: limit, Write: limit, Scan: limit, Meta: limit}))
}

func (s *Session) options(proof Proof) []client.Option {
	return append(proof.Options(), s.ClientOptions...)
}

// Proof holds the credentials of a session. The zero value connects without TLS or authentication.
type Proof struct {
	// Cert is either a directory that contains a client certificate, for mutual TLS, or a CA certificate file.
	// A CA certificate only verifies the servers. The session then authenticates with Token or, if Token is
	// empty, with User and Password.
	Cert           string
	Token          string
	User, Password string
	// ClusterID, if not 0, restricts the session to the cluster with this ID.
	ClusterID int64
	// Refusal, if set, makes every attempt to connect with these credentials fail with this error.
	Refusal error
}

// Options returns the client options for these credentials.
func (p Proof) Options() (all []client.Option) {
	if p.Refusal != nil {
		return []client.Option{client.WithDialer(func(context.Context, string, string) (net.Conn, error) { return nil, p.Refusal })}
	}
	if p.ClusterID != 0 {
		all = append(all, client.WithClusterID(p.ClusterID))
	}
	if at, err := os.Stat(p.Cert); err == nil && !at.IsDir() {
		all = append(all, client.WithAuthority(p.Cert))
	} else if p.Cert != "" {
		all = append(all, client.WithCertificate(p.Cert))
	}
	switch {
	case p.Token != "":
		return append(all, client.WithToken(func(context.Context) (string, error) { return p.Token, nil }))
	case p.User != "":
		return append(all, client.WithPassword(p.User, p.Password))
	}
	return all
}

// CurrentTable calls TableNamed for the current table. It returns a usage error if there is no current table.
func (s *Session) CurrentTable(ctx context.Context) (*client.Table, error) {
	if s.Table == "" {
		return nil, Usagef("no table is in use; choose one: add --table <table>, or at the prompt: use <table>")
	}
	return s.TableNamed(ctx, s.Table)
}

// ExistingTable is like CurrentTable, but also fetches the table's partition count from the meta servers.
// This detects a missing table before a long job starts.
func (s *Session) ExistingTable(ctx context.Context) (t *client.Table, partitions int, err error) {
	if t, err = s.CurrentTable(ctx); err == nil {
		partitions, err = s.PartitionsOf(ctx, t)
	}
	return t, partitions, err
}

// SettingsOf fetches the settings of a table from the meta servers.
func (s *Session) SettingsOf(ctx context.Context, table string) (values setting.Values, err error) {
	c, err := s.Connect(ctx)
	if err != nil {
		return values, err
	}
	t, err := admin.New(c).GetTable(ctx, table)
	values, _ = setting.Parse(t.Envs) // a setting that does not parse is not in effect
	return values, err
}

// DefaultTTLOf returns the default_ttl of a table, for use in warnings. It returns 0 if the table has none,
// or if the user is not allowed to read its settings.
func (s *Session) DefaultTTLOf(ctx context.Context, table string) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	values, _ := s.SettingsOf(ctx, table) // empty after an error
	return time.Duration(values.DefaultTTL) * time.Second
}

// PartitionsOf fetches the table's partition count, using the session timeout.
func (s *Session) PartitionsOf(ctx context.Context, t *client.Table) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return t.Partitions(ctx)
}

// UsageError reports an invalid command. Nothing was sent to the servers.
type UsageError struct {
	Text string
	Try  string
}

func (e *UsageError) Error() string { return e.Text }

// Usagef returns a usage error. Despite its name it does no formatting. Whatever follows the first
// "; " in text is shown as advice.
func Usagef(text string) error {
	what, try, _ := strings.Cut(text, "; ")
	return &UsageError{Text: what, Try: try}
}

// IsUsage reports whether err is or wraps a UsageError.
func IsUsage(err error) bool {
	var usage *UsageError
	return errors.As(err, &usage)
}

// Complain prints a usage error that was found before any command ran, and returns the exit status. The "what"
// parameter is the error message. The "shown" parameter is the invalid input, optionally followed by a line with
// a caret that marks the position of the error.
func (s *Session) Complain(what, shown string) int {
	f := render.Failure{What: what, Code: "USAGE", Cause: shown, Exit: ExitUsage}
	people := s.Printer.Format != render.JSON && s.Printer.Format != render.JSONL
	if people {
		f.Cause = ""
	}
	_ = s.Printer.Begin(render.Shape{}).Fail(f, 0)
	if people && shown != "" {
		_, _ = fmt.Fprintln(s.Printer.Err, "  "+strings.ReplaceAll(shown, "\n", "\n  "))
	}
	return f.Exit
}
