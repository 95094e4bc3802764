package walk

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
	"github.com/arionkv/arion/shell/cli"
)

// This file implements the parallel table scan used by export, copy_data, clear_data and count_data. The
// table is divided among up to walkScanners scanners, of which --lanes run at a time. A scanner's cursor
// advances only after the command has processed a page, so a resumed walk processes every page at least once
// and may repeat an interrupted page.
//
// The resume file is written only when the walk returns an error, which includes Ctrl-C. A process that is
// killed saves no progress.

// Walk is a resumable scan of a whole table that reads several partitions in parallel. If it is interrupted,
// it saves its position in a file, from which --resume continues.
type Walk struct {
	Command  *cli.Run
	Table    *client.Table
	lanes    int
	selected Selection
	pace     cli.Pace
	bar      *cli.Progress

	// mu guards State while the scanners run. Each scanner changes only its own cursor. The command must
	// synchronise access to the value that State.Extra points to.
	mu    sync.Mutex
	State State
	Path  string // path of the resume file; if empty, no progress is saved
}

// State is the content of a resume file. Cursors and Done have one element per scanner, and Records counts
// the selected records of all completed pages. Cursors contain keys, so the file is readable only by its
// owner.
type State struct {
	Format      int             `json:"format"`
	Verb        string          `json:"verb"`
	Table       string          `json:"table"`
	TableNumber int64           `json:"table_number,omitempty"`
	Scope       string          `json:"scope"`
	Cursors     []client.Cursor `json:"cursors"`
	Done        []bool          `json:"done"`
	Records     int64           `json:"records"`
	// Extra points to command-specific state, which is filled in when a resume file is decoded.
	Extra any `json:"extra,omitempty"`
}

const walkFormat = 1

// Flags adds the flags that control the parallelism, rate limit and resumption of a walk.
func Flags(f *pflag.FlagSet) {
	f.IntP("lanes", "l", CountLanes, "number of parts of the table to process in parallel")
	f.Float64("rate", 0, "maximum records per second; 0 = no limit")
	f.String("resume", "", "resume from the progress file that an interrupted run reported")
}

// ResumeFile returns a new path for a resume file. The path contains a random part, so that a later run
// cannot overwrite or remove the file, and other users of the temporary directory cannot plant a symbolic
// link there.
func ResumeFile(c *cli.Run, table string) string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("arion-%s-%s-%.10s.resume", strings.ReplaceAll(c.Verb, " ", "-"), table, rand.Text()))
}

// ScopeFlags lists the flags that determine which records a command processes, which parts of the records it
// reads, and where it writes them. Every such flag must be listed here. A user could change an unlisted flag
// when resuming with --resume. Worse, if an unlisted flag were the only filter, clear_data would wipe the whole
// table.
var ScopeFlags = []string{
	"hash_key_filter_type", "hash_key_filter_pattern", "sort_key_filter_type", "sort_key_filter_pattern", "value_filter_type", "value_filter_pattern",
	"prefix", "suffix", "contains", "hash_prefix", "hash_suffix", "hash_contains", "value_prefix", "value_suffix", "value_contains", "value_equals",
	"where", "arg", "args", "partition", "target_cluster_name", "target_app_name", "no_overwrite", "no_ttl", "format", "stat_size",
	"hash_key_column", "sort_key_column", "value_column", "spread", "escapes", "no_escapes",
	"hash_key", "from", "to", "below",
}

// Scope returns the arguments and flags that must not change when a command is resumed. It compares only
// their text, so it does not detect a change in the content of a pattern given as file:PATH.
func Scope(c *cli.Run) string { return scopeWith(c, typedValues) }

// typedValues returns the values of a flag in a form that can be typed on a command line again.
func typedValues(c *cli.Run, name string) []string {
	switch value := c.Flags.Lookup(name).Value; value.Type() {
	case "stringArray":
		return c.FlagList(name)
	case "stringSlice": // pflag prints it as CSV in brackets
		text := value.String()
		return []string{text[1 : len(text)-1]}
	}
	return printedValue(c, name)
}

// printedValue returns a flag's value as pflag prints it, with lists in brackets. Resume files of earlier
// releases use this form.
func printedValue(c *cli.Run, name string) []string { return []string{c.FlagText(name)} }

