package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"unicode"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// The exit statuses of commands, and of the shell that ran them.
const (
	ExitOK          = 0   // done
	ExitFailed      = 1   // the operation failed on the server
	ExitUsage       = 2   // usage error, nothing was sent
	ExitUnreachable = 3   // meta or node not reached, or timeout: not applied
	ExitNotFound    = 4   // not found, or the condition was not met
	ExitRefused     = 5   // no authentication, privilege or confirmation, or a warning in strict mode
	ExitBusy        = 6   // busy or throttled: safe to repeat
	ExitInDoubt     = 7   // sent, no answer: may or may not have happened
	ExitInterrupted = 130 // Ctrl-C
)

const askForRight = "whoami shows who you are logged in as; an administrator can give you the right with grant"

// remedies says, for each error a caller can tell apart, which exit status it
// has and what to try. The first that matches counts.
var remedies = []struct {
	kind error
	exit int
	try  string
}{
	{client.ErrTableReplaced, ExitNotFound, "cluster events shows the swap or rename; check the name, and start again"},
	{client.ErrTableNotFound, ExitNotFound, listTables},
	{client.ErrNotFound, ExitNotFound, ""},
	{client.ErrInvalidArgument, ExitUsage, "help <command> shows the arguments"},
	{client.ErrTooLarge, ExitUsage, "split the value"},
	{client.ErrBusy, ExitBusy, "repeat the command in a moment"},
	{client.ErrOverloaded, ExitBusy, "repeat the command in a moment"},
	{client.ErrDiskFull, ExitBusy, "node disk shows the disks; free space or add a node"},
	{client.ErrStorage, ExitFailed, "doctor shows whether a disk has failed or a replica is damaged"},
	{client.ErrDenied, ExitRefused, askForRight},
	{client.ErrDisabled, ExitRefused,
		"envs get shows what is disabled for the table; after dup switch, write to the other cluster"},
	{client.ErrTimeout, ExitUnreachable,
		"doctor shows whether a node is down or overloaded; timeout <ms> raises the timeout"},
	{client.ErrUnavailable, ExitUnreachable, "node list shows which nodes are alive, and shard list shows the leaders"},
	{client.ErrNotSupported, ExitFailed, "this server does not support the operation; server_info shows the versions"},
	{client.ErrChangesLost, ExitFailed, "start again with --copy, and with new files for the output and the cursor"},
	{client.ErrNoIndex, ExitFailed, "index list shows the indexes, and index create makes one; query --scan reads the whole table"},
	{client.ErrIndexNotReady, ExitBusy, "index list shows the progress; job wait index:TABLE/INDEX waits for it"},
	{admin.ErrIndexExists, ExitFailed, "index list shows the indexes"},
	{admin.ErrTableExists, ExitFailed, "table show <table> shows its partitions, replicas and settings"},
	{admin.ErrBusy, ExitBusy, "repeat the command in a moment"},
	{admin.ErrFrozen, ExitBusy, "node list shows whether enough nodes are alive"},
	{admin.ErrNotReady, ExitUnreachable, "cluster metas lists the meta servers; a majority of them must be running"},
	{admin.ErrState, ExitFailed, "table list -s all shows the state of the tables"},
}

