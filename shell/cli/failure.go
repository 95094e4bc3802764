package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// Exit statuses of a command. The shell process exits with the same values.
const (
	ExitOK          = 0   // success
	ExitFailed      = 1   // the operation failed on the server
	ExitUsage       = 2   // usage error, nothing was sent
	ExitUnreachable = 3   // server unreachable or timeout; the change was not applied
	ExitNotFound    = 4   // not found, or the condition was not met
	ExitRefused     = 5   // not authenticated, authorised or confirmed, or a warning in strict mode
	ExitBusy        = 6   // busy or throttled; safe to retry
	ExitInDoubt     = 7   // sent but not answered; the change may have been applied
	ExitInterrupted = 130 // Ctrl-C
)

const askForRight = "whoami shows who you are logged in as; an administrator can give you the right with grant"

// remedies maps each kind of client error to an exit status and advice. The first match is used.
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

// failureOf converts an error to a message, advice and an exit status. The order of the cases matters,
// because an error can match several of them. Wrappers that add advice on resuming come first, and
// cancellation is checked before the client errors that may wrap it.
func failureOf(err error, verb string) render.Failure {
	var typed *client.Error
	var refused *admin.Error
	var usage *UsageError
	var unknown unknownCommandError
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
	case errors.As(err, &unknown):
		return render.Failure{What: unknown.Text, Code: "USAGE", Try: unknown.Try, Exit: ExitUsage}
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
			Try: "put text in single quotes to pass it literally", Exit: ExitUsage}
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
		f.Cause = "the request was already sent and may have been executed"
	}
	if e, ok := errors.AsType[*client.Error](err); ok && e.Unknown && e.TransactionID != "" {
		f.Try = askForOutcome(e.TransactionID)
	}
	return f
}

// retainedSince finds the earliest possible start in a shard's refusal to start a change feed at a time.
var retainedSince = regexp.MustCompile(`retains its changes only since (\S+),`)

// failureOfCall describes a failed record operation. An unknown outcome overrides every other exit status, so
// that a script does not assume that the write is safe to retry.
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
	if since := retainedSince.FindStringSubmatch(f.Cause); since != nil && errors.Is(e, client.ErrChangesLost) {
		f.Try = "give a time from " + since[1] + " on, or the word oldest for all retained changes"
	}
	if e.Code == code.NotImplemented && isTransaction(e) {
		f.Try = "cluster versions shows the release level, and the version of each server"
	}
	if errors.Is(e, client.ErrInvalidArgument) && e.Node != "" {
		f.Exit, f.Cause = ExitFailed, refusedBecause(e)
		if isExplained(e) { // the shell has validated the arguments, so the cause concerns the stored value or the ID
			f.Try = ""
		}
	}
	if errors.Is(e, client.ErrCannotTell) {
		f.Code, f.Exit = "CANNOT_TELL", ExitInDoubt
		f.Try = "ask the cluster to which the transaction was sent, or read the records that it writes"
		return f
	}
	if e.Unknown {
		f.Exit = ExitInDoubt
		f.Cause += "; the request was already sent, so it may or may not have been executed"
		f.Try = "read the record back to check the outcome before retrying"
	}
	if e.Unknown && e.TransactionID != "" {
		f.Try = askForOutcome(e.TransactionID)
	}
	return f
}

// askForOutcome returns the advice for a transaction whose outcome is unknown.
func askForOutcome(id string) string {
	return fmt.Sprintf("run transaction_outcome %[2]s within %.0[1]f minutes to find out whether it was committed",
		client.TransactionIDLifetime.Minutes(), AsWord(id))
}

// isTransaction reports whether e comes from a transaction across hash keys. Such errors include their cause.
func isTransaction(e *client.Error) bool { return strings.Contains(e.Op, "transaction") }

// isExplained reports whether e is from an operation for which the server explains why it rejected the
// arguments.
func isExplained(e *client.Error) bool {
	return isTransaction(e) || slices.Contains([]string{"update", "group", "change-group"}, e.Op) && e.Cause != nil
}

// NotMeta is the advice for an address that responds but is not a meta server.
const NotMeta = "check --meta: it must name meta servers, not replica servers"

// refusedBecause returns the likely reason for an invalid-argument error. For most operations the server
// sends only an error code.
func refusedBecause(e *client.Error) string {
	if e.Op == "incr" {
		return "the value is not a decimal number, or the sum would overflow a 64-bit integer"
	}
	if e.Op == "operate" {
		return "an operation is not valid for the bin's type, or a name or value is not allowed"
	}
	if e.Cause != nil {
		return e.Cause.Error()
	}
	return "the server has rejected the arguments as invalid"
}

