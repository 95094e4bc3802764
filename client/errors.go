package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/kv/setting"
)

// The decisions a caller can take. Every error of a call is an *Error and
// matches one of these with errors.Is.
var (
	// ErrNotFound: the record does not exist or has expired.
	ErrNotFound = errors.New("not found")
	// ErrTableNotFound: the cluster has no such table.
	ErrTableNotFound = errors.New("table not found")
	// ErrInvalidArgument: the request makes no sense, to this client or the server.
	ErrInvalidArgument = errors.New("invalid argument")
	// ErrTooLarge: the table takes no values of this size: 1 MiB, unless its setting
	// replica.max_value_size says otherwise. Or a transaction is beyond its limits.
	ErrTooLarge = errors.New("write too large")
	// ErrTimeout: no success within the time given. It also matches
	// context.DeadlineExceeded.
	ErrTimeout = errors.New("timed out")
	// ErrCanceled: the call was given up by Cancel or by its context.
	ErrCanceled = errors.New("canceled")
	// ErrCannotTell means that a duplicate or a restored table may lack the outcome of a transaction's id.
	// IsUnknownOutcome is true of it.
	ErrCannotTell = errors.New("outcome unknown")
	// ErrBusy: the server is throttling or overloaded, and stayed so.
	ErrBusy = errors.New("server busy")
	// ErrOverloaded: this client has its maximum of calls in flight.
	ErrOverloaded = errors.New("too many calls in flight")
	// ErrUnavailable: no server could be found or reached that leads the partition.
	ErrUnavailable = errors.New("partition unavailable")
	// ErrDenied: access control refuses.
	ErrDenied = errors.New("access denied")
	// ErrDisabled: the operation is switched off for the table.
	ErrDisabled = errors.New("operation disabled")
	// ErrDiskFull: the server takes no writes for lack of disk space.
	ErrDiskFull = errors.New("disk full")
	// ErrStorage: the server's storage failed or is damaged.
	ErrStorage = errors.New("storage error")
	// ErrIncomplete: a limit of the server cut the operation short.
	ErrIncomplete = errors.New("incomplete")
	// ErrNotSupported: the server does not provide the operation.
	ErrNotSupported = errors.New("not supported")
	// ErrProtocol: a server broke the protocol.
	ErrProtocol = errors.New("protocol error")
	// ErrServer: the server failed in another way; see Error.Code.
	ErrServer = errors.New("server error")
	// ErrConflict: a record is locked by a transaction, or has changed since this one read it.
	ErrConflict = errors.New("conflict with a transaction")
	// ErrConditionFailed: a condition of a Transaction does not hold, so nothing was written. A ConditionError names it.
	ErrConditionFailed = errors.New("condition failed")
	// ErrTxnExpired: the transaction is past its timeout.
	ErrTxnExpired = errors.New("transaction expired")
	// ErrChangesLost: the changes after a cursor are no longer kept, or the table was restored, or recovered from
	// a replica that lacked some. Begin anew, with a copy.
	ErrChangesLost = errors.New("changes are lost")
	// ErrGroupNotFound: the table has no such consumer group. For a worker, the group was deleted, or the name of
	// its table has passed to another table.
	ErrGroupNotFound = errors.New("no such consumer group")
	// ErrNoIndex: the table has no index by that name, or none that fits a query which may not scan.
	ErrNoIndex = errors.New("no index")
	// ErrIndexNotReady: the index is being built, as it is after its creation, a bulk load or a restore.
	ErrIndexNotReady = errors.New("index not ready")
	// ErrClosed: the client was closed.
	ErrClosed = mux.ErrClosed
)

// Class says what may be done about an error. See docs/reference/go-client.md.
type Class = code.Class

// Error is the failure of one call.
type Error struct {
	Op        string // "get", "check-and-set", …
	Table     string
	TableID   int32 // 0 if routing was never learned
	Partition int32 // -1 if not known
	Node      string
	// Code is what the server said; code.OK if the failure is the client's own.
	Code code.Code
	// Status is the storage status the server gave, if that is what failed.
	Status code.Status
	Class  Class
	// Unknown is set if the call is a write that may have taken effect, or may yet. Prefer IsUnknownOutcome, which
	// also examines joined errors.
	Unknown  bool
	Attempts int
	// Kind is one of the sentinels of this package.
	Kind error
	// Cause is the underlying error, if there is one.
	Cause error
	// TransactionID is set if a Transaction that writes was sent; see Table.TransactionOutcome.
	TransactionID string

	// partial is set if the operation has other writes, which a repetition would apply again.
	partial bool
}

const unknownSuffix = " (outcome unknown)"

