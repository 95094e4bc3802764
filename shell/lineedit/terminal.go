package lineedit

import (
	"bufio"
	"cmp"
	"io"
	"os"

	"github.com/chzyer/readline"
)

// terminal is what an Editor needs besides its input.
type terminal interface {
	io.Writer
	size() (width, height int)
	// makeRaw turns off the echo, the line buffer and the keys for signals. "\n" still begins a new row.
	makeRaw() (restore func(), err error)
	// onResize calls redraw after each change of the size. No call is under way once stop has returned.
	onResize(redraw func()) (stop func())
	// suspend stops the process, and returns when it is continued.
	suspend()
}

// New returns an editor on standard input, which must be a terminal. It draws on standard output, unless both that
// and standard error are redirected.
func New() *Editor {
	t := standardTerminal{Writer: os.Stdout, fd: int(os.Stdout.Fd())}
	if !readline.IsTerminal(t.fd) {
		t.fd = int(os.Stderr.Fd())
	}
	if !readline.IsTerminal(t.fd) {
		t.Writer = io.Discard
	}
	return &Editor{terminal: t, in: bufio.NewReader(os.Stdin), screen: screen{dumb: os.Getenv("TERM") == "dumb"}}
}

type standardTerminal struct {
	io.Writer
	fd int // tells the size
}

// The size of a terminal that does not tell its own.
const defaultWidth, defaultHeight = 80, 24

func (t standardTerminal) size() (width, height int) {
	width, height, err := readline.GetSize(t.fd)
	if err != nil {
		return defaultWidth, defaultHeight
	}
	return cmp.Or(width, defaultWidth), cmp.Or(height, defaultHeight)
}

func (standardTerminal) makeRaw() (restore func(), _ error) {
	fd := int(os.Stdin.Fd())
	before, err := readline.MakeRaw(fd)
	return func() { _ = readline.Restore(fd, before) }, err // it fails only if the terminal is gone
}
