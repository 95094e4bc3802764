package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/arionkv/arion/shell/render"
)

// Output says where a session's results go in place of Printer.Out. A file takes precedence over a pager.
type Output struct {
	File *os.File
	// Pager shows a result that is longer than the screen.
	Pager func(text io.Reader) error

	diverted bool        // by the running command, which may run others
	held     *heldResult // nil unless its result is collected for the pager
}

// undiverted are the commands that steer the session. Their answers do not belong among the results.
var undiverted = []string{
	"output", "output_file", "pager", "source", "edit", "use", "enable", "disable", "timeout", "escape_all", "exit",
}

// divert applies Output to one command. Call the returned function after it.
func (s *Session) divert(v *Verb) (end func()) {
	o, direct := &s.Output, s.Printer
	// A change may ask a question, which must not come before what it has printed.
	pages := o.Pager != nil && direct.Screen != nil && !v.changesData()
	if o.diverted || slices.Contains(undiverted, v.Name()) || (o.File == nil && !pages) {
		return func() {}
	}
	p := *direct
	p.Terminal = false
	if o.File != nil {
		p.Out, p.Screen = o.File, nil
		p.Width, p.Cut = 0, 0
		p.Unseen = true
	} else {
		o.held = &heldResult{direct: direct}
		p.Out, p.Err = writerFunc(o.held.writeResult), writerFunc(o.held.writeNote)
		p.Screen = func() (width, height int) { return direct.Width, 0 } // without a height, nothing stops after a page
	}
	s.Printer, o.diverted = &p, true
	return func() {
		s.Printer = direct
		if o.held != nil {
			s.page(o.held)
		}
		o.held, o.diverted = nil, false
	}
}

// skipPager lets a command that runs until it is stopped print as it goes.
func (s *Session) skipPager() {
	if h := s.Output.held; h != nil {
		s.Printer.Terminal, s.Printer.Screen = h.direct.Terminal, h.direct.Screen
		h.release()
	}
}

// page shows a collected result, in the pager if it is longer than the screen.
func (s *Session) page(h *heldResult) {
	defer h.release()
	width, height := s.Printer.Screen()
	if height == 0 || s.Output.Pager == nil || render.Rows(h.result.Bytes(), width) <= height-pageMargin {
		return
	}
	if err := s.Output.Pager(bytes.NewReader(h.result.Bytes())); err != nil {
		defer s.PrintWarnings([]string{"the pager has failed: " + err.Error()})
		h.release()
	}
	h.result.Reset()
}

// maxPaged bounds the memory of a heldResult.
const maxPaged = 64 << 20

// heldResult collects a result before the pager starts, so that no request times out while a person reads.
type heldResult struct {
	direct *render.Printer

	mu       sync.Mutex // progress and traces are written by other goroutines
	result   bytes.Buffer
	notes    bytes.Buffer // what was written to Printer.Err after the result began
	released bool
}

func (h *heldResult) writeResult(text []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.released:
		return h.direct.Out.Write(text)
	case h.result.Len()+len(text) > maxPaged:
		return 0, fmt.Errorf("the result exceeds the pager's limit of %d MB; use --limit or output_file", maxPaged>>20)
	}
	return h.result.Write(text)
}

func (h *heldResult) writeNote(text []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.released || h.result.Len() == 0 {
		return h.direct.Err.Write(text)
	}
	return h.notes.Write(text)
}

// release prints what is held, and passes on all that follows.
func (h *heldResult) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.released = true
	_, _ = h.result.WriteTo(h.direct.Out) // a terminal that is gone cannot be told
	_, _ = h.notes.WriteTo(h.direct.Err)
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(text []byte) (int, error) { return f(text) }
