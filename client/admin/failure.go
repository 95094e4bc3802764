package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/internal/timeouts"
)

// The values of Failure.Kind, in addition to ErrBusy, ErrState and the sentinel errors of package client.
var (
	// ErrUnfinished means that a job was started and continues to run, but the call returned before the job
	// finished.
	ErrUnfinished = errors.New("not seen to end")
	// ErrIncomplete means that a restore created tables, but did not restore everything that was requested.
	ErrIncomplete = errors.New("incomplete")
	// ErrNotSending means that a duplication was added, but not all shards were confirmed to be sending.
	ErrNotSending = errors.New("not all shards send")
	// ErrDenialSet means that a switchover would overwrite an operator's rule that denies client requests.
	ErrDenialSet = errors.New("clients are denied")
	// ErrRestored means that a switchover would bring back writes that a restore has undone.
	ErrRestored = errors.New("the table was restored")
	// ErrCannotTakeOver means that the destination cluster of a switchover is not ready or did not catch up.
	// Nothing was changed.
	ErrCannotTakeOver = errors.New("the other cluster cannot take over")
	// ErrTablesDiffer means that a switchover compared the two tables and found a difference.
	ErrTablesDiffer = errors.New("the copy differs from the source")
	// ErrNotCompared means that a switchover could not read both tables in order to compare them.
	ErrNotCompared = errors.New("the tables were not compared")
	// ErrHalfSwitched means that a switchover stopped partway, and the table may still be rejecting writes.
	// Repeat the same call to complete it.
	ErrHalfSwitched = errors.New("the switch is not finished")
	// ErrCannotTell means that the cluster cannot determine which transactions arrived completely, or cannot
	// determine the outcome of a job because another job has replaced it.
	ErrCannotTell = errors.New("cannot tell")
)

// Failure is the error for an operation that failed one of this package's checks, or that stopped between two
// of its steps. With errors.Is, it matches both Kind and Cause.
type Failure struct {
	Kind   error
	What   string // what happened, and the state in which it left the cluster
	Why    string // the reason; may be empty
	Advice string // what to do next, in terms of shell commands; may be empty
	Cause  error  // may be nil
}

func (e *Failure) Error() string { return strings.TrimSuffix(e.What+": "+e.Why, ": ") }

// Unwrap returns Kind and, if it is set, Cause.
func (e *Failure) Unwrap() []error {
	if e.Cause == nil {
		return []error{e.Kind}
	}
	return []error{e.Kind, e.Cause}
}

// Timeout reports whether the cause is a timeout, which makes os.IsTimeout work. The operation may have made
// changes despite the timeout.
func (e *Failure) Timeout() bool { return timeouts.Is(e.Cause) }

// kindError is an error that matches its kind in errors.Is, but does not include the kind's text in its
// message. Unlike Failure, it has no separate advice.
type kindError struct {
	kind error
	text string
}

func (e *kindError) Error() string { return e.text }
func (e *kindError) Unwrap() error { return e.kind }

// failure returns an error that has the formatted message and matches kind in errors.Is.
func failure(kind error, format string, args ...any) error {
	return &kindError{kind, fmt.Sprintf(format, args...)}
}

// explain adds a reason to an Error for which the server gave none. The reason is stored in Cause, because
// Hint is reserved for the server's own message.
func explain(err error, reason string) error {
	if e, ok := errors.AsType[*Error](err); ok && e.Hint == "" {
		e.Cause = fmt.Errorf("%s (%w)", reason, e.Cause)
	}
	return err
}

// misuse returns the error for an invalid request. Such a request has not changed anything.
func misuse(what, advice string) error {
	return &Failure{Kind: client.ErrInvalidArgument, What: what, Advice: advice}
}

// unfinished wraps an error that occurred after the operation had already changed something, so that the error
// matches ErrUnfinished. Without the wrapper, a timeout or a busy error would imply that nothing was applied. If
// err is nil or reports a definite outcome, it is returned unchanged.
func unfinished(err error, what, advice string) error {
	if isCanceled(err) || errors.Is(err, client.ErrClosed) { // the caller caused this, so it is not a Failure
		return fmt.Errorf("%w: %w", failure(ErrUnfinished, "%s", what), err)
	}
	transient := slices.ContainsFunc([]error{
		context.DeadlineExceeded, client.ErrTimeout, client.ErrUnavailable, ErrNotReady, ErrBusy, ErrFrozen, ErrUnfinished,
	}, func(kind error) bool { return errors.Is(err, kind) })
	_, answered := errors.AsType[*Refusal](err)
	denied := errors.Is(err, client.ErrDenied) // a denial would also imply that nothing was done
	if !denied && !IsUnknownOutcome(err) && (answered || !transient) {
		return err
	}
	return &Failure{Kind: ErrUnfinished, What: what, Why: err.Error(), Advice: advice, Cause: err}
}

func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, client.ErrCanceled)
}

// word formats text as one word of a shell command, quoting it only if necessary.
func word(text string) string {
	if text == "" || strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.:", r)
	}) {
		return strconv.Quote(text)
	}
	return text
}
