package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/transfer"
)

// This file finds the input files of an import, opens them in turn, and seeks to the position at which to
// resume.

// rejectsEnding is the suffix appended to the first input file's name to form the name of the rejects file.
const rejectsEnding = ".rejects"

// inputFiles expands the arguments to a list of files. It checks up front that all of them exist, so that a
// typo in the last name is reported before any file is imported.
func inputFiles(args []string) (files []string, err error) {
	if slices.Contains(args, cli.StdStream) {
		if len(args) > 1 {
			return nil, cli.Usagef("standard input cannot be imported together with files")
		}
		return args, nil
	}
	for _, arg := range args {
		info, err := os.Stat(arg)
		if err == nil && info.IsDir() {
			return nil, refuseDirectory(arg)
		}
		matches := []string{arg}
		if err != nil { // neither Arion's prompt nor Windows expands glob patterns
			matches, _ = filepath.Glob(arg) // a malformed pattern matches nothing
			matches = slices.DeleteFunc(matches, func(name string) bool { return strings.HasSuffix(name, rejectsEnding) })
		}
		if len(matches) == 0 {
			return nil, cli.Usagef(fmt.Sprintf("open %s: %v", arg, errors.Unwrap(err)))
		}
		files = append(files, matches...)
	}
	return files, nil
}

// open opens the first input file or, with --resume, the file and position at which an interrupted run
// stopped.
func (m *importer) open(ctx context.Context) (err error) {
	if m.options, err = readOptions(m.c, m.model); err != nil {
		return err
	}
	if m.format, err = inputFormat(m.c, &m.options); err != nil {
		return err
	}
	if m.files, err = inputFiles(m.c.Texts(0)); err != nil {
		return err
	}
	if m.rejectsPath = m.files[0] + rejectsEnding; m.files[0] == cli.StdStream {
		m.path, m.rejectsPath = "", "stdin"+rejectsEnding
	}
	m.rejectsPath = cmp.Or(m.c.FlagText("rejects"), m.rejectsPath)
	m.options.ItemTimes, m.options.Sheets = &transfer.ItemTimes{}, &m.sheets
	if m.model == setting.ModelRecords { // this model truncates expiry times to whole seconds
		m.options.TTLOffset = m.clockAhead + time.Second
	}
	if resume := m.c.FlagText("resume"); resume != "" {
		return m.resume(ctx, resume)
	}
	if err := m.check(ctx); err != nil {
		return err
	}
	return m.openCurrent()
}

func (m *importer) current() string { return m.files[m.state.FilesDone] }

// inFile prefixes text with the name of the file with the given index, if the import has more than one file.
func (m *importer) inFile(i int, text string) string {
	if len(m.files) == 1 {
		return text
	}
	return m.files[i] + ": " + text
}

func (m *importer) openCurrent() (err error) {
	if m.state.Plan.GeneratesKeys && m.state.KeyPrefix == "" {
		if m.state.KeyPrefix, err = keyPrefix(m.current()); err != nil {
			return err
		}
	}
	o := m.state.Plan.applyTo(m.options)
	o.KeyPrefix = m.state.KeyPrefix
	m.in, err = m.openReader(m.state.FilesDone, o, false)
	return err
}

// advance opens the next file, and reports whether there is one. The current file must be exhausted.
func (m *importer) advance() (more bool, err error) {
	if m.state.FilesDone == len(m.files)-1 {
		return false, nil
	}
	m.keepWarnings(&m.findings, m.state.FilesDone, m.in)
	m.countCurrent()
	m.closeCurrent()
	m.state.FilesDone, m.state.Earlier = m.state.FilesDone+1, m.state.Records
	m.state.Current, m.state.KeyPrefix = m.current(), ""
	if err := m.openCurrent(); err != nil {
		return false, errors.New(err.Error()) // drop the usage error type, which implies that nothing was written
	}
	return true, nil
}

