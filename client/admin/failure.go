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

// The kinds of a Failure, beside ErrBusy, ErrState and the sentinels of package client.
var (
	// ErrUnfinished means that a job has started and goes on, but was not seen to end.
	ErrUnfinished = errors.New("not seen to end")
	// ErrIncomplete means that a restore has made tables, but lacks some of what was asked for.
	ErrIncomplete = errors.New("incomplete")
	// ErrNotSending means that a duplication is added, but was not seen to send on all shards.
	ErrNotSending = errors.New("not all shards send")
	// ErrDenialSet means that a switch would replace an operator's rule that denies clients.
	ErrDenialSet = errors.New("clients are denied")
	// ErrRestored means that a switch would bring back writes that a restore has undone.
	ErrRestored = errors.New("the table was restored")
	// ErrCannotTakeOver means that the other cluster of a switch is not ready, or did not catch up. Nothing was changed.
	ErrCannotTakeOver = errors.New("the other cluster cannot take over")
	// ErrTablesDiffer means that a switch has compared the two tables and found a difference.
	ErrTablesDiffer = errors.New("the copy differs from the source")
	// ErrNotCompared means that a switch could not read both tables to compare them.
	ErrNotCompared = errors.New("the tables were not compared")
	// ErrHalfSwitched means that a switch has stopped while the table may deny writes. The same call finishes it.
	ErrHalfSwitched = errors.New("the switch is not finished")
	// ErrCannotTell means that the cluster does not know which transactions have arrived whole, or how a job
	// has ended whose place another has taken.
	ErrCannotTell = errors.New("cannot tell")
)

// Failure is the error of an operation that a check of this package has stopped, or that has stopped
// between two of its steps. With errors.Is it matches both Kind and Cause.
type Failure struct {
	Kind   error
	What   string // what has happened, and in which state that leaves the cluster
	Why    string // may be empty
	Advice string // the next step, as commands of the shell; may be empty
	Cause  error  // may be nil
}

func (e *Failure) Error() string { return strings.TrimSuffix(e.What+": "+e.Why, ": ") }

// Unwrap gives the kind and the cause.
func (e *Failure) Unwrap() []error {
	if e.Cause == nil {
		return []error{e.Kind}
	}
	return []error{e.Kind, e.Cause}
}

// Timeout reports whether the cause is a timeout, for os.IsTimeout. The operation may have changed something.
func (e *Failure) Timeout() bool { return timeouts.Is(e.Cause) }

// sentence is an error that matches its kind without naming it, and has no advice apart from its text.
type sentence struct {
	kind error
	text string
}

func (e *sentence) Error() string { return e.text }
func (e *sentence) Unwrap() error { return e.kind }

// failure returns a sentence of a kind.
func failure(kind error, format string, args ...any) error {
	return &sentence{kind, fmt.Sprintf(format, args...)}
}

// explain adds a reason to an Error that a server has sent without one. It goes into Cause, because Hint
// is for the server's own words.
func explain(err error, reason string) error {
	if e, ok := errors.AsType[*Error](err); ok && e.Hint == "" {
		e.Cause = fmt.Errorf("%s (%w)", reason, e.Cause)
	}
	return err
}

// misuse returns the error for a request that cannot be right. Nothing has been changed.
func misuse(what, advice string) error {
	return &Failure{Kind: client.ErrInvalidArgument, What: what, Advice: advice}
}

// unfinished corrects an error that came after something was changed. A timeout or a busy server would
// tell the caller that nothing was applied. Errors that state an outcome, and nil, stay as they are.
func unfinished(err error, what, advice string) error {
	if isCanceled(err) || errors.Is(err, client.ErrClosed) { // the caller's own doing is no Failure
		return fmt.Errorf("%w: %w", failure(ErrUnfinished, "%s", what), err)
	}
	transient := slices.ContainsFunc([]error{
		context.DeadlineExceeded, client.ErrTimeout, client.ErrUnavailable, ErrNotReady, ErrBusy, ErrFrozen, ErrUnfinished,
	}, func(kind error) bool { return errors.Is(err, kind) })
	_, answered := errors.AsType[*Refusal](err)
	denied := errors.Is(err, client.ErrDenied) // which would say that nothing was done
	if !denied && !IsUnknownOutcome(err) && (answered || !transient) {
		return err
	}
	return &Failure{Kind: ErrUnfinished, What: what, Why: err.Error(), Advice: advice, Cause: err}
}

func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, client.ErrCanceled)
}

// word writes text as one word of a shell command, in quotes only where it needs them.
func word(text string) string {
	if text == "" || strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.:", r)
	}) {
		return strconv.Quote(text)
	}
	return text
}
