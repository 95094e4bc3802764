package command

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
)

// This file has the parallel table scan behind export, copy_data, clear_data and count_data. The
// table is divided among up to walkScanners scanners, of which --lanes run at a time. A scanner's
// cursor advances only after the verb has processed a page, so a resumed walk processes every page
// at least once and may repeat one that was interrupted.
//
// The resume file is written only when the walk returns an error, which includes Ctrl-C. A process
// that is killed saves no progress.

// tableWalk goes over a whole table, several partitions at a time. It can be
// interrupted: where it stood is kept in a file, and --resume goes on there.
type tableWalk struct {
	c        *verbRun
	t        *client.Table
	lanes    int
	selected selection
	pace     pace
	bar      *progress

	// mu guards state while the scanners run. Each changes only its own cursor. The verb guards
	// what state.Extra points to.
	mu    sync.Mutex
	state walkState
	path  string // of the file to resume from; empty = nothing is kept
}

// walkState is the content of a resume file. Cursors and Done have one element per scanner, and
// Records counts the selected records of all finished pages. Cursors contain keys, so the file is
// readable only by its owner.
type walkState struct {
	Format  int             `json:"format"`
	Verb    string          `json:"verb"`
	Table   string          `json:"table"`
	Scope   string          `json:"scope"`
	Cursors []client.Cursor `json:"cursors"`
	Done    []bool          `json:"done"`
	Records int64           `json:"records"`
	// Extra points to the verb's own state. Decoding a resume file fills in what it points to.
	Extra any `json:"extra,omitempty"`
}

const walkFormat = 1

func walkFlags(f *pflag.FlagSet) {
	f.IntP("lanes", "l", countLanes, "parts of the table worked on at a time")
	f.Float64("rate", 0, "most records a second; 0 = no limit")
	f.String("resume", "", "file to go on from, as an interrupted run names it")
}

// pace is that of --rate.
func (c *verbRun) pace() pace {
	rate, _ := c.flags.GetFloat64("rate") // parsed by pflag
	return pace{rate: rate}
}

// resumeFile returns a new path for a resume file. Its random part keeps a later run from replacing
// or removing the file, and other users of the directory from planting a link there.
func (c *verbRun) resumeFile(table string) string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("arion-%s-%s-%.10s.resume", strings.ReplaceAll(c.verb, " ", "-"), table, rand.Text()))
}

// scopeFlags choose records, what is read of them, or where they go. A flag of that kind must be
// listed here: otherwise it could change on --resume, and clear_data would take a command with only
// that filter for one that wipes the table.
var scopeFlags = []string{
	"hash_key_filter_type", "hash_key_filter_pattern", "sort_key_filter_type", "sort_key_filter_pattern", "value_filter_type", "value_filter_pattern",
	"partition", "target_cluster_name", "target_app_name", "no_overwrite", "no_ttl", "format", "stat_size",
	"hash_key_column", "sort_key_column", "value_column", "spread", "escapes", "no_escapes",
}

// scope returns the part of a command that must not change when it is resumed. It holds the text of
// each argument, so it does not notice if the content of a file: pattern has changed.
func (c *verbRun) scope() string {
	words := []string{c.verb}
	for _, text := range c.texts(0) {
		words = append(words, asWord(text))
	}
	for _, name := range slices.Concat(scopeFlags, importScopeFlags) {
		if c.flags.Changed(name) {
			words = append(words, "--"+name+"="+asWord(c.flagText(name)))
		}
	}
	return strings.Join(words, " ")
}

// checkScope keeps, above all, a clear_data from going on without its filter.
func (c *verbRun) checkScope(begun string) error {
	if begun != c.scope() {
		return usagef("--resume goes on only with the same filters and target; the run began as: " + begun)
	}
	return nil
}

// newWalk prepares a new walk, or the one saved in the file of --resume. extra is nil, or points to
// state of the verb that is saved and restored with the cursors. The verb must update it only for
// pages that succeed, since the others are processed again.
func (c *verbRun) newWalk(ctx context.Context, selected selection, extra any) (*tableWalk, error) {
	t, err := c.session.table(ctx)
	if err != nil {
		return nil, err
	}
	w := &tableWalk{c: c, t: t, lanes: max(1, c.flagInt("lanes")), selected: selected, pace: c.pace(), bar: c.progress("records")}
	w.state = walkState{Format: walkFormat, Verb: c.verb, Table: t.Name(), Scope: c.scope(), Extra: extra}
	path := c.flagText("resume")
	switch {
	case c.session.Allow != nil && path != "":
		return nil, usagef("--resume reads a file, and files are out of reach here")
	case path != "":
		return w, w.load(path)
	case c.session.Allow == nil:
		w.path = c.resumeFile(t.Name())
	}
	return w, w.start(ctx, selected.options())
}

// walkScanners bounds the parts into which a table is divided. It is independent of --lanes, so
// that a walk can be resumed with more or fewer of those.
const walkScanners = 32

// start records the initial cursors and discards the scanners. A new walk thus runs exactly like a
// resumed one.
func (w *tableWalk) start(ctx context.Context, o client.ScanOptions) error {
	o.Reuse = true
	scanners, err := w.c.scanners(ctx, o, walkScanners)
	if err != nil {
		return err
	}
	for _, s := range scanners {
		w.state.Cursors = append(w.state.Cursors, s.Cursor())
	}
	w.state.Done = make([]bool, len(scanners))
	return nil
}

