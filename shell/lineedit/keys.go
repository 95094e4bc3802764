package lineedit

import (
	"bufio"
	"bytes"
	"strings"
	"unicode"
)

// action is the editing operation that a key is bound to.
type action int

const (
	ignore action = iota
	insert
	accept
	interrupt
	suspend
	clearScreen
	complete
	toStart
	toEnd
	charLeft
	charRight
	wordLeft
	wordRight
	deleteLeft
	deleteRight
	deleteOrEnd // Ctrl-D, which ends the input on an empty line
	killToStart
	killToEnd
	killToBlank
	killWordLeft
	killWordRight
	yank
	transpose
	older
	newer
	searchOlder
	searchNewer
	cancelSearch
)

const (
	esc = "\x1b"
	csi = esc + "["
	ss3 = esc + "O"

	// In bracketed paste mode, the terminal marks the start and end of pasted text, so that the text is not
	// interpreted as keystrokes.
	pasteOn    = csi + "?2004h"
	pasteOff   = csi + "?2004l"
	pasteBegin = csi + "200~"
	pasteEnd   = csi + "201~"
)

func ctrl(letter rune) string { return string(letter & 0x1f) }

// bindings maps the input sequences of xterm, tmux, rxvt and the Linux console to bash's default actions.
var bindings = map[string]action{
	"\r": accept, "\n": accept, "\t": complete,
	ctrl('C'): interrupt, ctrl('Z'): suspend, ctrl('L'): clearScreen,

	ctrl('A'): toStart, csi + "H": toStart, ss3 + "H": toStart, csi + "1~": toStart, csi + "7~": toStart,
	ctrl('E'): toEnd, csi + "F": toEnd, ss3 + "F": toEnd, csi + "4~": toEnd, csi + "8~": toEnd,
	ctrl('B'): charLeft, csi + "D": charLeft, ss3 + "D": charLeft,
	ctrl('F'): charRight, csi + "C": charRight, ss3 + "C": charRight,
	esc + "b": wordLeft, csi + "1;5D": wordLeft, csi + "1;3D": wordLeft, ss3 + "d": wordLeft,
	esc + "f": wordRight, csi + "1;5C": wordRight, csi + "1;3C": wordRight, ss3 + "c": wordRight,
	esc + csi + "D": wordLeft, esc + csi + "C": wordRight,

	"\x7f": deleteLeft, ctrl('H'): deleteLeft, csi + "3~": deleteRight, ctrl('D'): deleteOrEnd,
	ctrl('U'): killToStart, ctrl('K'): killToEnd, ctrl('W'): killToBlank,
	esc + "\x7f": killWordLeft, esc + ctrl('H'): killWordLeft,
	esc + "d": killWordRight, csi + "3;5~": killWordRight,
	ctrl('Y'): yank, ctrl('T'): transpose,

	ctrl('P'): older, csi + "A": older, ss3 + "A": older,
	ctrl('N'): newer, csi + "B": newer, ss3 + "B": newer,
	ctrl('R'): searchOlder, ctrl('S'): searchNewer, ctrl('G'): cancelSearch,
}

// key is a single keystroke or a whole paste.
type key struct {
	action action
	text   string // the text to insert
}

// readKey reads one complete key, even if its bytes arrive in separate reads.
func readKey(in *bufio.Reader) (key, error) {
	for sequence := ""; ; {
		r, _, err := in.ReadRune()
		if err != nil {
			return key{}, err
		}
		if sequence == "" && !unicode.IsControl(r) {
			return key{insert, string(r)}, nil
		}
		sequence += string(r)
		if unicode.IsControl(r) && bindings[sequence] == ignore && sequence != esc+esc {
			sequence = string(r) // a stray Escape must not swallow Enter or Ctrl-C
		}
		if strings.HasSuffix(sequence, pasteBegin) {
			return readPaste(in)
		}
		if !unfinished(sequence) {
			return key{action: bindings[sequence]}, nil
		}
	}
}

// unfinished reports whether an escape sequence is still missing its final character.
func unfinished(sequence string) bool {
	body := strings.TrimLeft(sequence, esc)
	if body == "" || body == "[" || body == "O" {
		return true
	}
	last := body[len(body)-1]
	return len(body) > 1 && '0' <= last && last <= '?'
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

func readPaste(in *bufio.Reader) (key, error) {
	var pasted []byte
	for !bytes.HasSuffix(pasted, []byte(pasteEnd)) {
		part, err := in.ReadBytes('~')
		if err != nil {
			return key{}, err
		}
		pasted = append(pasted, part...)
	}
	return key{insert, lineEnds.Replace(strings.TrimSuffix(string(pasted), pasteEnd))}, nil
}
