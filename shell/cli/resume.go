package cli

import (
	"cmp"
	"errors"
	"os"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/render"
)

// FirstOf gives the error of one record of a batch, which says more than that of the whole. One
// with an unknown outcome comes first.
func FirstOf(errs []error, err error) error {
	if i := slices.IndexFunc(errs, client.IsUnknownOutcome); i >= 0 {
		return errs[i]
	}
	return cmp.Or(cmp.Or(errs...), err)
}

// StoppedScan is the error of a scan that can be resumed from cursor. failureOf takes the message and
// the exit status from the cause, and replaces the advice.
type StoppedScan struct {
	Err    error
	Cursor client.Cursor
	Verb   string
	// NoFiles is set in the console, where a file for a long cursor would be on the server.
	NoFiles bool
}

func (e *StoppedScan) Error() string { return e.Err.Error() }

// Unwrap gives the cause.
func (e *StoppedScan) Unwrap() error { return e.Err }

func (e *StoppedScan) advise(f render.Failure) render.Failure {
	if !worthResuming(f.Exit) {
		return f
	}
	f.Try = "repeat the command with --cursor " + e.shownCursor() // a cursor lacks the filters on values
	return f
}

// LongestCursor is what a person can be asked to copy from a screen.
const LongestCursor = 300

// shownCursor returns the value to suggest for --cursor. A long cursor is saved to a temporary
// file, if possible, and given as file:PATH.
func (e *StoppedScan) shownCursor() string {
	if e.NoFiles || len(e.Cursor) <= LongestCursor {
		return string(e.Cursor)
	}
	f, err := os.CreateTemp("", "arion-"+e.Verb+"-*.cursor")
	if err != nil {
		return string(e.Cursor)
	}
	_, err = f.WriteString(string(e.Cursor))
	if errors.Join(err, durable.Commit(f, f.Name())) != nil {
		return string(e.Cursor)
	}
	return "file:" + f.Name()
}

// Partial is the error of work that is done in part. records is a lower bound, since requests that
// failed or were interrupted may have been applied too.
type Partial struct {
	Err     error
	Path    string // to resume from; empty = none
	Records int64
}

// AfterRecords adds to err, which may be nil, how many records were changed in spite of it.
func AfterRecords(done int64, err error) error {
	if err == nil || done == 0 {
		return err
	}
	return &Partial{Err: err, Records: done}
}

func (e *Partial) Error() string { return e.Err.Error() }

// Unwrap gives the cause.
func (e *Partial) Unwrap() error { return e.Err }

// advise adds the way to go on to an error that is shown.
func (e *Partial) advise(f render.Failure) render.Failure {
	note := plural.Count(e.Records, "record") + " done"
	if f.Cause != "" {
		note = f.Cause + "; " + note
	}
	f.Cause = note
	if e.Path != "" && worthResuming(f.Exit) {
		f.Try = "repeat the command with --resume " + e.Path
	}
	if f.Exit == ExitUsage && e.Records > 0 { // that status promises that nothing was sent
		f.Exit = ExitFailed
	}
	return f
}

// worthResuming reports whether to suggest resuming after a failure. With a missing table, a wrong
// command or missing rights, the error's own advice is more useful.
func worthResuming(exit int) bool {
	return exit != ExitNotFound && exit != ExitUsage && exit != ExitRefused
}
