package render

import (
	"bytes"
	"io"
	"math"
	"unicode/utf8"
)

// maxHeld bounds the bytes that a Pager holds back. Beyond it, everything is printed.
const maxHeld = 32 << 20

// Pager passes on the lines that fit a page, and holds back the others. Each Write must be of whole lines.
type Pager struct {
	out          io.Writer
	width, lines int // of a page; a width of 0 means that no line wraps
	used         int // lines of this page
	held         []byte
}

// NewPager returns a Pager that holds back everything until Turn is called.
func NewPager(out io.Writer) *Pager { return &Pager{out: out} }

// Write implements io.Writer.
func (p *Pager) Write(text []byte) (int, error) {
	if p.held = append(p.held, text...); len(p.held) > maxHeld {
		p.lines = math.MaxInt
	}
	return len(text), p.fill()
}

// Turn begins a new page with the lines that were held back.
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

// Rows returns how many rows of a screen whole lines take. A width of 0 means that no line wraps.
func Rows(text []byte, width int) (rows int) {
	for line := range bytes.Lines(text) {
		rows++
		if width > 0 {
			rows += max(utf8.RuneCount(line)-len("\n")-1, 0) / width
		}
	}
	return rows
}

// Lines returns the length of a page.
func (p *Pager) Lines() int { return p.lines }

// Full reports whether the next line would be held back.
func (p *Pager) Full() bool { return p.used >= p.lines }

// Holds reports whether lines wait for the next page.
func (p *Pager) Holds() bool { return len(p.held) > 0 }

// rowsOut is where the rows for people go.
func (p *Printer) rowsOut() io.Writer {
	if p.Pager != nil {
		return p.Pager
	}
	return p.Out
}