// load restores the state from a resume file, and makes that the file of later checkpoints. It
// checks the verb, the table's name and the scope, but not which cluster the table was in.
func (w *tableWalk) load(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return usagef("--resume: " + err.Error())
	}
	verb, table := w.state.Verb, w.state.Table
	w.state = walkState{Extra: w.state.Extra} // what the file lacks must not pass for right
	if err := json.Unmarshal(b, &w.state); err != nil || w.state.Format != walkFormat || len(w.state.Done) != len(w.state.Cursors) {
		return usagef("--resume: " + path + " is no file to resume from")
	}
	if w.state.Verb != verb || w.state.Table != table {
		return usagef(fmt.Sprintf("--resume: the file is of %s on table %s", w.state.Verb, w.state.Table))
	}
	if err := w.c.checkScope(w.state.Scope); err != nil {
		return err
	}
	w.path = path
	w.bar.done, w.bar.resumed = w.state.Records, w.state.Records
	return nil
}

// run calls f concurrently with the filtered rows of each page, which may be none. The rows are
// valid only until f returns. The first error stops all scanners, and the state is saved after all
// of them have returned.
func (w *tableWalk) run(ctx context.Context, f func(ctx context.Context, rows []client.Row) error) error {
	defer w.bar.end()
	group, inner := errgroup.WithContext(ctx)
	group.SetLimit(w.lanes)
	for i := range w.state.Cursors {
		group.Go(func() error {
			if w.state.Done[i] || inner.Err() != nil {
				return inner.Err()
			}
			return w.partition(inner, i, f)
		})
	}
	err := group.Wait()
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return checkpoint(w.path, w.state, w.state.Records, err)
}

// checkpoint saves the state of work that ended with err, and adds to err how to resume. If err is
// nil it removes the file instead. With an empty path, after a usage error, or if the file cannot
// be written, it returns err unchanged, so that the advice never names a file that does not work.
func checkpoint(path string, state any, records int64, err error) error {
	if err == nil {
		_ = os.Remove(path) // there may be none
		return nil
	}
	if isUsage(err) || path == "" || writeCursor(path, state) != nil {
		return err
	}
	return &partial{err: err, path: path, records: records}
}

// partial is the error of work that is done in part. records is a lower bound, since requests that
// failed or were interrupted may have been applied too.
type partial struct {
	err     error
	path    string // to resume from; empty = none
	records int64
}

// afterRecords adds to err, which may be nil, how many records were changed in spite of it.
func afterRecords(done int64, err error) error {
	if err == nil || done == 0 {
		return err
	}
	return &partial{err: err, records: done}
}

func (e *partial) Error() string { return e.err.Error() }

// Unwrap gives the cause.
func (e *partial) Unwrap() error { return e.err }

// partition runs scanner i from its saved cursor to its end. Despite the name, a scanner may cover
// several partitions. The rate limit counts rows before the value filter is applied.
func (w *tableWalk) partition(ctx context.Context, i int, f func(context.Context, []client.Row) error) error {
	s, err := w.t.ResumeScan(w.state.Cursors[i])
	if err != nil {
		return usagef("--resume: " + err.Error())
	}
	defer s.Close()
	for {
		rows, err := w.page(ctx, s)
		if errors.Is(err, io.EOF) {
			w.finished(i)
			return nil
		}
		if err != nil {
			return err
		}
		seen := len(rows)
		rows = slices.DeleteFunc(rows, func(row client.Row) bool { return !w.selected.passes(row) })
		if err := sleep(ctx, w.pace.wait(seen)); err != nil {
			return err
		}
		if err := f(ctx, rows); err != nil {
			return err
		}
		w.advance(i, s.Cursor(), int64(len(rows)))
	}
}

func (w *tableWalk) page(ctx context.Context, s *client.Scanner) ([]client.Row, error) {
	ctx, cancel := context.WithTimeout(ctx, w.c.session.Timeout)
	defer cancel()
	return s.NextPage(ctx)
}

func (w *tableWalk) advance(i int, at client.Cursor, records int64) {
	w.mu.Lock()
	w.state.Cursors[i] = at
	w.state.Records += records
	w.mu.Unlock()
	w.bar.add(records, 0)
}

// finished marks a scanner as done. The number of records is not known in advance, so progress is
// shown as the fraction of scanners that have finished.
func (w *tableWalk) finished(i int) {
	w.mu.Lock()
	w.state.Done[i] = true
	done := 0
	for _, d := range w.state.Done {
		if d {
			done++
		}
	}
	part := float64(done) / float64(len(w.state.Done))
	w.mu.Unlock()
	w.bar.setPart(part)
}

// advise adds the way to go on to an error that is shown.
func (e *partial) advise(f render.Failure) render.Failure {
	note := fmt.Sprintf("%d records were done", e.records)
	if f.Cause != "" {
		note = f.Cause + "; " + note
	}
	f.Cause = note
	if e.path != "" && worthResuming(f.Exit) {
		f.Try = "the same with --resume " + e.path
	}
	if f.Exit == ExitUsage && e.records > 0 { // that status promises that nothing was sent
		f.Exit = ExitFailed
	}
	return f
}

// worthResuming reports whether to suggest resuming after a failure. With a missing table, a wrong
// command or missing rights, the error's own advice is more useful.
func worthResuming(exit int) bool {
	return exit != ExitNotFound && exit != ExitUsage && exit != ExitRefused
}
