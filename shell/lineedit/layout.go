package lineedit

import (
	"regexp"
	"strconv"
	"unicode"

	"golang.org/x/text/width"
)

// cell is a rune to be displayed, with its style.
type cell struct {
	r     rune
	style uint8 // SGR escape parameter, such as a colour; 0 is plain
}

const grey = 90

// appendCells appends text to cells, replacing control characters with visible symbols so that the terminal
// does not interpret them.
func appendCells(cells []cell, text []rune, style uint8) []cell {
	for _, r := range text {
		switch {
		case r < ' ' && r != '\n':
			r += '␀' // such as ␉ for a tab
		case r > '~' && unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
			r = unicode.ReplacementChar
		}
		cells = append(cells, cell{r, style})
	}
	return cells
}

var styledText = regexp.MustCompile(`(?:\x1b\[(\d+)m)?([^\x1b]*)`)

// promptCells converts a prompt, which may contain colour escape sequences, to cells.
func promptCells(prompt string) (cells []cell) {
	for _, part := range styledText.FindAllStringSubmatch(prompt, -1) {
		style, _ := strconv.ParseUint(part[1], 10, 8) // 0 if there is none
		cells = appendCells(cells, []rune(part[2]), uint8(style))
	}
	return cells
}

// firstMark is the lowest combining character. All runes below it are one column wide.
const firstMark = '\u0300'

// combines reports whether r has zero width and is drawn together with the preceding rune.
func combines(r rune) bool {
	endsHangulSyllable := '\u1160' <= r && r <= '\u11ff'
	return r >= firstMark && (endsHangulSyllable || unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf))
}

func (c cell) columns() int {
	if c.r < firstMark {
		return 1
	}
	if combines(c.r) {
		return 0
	}
	if kind := width.LookupRune(c.r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
		return 2
	}
	return 1
}

func columns(cells []cell) (sum int) {
	for _, c := range cells {
		sum += c.columns()
	}
	return sum
}

// Width returns the number of terminal columns that printable text occupies.
func Width(text string) (sum int) {
	for _, r := range text {
		sum += cell{r: r}.columns()
	}
	return sum
}

// point is a position on the screen, relative to the start of the prompt.
type point struct{ row, column int }

// fit returns the position at which cell c appears if it is written with the cursor at p. The result is p,
// except that a double-width cell that does not fit in the last column moves to the start of the next row.
func (p point) fit(c cell, width int) point {
	if p.column+c.columns() > width {
		return point{row: p.row + 1}
	}
	return p
}

// after returns the cursor position after c has been written at p.
func (p point) after(c cell, width int) point {
	p = p.fit(c, width)
	p.column += c.columns()
	if c.r == '\n' || p.column >= width {
		return point{row: p.row + 1}
	}
	return p
}

func endOf(cells []cell, width int) (p point) {
	for _, c := range cells {
		p = p.after(c, width)
	}
	return p
}

// frame is the content to display (the prompt, the text and its hint) and the cursor's index within it.
type frame struct {
	cells  []cell
	cursor int
}

func (f frame) cursorPoint(width int) point {
	p := endOf(f.cells[:f.cursor], width)
	if f.cursor < len(f.cells) {
		return p.fit(f.cells[f.cursor], width)
	}
	return p
}

// rows returns the part of f that is displayed in the screen rows [first, first+count). Those rows must contain
// the cursor.
func (f frame) rows(first, count, width int) frame {
	var p point
	start, end := 0, 0
	for i, c := range f.cells {
		row := p.fit(c, width).row
		if row >= first+count && !combines(c.r) {
			break
		}
		if row < first || (start == i && combines(c.r)) {
			start = i + 1
		}
		p, end = p.after(c, width), i+1
	}
	return frame{f.cells[start:end], max(f.cursor-start, 0)}
}