// refusals gives a more specific cause, advice or exit status for administrative errors whose code alone is
// not informative. The first match is used.
var refusals = []struct {
	ops        string // space-separated operation names; empty matches all
	fits       func(*admin.Error) bool
	cause, try string // an empty cause keeps the default; TARGET in try is replaced by the table or node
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
	{ops: "list-tables get-table query-table list-nodes cluster-info create-table", // every meta server implements these
		fits: answered(code.HandlerNotFound), try: NotMeta},
	{ops: "propose", fits: Unexplained, cause: "the node is unknown, already has a replica of the shard, or has none",
		try: "node list shows the nodes, and shard list shows where the replicas are"},
	{ops: "recall-table", fits: Unexplained, cause: "the name is in use, or is not a valid table name",
		try: "specify a new name: table recall <table> <new_name>"},
	{ops: "create-table", fits: Unexplained,
		cause: "the meta servers cannot place the table: its replica count exceeds the number of nodes in service",
		try:   "check node list, and node drain_status for nodes taken out of service; -r sets a lower replica count"},
}

func answered(c code.Code) func(*admin.Error) bool {
	return func(e *admin.Error) bool { return e.Code == c }
}

// silent reports whether the call failed because no server replied.
func silent(e *admin.Error) bool {
	return e.Code == code.OK && (errors.Is(e, client.ErrTimeout) || errors.Is(e, client.ErrUnavailable))
}

// Unexplained reports whether a meta server rejected an argument without giving a reason.
func Unexplained(e *admin.Error) bool { return e.Code == code.InvalidParameters && e.Hint == "" }

// FailureOfAdmin describes a failed administrative call. It uses the meta server's error message if there is
// one.
//
// The client cannot tell whether a text command (a command line that a server executes) modifies anything. If
// such a command gets no reply, FailureOfAdmin therefore reports an unknown outcome (ExitInDoubt) only if the
// shell command named by verb makes changes.
func FailureOfAdmin(e *admin.Error, verb string) render.Failure {
	what := strings.TrimSpace(strings.ReplaceAll(e.Op, "-", " ") + " " + e.Target)
	f := render.Failure{What: what, Code: codeName(e.Code, e.Kind), Cause: causeOf(e)}
	f.Exit, f.Try = remedy(e)
	if f.Exit == ExitUsage && e.Code != code.OK {
		f.Exit = ExitFailed // ExitUsage would imply that nothing was sent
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
		f.Cause += "; the operation may have taken effect, or may take effect later"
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

// logIn is the advice for a caller who was denied access and presented no credentials.
const logIn = "you are not logged in: set ARION_CERT or --cert to the directory of your certificate, or ARION_TOKEN to a token"

func remedy(err error) (exit int, try string) {
	e, ok := errors.AsType[*client.Error](err)
	if ok && e.Op == "wipe" && errors.Is(err, client.ErrBusy) {
		return ExitBusy, "doctor shows whether earlier wipes are waiting for something; otherwise repeat the command"
	}
	for _, r := range remedies {
		if errors.Is(err, r.kind) {
			return r.exit, r.try
		}
	}
	return ExitFailed, ""
}

// place returns the operation and the location of an error, such as "set users/2.7 on 10.0.0.3:34801".
func place(e *client.Error) string {
	// This is the part of the error's text that precedes the kind.
	what, _, _ := strings.Cut(e.Error(), ": "+e.Kind.Error())
	return what
}

// codeName returns the error code for scripts: the server's code if there is one, and otherwise the code of the kind
// of error.
func codeName(c code.Code, kind error) string {
	if c != code.OK {
		return c.String()
	}
	return cmp.Or(codesOfKinds[kind], "FAILED")
}

// other describes an error that is neither a usage error nor a failed call. Examples are unreachable meta
// servers, a timeout that expired before a call was sent, and a closed pipe.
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
	case strings.Contains(f.Cause, "tls: unknown certificate authority"): // package tls exports no type for its alerts
		f.Code, f.Try = "UNREACHABLE", "the server does not trust the CA of your certificate: check --cert and "+
			"ARION_CERT; if the CA was replaced, create a new certificate with arion cert client"
	case errors.Is(err, client.ErrOtherCluster):
		f.Code, f.Exit = "UNREACHABLE", ExitUnreachable
		f.Try = "check --meta before you retry; if the cluster was replaced, restart the shell, and change any " +
			"--cluster-id or --pin_cluster_id"
	case errors.Is(err, context.DeadlineExceeded):
		f.Code, f.Exit, f.Try = "TIMED_OUT", ExitUnreachable, "check --meta; node list shows which nodes are alive"
	case errors.Is(err, client.ErrUnavailable):
		f.Code, f.Try = "UNREACHABLE", "check --meta: is a meta server running there?"
		if verb == "doctor" {
			f.Try += " Do not restart any replica server until one is running. " + metasLost
		}
	case errors.Is(err, client.ErrInvalidArgument):
		f.Try = "--meta takes a comma-separated list of host:port addresses"
	}
	return f
}

// metasLost is the advice for meta servers that are permanently lost.
const metasLost = "If their disks are permanently lost, see arion meta rebuild --help"

// Quoted returns text in double quotes, escaped so that the shell parses it back unchanged.
func Quoted(text string) string { return string(render.AppendQuoted(nil, []byte(text))) }

