package cli

import (
	"context"
	"io"
	"os"
	"syscall"

	"github.com/chzyer/readline"
)

// UntilQuit returns a context that is cancelled when the user types q or Ctrl-C. It is for commands that keep
// redrawing the screen. Without a terminal, only Ctrl-C cancels it.
//
// The terminal is in raw mode until the returned function is called, so Ctrl-C arrives as a byte rather than
// as a signal.
func (c *Run) UntilQuit(ctx context.Context) (context.Context, func()) {
	c.Session.skipPager()
	ctx, cancel := context.WithCancel(ctx)
	if c.Session.Printer.Screen == nil || !c.Session.Printer.People() {
		return ctx, cancel
	}
	keys, err := openKeys()
	if err != nil {
		return ctx, cancel
	}
	go func() {
		defer cancel()
		readUntilQuit(keys.tty)
	}()
	return ctx, func() { keys.close(); cancel() }
}

// readUntilQuit discards input until it reads q, Q or Ctrl-C, or gets an error. It reads one byte at a time,
// so that any later input is left for the prompt.
func readUntilQuit(tty io.Reader) {
	var key [1]byte
	for {
		if _, err := tty.Read(key[:]); err != nil || key[0] == 'q' || key[0] == 'Q' || key[0] == ctrlC {
			return
		}
	}
}

const ctrlC = 3

// keys reads single keystrokes from the terminal. It does not conflict with the prompt, which does not read
// while a command is running.
type keys struct {
	tty    *os.File
	before *readline.State
}

// openKeys opens the terminal in non-blocking mode, so that close interrupts a pending read.
func openKeys() (*keys, error) {
	tty, err := os.OpenFile("/dev/tty", os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	k := &keys{tty: tty}
	if e := k.control(func(fd int) { k.before, err = readline.MakeRaw(fd) }); e != nil || err != nil {
		tty.Close()
		return nil, os.ErrInvalid
	}
	return k, nil
}

// control calls f with the terminal's file descriptor. It avoids File.Fd, which would switch the file to
// blocking mode.
func (k *keys) control(f func(fd int)) error {
	conn, err := k.tty.SyscallConn()
	if err != nil {
		return err
	}
	return conn.Control(func(fd uintptr) { f(int(fd)) })
}

func (k *keys) close() {
	_ = k.control(func(fd int) { _ = readline.Restore(fd, k.before) }) // fails only if the terminal is gone
	k.tty.Close()
}