func scopeWith(c *cli.Run, values func(c *cli.Run, name string) []string) string {
	words := []string{c.Verb}
	for _, text := range c.Texts(0) {
		words = append(words, cli.AsWord(text))
	}
	for _, name := range slices.Concat(ScopeFlags, importScopeFlags) {
		if !c.Flags.Changed(name) {
			continue
		}
		for _, value := range values(c, name) {
			words = append(words, "--"+name+"="+cli.AsWord(value))
		}
	}
	return strings.Join(words, " ")
}

// CheckScope returns an error if a resumed command has different arguments or filters than the interrupted run.
// The string parameter is the value that Scope returned for the interrupted run. In particular, the check
// prevents clear_data from resuming without its filter.
func CheckScope(c *cli.Run, begun string) error {
	if begun != Scope(c) && begun != scopeWith(c, printedValue) {
		return cli.Usagef("--resume needs the same filters and target as the interrupted run; that run was started with: " + begun)
	}
	return nil
}

// New prepares a new walk, or loads the walk saved in the --resume file. The "extra" parameter is nil, or points
// to command-specific state that is saved and restored with the cursors. The command must update that state only
// after a page has been processed successfully, because a failed page is processed again.
func New(ctx context.Context, c *cli.Run, selected Selection, extra any) (*Walk, error) {
	t, err := c.Session.CurrentTable(ctx)
	if err != nil {
		return nil, err
	}
	w := &Walk{Command: c, Table: t, lanes: max(1, c.FlagInt("lanes")), selected: selected, pace: c.Pace(), bar: c.Progress("records")}
	w.State = State{Format: walkFormat, Verb: c.Verb, Table: t.Name(), Scope: Scope(c), Extra: extra}
	path := c.FlagText("resume")
	switch {
	case c.Session.Allow != nil && path != "":
		return nil, cli.Usagef("--resume needs to read a file, but this session cannot access files")
	case path != "":
		err = w.load(path)
	default:
		if c.Session.Allow == nil {
			w.Path = ResumeFile(c, t.Name())
		}
		err = w.start(ctx)
	}
	if err != nil {
		return nil, err
	}
	return w, c.KeepTable(ctx, t, &w.State.TableNumber)
}

// walkScanners is the maximum number of parts into which a table is divided. It is independent of --lanes, so
// that a walk can be resumed with a different number of lanes.
const walkScanners = 32

// start records the initial cursors and discards the scanners, so that a new walk runs exactly like a resumed
// one.
func (w *Walk) start(ctx context.Context) error {
	selected := w.selected
	selected.Reuse = true
	scanners, err := Scanners(ctx, w.Command, selected, walkScanners)
	if err != nil {
		return err
	}
	for _, s := range scanners {
		w.State.Cursors = append(w.State.Cursors, s.Cursor())
	}
	w.State.Done = make([]bool, len(scanners))
	return nil
}

// load restores the state from the resume file at path, and uses the same file for later checkpoints. It
// checks the command, the table name and the scope, but not the cluster.
func (w *Walk) load(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return cli.Usagef("--resume: " + err.Error())
	}
	verb, table := w.State.Verb, w.State.Table
	w.State = State{Extra: w.State.Extra} // clear the fields, so that those missing from the file fail validation
	if err := json.Unmarshal(b, &w.State); err != nil || w.State.Format != walkFormat || len(w.State.Done) != len(w.State.Cursors) {
		return cli.Usagef("--resume: " + path + " is not a progress file of an interrupted run")
	}
	if w.State.Verb != verb || w.State.Table != table {
		return cli.Usagef(fmt.Sprintf("--resume: the file belongs to %s on table %s", w.State.Verb, w.State.Table))
	}
	if err := CheckScope(w.Command, w.State.Scope); err != nil {
		return err
	}
	for _, cursor := range w.State.Cursors { // any cursor that has advanced pins the table for all scanners
		s, err := w.Table.ResumeScan(cursor)
		if err != nil {
			return cli.Usagef("--resume: " + err.Error())
		}
		s.Close()
	}
	w.Path = path
	w.bar.Done, w.bar.Resumed = w.State.Records, w.State.Records
	return nil
}

// Run scans the table and calls f concurrently with the matching rows of each page, which may be empty. The
// rows are valid only until f returns. The first error stops all scanners, and the state is saved after all
// of them have returned.
func (w *Walk) Run(ctx context.Context, f func(ctx context.Context, rows []client.Row) error) error {
	defer w.bar.End()
	group, inner := errgroup.WithContext(ctx)
	group.SetLimit(w.lanes)
	for i := range w.State.Cursors {
		group.Go(func() error {
			if w.State.Done[i] || inner.Err() != nil {
				return inner.Err()
			}
			return w.partition(inner, i, f)
		})
	}
	err := group.Wait()
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return Checkpoint(w.Path, w.State, w.State.Records, err)
}

