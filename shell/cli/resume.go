package cli

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/render"
)

// FirstOf returns the most informative error of a batch, given the errors of the individual records (errs) and
// the error of the whole batch (err). Its first choice is a record's error whose outcome is unknown. Otherwise
// it returns the first non-nil error in errs or, if there is none, the error of the whole batch.
func FirstOf(errs []error, err error) error {
	if i := slices.IndexFunc(errs, client.IsUnknownOutcome); i >= 0 {
		return errs[i]
	}
	return cmp.Or(cmp.Or(errs...), err)
}

// StoppedScan is the error of a scan that can be resumed from Cursor. failureOf takes the message and the
// exit status from Err, and replaces the advice with instructions for resuming.
type StoppedScan struct {
	Err    error
	Cursor client.Cursor
	Verb   string
	// NoFiles prevents saving a long cursor to a file. It is set in the web console, where the file would be
	// created on the server.
	NoFiles bool
}

func (e *StoppedScan) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *StoppedScan) Unwrap() error { return e.Err }

func (e *StoppedScan) advise(f render.Failure) render.Failure {
	if !worthResuming(f.Exit) {
		return f
	}
	// the rest of the command is still needed, because a cursor does not include the value filters
	f.Try = "repeat the command with --cursor " + e.shownCursor()
	return f
}

// LongestCursor is the length of the longest cursor that a user is expected to copy from the screen.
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

// ShownCursor returns the value to suggest for the command's --cursor; see StoppedScan.
func (c *Run) ShownCursor(cursor string) string {
	return (&StoppedScan{Cursor: client.Cursor(cursor), Verb: c.Verb, NoFiles: c.Session.Allow != nil}).shownCursor()
}

// Partial is the error of an operation that was only partly completed. Records is a lower bound on the number
// of records changed, because failed or interrupted requests may also have been applied.
type Partial struct {
	Err     error
	Path    string // checkpoint file to resume from; empty if there is none
	Records int64
}

// AfterRecords wraps err with the number of records that were changed before it occurred. It returns err
// unchanged if err is nil or done is 0.
func AfterRecords(done int64, err error) error {
	if err == nil || done == 0 {
		return err
	}
	return &Partial{Err: err, Records: done}
}

func (e *Partial) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *Partial) Unwrap() error { return e.Err }

// advise adds the number of completed records, and instructions for resuming, to f.
func (e *Partial) advise(f render.Failure) render.Failure {
	note := plural.Count(e.Records, "record") + " done"
	if f.Cause != "" {
		note = f.Cause + "; " + note
	}
	f.Cause = note
	if e.Path != "" && worthResuming(f.Exit) {
		f.Try = "repeat the command with --resume " + pathAsWord(e.Path)
	}
	if f.Exit == ExitUsage && e.Records > 0 { // ExitUsage would imply that nothing was sent
		f.Exit = ExitFailed
	}
	return f
}

// pathAsWord quotes a path that contains spaces, as the temporary directory of many users does.
func pathAsWord(path string) string {
	if strings.ContainsFunc(path, unicode.IsSpace) {
		return Quoted(path)
	}
	return path
}

// worthResuming reports whether to suggest resuming after a failure with the given exit status. For a missing
// table, a usage error or missing rights, the error's own advice is more useful.
func worthResuming(exit int) bool {
	return exit != ExitNotFound && exit != ExitUsage && exit != ExitRefused
}
