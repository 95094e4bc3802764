// Package fault has the errors of the meta servers' API. A Code says what kind of failure it is, and
// a hint says in a sentence what happened. Each protocol translates the codes into its own.
package fault

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Code is the kind of a failure. The zero value is OK. Codes are not stored, and travel by name.
type Code uint8

// The codes. After Unknown and Timeout a change may have been made; after any other it was not.
const (
	OK             Code = iota
	Unknown             // the error carries no code
	Timeout             // the work has begun and was not seen to end
	Invalid             // an argument is not allowed
	NotFound            // no such node, shard, plan, backup or meta server
	NoTable             // no table has this name or id
	TableExists         // the name is taken
	TableCreating       // the table is being created or recalled
	TableDropped        // the table is not available
	WrongState          // the object is not in the state that the call needs
	NotRunning          // the job has ended, or never began
	Splitting           // a split is under way
	SplitDecided        // it is too late to cancel the split
	TooFewNodes         // the replicas cannot be placed
	NoMajority          // a raft group would be left without a working majority
	LimitExceeded       // a limit of the catalog is reached
	Inconsistent        // the request contradicts the catalog
	Corrupt             // a backup or a load is damaged
	StoreFailed         // a backup store cannot be read or written
	Denied              // the caller lacks a right
	Disabled            // a setting or the release level forbids it
	Frozen              // the cluster's level forbids changes
	CatalogChanged      // another command got in between
	SettingChanged      // a table setting no longer has the expected value
	Busy                // other work is in the way
	TryAgain            // the same call may succeed in a moment
	Unavailable         // no meta server leads, or the leader is not ready
)

var names = [...]string{
	OK: "ok", Unknown: "unknown", Timeout: "timeout", Invalid: "invalid", NotFound: "not_found", NoTable: "no_table",
	TableExists: "table_exists", TableCreating: "table_creating", TableDropped: "table_dropped", WrongState: "wrong_state",
	NotRunning: "not_running", Splitting: "splitting", SplitDecided: "split_decided", TooFewNodes: "too_few_nodes",
	NoMajority: "no_majority", LimitExceeded: "limit_exceeded", Inconsistent: "inconsistent", Corrupt: "corrupt",
	StoreFailed: "store_failed", Denied: "denied", Disabled: "disabled", Frozen: "frozen", CatalogChanged: "catalog_changed",
	SettingChanged: "setting_changed", Busy: "busy", TryAgain: "try_again", Unavailable: "unavailable",
}

// String returns the name under which the code travels.
func (c Code) String() string {
	if int(c) >= len(names) {
		c = Unknown
	}
	return names[c]
}

// Error is a failure with its Code.
type Error struct {
	Code Code
	Hint string
	// ByCatalog is set if the catalog rejected a command, as opposed to a check before it.
	ByCatalog bool

	cause error
}

func (e *Error) Error() string { return cmp.Or(e.Hint, e.Code.String()) }

// Unwrap returns the errors that Errorf was given with %w.
func (e *Error) Unwrap() error { return e.cause }

// Errorf returns an *Error whose hint is formatted as by fmt.Errorf.
func Errorf(c Code, format string, args ...any) error { return Wrap(c, fmt.Errorf(format, args...)) }

// Wrap gives err a code, and returns nil for nil.
func Wrap(c Code, err error) error {
	if err == nil {
		return nil
	}
	return &Error{Code: c, Hint: err.Error(), cause: err}
}

// Of returns the outermost code that err carries: OK for nil, and Unknown if there is none.
func Of(err error) Code {
	if err == nil {
		return OK
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return Unknown
}

// A text command is answered with a string, which has no room for a code. A client that can read
// one adds the boolean Thrift field AskField to its request, and errors then have the form of Text.
// Servers that do not know the field skip it.
const AskField = 32001

// Text returns the message of err behind its code, as in "[not_found] there is no plan".
func Text(err error) string { return "[" + Of(err).String() + "] " + err.Error() }

// Parse reverses Text. A message without a code, or with one of a later release, gets Unknown.
func Parse(text string) *Error {
	name, hint, ok := strings.Cut(text, "] ")
	if name, coded := strings.CutPrefix(name, "["); ok && coded && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz_") == "" {
		return &Error{Code: Code(max(slices.Index(names[:], name), int(Unknown))), Hint: hint}
	}
	return &Error{Code: Unknown, Hint: text}
}