// Error reads `set users/2.7 on 10.0.0.3:34801: server busy: ERR_BUSY (3 attempts)`.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.Op)
	if e.Table != "" {
		fmt.Fprintf(&b, " %s", e.Table)
	}
	if e.Partition >= 0 && e.TableID > 0 {
		fmt.Fprintf(&b, "/%d.%d", e.TableID, e.Partition)
	}
	if e.Node != "" {
		fmt.Fprintf(&b, " on %s", e.Node)
	}
	if errors.Is(e.Kind, ErrTooLarge) && e.Op == opQuery.name {
		b.WriteString(": result too large")
	} else {
		fmt.Fprintf(&b, ": %v", e.Kind)
	}
	switch {
	case e.Code != code.OK:
		fmt.Fprintf(&b, ": %v", e.Code)
	case e.Status != code.StatusOK && e.Cause == nil && !errors.Is(e.Kind, ErrNotFound):
		fmt.Fprintf(&b, ": status %v", e.Status)
	}
	if e.Cause != nil {
		fmt.Fprintf(&b, ": %v", e.Cause)
	}
	if e.Attempts > 1 {
		fmt.Fprintf(&b, " (%d attempts)", e.Attempts)
	}
	if e.Unknown && e.TransactionID != "" {
		fmt.Fprintf(&b, " (id %q)", e.TransactionID)
	}
	if e.Unknown {
		b.WriteString(unknownSuffix)
	}
	return b.String()
}

// Unwrap gives the sentinel and the cause.
func (e *Error) Unwrap() []error {
	errs := []error{e.Kind}
	if e.Cause != nil {
		errs = append(errs, e.Cause)
	}
	if e.Kind == ErrTimeout {
		errs = append(errs, context.DeadlineExceeded)
	}
	return errs
}

// Timeout reports whether time has run out, for os.IsTimeout. It does not say that the call may be repeated.
func (e *Error) Timeout() bool { return errors.Is(e.Kind, ErrTimeout) || timeouts.Is(e.Cause) }

// IsUnknownOutcome reports whether err belongs to a write that may have taken
// effect nevertheless. Reading the record back tells; for a call that can be
// applied twice without harm, so does calling again.
// It is also true of a chain, or of a write of several requests, that was interrupted half-way.
func IsUnknownOutcome(err error) bool { return anyError(err, func(e *Error) bool { return e.Unknown }) }

// anyError reports whether an *Error in the tree of err passes a test. errors.As would stop at the first one, and a
// joined error may have several.
func anyError(err error, test func(*Error) bool) bool {
	switch e := err.(type) { //nolint:errorlint // this is the unwrapping
	case nil:
		return false
	case *Error:
		return test(e) || anyError(e.Cause, test)
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), func(err error) bool { return anyError(err, test) })
	}
	return anyError(errors.Unwrap(err), test)
}

// IsRetryable reports whether the same call may succeed later, and repeating it
// cannot apply it twice.
func IsRetryable(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.isTransient() && !IsUnknownOutcome(err) && !isPartial(err)
}

func (e *Error) isTransient() bool {
	switch e.Kind {
	case ErrBusy, ErrOverloaded, ErrUnavailable, ErrTimeout:
		return true
	}
	return false
}

func invalid(op, table, format string, args ...any) *Error {
	return &Error{Op: op, Table: table, Partition: -1, Class: code.ClassPermanent, Kind: ErrInvalidArgument,
		Cause: fmt.Errorf(format, args...)}
}

// kindOfCode is the one place that turns a server's refusal into a sentinel.
func kindOfCode(c code.Code, write bool) error {
	switch c {
	case code.InvalidData:
		if write {
			return ErrTooLarge
		}
		return ErrInvalidArgument
	case code.InvalidParameters:
		return ErrInvalidArgument
	case code.Busy, code.CapacityExceeded, code.Splitting, code.TryAgain:
		return ErrBusy
	case code.Timeout:
		return ErrTimeout
	case code.ACLDeny, code.Unauthenticated:
		return ErrDenied
	case code.OperationDisabled:
		return ErrDisabled
	case code.DiskInsufficient:
		return ErrDiskFull
	case code.DiskIOError, code.RDBCorruption, code.Corruption, code.LocalAppFailure:
		return ErrStorage
	case code.HandlerNotFound, code.NotImplemented:
		return ErrNotSupported
	case code.AppNotExist, code.AppDropped:
		return ErrTableNotFound
	}
	switch c.Class() {
	case code.ClassRetryElsewhere, code.ClassRetryHere:
		return ErrUnavailable
	}
	return ErrServer
}

