package command

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"unicode"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// The exit statuses of commands, and of the shell that ran them.
const (
	ExitOK          = 0
	ExitFailed      = 1   // the operation failed on the server
	ExitUsage       = 2   // usage error, nothing was sent
	ExitUnreachable = 3   // meta or node not reached, or timeout: not applied
	ExitNotFound    = 4   // not found, or the condition was not met
	ExitRefused     = 5   // authentication or privilege
	ExitBusy        = 6   // busy or throttled: safe to repeat
	ExitInDoubt     = 7   // sent, no answer: may or may not have happened
	ExitInterrupted = 130 // Ctrl-C
)

// remedies says, for each error a caller can tell apart, which exit status it
// has and what to try. The first that matches counts.
var remedies = []struct {
	kind error
	exit int
	try  string
}{
	{client.ErrTableNotFound, ExitNotFound, "ls shows the tables; create <table> makes one"},
	{client.ErrNotFound, ExitNotFound, ""},
	{client.ErrInvalidArgument, ExitUsage, "help <command> shows what it takes"},
	{client.ErrTooLarge, ExitUsage, "split the value"},
	{client.ErrBusy, ExitBusy, "the same command again in a moment"},
	{client.ErrOverloaded, ExitBusy, "the same command again in a moment"},
	{client.ErrDiskFull, ExitBusy, "nodes -d shows the disks; free space or add a node"},
	{client.ErrDenied, ExitRefused, "whoami shows who you are logged in as; an administrator can give you the right with grant"},
	{client.ErrDisabled, ExitRefused, "get_app_envs shows what is switched off for the table; after dup switch, write to the other cluster"},
	{client.ErrTimeout, ExitUnreachable, "nodes shows who is alive; timeout <ms> gives more time"},
	{client.ErrUnavailable, ExitUnreachable, "nodes shows who is alive; app <table> -d shows who leads"},
	{client.ErrNotSupported, ExitFailed, "server_info shows the versions: this server does not offer it"},
	{client.ErrChangesLost, ExitFailed, "begin anew with --copy, and with new files for the output and the cursor"},
	{admin.ErrTableExists, ExitFailed, "table show <table> tells what it is like"},
	{admin.ErrBusy, ExitBusy, "the same command again in a moment"},
	{admin.ErrFrozen, ExitBusy, "nodes shows who is alive: perhaps too few are"},
	{admin.ErrNotReady, ExitUnreachable, "cluster_info shows the metas; most of them must be up"},
	{admin.ErrState, ExitFailed, "ls -s all shows the state of the tables"},
}

// failureOf converts an error to a message, advice and an exit status. The order of the cases
// matters, since an error can match several. Wrappers that add resume advice come first, and
// cancellation precedes the client errors that may carry it.
func failureOf(err error, verb string) render.Failure {
	var typed *client.Error
	var refused *admin.Error
	var usage *usageError
	var syntax *parse.SyntaxError
	var no *refusal
	var remote *survey.Refusal
	var column *render.UnknownColumn
	var rest *partial
	var scan *stopped
	switch {
	case errors.As(err, &scan):
		return scan.advise(failureOf(scan.err, verb))
	case errors.As(err, &rest):
		return rest.advise(failureOf(rest.err, verb))
	case errors.As(err, &usage) && strings.HasPrefix(usage.text, "there is no command"):
		return render.Failure{What: usage.text, Code: "USAGE", Try: usage.try, Exit: ExitUsage}
	case errors.As(err, &usage):
		return render.Failure{What: verb + ": " + usage.text, Code: "USAGE", Try: usage.try, Exit: ExitUsage}
	case errors.As(err, &column):
		return render.Failure{What: verb + ": " + column.Error(), Code: "USAGE", Exit: ExitUsage}
	case errors.As(err, &no):
		return no.failure()
	case errors.As(err, &remote):
		return failureOfServer(remote, verb)
	case errors.As(err, &syntax):
		return render.Failure{What: syntax.Error(), Code: "SYNTAX", Try: "quote with '…' what must be taken as it stands", Exit: ExitUsage}
	case isCanceled(err):
		return interrupted(err, verb)
	case errors.As(err, &refused):
		return failureOfAdmin(refused, verb)
	case errors.As(err, &typed):
		return failureOfCall(typed)
	}
	return other(err, verb)
}

