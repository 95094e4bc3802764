package repl

import (
	"bytes"
	"io"
	"sync/atomic"
	"unicode/utf8"
)

// A terminal in bracketed paste mode marks what is pasted. Line ends inside become
// one character of the line, so that pasted text is edited and confirmed as a
// whole, never run line by line.
const (
	pasteOn    = "\x1b[?2004h"
	pasteOff   = "\x1b[?2004l"
	pasteBegin = "\x1b[200~"
	pasteEnd   = "\x1b[201~"
)

// The line editor takes control characters for keys, so pasted ones pass through it in disguise:
// byte b becomes firstControl+b. These 32 code points are Unicode noncharacters, reserved for
// internal use.
const (
	firstControl = '\ufdd0'
	lineEnd      = firstControl + '\n'
)

// disguised returns the stand-in for r if it is a control character, or else r.
func disguised(r rune) rune {
	if r < ' ' {
		return firstControl + r
	}
	return r
}

// undisguised returns the control character that r stands for, or else r.
func undisguised(r rune) rune {
	if firstControl <= r && r < firstControl+' ' {
		return r - firstControl
	}
	return r
}

// pasteReader filters the terminal's input for the line editor; see take. The editor reads it in a
// goroutine of its own, so ended is the only field that the prompt may look at.
type pasteReader struct {
	in      io.ReadCloser
	held    []byte // the beginning of what may become a mark
	out     []byte
	pasting bool
	last    byte // the previous byte, so that CR LF becomes one line end
	buf     [4096]byte
	ended   atomic.Bool // in has failed, as after a hangup
}

func (r *pasteReader) Close() error { return r.in.Close() }

func (r *pasteReader) Read(p []byte) (int, error) {
	for len(r.out) == 0 {
		n, err := r.in.Read(r.buf[:])
		r.take(r.buf[:n])
		if err != nil && len(r.out) == 0 {
			r.ended.Store(true)
			return 0, err
		}
	}
	n := copy(p, r.out)
	r.out = r.out[n:]
	return n, nil
}

// take appends b to r.out, dropping paste markers and disguising pasted control characters. A marker
// can be split across reads, so a trailing prefix of one is held back. That delays no key, because
// the line editor also waits for the rest of an escape sequence.
func (r *pasteReader) take(b []byte) {
	b = append(r.held, b...)
	r.held = nil
	for len(b) > 0 {
		mark, used := pasteBegin, 1
		if r.pasting {
			mark = pasteEnd
		}
		switch {
		case bytes.HasPrefix(b, []byte(mark)):
			r.pasting, used = !r.pasting, len(mark)
		case bytes.HasPrefix([]byte(mark), b):
			r.held = b
			return
		case !r.pasting && b[0] == 0: // Ctrl-Space, which the line editor takes for Enter
		case !r.pasting || b[0] >= ' ':
			r.out = append(r.out, b[0])
		case b[0] == '\r':
			r.out = utf8.AppendRune(r.out, lineEnd)
		case b[0] != '\n' || r.last != '\r':
			r.out = utf8.AppendRune(r.out, disguised(rune(b[0])))
		}
		r.last, b = b[0], b[used:]
	}
}