// Checkpoint finishes a resumable run whose outcome is err. If err is nil, it removes the resume file at path.
// Otherwise it saves the state in that file, and returns err wrapped with instructions for resuming.
//
// It returns err unchanged if the path is empty, err is a usage error, or the file cannot be written, so that
// the instructions never name an unusable file. If the table has been replaced, it saves nothing and only adds
// the record count to err.
func Checkpoint(path string, state any, records int64, err error) error {
	if err == nil {
		_ = os.Remove(path) // the file may not exist
		return nil
	}
	if errors.Is(err, client.ErrTableReplaced) {
		return cli.AfterRecords(records, err)
	}
	if cli.IsUsage(err) || path == "" || cli.WriteCursor(path, state) != nil {
		return err
	}
	return &cli.Partial{Err: err, Path: path, Records: records}
}

// partition runs scanner i from its saved cursor to its end. Despite the name, a scanner may cover several
// partitions. The rate limit counts all rows that the servers send, including those that the shell filters
// out.
func (w *Walk) partition(ctx context.Context, i int, f func(context.Context, []client.Row) error) error {
	s, err := w.selected.Narrow(w.Table.ResumeScan(w.State.Cursors[i]))
	if err != nil {
		return cli.Usagef("--resume: " + err.Error())
	}
	defer s.Close()
	for {
		rows, err := w.selected.NextPage(ctx, w.Command, s, 0)
		if errors.Is(err, io.EOF) {
			w.finished(i)
			return nil
		}
		if err != nil {
			return err
		}
		seen := len(rows)
		rows = slices.DeleteFunc(rows, func(row client.Row) bool { return !w.selected.Passes(row) })
		if err := cli.Sleep(ctx, w.pace.Wait(seen)); err != nil {
			return err
		}
		if err := f(ctx, rows); err != nil {
			return err
		}
		w.advance(i, s.Cursor(), int64(len(rows)))
	}
}

func (w *Walk) advance(i int, at client.Cursor, records int64) {
	w.mu.Lock()
	w.State.Cursors[i] = at
	w.State.Records += records
	w.mu.Unlock()
	w.bar.Add(records, 0)
}

// finished marks a scanner as done. The number of records is not known in advance, so progress is
// shown as the fraction of scanners that have finished.
func (w *Walk) finished(i int) {
	w.mu.Lock()
	w.State.Done[i] = true
	done := 0
	for _, d := range w.State.Done {
		if d {
			done++
		}
	}
	part := float64(done) / float64(len(w.State.Done))
	w.mu.Unlock()
	w.bar.SetPart(part)
}

// importScopeFlags extends ScopeFlags for imports. These flags determine how a file is converted into
// records.
var importScopeFlags = []string{
	"key_column", "key_type", "set", "set_column", "text_columns", "decimal_comma", "decimal_point", "sort_key_type",
	"document", "ignore_columns", "delimiter", "encoding",
	"expires_column", "ttl_column", "ttl", "time_zone", "date_order", "column_names", "header", "null", "skip_empty", "sheet", "source_database",
	"types", "generate_keys", "century_start", "header_line", "also_null", "allow_short_rows",
	"constant_hash_key", "merge", "expires_after",
}

// Scanners divides the table among at most the given number of scanners. It returns a single scanner for a hash key,
// or if --partition is set. It reads no records.
func Scanners(ctx context.Context, c *cli.Run, selected Selection, split int) ([]*client.Scanner, error) {
	o := selected.Options()
	if selected.Within != nil {
		t, err := c.Session.CurrentTable(ctx)
		if err != nil {
			return nil, err
		}
		return []*client.Scanner{t.Scan(selected.HashKey, *selected.Within, o)}, nil
	}
	t, count, err := c.Session.ExistingTable(ctx)
	if err != nil {
		return nil, err
	}
	index := c.FlagInt("partition")
	if index < 0 {
		return t.UnorderedScanners(ctx, split, o)
	}
	if index >= count {
		return nil,
			cli.Usagef(fmt.Sprintf("--partition is %d, but the table has %d partitions, numbered from 0", index, count))
	}
	s, err := t.PartitionScanner(ctx, index, o)
	return []*client.Scanner{s}, err
}

// CountLanes is the default number of parts of a table that are scanned in parallel. It is enough to keep a
// small cluster busy, but leaves capacity for other clients.
const CountLanes = 4
