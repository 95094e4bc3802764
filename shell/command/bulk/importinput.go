package bulk

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
)

// This file opens one input of an import, as often as its passes need.

// pipe is an input that can be read only once. The part that a pass has read is kept for the next.
type pipe struct {
	rest io.Reader
	file *os.File // nil for standard input
	kept transfer.Spool
}

// openedFile is a reader of records, with the file that it reads.
type openedFile struct {
	transfer.Reader
	name string
	file *os.File // nil for a pipe
}

// part returns the fraction of the file that has been read, or 0 if that is unknown.
func (f *openedFile) part() float64 {
	if rows, ok := f.Reader.(interface{ Part() float64 }); ok {
		return min(1, rows.Part())
	}
	info, err := f.file.Stat() // fails for a pipe
	at, seekErr := f.file.Seek(0, io.SeekCurrent)
	if cmp.Or(err, seekErr) != nil || info.Size() == 0 {
		return 0
	}
	return float64(at) / float64(info.Size())
}

func (f *openedFile) close() {
	if f != nil {
		removeTemporary(f.Reader)
		f.file.Close() // Close is safe on a nil file
	}
}

// openReader returns a reader of the file with the given index. again is true if a later pass will read it too.
func (m *importer) openReader(i int, o transfer.Options, again bool) (*openedFile, error) {
	path := m.files[i]
	opened := &openedFile{name: path}
	var in io.Reader
	var err error
	if isPipe(path) {
		in, err = m.openPipe(path, again)
	} else {
		in, opened.file, err = m.openInput(path)
	}
	if err != nil {
		return nil, err
	}
	o.FileName = path
	if opened.Reader, err = transfer.NewReader(m.format, in, o); err != nil {
		opened.file.Close()
		return nil, cli.Usagef(path + ": " + err.Error())
	}
	return opened, nil
}

func (m *importer) openPipe(path string, again bool) (io.Reader, error) {
	if m.pipes[path] == nil {
		in, file, err := m.openInput(path)
		if err != nil {
			return nil, err
		}
		m.pipes[path] = &pipe{rest: in, file: file}
	}
	p := m.pipes[path]
	if again {
		return io.MultiReader(p.kept.Reader(), io.TeeReader(p.rest, &p.kept)), nil
	}
	return io.MultiReader(p.kept.Reader(), p.rest), nil
}

// openInput opens a file, which the caller must close, or returns standard input.
func (m *importer) openInput(path string) (in io.Reader, file *os.File, err error) {
	in = m.c.Session.Stdin
	switch {
	case path != cli.StdStream:
		if file, err = os.Open(path); err != nil {
			return nil, nil, cli.Usagef(err.Error())
		}
		in = file
	case in == nil:
		return nil, nil, cli.Usagef("cannot import from standard input when it is the terminal or the script itself; " +
			"specify a file, or run: arion " + m.c.Verb + " - < FILE")
	}
	if isFileAt(in, m.rejectsPath) { // every reject would be read and rejected again until the disk is full
		file.Close()
		return nil, nil, cli.Usagef("the rejects would be appended to the input file; choose a different file with --rejects")
	}
	return in, file, nil
}

// isFileAt reports whether r is the file at path, even if it was opened under a different name.
func isFileAt(r io.Reader, path string) bool {
	f, _ := r.(*os.File)
	opened, openErr := f.Stat() // fails if f is nil
	named, nameErr := os.Stat(path)
	return openErr == nil && nameErr == nil && os.SameFile(opened, named)
}

func isPipe(path string) bool { return path == cli.StdStream || !isRegular(path) }

// keyPrefix returns the prefix for the generated keys of a file. It is a hash of the file's path and content,
// so repeating or resuming an import creates no duplicates, and importing a different file overwrites
// nothing. A pipe gets a random prefix.
func keyPrefix(path string) (string, error) {
	if isPipe(path) {
		return strings.ToLower(rand.Text()[:transfer.KeyPrefixLen]), nil
	}
	absolute, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, io.MultiReader(strings.NewReader(absolute+"\x00"), file))
	return hex.EncodeToString(sum.Sum(nil))[:transfer.KeyPrefixLen], err
}