// failureOf converts an error to a message, advice and an exit status. The order of the cases
// matters, since an error can match several. Wrappers that add resume advice come first, and
// cancellation precedes the client errors that may carry it.
func failureOf(err error, verb string) render.Failure {
	var typed *client.Error
	var refused *admin.Error
	var usage *UsageError
	var syntax *parse.SyntaxError
	var no *Refusal
	var remote *admin.Refusal
	var operation *admin.Failure
	var column *render.UnknownColumn
	var rest *Partial
	var scan *StoppedScan
	var misspelt *misspeltTable
	switch {
	case errors.As(err, &misspelt):
		f := failureOf(misspelt.error, verb)
		if f.Try == listTables {
			f.Try = misspelt.advice
		}
		return f
	case errors.As(err, &scan):
		return scan.advise(failureOf(scan.Err, verb))
	case errors.As(err, &rest):
		return rest.advise(failureOf(rest.Err, verb))
	case errors.As(err, &operation):
		return failureOfOperation(operation, verb)
	case errors.As(err, &usage) && strings.HasPrefix(usage.Text, "there is no command"):
		return render.Failure{What: usage.Text, Code: "USAGE", Try: usage.Try, Exit: ExitUsage}
	case errors.As(err, &usage):
		return render.Failure{What: verb + ": " + usage.Text, Code: "USAGE", Try: usage.Try, Exit: ExitUsage}
	case errors.As(err, &column):
		return render.Failure{What: verb + ": " + column.Error(), Code: "USAGE", Exit: ExitUsage}
	case errors.As(err, &no):
		return no.failure()
	case errors.As(err, &remote):
		return failureOfServer(remote, verb)
	case errors.As(err, &syntax):
		return render.Failure{What: syntax.Error(), Code: "SYNTAX",
			Try: "put text in single quotes to have it taken literally", Exit: ExitUsage}
	case isCanceled(err):
		return interrupted(err, verb)
	case errors.As(err, &refused):
		return FailureOfAdmin(refused, verb)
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
	if e, ok := errors.AsType[*client.Error](err); ok && e.Unknown && e.TransactionID != "" {
		f.Try = askForOutcome(e.TransactionID)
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
	if e.Code == code.ACLDeny && e.Cause == nil {
		f.Cause += ": " + missingRight(e.Op, e.Table)
	}
	if e.Code == code.HandlerNotFound && e.Node == "" {
		f.Try = NotMeta
	}
	if e.Code == code.NotImplemented && isTransaction(e) {
		f.Try = "cluster versions shows the release level, and the version of each server"
	}
	if errors.Is(e, client.ErrInvalidArgument) && e.Node != "" {
		f.Exit, f.Cause = ExitFailed, refusedBecause(e)
		if isExplained(e) { // its arguments have been checked, and the cause names the stored value or the id
			f.Try = ""
		}
	}
	if errors.Is(e, client.ErrCannotTell) {
		f.Code, f.Exit, f.Try = "CANNOT_TELL", ExitInDoubt,
			"ask the cluster to which the transaction was sent, or read the records that it writes"
		return f
	}
	if e.Unknown {
		f.Exit = ExitInDoubt
		f.Cause += "; the request had been sent, so it may or may not have been executed"
		f.Try = "read the record back before repeating"
	}
	if e.Unknown && e.TransactionID != "" {
		f.Try = askForOutcome(e.TransactionID)
	}
	return f
}

// askForOutcome is the advice after a transaction whose outcome is unknown.
func askForOutcome(id string) string {
	return fmt.Sprintf("within %.0f minutes, transaction_outcome %s tells whether it was done", client.TransactionIDLifetime.Minutes(), AsWord(id))
}

// isTransaction reports whether e belongs to a transaction across hash keys, whose errors come with their cause.
func isTransaction(e *client.Error) bool { return strings.Contains(e.Op, "transaction") }

// isExplained reports whether a server's refusal of e's arguments comes with its cause.
func isExplained(e *client.Error) bool {
	return isTransaction(e) || slices.Contains([]string{"update", "group", "change-group"}, e.Op) && e.Cause != nil
}

// NotMeta is the advice for an address at which another kind of server answers.
const NotMeta = "check --meta: it must name meta servers, not replica servers"

// refusedBecause says what a server may have meant by an invalid argument: its
// answer is a number without words.
func refusedBecause(e *client.Error) string {
	if isExplained(e) && e.Cause != nil {
		return e.Cause.Error()
	}
	if e.Op == "incr" {
		return "the value is not a decimal number, or the sum does not fit into 64 bits"
	}
	if e.Op == "operate" {
		return "an operation does not fit the type of its bin, or a name or value is not allowed"
	}
	return "the server has rejected the arguments as invalid"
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
		fits: answered(code.ServiceNotActive),
		try:  "this server does not support the operation; server_info shows the versions", exit: ExitFailed},
	{ops: "remote-command", fits: func(e *admin.Error) bool { return silent(e) && errors.Is(e, context.DeadlineExceeded) },
		cause: "timed out waiting for a reply", try: "repeat the command; is the server at TARGET running? node list " +
			"and cluster metas show which servers are alive"},
	{ops: "remote-command status query-disks detect-hotkey",
		fits: silent, try: "is the server at TARGET running? node list and cluster metas show which servers are alive"},
	{fits: silent, try: "check --meta: are the meta servers running? doctor shows which of them respond"},
	{ops: "set-replica-count", fits: answered(code.OperationDisabled),
		cause: "an earlier change of the replica count is still in progress",
		try:   "cluster status shows what it is waiting for, such as another node; repeat the command when it has finished",
		exit:  ExitBusy},
	{ops: "start-compaction", fits: answered(code.OperationDisabled),
		try: "envs get shows what is disabled for the table"},
	{ops: "set-atomic-idempotent", fits: answered(code.OperationDisabled)},
	{ops: "set-envs", fits: answered(code.VersionOutdated), try: "repeat the command", exit: ExitBusy},
	{ops: "control-bulk-load clear-bulk-load", fits: answered(code.InvalidState),
		try: "bulk_load status shows the progress; bulk_load cancel TARGET --forced stops the load"},
	{ops: "control-bulk-load", fits: answered(code.InactiveState),
		try: "bulk_load status shows the result of the last bulk load"},
	{ops: "set-envs", fits: answered(code.InvalidParameters), try: "envs list shows the valid values of each env"},
	{ops: "list-tables get-table query-table list-nodes cluster-info create-table", // no meta server is without them
		fits: answered(code.HandlerNotFound), try: NotMeta},
	{ops: "propose", fits: Unexplained, cause: "the node is unknown, already has a replica of the shard, or has none",
		try: "node list shows the nodes, and shard list shows where the replicas are"},
	{ops: "recall-table", fits: Unexplained, cause: "the name is in use, or is not a valid table name",
		try: "give table recall a new name for the table"},
	{ops: "create-table", fits: Unexplained,
		cause: "the meta servers cannot place the table: its replica count exceeds the number of nodes in service",
		try:   "check node list, and node drain_status for nodes taken out of service; -r sets a lower replica count"},
}

func answered(c code.Code) func(*admin.Error) bool {
	return func(e *admin.Error) bool { return e.Code == c }
}

// silent: nobody answered.
func silent(e *admin.Error) bool {
	return e.Code == code.OK && (errors.Is(e, client.ErrTimeout) || errors.Is(e, client.ErrUnavailable))
}

// Unexplained reports whether a meta server refused an argument without saying why.
func Unexplained(e *admin.Error) bool { return e.Code == code.InvalidParameters && e.Hint == "" }

// FailureOfAdmin shows what a meta server refused, in its own words if it had
// any.
//
// The client cannot tell whether a text command modifies anything, so an unanswered one is reported
// as in doubt only if the verb is an administrative one.
func FailureOfAdmin(e *admin.Error, verb string) render.Failure {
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
		f.Cause += "; it may have been done, or may still be done"
		f.Try = "check whether it took effect before you repeat it"
		if strings.HasSuffix(e.Op, "-table") {
			f.Try += ": table list -s all"
		}
	}
	return f
}

