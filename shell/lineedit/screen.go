package lineedit

import (
	"bytes"
	"fmt"
	"strings"
)

// screen draws successive frames on the terminal. It redraws only from the first cell that has changed. It never
// queries the terminal for the cursor position, because programs such as expect(1) do not reply to the query. It
// leaves line wrapping to the terminal, so that the user can copy a long line without inserted line breaks.
type screen struct {
	out           bytes.Buffer // output that has not been flushed yet
	dumb          bool         // the terminal does not support escape sequences
	width, height int
	shown         frame
	at            point // position of the terminal's cursor
	top           int   // the first visible row of a text that is taller than the screen
}

// resize records the terminal's new size. It assumes that the terminal has re-wrapped the displayed text, as
// most terminals do.
func (s *screen) resize(width, height int) {
	if (width != s.width || height != s.height) && len(s.shown.cells) > 0 && !s.dumb {
		at := s.shown.cursorPoint(width)
		if width != s.width && s.shown.cursor == len(s.shown.cells) && fillsRow(s.shown.cells, width) {
			at.row-- // the terminal leaves the cursor after the last character, not on the next row
		}
		s.out.WriteByte('\r')
		s.at = point{row: at.row}
		s.moveTo(point{})
		s.eraseBelow()
		s.forget()
	}
	s.width, s.height = width, height
}

// forget discards the displayed frame, so that the next frame starts on the cursor's row.
func (s *screen) forget() {
	s.shown, s.at = frame{}, point{}
	s.top = 0
}

// show draws frame f. If the frame is taller than the screen, show draws only a screenful of rows around the
// cursor, because the cursor cannot move back to a row that has scrolled off the screen.
func (s *screen) show(f frame) {
	if !s.dumb {
		count := max(s.height-1, 1) // reserve a row, because the cursor moves below a full last row
		cursor, last := f.cursorPoint(s.width).row, endOf(f.cells, s.width).row
		s.top = max(min(s.top, cursor, last+1-count), cursor+1-count, 0)
		f = f.rows(s.top, count, s.width)
	}
	s.draw(f)
}

// leave draws the final state of the line and moves the cursor to the row below it.
func (s *screen) leave(cells []cell) {
	s.draw(frame{cells, len(cells)})
	if s.at.column > 0 || s.at.row == 0 {
		s.out.WriteByte('\n')
		// emit a real line break, or copying from the terminal would join the next output to this line
	} else if fillsRow(cells, s.width) {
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

// commonCells returns the length of the common prefix of a and b. It excludes the last character if that
// character's combining marks differ.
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
			s.out.WriteString(" \n") // the space gives the cursor a cell to occupy, even after a full row
		}
	}
	if style != 0 {
		s.out.WriteString(csi + "0m")
	}
}

// eraseBelow erases from the cursor to the end of the screen. If the cursor is in the first column, it writes a
// space there and erases from the second column. An erase from the first column would make tmux treat the row as
// separate from the wrapped row above, or copy the whole screen to its scrollback history.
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

// control sends an escape sequence, unless the terminal is dumb.
func (s *screen) control(sequence string) {
	if !s.dumb {
		s.out.WriteString(sequence)
	}
}
