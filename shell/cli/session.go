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
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
)

// DefaultTimeout of one command. Scans take it per page.
const DefaultTimeout = 5 * time.Second

// Session is what commands share: where they connect and how they print.
// Commands run one at a time.
type Session struct {
	Metas []string
	Table string // the current one; empty = none
	Proof
	Timeout time.Duration
	Printer *render.Printer
	Stdin   io.Reader // what the argument - reads; nil = the terminal is the script
	Version string
	// ClientOptions are added to those of every connection, such as a dialer.
	ClientOptions []client.Option
	// Interactive: a person types, and administration is read-only until Enabled.
	Interactive bool
	Enabled     bool
	Yes         bool // changes need no confirmation
	Profile     *profile.Profile
	Profiles    profile.Store
	Origins     Origins // where the settings come from
	// Allow is set when the session runs inside a server on behalf of a remote user. It is called
	// with a verb's canonical name and returns an error to forbid it. A non-nil Allow also disables
	// file: arguments, resume files and --yes. Verbs that open files themselves, such as export,
	// must be forbidden by Allow.
	Allow func(verb string) error
	// HideKeys keeps the keys of records out of hot_keys and slow_log.
	HideKeys bool
	// Strict is the program's --strict or ARION_STRICT. If it is nil, the profile decides.
	Strict *bool
	// At is the file and line of the script that the command is from.
	At string
	// Variables are those of the running script, for commands that parse further lines of it.
	Variables map[string]string
	// Queued holds the commands that were entered with the running one, on its line or in one paste,
	// and have yet to run. check_and_mutate takes its mutations from here before it calls More.
	// Confirmations and passwords never come from here.
	Queued [][]parse.Word
	// More reads one more line for a command that asks for it. io.EOF ends.
	More func(prompt string) (string, error)
	// Secret is More without an echo; nil where nobody types.
	Secret func(prompt string) (string, error)
	// Ask reads an answer from the terminal on which a single command was typed. It is nil for scripts,
	// and if any standard stream is redirected.
	Ask func(prompt string) (string, error)
	// AcceptAmbiguous, if set, decides whether a change runs although its arguments may mean something else.
	// The warnings about them have been printed.
	AcceptAmbiguous func(warnings []string) bool
	// ScriptLine reads the next line of the running script. It is nil if none runs.
	ScriptLine func() (string, error)
	// Source runs a script file, and returns its status. It is nil outside scripts and the prompt.
	Source func(ctx context.Context, path, encoding string) (int, error)
	Prompt Prompt // nil unless a person types
	Output Output

	Client   *client.Client
	scope    *scope // nil between commands
	last     lastCall
	trace    trace
	names    names
	models   map[string]knownModel // by table
	rest     *rest                 // of the last long result
	paging   bool                  // a command that shows pages is running
	Quitting bool
	Failed   bool // the last command; see Stops
	// What timeout, escape_all and output choose. The flags of a command are for the command
	// alone, so these take effect once it is over.
	NextTimeout time.Duration
	NextBytes   *render.ByteForm
	NextFormat  render.Format
}

// Prompt is what commands may do with the prompt.
type Prompt interface {
	// History returns the earlier lines, the oldest first.
	History() []string
	// Offer puts a text into the next line, where Enter runs it.
	Offer(text string)
}

// NextLine reads a further line of the running command from where its first one came. That differs from More in a
// script that runs at the prompt.
func (s *Session) NextLine(prompt string) (string, error) {
	if s.ScriptLine != nil {
		return s.ScriptLine()
	}
	return s.More(prompt)
}

// lastCall is a hook of the client that remembers where the latest call went, for the footer. The
// client runs it on its own goroutines, before it hands the call's result to the verb.
type lastCall struct {
	mu    sync.Mutex
	event client.CallEvent
}

// OnCall keeps the event.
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

// Quit tells whether exit was typed.
func (s *Session) Quit() bool { return s.Quitting }

// Stops tells whether a script ends after the last command, which gave this status. ExitNotFound
// is an answer when it is about a record or a condition, and an error when a table is missing.
func (s *Session) Stops(status int) bool {
	return status != ExitOK && (status != ExitNotFound || s.Failed)
}

// Close closes the client and forgets the cached table models. The session stays usable and
// reconnects on the next command.
func (s *Session) Close() {
	clear(s.models)
	if s.Client != nil {
		s.Client.Close()
		s.Client = nil
	}
}