// AsWord returns text as a single command argument, quoted only if necessary.
func AsWord(text string) string {
	plain := text != "" && !strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.:", r)
	})
	if plain {
		return text
	}
	return Quoted(text)
}

// isCanceled reports whether err was caused by cancellation, such as Ctrl-C.
func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, client.ErrCanceled)
}

// operationFailures maps each kind of admin.Failure to an error code and an exit status. If an entry's status is
// 0, the exit status of the underlying error is used. If the user interrupted the operation, ExitInterrupted is
// used instead of ExitInDoubt.
var operationFailures = map[error]struct {
	code string
	exit int
}{
	client.ErrNotFound: {CodeNotFound, ExitNotFound}, client.ErrUnavailable: {"UNREACHABLE", ExitUnreachable}, admin.ErrBusy: {"BUSY", ExitBusy},
	admin.ErrUnfinished: {"UNFINISHED", ExitInDoubt}, admin.ErrIncomplete: {"INCOMPLETE", ExitFailed}, admin.ErrNotSending: {"TIMEOUT", ExitInDoubt},
	admin.ErrDenialSet: {"DENIAL_SET", ExitFailed}, admin.ErrRestored: {"RESTORED", ExitFailed}, admin.ErrCannotTakeOver: {"UNAVAILABLE", 0},
	admin.ErrTablesDiffer: {"TABLES_DIFFER", ExitFailed}, admin.ErrNotCompared: {"NOT_COMPARED", 0}, admin.ErrHalfSwitched: {"UNAVAILABLE", ExitInDoubt},
	admin.ErrCannotTell: {"CANNOT_TELL", ExitFailed},
}

// failureOfOperation describes a multi-step operation that package admin could not complete.
func failureOfOperation(e *admin.Failure, verb string) render.Failure {
	if errors.Is(e.Kind, client.ErrInvalidArgument) {
		return failureOf(&UsageError{Text: e.What, Try: e.Advice}, verb)
	}
	kind := operationFailures[e.Kind]
	switch {
	case kind.exit == ExitInDoubt:
		kind.exit = ExitHalfDone(e.Cause)
	case kind.exit == 0 && e.Cause != nil:
		kind.exit = failureOf(e.Cause, verb).Exit
	}
	return render.Failure{What: e.What, Code: cmp.Or(kind.code, "FAILED"), Cause: e.Why, Try: e.Advice, Exit: cmp.Or(kind.exit, ExitFailed)}
}

// ExitHalfDone returns the exit status for a command that failed with err after it may have changed
// something.
func ExitHalfDone(err error) int {
	if isCanceled(err) {
		return ExitInterrupted
	}
	return ExitInDoubt
}

// AfterStart corrects the exit status of an error that occurred after the command had already changed something.
// The statuses ExitUnreachable, ExitBusy and ExitRefused would lead a script to assume that nothing was applied.
// For these statuses and for ExitInDoubt, AfterStart returns a new error with the status ExitInDoubt. The "what"
// parameter is the new error's message, and "try" is its advice. Any other value of err, including nil, is
// returned unchanged.
func (c *Run) AfterStart(err error, what, try string) error {
	misleading := []int{ExitUnreachable, ExitBusy, ExitRefused, ExitInDoubt}
	if err == nil || !slices.Contains(misleading, failureOf(err, c.Verb).Exit) {
		return err
	}
	return &Refusal{Code: "UNFINISHED", What: what, Cause: err.Error(), Try: try, Exit: ExitInDoubt}
}

// failureOfServer describes a server's error reply to a text command. It reports an unknown outcome only if the
// shell command makes changes. It replaces the server's command names in the message with the shell's command
// names. The exception is remote_command, whose users type the server's command names themselves.
func failureOfServer(e *admin.Refusal, verb string) render.Failure {
	if admin.IsUnknownOutcome(e) && Changes(strings.Fields(verb)) {
		return render.Failure{What: verb + ": outcome unknown", Code: "IN_DOUBT", Cause: e.Text,
			Try: "check whether it took effect before you repeat it", Exit: ExitInDoubt}
	}
	f := render.Failure{What: verb + ": the server refused", Code: "REFUSED_BY_SERVER", Cause: e.Text, Try: e.Try, Exit: ExitFailed}
	switch {
	case errors.Is(e, client.ErrDenied):
		f.Exit, f.Try = remedy(e)
	case errors.Is(e, admin.ErrNotReady):
		f.Try = "repeat the command in a moment; cluster metas shows which meta server leads"
	case errors.Is(e, admin.ErrBusy):
		f.Try = cmp.Or(f.Try, "repeat the command when the current operation has finished")
	case verb == "node forget" && strings.Contains(e.Text, "holds a replica"):
		f.Try = "node drain <node> --wait moves its replicas to other nodes; then repeat the command"
	}
	if verb != "remote_command" {
		f.Cause = InShell.Replace(f.Cause)
		f.Try = cmp.Or(f.Try, "help "+verb+" shows the arguments")
	}
	return f
}
