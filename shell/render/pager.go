package render

import (
	"bytes"
	"io"
	"math"
	"unicode/utf8"
)

// maxHeld is the maximum number of bytes that a Pager buffers. If it is exceeded, paging stops and everything
// is printed.
const maxHeld = 32 << 20

// Pager writes the lines that fit on one page, and buffers the rest. Each call to Write must contain whole
// lines.
type Pager struct {
	out          io.Writer
	width, lines int // page size; a width of 0 means that lines never wrap
	used         int // screen lines used on the current page
	held         []byte
}

// NewPager returns a Pager that buffers all output until Turn is called.
func NewPager(out io.Writer) *Pager { return &Pager{out: out} }

// Write implements io.Writer.
func (p *Pager) Write(text []byte) (int, error) {
	if p.held = append(p.held, text...); len(p.held) > maxHeld {
		p.lines = math.MaxInt
	}
	return len(text), p.fill()
}

// Turn starts a new page of the given size, and fills it with buffered lines.
func (p *Pager) Turn(width, lines int) error {
	p.width, p.lines, p.used = width, lines, 0
	return p.fill()
}

func (p *Pager) fill() error {
	for line := range bytes.Lines(p.held) {
		if p.Full() {
			break
		}
		if _, err := p.out.Write(line); err != nil {
			return err
		}
		p.held, p.used = p.held[len(line):], p.used+Rows(line, p.width)
	}
	return nil
}

// Rows returns the number of screen rows that the lines in text occupy. A width of 0 means that lines never
// wrap.
func Rows(text []byte, width int) (rows int) {
	for line := range bytes.Lines(text) {
		rows++
		if width > 0 {
			rows += max(utf8.RuneCount(line)-len("\n")-1, 0) / width
		}
	}
	return rows
}

// Lines returns the number of lines per page.
func (p *Pager) Lines() int { return p.lines }

// Full reports whether the current page is full, so that further lines will be buffered.
func (p *Pager) Full() bool { return p.used >= p.lines }

// Holds reports whether any lines are buffered for the next page.
func (p *Pager) Holds() bool { return len(p.held) > 0 }

// rowsOut returns the writer for human-readable rows: the pager if there is one, and otherwise Out.
func (p *Printer) rowsOut() io.Writer {
	if p.Pager != nil {
		return p.Pager
	}
	return p.Out
}
