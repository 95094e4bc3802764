package cli

import (
	"context"
	"io"
	"os"
	"syscall"

	"github.com/chzyer/readline"
)

// UntilQuit gives a context that ends when q is typed, or Ctrl-C, at a page that
// redraws itself. Without a terminal only Ctrl-C ends it.
//
// The terminal is in raw mode until the returned function is called, so Ctrl-C arrives as a byte
// and not as a signal.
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

// readUntilQuit discards input up to q, Q, Ctrl-C or an error. It reads single bytes, so that what
// is typed after the key is left for the prompt.
func readUntilQuit(tty io.Reader) {
	var key [1]byte
	for {
		if _, err := tty.Read(key[:]); err != nil || key[0] == 'q' || key[0] == 'Q' || key[0] == ctrlC {
			return
		}
	}
}

const ctrlC = 3

// keys reads the terminal key by key, beside the prompt, which does not read while a
// command runs.
type keys struct {
	tty    *os.File
	before *readline.State
}

// openKeys opens the terminal so that a pending read ends with close.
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

// control lends the descriptor; File.Fd would make reads block for good.
func (k *keys) control(f func(fd int)) error {
	conn, err := k.tty.SyscallConn()
	if err != nil {
		return err
	}
	return conn.Control(func(fd uintptr) { f(int(fd)) })
}

func (k *keys) close() {
	_ = k.control(func(fd int) { _ = readline.Restore(fd, k.before) }) // a terminal that is gone needs none
	k.tty.Close()
}
