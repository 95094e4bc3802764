package lineedit

import (
	"bufio"
	"cmp"
	"io"
	"os"

	"github.com/chzyer/readline"
)

// terminal is the output and control interface of the terminal that an Editor uses.
type terminal interface {
	io.Writer
	size() (width, height int)
	// makeRaw disables echo, line buffering and signal keys. Writing "\n" still starts a new row.
	makeRaw() (restore func(), err error)
	// onResize calls redraw whenever the terminal is resized. Once stop has returned, no call to redraw is in
	// progress.
	onResize(redraw func()) (stop func())
	// suspend stops the process, and returns when it is continued.
	suspend()
}

// New returns an editor that reads from standard input, which must be a terminal. It draws on standard
// output, unless both standard output and standard error are redirected.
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
	fd int // the descriptor used to query the size
}

// The size to assume if the terminal does not report one.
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
	return func() { _ = readline.Restore(fd, before) }, err // Restore fails only if the terminal is gone
}