func causeOf(e *admin.Error) string {
	switch {
	case e.Hint != "":
		return e.Hint
	case e.Code == code.ACLDeny:
		return missingRight(e.Op, e.Target)
	case errors.Is(e, client.ErrTableReplaced):
		return client.ErrTableReplaced.Error()
	case errors.Is(e, client.ErrTableNotFound):
		return "there is no such table"
	case e.Code != code.OK:
		return e.Code.Text()
	case e.Cause != nil:
		return e.Cause.Error()
	}
	return e.Kind.Error()
}

// logIn is the advice for a caller who was refused and has shown no credentials.
const logIn = "you are not logged in: set ARION_CERT or --cert to the directory of your certificate, or ARION_TOKEN to a token"

// refusedAsAnonymous reports whether the servers have denied a right to a caller without credentials.
func refusedAsAnonymous(err error) bool {
	return strings.Contains(err.Error(), "the user "+acl.Anonymous+" lacks the right")
}

func remedy(err error) (exit int, try string) {
	if errors.Is(err, client.ErrDenied) && refusedAsAnonymous(err) {
		return ExitRefused, logIn
	}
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
	case errors.Is(err, admin.ErrTableExists) && verb == "backup restore":
		f.Try = "add --as <new_name>; table swap exchanges the tables afterwards"
	case errors.Is(err, admin.ErrState) && verb == "backup restore":
		f.Try = "backup list URL shows the backups, and doctor shows the tables whose archives have no backup"
	case errors.Is(err, fs.ErrNotExist) && strings.HasPrefix(f.Cause, "client options:"):
		f.Try = "check --cert and ARION_CERT: they must name a directory created by arion cert client, or a ca.crt file"
	case code.Of(err) == code.Unauthenticated:
		f.Cause, f.Try = "the servers do not accept this user and password, or this token", "check --user and its password, or ARION_TOKEN; an administrator can set a new password with user passwd"
	case errors.Is(err, client.ErrNeedsTLS):
		f.Cause, f.Try = "tokens and passwords are only sent over TLS, but no CA certificate was given to verify the "+
			"servers", "add --cert ca.crt, or set ARION_CERT"
	case errors.As(err, new(tls.RecordHeaderError)), errors.As(err, new(x509.UnknownAuthorityError)):
		f.Code, f.Try = "UNREACHABLE", "check --cert and ARION_CERT: they must belong to the cluster at --meta"
	case errors.Is(err, client.ErrOtherCluster):
		f.Code, f.Exit = "UNREACHABLE", ExitUnreachable
		f.Try = "check --meta; after replacing a pinned cluster, change --cluster-id or the profile's --pin_cluster_id"
	case errors.Is(err, context.DeadlineExceeded):
		f.Code, f.Exit, f.Try = "TIMED_OUT", ExitUnreachable, "check --meta; node list shows which nodes are alive"
	case errors.Is(err, client.ErrUnavailable):
		f.Code, f.Try = "UNREACHABLE", "check --meta: is a meta server running there?"
		if verb == "doctor" {
			f.Try += " Do not restart any replica server until one is running. " + metasLost
		}
	case errors.Is(err, client.ErrInvalidArgument):
		f.Try = "--meta takes host:port, several separated by commas"
	}
	return f
}