// Run executes one command and prints its result. It gives the exit status of
// the command; see Exit… for the meanings.
//
// words must not be empty. Errors are printed, not returned. Run may be re-entered by a verb, as
// watch does, but must not be called concurrently.
func (s *Session) Run(ctx context.Context, words []parse.Word) int {
	words = reorder(words)
	texts := parse.Texts(words)
	if s.Printer.Screen != nil {
		s.Printer.Width, _ = s.Printer.Screen()
	}
	s.last.OnCall(client.CallEvent{}) // calls on bins tell no hook: their footer must not show an earlier call
	s.Failed = false
	inv := &Invocation{Session: s, begin: time.Now(), Verb: texts[0], typed: texts}
	v, used := Find(texts)
	if v == nil && wantsHelp(words[1:]) { // of a noun, as of a verb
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
	if v.Changes { // a name may be that of another table afterwards
		defer clear(s.models)
	}
	return inv.execute(ctx, v, args)
}

// settle applies the settings chosen by the verbs timeout, escape_all and output. It runs after the
// per-command flags have been undone, which would otherwise revert them.
func (s *Session) settle() {
	if s.NextTimeout > 0 {
		s.Timeout, s.NextTimeout = s.NextTimeout, 0
		s.Close() // the client has the old one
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
	return &UsageError{Text: what, Try: Suggestion(words)}
}

// Connect opens the client at first use, so that help and mistakes need no
// network.
func (s *Session) Connect(ctx context.Context) (*client.Client, error) {
	if s.Client != nil {
		return s.Client, nil
	}
	if len(s.Metas) == 0 {
		return nil, Usagef("no meta server given; start the shell with --meta HOST:PORT")
	}
	c, err := s.Open(ctx, s.Metas, s.Proof)
	if err != nil {
		return nil, err
	}
	s.Client = c
	return c, nil
}

// Open connects to a cluster. The caller must close the client.
//
// The client's timeouts are fixed here. They are what bounds each step of a verb that sets no
// deadline itself, such as multi_del_range or the scan of an ordered table.
func (s *Session) Open(ctx context.Context, metas []string, proof Proof) (*client.Client, error) {
	if proof.Refusal != nil {
		return nil, Usagef(proof.Refusal.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return client.Open(ctx, metas, s.CommandOptions(proof)...)
}

// CommandOptions are the options of a client that runs commands.
func (s *Session) CommandOptions(proof Proof) []client.Option {
	limit := 2 * s.Timeout // the command's own limit is to come first
	return append(s.options(proof), client.WithHooks(&s.last, &s.trace),
		client.WithTimeouts(client.Timeouts{Read: limit, Write: limit, Scan: limit, Meta: limit}))
}

func (s *Session) options(proof Proof) []client.Option {
	return append(proof.Options(), s.ClientOptions...)
}

// Proof holds the credentials of a session. The zero value connects without TLS or authentication.
type Proof struct {
	// Cert is either a directory with a client certificate, for mutual TLS, or the file of a CA
	// certificate. The latter only verifies the servers, and the session then authenticates with
	// Token or, if that is empty, with User and Password.
	Cert           string
	Token          string
	User, Password string
	// ClusterID, unless 0, is the only cluster that may get requests.
	ClusterID int64
	// Refusal, if set, is why no connection may be made with these credentials.
	Refusal error
}

// Options are those of the client.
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

// CurrentTable is TableNamed for the current table.
func (s *Session) CurrentTable(ctx context.Context) (*client.Table, error) {
	if s.Table == "" {
		return nil, Usagef("no table is in use; choose one: add --table <table>, or at the prompt: use <table>")
	}
	return s.TableNamed(ctx, s.Table)
}

// ExistingTable is like table, but asks the meta servers for its partition count. That reports a
// missing table before a long job begins.
func (s *Session) ExistingTable(ctx context.Context) (t *client.Table, partitions int, err error) {
	if t, err = s.CurrentTable(ctx); err == nil {
		partitions, err = s.PartitionsOf(ctx, t)
	}
	return t, partitions, err
}

// SettingsOf asks for the settings of a table.
func (s *Session) SettingsOf(ctx context.Context, table string) (values setting.Values, err error) {
	c, err := s.Connect(ctx)
	if err != nil {
		return values, err
	}
	t, err := admin.New(c).GetTable(ctx, table)
	values, _ = setting.Parse(t.Envs) // what does not parse is not in force
	return values, err
}

// DefaultTTLOf returns the default_ttl of a table, for a warning. It is 0 if the table has none, and if
// the user may not read its settings.
func (s *Session) DefaultTTLOf(ctx context.Context, table string) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	values, _ := s.SettingsOf(ctx, table) // empty after an error
	return time.Duration(values.DefaultTTL) * time.Second
}

// PartitionsOf gives the number of partitions, within the time of one command.
func (s *Session) PartitionsOf(ctx context.Context, t *client.Table) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return t.Partitions(ctx)
}

// UsageError is a mistake of the user: nothing was sent.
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

// IsUsage tells usage errors from others.
func IsUsage(err error) bool {
	var usage *UsageError
	return errors.As(err, &usage)
}

// Complain shows a mistake found before any command ran. shown is the text it
// is about, perhaps with a caret below.
func (s *Session) Complain(what, shown string) int {
	f := render.Failure{What: what, Code: "USAGE", Cause: shown, Exit: ExitUsage}
	people := s.Printer.Format != render.JSON && s.Printer.Format != render.JSONL
	if people {
		f.Cause = ""
	}
	_ = s.Printer.Begin(render.Shape{}).Fail(f, 0)
	if people && shown != "" {
		fmt.Fprintln(s.Printer.Err, "  "+strings.ReplaceAll(shown, "\n", "\n  "))
	}
	return f.Exit
}