func interrupted(err error, verb string) render.Failure {
	f := render.Failure{What: verb + ": interrupted", Code: "INTERRUPTED", Exit: ExitInterrupted}
	if client.IsUnknownOutcome(err) || admin.IsUnknownOutcome(err) && Changes(strings.Fields(verb)) {
		f.Cause = "the request had been sent: it may have been executed"
	}
	return f
}

// failureOfCall describes a failed record operation. An unknown outcome overrides every other exit
// status, so that a script does not take the write for one that is safe to repeat.
func failureOfCall(e *client.Error) render.Failure {
	f := render.Failure{What: place(e), Code: codeName(e.Code, e.Kind), Cause: e.Kind.Error()}
	f.Exit, f.Try = remedy(e)
	if e.Cause != nil {
		f.Cause += ": " + e.Cause.Error()
	}
	if e.Code == code.HandlerNotFound && e.Node == "" {
		f.Try = notMeta
	}
	if errors.Is(e, client.ErrInvalidArgument) && e.Node != "" {
		f.Exit, f.Cause = ExitFailed, refusedBecause(e)
	}
	if e.Unknown {
		f.Exit = ExitInDoubt
		f.Cause += "; the request had been sent, so it may or may not have been executed"
		f.Try = "read the record back before repeating"
	}
	return f
}

const notMeta = "check --meta: it must name meta servers, not replica servers"

// refusedBecause says what a server may have meant by an invalid argument: its
// answer is a number without words.
func refusedBecause(e *client.Error) string {
	if e.Op == "incr" {
		return "the value is no decimal number, or the sum does not fit into 64 bits"
	}
	if e.Op == "operate" {
		return "an operation does not fit the type of its bin, or a name or value is not allowed"
	}
	return "the server takes no such arguments"
}

// refusals say what to make of a failure of administration where its code alone says
// too little. The first that fits counts.
var refusals = []struct {
	ops        string // the operations, separated by blanks; empty = all
	fits       func(*admin.Error) bool
	cause, try string // empty = what the code says; TARGET is the table or node
	exit       int
}{
	{ops: "start-compaction query-compaction double-partitions propose detect-hotkey diagnose",
		fits: answered(code.ServiceNotActive), try: "server_info shows the versions: this server does not offer it", exit: ExitFailed},
	{ops: "remote-command status query-disks detect-hotkey",
		fits: silent, try: "does the server at TARGET run? node list and cluster metas show who is alive"},
	{fits: silent, try: "check --meta: do the meta servers run? doctor tells which answer"},
	{ops: "set-envs", fits: answered(code.VersionOutdated), try: "the same command again", exit: ExitBusy},
	{ops: "control-bulk-load clear-bulk-load", fits: answered(code.InvalidState), try: "bulk_load status shows how far it is; bulk_load cancel TARGET --forced ends it"},
	{ops: "control-bulk-load", fits: answered(code.InactiveState), try: "bulk_load status shows how the last one has ended"},
	{ops: "set-envs", fits: answered(code.InvalidParameters), try: "envs list shows what each env takes"},
	{ops: "list-tables get-table query-table list-nodes cluster-info create-table", // no meta server is without them
		fits: answered(code.HandlerNotFound), try: notMeta},
	{ops: "propose", fits: unexplained, cause: "the node is not known, holds a replica already, or holds none",
		try: "node list shows the nodes, shard list who holds what"},
	{ops: "recall-table", fits: unexplained, cause: "the name is in use, or not one that a table can have",
		try: "table recall takes a new name"},
	{ops: "create-table", fits: unexplained,
		cause: "the meta servers cannot place it: fewer nodes are in service than it has replicas",
		try:   "node list, and node drain_status for nodes taken out of service; -r asks for fewer replicas"},
}

func answered(c code.Code) func(*admin.Error) bool {
	return func(e *admin.Error) bool { return e.Code == c }
}

// silent: nobody answered.
func silent(e *admin.Error) bool {
	return e.Code == code.OK && (errors.Is(e, client.ErrTimeout) || errors.Is(e, client.ErrUnavailable))
}

func unexplained(e *admin.Error) bool { return e.Code == code.InvalidParameters && e.Hint == "" }