// metasLost is what to do if meta servers never come back.
const metasLost = "If their disks are permanently lost, see arion meta rebuild --help"

// Quoted writes text in quotes, with the escapes that the shell reads.
func Quoted(text string) string { return string(render.AppendQuoted(nil, []byte(text))) }

// AsWord writes text as one word of a command, in quotes only where it needs them.
func AsWord(text string) string {
	plain := text != "" && !strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.:", r)
	})
	if plain {
		return text
	}
	return Quoted(text)
}

// isCanceled tells Ctrl-C from a failure.
func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, client.ErrCanceled)
}

// stoppedKinds give the code and the exit status of each kind of admin.Failure. An exit status of 0 is
// that of the cause, and ExitInDoubt gives way to an interrupt.
var stoppedKinds = map[error]struct {
	code string
	exit int
}{
	client.ErrNotFound: {CodeNotFound, ExitNotFound}, client.ErrUnavailable: {"UNREACHABLE", ExitUnreachable}, admin.ErrBusy: {"BUSY", ExitBusy},
	admin.ErrUnfinished: {"UNFINISHED", ExitInDoubt}, admin.ErrIncomplete: {"INCOMPLETE", ExitFailed}, admin.ErrNotSending: {"TIMEOUT", ExitInDoubt},
	admin.ErrDenialSet: {"DENIAL_SET", ExitFailed}, admin.ErrRestored: {"RESTORED", ExitFailed}, admin.ErrCannotTakeOver: {"UNAVAILABLE", 0},
	admin.ErrTablesDiffer: {"TABLES_DIFFER", ExitFailed}, admin.ErrNotCompared: {"NOT_COMPARED", 0}, admin.ErrHalfSwitched: {"UNAVAILABLE", ExitInDoubt},
	admin.ErrCannotTell: {"CANNOT_TELL", ExitFailed},
}