// kindOfStatus does the same for storage status numbers.
func kindOfStatus(s code.Status) error {
	switch s {
	case code.StatusNotFound:
		return ErrNotFound
	case code.StatusInvalidArgument:
		return ErrInvalidArgument
	case code.StatusIncomplete:
		return ErrIncomplete
	case code.StatusNotSupported:
		return ErrNotSupported
	case code.StatusBusy, code.StatusTryAgain, code.StatusShutdownInProgress:
		return ErrBusy
	case code.StatusTimedOut:
		return ErrTimeout
	}
	return ErrStorage
}

// kindOfLocal does it for what went wrong on this side.
func kindOfLocal(err error) error {
	var c *code.Error
	switch {
	case errors.Is(err, ErrClosed):
		return ErrClosed
	case errors.Is(err, wire.ErrMalformed), errors.Is(err, frame.ErrClose):
		return ErrProtocol
	case errors.Is(err, context.Canceled):
		return ErrCanceled
	case errors.As(err, &c):
		return kindOfCode(c.Code, false)
	case errors.Is(err, context.DeadlineExceeded):
		return ErrTimeout
	}
	return ErrUnavailable
}

// describe starts an Error with what is known about the call. It is called
// when nobody else moves the call: with mu held, or after the end.
func (c *pendingCall) describe() *Error {
	e := &Error{Op: c.op.name, Table: c.t.name, Partition: c.placed, Node: addrOf(c.node), Attempts: int(c.attempts), TransactionID: c.transactionID}
	if c.snap != nil {
		e.TableID = c.snap.TableID
	}
	return e
}

// errorLocked builds the error that the caller sees. Kind describes the last failure, while Unknown
// covers all attempts: an ErrBusy can have an unknown outcome if an earlier attempt lost its
// connection.
func (c *pendingCall) errorLocked(err error) *Error {
	e := c.describe()
	e.Unknown = c.maybe && c.op.write
	var refused *code.Error
	switch {
	case errors.As(err, &refused):
		e.Code, e.Class, e.Kind = refused.Code, refused.Code.Class(), kindOfCode(refused.Code, c.op.write)
		if refused == errNoTable {
			e.Code = code.OK
		}
		if refused.Hint != "" {
			e.Cause = errors.New(refused.Hint)
		}
		if refused.Code == code.InvalidParameters && e.Cause == nil {
			e.Cause = c.wrongModel()
		}
		if refused.Code == code.HandlerNotFound && e.Cause == nil && c.node != nil {
			e.Cause = c.unsupportedCause()
		}
		if e.Kind == ErrTooLarge {
			e.Cause = fmt.Errorf("the request (%d bytes) exceeds the table's %s or the server's raft.max_in_mem_log (5%% "+
				"of node.memory), or its records have too many index entries for one write", len(c.frame), setting.MaxValueSize)
		}
	case errors.Is(err, ErrTableReplaced):
		e.Kind, e.Class, e.Cause = ErrTableNotFound, code.ClassPermanent, err
	case err == ErrOverloaded:
		e.Kind, e.Class = err, code.ClassRetryHere
	case err == mux.ErrSlow:
		e.Kind, e.Class, e.Cause = ErrBusy, code.ClassRetryHere, err
	case errors.Is(err, context.DeadlineExceeded) && !e.Unknown && c.kind == backoffBusy && errors.Is(kindOfCode(c.lastCode, c.op.write), ErrBusy):
		// The last answer was a rejection, which says more than that time ran out.
		e.Code, e.Class, e.Kind, e.Cause = c.lastCode, code.ClassRetryHere, ErrBusy, err
	case err == ErrClosed || err == ErrCanceled:
		e.Kind, e.Class = err, code.ClassPermanent
	default:
		e.Kind, e.Class, e.Cause = kindOfLocal(err), code.ClassRetryElsewhere, err
		if e.Kind == ErrTimeout {
			// What kept it from succeeding says more than that time passed.
			e.Cause = c.t.c.withMismatch(c.lastErr)
		} else if errors.Is(e.Kind, ErrUnavailable) {
			e.Cause = c.t.c.withMismatch(err)
		}
	}
	if e.Unknown {
		e.Class = code.ClassUnknownOutcome
	}
	return e
}

// codeError reads an error name, which comes from outside: an unknown one may
// mean anything.
func codeError(name []byte) *code.Error {
	c, ok := code.Parse(string(name))
	e := &code.Error{Code: c}
	if !ok || c == code.OK {
		e.Code, e.Hint = code.Unknown, "server returned "+printable(name)
	}
	return e
}

// printable truncates and sanitizes bytes from a server for use in an error message.
func printable(b []byte) string {
	const most = 64
	out := make([]byte, 0, most)
	for _, x := range b[:min(len(b), most)] {
		if x < ' ' || x > '~' {
			x = '?'
		}
		out = append(out, x)
	}
	return string(out)
}
