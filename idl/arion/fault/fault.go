// Package fault defines the errors of the meta servers' API. Each error has a Code, which classifies the
// failure, and a hint, which describes it for people. Each protocol front translates the codes into its own.
package fault

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Code classifies a failure. The zero value is OK. The numeric values are never stored or sent; codes are
// transmitted by name.
type Code uint8

// The codes. After Unknown or Timeout, the change may have been applied. After any other code, it was not
// applied.
const (
	OK             Code = iota
	Unknown             // the error carries no code
	Timeout             // the operation started, but did not finish in time
	Invalid             // an argument is invalid
	NotFound            // no such node, shard, plan, backup or meta server
	NoTable             // no table has this name or ID
	TableExists         // the name is already in use
	TableCreating       // the table is being created or recalled
	TableDropped        // the table is not available
	WrongState          // the object is not in the state that the call requires
	NotRunning          // the job has finished, or never started
	Splitting           // a split is in progress
	SplitDecided        // it is too late to cancel the split
	TooFewNodes         // the replicas cannot be placed
	NoMajority          // a raft group would be left without a working quorum
	LimitExceeded       // a limit of the catalog has been reached
	Inconsistent        // the request contradicts the catalog
	Corrupt             // a backup or a bulk load is corrupt
	StoreFailed         // a backup store cannot be read or written
	Denied              // the caller lacks a right
	Disabled            // a setting or the release level forbids the operation
	Frozen              // the cluster's function level forbids changes
	CatalogChanged      // another command changed the catalog concurrently
	SettingChanged      // a table setting no longer has the expected value
	Busy                // another operation is blocking this one
	TryAgain            // the same call may succeed if it is retried shortly
	Unavailable         // there is no meta leader, or the leader is not ready
)

var names = [...]string{
	OK: "ok", Unknown: "unknown", Timeout: "timeout", Invalid: "invalid", NotFound: "not_found", NoTable: "no_table",
	TableExists: "table_exists", TableCreating: "table_creating", TableDropped: "table_dropped", WrongState: "wrong_state",
	NotRunning: "not_running", Splitting: "splitting", SplitDecided: "split_decided", TooFewNodes: "too_few_nodes",
	NoMajority: "no_majority", LimitExceeded: "limit_exceeded", Inconsistent: "inconsistent", Corrupt: "corrupt",
	StoreFailed: "store_failed", Denied: "denied", Disabled: "disabled", Frozen: "frozen", CatalogChanged: "catalog_changed",
	SettingChanged: "setting_changed", Busy: "busy", TryAgain: "try_again", Unavailable: "unavailable",
}

// String returns the name by which the code is transmitted.
func (c Code) String() string {
	if int(c) >= len(names) {
		c = Unknown
	}
	return names[c]
}

// Error is an error with a Code.
type Error struct {
	Code Code
	Hint string
	// ByCatalog is set if the catalog itself rejected the command, rather than a check that ran before the
	// command was proposed.
	ByCatalog bool

	cause error
}

func (e *Error) Error() string { return cmp.Or(e.Hint, e.Code.String()) }

// Unwrap returns the underlying error, which includes any errors that were passed to Errorf with %w.
func (e *Error) Unwrap() error { return e.cause }

// Errorf returns an *Error whose hint is formatted as by fmt.Errorf.
func Errorf(c Code, format string, args ...any) error { return Wrap(c, fmt.Errorf(format, args...)) }

// Wrap attaches a code to err. It returns nil if err is nil.
func Wrap(c Code, err error) error {
	if err == nil {
		return nil
	}
	return &Error{Code: c, Hint: err.Error(), cause: err}
}

// Of returns the outermost code in the chain of err. It returns OK for nil, and Unknown if there is no code.
func Of(err error) Code {
	if err == nil {
		return OK
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return Unknown
}

// AskField is the ID of a boolean Thrift field by which a client requests error codes. The reply to a text
// command is a plain string, with no field for a code. If the request contains AskField, errors are formatted
// by Text so that they include the code. Servers that do not support the field skip it.
const AskField = 32001

// Text returns the message of err prefixed with its code, as in "[not_found] there is no plan".
func Text(err error) string { return "[" + Of(err).String() + "] " + err.Error() }

// Parse is the inverse of Text. If the message has no code, or a code from a later release, the result has
// the code Unknown.
func Parse(text string) *Error {
	name, hint, ok := strings.Cut(text, "] ")
	if name, coded := strings.CutPrefix(name, "["); ok && coded && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz_") == "" {
		return &Error{Code: Code(max(slices.Index(names[:], name), int(Unknown))), Hint: hint}
	}
	return &Error{Code: Unknown, Hint: text}
}