// failureOfOperation describes an operation that package admin has stopped.
func failureOfOperation(e *admin.Failure, verb string) render.Failure {
	if errors.Is(e.Kind, client.ErrInvalidArgument) {
		return failureOf(&UsageError{Text: e.What, Try: e.Advice}, verb)
	}
	kind := stoppedKinds[e.Kind]
	switch {
	case kind.exit == ExitInDoubt:
		kind.exit = ExitHalfDone(e.Cause)
	case kind.exit == 0 && e.Cause != nil:
		kind.exit = failureOf(e.Cause, verb).Exit
	}
	return render.Failure{What: e.What, Code: cmp.Or(kind.code, "FAILED"), Cause: e.Why, Try: e.Advice, Exit: cmp.Or(kind.exit, ExitFailed)}
}

// ExitHalfDone is the exit status of a command that err has stopped after it may have changed something.
func ExitHalfDone(err error) int {
	if isCanceled(err) {
		return ExitInterrupted
	}
	return ExitInDoubt
}

// AfterStart corrects the exit status of an error that came after the verb had changed something.
// ExitUnreachable, ExitBusy and ExitRefused would tell a script that nothing was applied.
// They become ExitInDoubt, with what has happened and the advice try. Errors that
// state an outcome, and nil, are returned as they are.
func (c *Run) AfterStart(err error, what, try string) error {
	misleading := []int{ExitUnreachable, ExitBusy, ExitRefused, ExitInDoubt}
	if err == nil || !slices.Contains(misleading, failureOf(err, c.Verb).Exit) {
		return err
	}
	return &Refusal{Code: "UNFINISHED", What: what, Cause: err.Error(), Try: try, Exit: ExitInDoubt}
}

// failureOfServer describes the error reply to a text command. An unknown outcome matters only for
// a verb that changes something. Users of remote_command get the server's own words, since they
// type text commands and not verbs.
func failureOfServer(e *admin.Refusal, verb string) render.Failure {
	if admin.IsUnknownOutcome(e) && Changes(strings.Fields(verb)) {
		return render.Failure{What: verb + ": no outcome", Code: "IN_DOUBT", Cause: e.Text, Try: "check whether it took effect before you repeat it", Exit: ExitInDoubt}
	}
	f := render.Failure{What: verb + ": the server refused", Code: "REFUSED_BY_SERVER", Cause: e.Text, Try: e.Try, Exit: ExitFailed}
	switch {
	case errors.Is(e, client.ErrDenied):
		f.Exit, f.Try = remedy(e)
	case refusedAsAnonymous(e): // from a server that sends no codes
		f.Try = logIn
	case errors.Is(e, admin.ErrNotReady):
		f.Try = "repeat the command in a moment; cluster metas shows which meta server leads"
	case errors.Is(e, admin.ErrBusy):
		f.Try = cmp.Or(f.Try, "repeat the command when the current operation has finished")
	}
	if verb != "remote_command" {
		f.Cause = InShell.Replace(f.Cause)
		f.Try = cmp.Or(f.Try, "help "+verb+" shows the arguments")
	}
	return f
}
