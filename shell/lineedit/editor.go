// Package lineedit reads a line from a terminal, with the same editing keys as bash.
//
// keys.go decodes the input, buffer.go edits the text, layout.go wraps it into rows, and screen.go draws it.
// Only terminal.go and the signals_*.go files call the operating system.
package lineedit

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"sync"
)

// ErrInterrupt means that Ctrl-C was pressed.
var ErrInterrupt = errors.New("interrupted")

// Request describes the line to read. All fields are optional.
type Request struct {
	Prompt  string   // may contain colour escape sequences
	Text    string   // initial contents of the line
	Secret  bool     // do not echo the text or keep it for Ctrl-Y
	History []string // oldest line first
	// Complete returns the possible endings of the word before the cursor, and the length of that word.
	Complete func(line []rune, cursor int) (endings [][]rune, typed int)
	// Hint returns the text to show in grey after the line.
	Hint func(line string) string
}

// Editor reads one line at a time. It does not use the terminal between lines, so that other programs can.
type Editor struct {
	terminal terminal
	in       *bufio.Reader

	mu        sync.Mutex // guards the fields below, because another goroutine redraws after a resize
	request   Request
	buffer    buffer
	screen    screen
	lines     []string // the history, followed by the new line
	current   int      // index into lines
	search    *search  // nil unless a search is in progress
	lastQuery string
}

// ReadLine reads a line and returns it when the user presses Enter. Pasted line breaks become part of the
// line. It returns io.EOF after Ctrl-D on an empty line or after a hangup. After Ctrl-C it returns the text
// typed so far and ErrInterrupt.
func (e *Editor) ReadLine(r Request) (string, error) {
	if r.Secret {
		defer func() { e.buffer = buffer{} }()
	}
	e.request = r
	e.lines, e.current = append(slices.Clone(r.History), ""), len(r.History)
	e.buffer.set(r.Text)
	last, err := e.edit()
	for err == nil && last == suspend {
		e.terminal.suspend()
		last, err = e.edit()
	}
	switch {
	case err != nil:
		return "", err
	case last == accept:
		return string(e.buffer.text), nil
	case last == interrupt:
		return string(e.buffer.text), ErrInterrupt
	}
	return "", io.EOF
}

// echoes maps each key that ends editing to the text that is printed after the line.
var echoes = map[action]string{accept: "", interrupt: "^C", suspend: "^Z", deleteOrEnd: "^D"}

// edit puts the terminal in raw mode and processes keys until it reads one that is listed in echoes. It
// returns that key's action.
func (e *Editor) edit() (last action, _ error) {
	restore, err := e.terminal.makeRaw()
	if err != nil {
		return ignore, err
	}
	defer restore()
	e.screen.control(pasteOn)
	stop := e.terminal.onResize(e.redraw)
	last = e.readKeys()
	stop()
	e.leave(echoes[last])
	e.screen.control(pasteOff)
	e.flush()
	return last, nil
}

func (e *Editor) readKeys() (last action) {
	e.redraw()
	for {
		k, err := readKey(e.in)
		if err != nil { // the terminal is gone; do not run a half-typed line
			return deleteOrEnd
		}
		if ended := e.press(k); ended {
			return k.action
		}
		if e.in.Buffered() == 0 { // redraw only once for keys that arrive together
			e.redraw()
		}
	}
}

func (e *Editor) press(k key) (ended bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.request.Secret && e.searchKey(k) {
		return false
	}
	if k.action == deleteOrEnd && len(e.buffer.text) > 0 {
		k.action = deleteRight
	}
	e.buffer.apply(k)
	switch {
	case k.action == older:
		e.recall(e.current - 1)
	case k.action == newer:
		e.recall(e.current + 1)
	case k.action == complete && e.request.Complete != nil:
		e.complete()
	case k.action == clearScreen && !e.screen.dumb:
		e.screen.control(csi + "H" + csi + "2J")
		e.screen.forget()
	}
	_, ended = echoes[k.action]
	return ended
}

func (e *Editor) frame() frame {
	prompt := promptCells(e.request.Prompt)
	if e.request.Secret {
		return frame{prompt, len(prompt)}
	}
	if e.search != nil {
		prompt = appendCells(nil, []rune(e.search.prompt()), 0)
	}
	return frame{appendCells(slices.Grow(prompt, len(e.buffer.text)), e.buffer.text, 0), len(prompt) + e.buffer.cursor}
}

func (e *Editor) redraw() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.screen.resize(e.terminal.size())
	e.screen.show(e.withHint(e.frame()))
	e.flush()
}

// withHint adds the hint if the cursor is at the end, and everything fits in one row.
func (e *Editor) withHint(f frame) frame {
	if e.request.Hint == nil || e.search != nil || f.cursor < len(f.cells) || len(f.cells) >= e.screen.width {
		return f
	}
	hinted := appendCells(f.cells, []rune(e.request.Hint(string(e.buffer.text))), grey)
	if columns(hinted) < e.screen.width {
		f.cells = hinted
	}
	return f
}

func (e *Editor) leave(echo string) {
	e.screen.resize(e.terminal.size())
	e.screen.leave(appendCells(e.frame().cells, []rune(echo), 0))
}

func (e *Editor) flush() {
	_, _ = e.terminal.Write(e.screen.out.Bytes()) // if the terminal is gone, the next read will fail
	e.screen.out.Reset()
}
