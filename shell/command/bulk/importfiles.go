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
	"github.com/arionkv/arion/shell/warn"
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
	resume := m.c.FlagText("resume")
	resumes := resume != "" && m.files[0] != cli.StdStream
	if resumes {
		if err := m.loadState(resume); err != nil {
			return err
		}
	}
	if err := m.settlePlan(ctx); err != nil {
		return err
	}
	if m.c.IsStrict() && !m.dry {
		if err := m.strictDryRun(ctx, resumes); err != nil {
			return err
		}
	}
	return m.beginPass(ctx, resumes)
}

// beginPass initialises the state for one pass over the input, and opens the first file that has not been
// completed.
func (m *importer) beginPass(ctx context.Context, resumes bool) error {
	if m.state.Plan.WhyRejected != "" {
		m.census = m.takeCensus(ctx, m.options, m.state.Records)
	}
	if m.options.Document && !m.c.Flags.Changed("types") && m.model == setting.ModelRecords {
		m.options.Survey = &transfer.TypeSurvey{MaxCells: sampleRows}
	}
	m.options.ItemTimes = &transfer.ItemTimes{Survey: func() { m.survey(ctx, m.options, nil) }}
	if resumes {
		return m.skipDone()
	}
	return m.openCurrent()
}

func (m *importer) current() string { return m.files[m.state.FilesDone] }

// inCurrentFile prefixes text with the name of the current file if the import has more than one file.
func (m *importer) inCurrentFile(text string) string {
	if len(m.files) == 1 {
		return text
	}
	return m.current() + ": " + text
}

// openInput opens a file as m.file, or returns standard input.
func (m *importer) openInput(path string) (in io.Reader, err error) {
	in = m.c.Session.Stdin
	switch {
	case path != cli.StdStream:
		if m.file, err = os.Open(path); err != nil {
			return nil, cli.Usagef(err.Error())
		}
		in = m.file
	case in == nil:
		return nil, cli.Usagef("cannot import from standard input when it is the terminal or the script itself; specify a file, or run: arion " +
			m.c.Verb + " - < FILE")
	case m.c.Flags.Changed("resume"):
		return nil, cli.Usagef("an import from standard input cannot be resumed; only imports from files can be resumed")
	}
	if isFileAt(in, m.rejectsPath) { // every reject would be read and rejected again until the disk is full
		return nil, cli.Usagef("the rejects would be appended to the input file; choose a different file with --rejects")
	}
	return in, nil
}

func (m *importer) openCurrent() error {
	path := m.current()
	in, err := m.openInput(m.contentOf(path))
	if err != nil {
		return err
	}
	if m.state.Plan.GeneratesKeys && m.state.KeyPrefix == "" {
		if m.state.KeyPrefix, err = keyPrefix(path); err != nil {
			return err
		}
	}
	m.options.KeyPrefix = m.state.KeyPrefix
	m.options.FileName = path
	if m.model == setting.ModelRecords { // this model truncates expiry times to whole seconds
		m.options.TTLOffset = m.clockAhead + time.Second
	}
	reader, err := transfer.NewReader(m.format, in, m.options)
	if err != nil {
		return cli.Usagef(path + ": " + err.Error())
	}
	m.in, m.ended = reader, false
	return nil
}

// isFileAt reports whether r is the file at path, even if it was opened under a different name.
func isFileAt(r io.Reader, path string) bool {
	f, _ := r.(*os.File)
	opened, openErr := f.Stat() // fails if f is nil
	named, nameErr := os.Stat(path)
	return openErr == nil && nameErr == nil && os.SameFile(opened, named)
}

// advance opens the next file if the current file is exhausted, and reports whether there is more to read.
func (m *importer) advance() (more bool, err error) {
	if !m.ended || m.state.FilesDone == len(m.files)-1 {
		return !m.ended, nil
	}
	m.keepWarnings()
	m.countCurrent()
	m.closeCurrent()
	m.state.FilesDone, m.state.Earlier = m.state.FilesDone+1, m.state.Records
	m.state.Current, m.state.KeyPrefix = m.current(), ""
	if err := m.openCurrent(); err != nil {
		return false, errors.New(err.Error()) // drop the usage error type, which implies that nothing was written
	}
	return true, nil
}

// maxFileWarnings limits the number of warnings that are collected from the input files.
const maxFileWarnings = 100

// keepWarnings collects the warnings and notices of the current file's reader, skipping those already
// reported for an earlier file.
func (m *importer) keepWarnings() {
	if m.in == nil {
		return
	}
	for _, w := range transfer.NoticesOf(m.in) {
		if !slices.Contains(m.notices, w) && len(m.notices) < maxFileWarnings {
			m.notices = append(m.notices, w)
		}
	}
	for _, w := range m.in.Warnings() {
		known := slices.ContainsFunc(m.fileWarnings, func(kept warn.Warning) bool {
			return kept == w || strings.HasSuffix(kept.Text, ": "+w.Text)
		})
		if len(m.files) > 1 {
			w = w.At(m.current())
		}
		switch {
		case known:
		case len(m.fileWarnings) < maxFileWarnings:
			m.fileWarnings = append(m.fileWarnings, w)
		case len(m.fileWarnings) == maxFileWarnings:
			m.fileWarnings = append(m.fileWarnings, warn.MoreWarnings.With())
		}
	}
}

func (m *importer) allWarnings() []warn.Warning {
	m.keepWarnings()
	all := slices.Concat(m.warnings, m.fileWarnings, m.expiry.warnings(), m.repeats.warnings(), m.notices)
	for _, cause := range m.causes {
		all = append(all, warn.RowRejected.New("rejected "+cause))
	}
	return all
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
	otherKeys := saved.Plan.GeneratesKeys != (saved.KeyPrefix != "")
	if otherKeys && saved.Format < importFormat && saved.Records > 0 {
		return cli.Usagef(
			"--resume: an earlier release started this import and chose different keys; finish the import with that release")
	}
	m.state.Format = importFormat
	m.bar.Done, m.bar.Resumed = saved.Records, saved.Records
	if err := m.openCurrent(); err != nil {
		return err
	}
	for range saved.Records - saved.Earlier {
		_, err := m.in.Next()
		if saved.Format < transfer.OldestEqualCount(m.in) {
			return cli.Usagef("--resume: an earlier release started this import and counted the records of " + m.current() +
				" differently; finish the import with that release, or omit --resume to write all records again")
		}
		if err != nil && !errors.As(err, new(*transfer.Malformed)) {
			return cli.Usagef("--resume: " + m.current() + " is shorter than it was in the interrupted run")
		}
	}
	return nil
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
	removeTemporary(m.in)
	m.file.Close() // Close is safe on a nil file
	m.in, m.file = nil, nil
}

func (m *importer) close() {
	m.closeCurrent()
	m.rejects.Close()
	for _, path := range m.spooled {
		_ = os.Remove(path) // a failure here loses no records
	}
}