// resume continues an interrupted import. The resume file has the plan, so only a strict import checks again.
func (m *importer) resume(ctx context.Context, path string) error {
	if m.files[0] == cli.StdStream {
		return cli.Usagef("an import from standard input cannot be resumed; only imports from files can be resumed")
	}
	if err := m.loadState(path); err != nil {
		return err
	}
	m.state.Plan = cmp.Or(m.state.Plan, &importPlan{})
	if m.state.Plan.ChangeLog || (m.state.Format < importFormat && m.options.HashKey != "") {
		o := m.state.Plan.applyTo(m.options) // a pass finds the newest change of each item
		for i := range m.files {
			err := m.readFile(ctx, i, o, &findings{}, func(transfer.Reader, transfer.Record, error) error { return nil })
			if err != nil {
				return err
			}
		}
	}
	if m.c.IsStrict() {
		pass, err := m.checkRows(ctx)
		if err != nil {
			return err
		}
		if err := m.confirm(pass); err != nil {
			return err
		}
	}
	return m.skipDone()
}

// loadState reads the resume file of an interrupted run.
func (m *importer) loadState(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return cli.Usagef("--resume: " + err.Error())
	}
	var saved importState
	if err := json.Unmarshal(b, &saved); err != nil || saved.Format < 1 || saved.Format > importFormat || saved.File != m.state.File {
		return cli.Usagef("--resume: " + path + " does not belong to an import of " + m.state.File)
	}
	if saved.Table != m.state.Table {
		return cli.Usagef("--resume: the interrupted import was writing to table " + cli.Quoted(saved.Table))
	}
	if err := walk.CheckScope(m.c, saved.Scope); err != nil {
		return err
	}
	if n := saved.FilesDone; n != 0 && (n < 0 || n >= len(m.files) || m.files[n] != saved.Current) {
		return cli.Usagef("--resume: the pattern no longer matches the same files; the import had reached " + saved.Current)
	}
	m.path, m.state = path, saved
	return nil
}

// skipDone opens the file that an interrupted run was reading, and skips the records that it already
// processed.
func (m *importer) skipDone() error {
	saved := m.state
	m.state.Format = importFormat
	m.bar.Done, m.bar.Resumed = saved.Records, saved.Records
	if err := m.openCurrent(); err != nil {
		return err
	}
	if saved.Format < m.oldestEqualCount() {
		return cli.Usagef("--resume: an earlier release started this import and counted the records of " + m.current() +
			" differently; finish the import with that release, or omit --resume to write all records again")
	}
	for range saved.Records - saved.Earlier {
		if _, err := m.in.Next(); err != nil && !errors.As(err, new(*transfer.Malformed)) {
			return cli.Usagef("--resume: " + m.current() + " is shorter than it was in the interrupted run")
		}
	}
	return nil
}

// oldestEqualCount returns the oldest version of the resume file that counts the current file's records as this
// release does.
func (m *importer) oldestEqualCount() int {
	o, layout := &m.options, transfer.ReportOf(m.in.Reader).Layout
	switch {
	case layout.HeaderLine > max(1, o.HeaderLine), m.model == setting.ModelBins && layout.Columns != nil:
		return importFormat
	case o.Document || o.Spread || o.HashKey+o.SortKey+o.Value != "" || m.state.Plan.GeneratesKeys:
		return 7
	case transfer.IsRDB(m.in.Reader):
		return 3
	}
	return 2
}

// isRegular reports whether path exists and is a regular file, as opposed to a pipe or a device.
func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// removeTemporary removes the temporary files of a reader or writer, if it has any.
func removeTemporary(owner any) {
	if c, ok := owner.(io.Closer); ok {
		_ = c.Close() // a failure here loses no records
	}
}

func (m *importer) closeCurrent() {
	m.in.close()
	m.in = nil
}

func (m *importer) close() {
	m.closeCurrent()
	m.rejects.Close()
	removeTemporary(&m.sheets)
	for _, p := range m.pipes {
		p.file.Close() // Close is safe on a nil file
		removeTemporary(&p.kept)
	}
}
