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

// Output redirects a session's results from Printer.Out to a file or a pager. If both are set, the file is used.
type Output struct {
	File *os.File
	// Pager, if set, displays a result that is longer than the screen.
	Pager func(text io.Reader) error

	diverted bool        // the running command has already redirected the output; it may run other commands
	held     *heldResult // non-nil while a result is being buffered for the pager
}

// undiverted lists the commands that control the session. Their output is never redirected to the output file
// or the pager.
var undiverted = []string{
	"output", "output_file", "pager", "source", "edit", "use", "enable", "disable", "timeout", "escape_all", "exit",
}

// divert redirects the output of one command according to s.Output. Call the returned function when the
// command has finished.
func (s *Session) divert(v *Verb) (end func()) {
	o, direct := &s.Output, s.Printer
	// Do not page commands that change data: a confirmation prompt would appear before the buffered output that
	// it refers to.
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
		p.Screen = func() (width, height int) { return direct.Width, 0 } // a height of 0 disables the built-in paging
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

// skipPager stops buffering for the pager, so that a command that runs until it is interrupted prints its
// output immediately.
func (s *Session) skipPager() {
	if h := s.Output.held; h != nil {
		s.Printer.Terminal, s.Printer.Screen = h.direct.Terminal, h.direct.Screen
		h.release()
	}
}

// page displays a buffered result, using the pager if the result is longer than the screen.
func (s *Session) page(h *heldResult) {
	defer h.release()
	width, height := s.Printer.Screen()
	if height == 0 || s.Output.Pager == nil || render.Rows(h.result.Bytes(), width) <= height-pageMargin {
		return
	}
	if err := s.Output.Pager(bytes.NewReader(h.result.Bytes())); err != nil {
		defer s.Note("the pager failed: " + err.Error())
		h.release()
	}
	h.result.Reset()
}

// maxPaged is the maximum size of a heldResult, in bytes.
const maxPaged = 64 << 20

// heldResult buffers a whole result before the pager starts, so that requests do not time out while the user
// is reading.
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

// release prints the buffered output, and makes later writes bypass the buffer.
func (h *heldResult) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.released = true
	_, _ = h.result.WriteTo(h.direct.Out) // if the terminal is gone, there is nowhere to report the error
	_, _ = h.notes.WriteTo(h.direct.Err)
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(text []byte) (int, error) { return f(text) }
