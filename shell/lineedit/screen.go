package lineedit

import (
	"bytes"
	"fmt"
	"strings"
)

// screen turns one frame into the next by rewriting it from their first difference. It never asks the terminal where
// the cursor is, because programs such as expect do not answer. The terminal itself wraps long lines, so that they
// can be copied in one piece.
type screen struct {
	out           bytes.Buffer // what has yet to be sent
	dumb          bool         // the terminal knows no escape sequences
	width, height int
	shown         frame
	at            point // of the terminal's cursor
	top           int   // the first visible row of a text that is taller than the screen
}

// resize adopts the terminal's size. It assumes that the terminal has wrapped the shown text anew, as most do.
func (s *screen) resize(width, height int) {
	if (width != s.width || height != s.height) && len(s.shown.cells) > 0 && !s.dumb {
		at := s.shown.cursorPoint(width)
		if width != s.width && s.shown.cursor == len(s.shown.cells) && fillsRow(s.shown.cells, width) {
			at.row-- // the terminal leaves the cursor behind the last character
		}
		s.out.WriteByte('\r')
		s.at = point{row: at.row}
		s.moveTo(point{})
		s.eraseBelow()
		s.forget()
	}
	s.width, s.height = width, height
}

// forget makes the cursor's row the first of the next frame.
func (s *screen) forget() {
	s.shown, s.at = frame{}, point{}
	s.top = 0
}

// show draws as much of f as fits around the cursor, which could not return to a row that has scrolled away.
func (s *screen) show(f frame) {
	if !s.dumb {
		count := max(s.height-1, 1) // a full last row puts the cursor below it
		cursor, last := f.cursorPoint(s.width).row, endOf(f.cells, s.width).row
		s.top = max(min(s.top, cursor, last+1-count), cursor+1-count, 0)
		f = f.rows(s.top, count, s.width)
	}
	s.draw(f)
}

// leave draws all cells for good, and goes to the row below them.
func (s *screen) leave(cells []cell) {
	s.draw(frame{cells, len(cells)})
	if s.at.column > 0 || s.at.row == 0 {
		s.out.WriteByte('\n')
	} else if fillsRow(cells, s.width) { // without a line end, the output would join the text when it is copied
		s.out.WriteString(csi + "K" + csi + "A\n")
	}
	s.forget()
}

func (s *screen) draw(f frame) {
	same := commonCells(s.shown.cells, f.cells)
	if s.dumb {
		s.drawWithBackspaces(f, same)
		return
	}
	if same < len(s.shown.cells) {
		s.moveTo(endOf(f.cells[:same], s.width))
		s.eraseBelow()
	}
	if same < len(f.cells) {
		s.moveTo(endOf(f.cells[:same], s.width))
		s.write(f.cells[same:])
		s.at = endOf(f.cells, s.width)
		if fillsRow(f.cells, s.width) {
			s.out.WriteString(" \r") // a terminal wraps only when the next character arrives
		}
	}
	s.moveTo(f.cursorPoint(s.width))
	s.shown = f
}

func (s *screen) drawWithBackspaces(f frame, same int) {
	from := min(same, s.shown.cursor)
	surplus := max(columns(s.shown.cells)-columns(f.cells), 0)
	s.out.WriteString(strings.Repeat("\b", columns(s.shown.cells[from:s.shown.cursor])))
	s.write(f.cells[from:])
	s.out.WriteString(strings.Repeat(" ", surplus) + strings.Repeat("\b", surplus+columns(f.cells[f.cursor:])))
	s.shown = f
}

// commonCells returns the length of the common prefix, without a last character whose marks differ.
func commonCells(a, b []cell) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	for n > 0 && ((n < len(a) && combines(a[n].r)) || (n < len(b) && combines(b[n].r))) {
		n--
	}
	return n
}

func fillsRow(cells []cell, width int) bool {
	return endOf(cells, width).column == 0 && cells[len(cells)-1].r != '\n'
}

func (s *screen) write(cells []cell) {
	var style uint8
	for _, c := range cells {
		if c.style != style {
			style = c.style
			fmt.Fprintf(&s.out, "%s%dm", csi, style)
		}
		switch {
		case c.r != '\n':
			s.out.WriteRune(c.r)
		case s.dumb:
			s.out.WriteRune('⏎')
		default:
			s.out.WriteString(" \n") // the blank gives the cursor a place, also behind a full row
		}
	}
	if style != 0 {
		s.out.WriteString(csi + "0m")
	}
}

// eraseBelow erases from the cursor on. If that began in the first column, tmux would part the row from the one
// above it, or save the whole screen to its history.
func (s *screen) eraseBelow() {
	if s.at.column == 0 {
		s.out.WriteString(" " + csi + "J\r")
	} else {
		s.out.WriteString(csi + "J")
	}
}

func (s *screen) moveTo(p point) {
	s.move(p.row-s.at.row, 'A', 'B')
	s.move(p.column-s.at.column, 'D', 'C')
	s.at = p
}

func (s *screen) move(distance int, back, forward byte) {
	if distance < 0 {
		fmt.Fprintf(&s.out, "%s%d%c", csi, -distance, back)
	} else if distance > 0 {
		fmt.Fprintf(&s.out, "%s%d%c", csi, distance, forward)
	}
}

// control sends an escape sequence, unless the terminal is a dumb one.
func (s *screen) control(sequence string) {
	if !s.dumb {
		s.out.WriteString(sequence)
	}
}