// failureOfAdmin shows what a meta server refused, in its own words if it had
// any.
//
// The client cannot tell whether a text command modifies anything, so an unanswered one is reported
// as in doubt only if the verb is an administrative one.
func failureOfAdmin(e *admin.Error, verb string) render.Failure {
	what := strings.TrimSpace(strings.ReplaceAll(e.Op, "-", " ") + " " + e.Target)
	f := render.Failure{What: what, Code: codeName(e.Code, e.Kind), Cause: causeOf(e)}
	f.Exit, f.Try = remedy(e)
	if f.Exit == ExitUsage && e.Code != code.OK {
		f.Exit = ExitFailed // it was sent
	}
	for _, r := range refusals {
		if (r.ops == "" || slices.Contains(strings.Fields(r.ops), e.Op)) && r.fits(e) {
			f.Cause, f.Exit = cmp.Or(r.cause, f.Cause), cmp.Or(r.exit, f.Exit)
			f.Try = strings.ReplaceAll(r.try, "TARGET", e.Target)
			break
		}
	}
	if e.Unknown && (e.Op != "remote-command" || Changes(strings.Fields(verb))) {
		f.Exit = ExitInDoubt
		f.Cause += "; it may have been done, or may be yet"
		f.Try = "look whether it happened before repeating"
		if strings.HasSuffix(e.Op, "-table") {
			f.Try += ": ls -s all"
		}
	}
	return f
}

func causeOf(e *admin.Error) string {
	switch {
	case e.Hint != "":
		return e.Hint
	case errors.Is(e, client.ErrTableNotFound):
		return "there is no such table"
	case e.Code != code.OK:
		return e.Code.Text()
	case e.Cause != nil:
		return e.Cause.Error()
	}
	return e.Kind.Error()
}

func remedy(err error) (exit int, try string) {
	for _, r := range remedies {
		if errors.Is(err, r.kind) {
			return r.exit, r.try
		}
	}
	return ExitFailed, ""
}

// place says what was done where: "set users/2.7 on 10.0.0.3:34801".
func place(e *client.Error) string {
	// The error's own text begins with it, up to the kind.
	what, _, _ := strings.Cut(e.Error(), ": "+e.Kind.Error())
	return what
}

// codeName is the name a script can rely on: the server's own, or that of the
// client's decision.
func codeName(c code.Code, kind error) string {
	if c != code.OK {
		return c.String()
	}
	return strings.ToUpper(strings.ReplaceAll(kind.Error(), " ", "_"))
}

// other covers what is neither the user's mistake nor a call's failure: no meta
// server, a timeout before a call began, a closed pipe.
func other(err error, verb string) render.Failure {
	f := render.Failure{What: verb + " failed", Code: "FAILED", Cause: err.Error()}
	f.Exit, f.Try = remedy(err)
	switch {
	case errors.Is(err, client.ErrNeedsTLS):
		f.Cause, f.Try = "a token or password is sent over TLS only, and no authority is given to verify the servers", "add --cert ca.crt, or set ARION_CERT"
	case errors.As(err, new(tls.RecordHeaderError)), errors.As(err, new(x509.UnknownAuthorityError)):
		f.Code, f.Try = "UNREACHABLE", "check --cert and ARION_CERT: they must belong to the cluster at --meta"
	case errors.Is(err, context.DeadlineExceeded):
		f.Code, f.Exit, f.Try = "TIMED_OUT", ExitUnreachable, "check --meta; nodes shows who is alive"
	case errors.Is(err, client.ErrUnavailable):
		f.Code, f.Try = "UNREACHABLE", "check --meta: is a meta server running there?"
		if verb == "doctor" {
			f.Try += " Until one is, restart no replica server. " + metasLost
		}
	case errors.Is(err, client.ErrInvalidArgument):
		f.Try = "--meta takes host:port, several separated by commas"
	}
	return f
}

// metasLost is what to do if meta servers never come back.
const metasLost = "If their disks are lost for good: arion meta rebuild --help"

func quoted(text string) string { return string(render.AppendQuoted(nil, []byte(text))) }

// asWord writes text as one word of a command, in quotes only where it needs them.
func asWord(text string) string {
	plain := text != "" && !strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.:", r)
	})
	if plain {
		return text
	}
	return quoted(text)
}

// isCanceled tells Ctrl-C from a failure.
func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, client.ErrCanceled)
}
