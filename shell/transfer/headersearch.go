package transfer

import (
	"fmt"

	"github.com/arionkv/arion/shell/warn"
)

// headerSearch finds the header of a CSV file or sheet by looking for a line with the columns that the
// mapping requires.
type headerSearch struct {
	m      *mapper
	titles []int64
	// closest is the best candidate so far. The error message describes it if no line is accepted.
	closest *header
}

func (s *headerSearch) continues() bool {
	return len(s.titles) == 0 || (s.m.HeaderLine == 0 && len(s.titles) < maxTitleLines)
}

// skipsToHeaderLine reports whether a non-empty line comes before --header_line and must be skipped. It
// returns an error if the line given by --header_line turned out to be empty.
func (m *mapper) skipsToHeaderLine(line int64) (bool, error) {
	switch {
	case line < m.HeaderLine:
		m.warnings.skipped++ // no warning, because the user asked to skip it
		return true, nil
	case line > m.HeaderLine && m.HeaderLine > 0:
		return false, fmt.Errorf("--header_line is %d, but that line is empty; the next line with text is %d",
			m.HeaderLine, line)
	}
	return false, nil
}

// endWithoutHeader returns an error if a non-empty file ended before --header_line.
func (m *mapper) endWithoutHeader() error {
	if m.warnings.skipped == 0 {
		return nil
	}
	return fmt.Errorf("--header_line is %d, but the file's text ends before that line", m.HeaderLine)
}

// accepts reports whether the candidate h is the header. If so, it adds warnings about the skipped lines
// above it.
func (s *headerSearch) accepts(h *header) bool {
	if h.suffices(s.m) {
		for _, title := range s.titles {
			s.m.warnings.skip(title, warn.AboveHeader.With(h.line))
		}
		return true
	}
	s.titles = append(s.titles, h.line)
	if s.closest == nil || h.isCloserThan(s.closest) {
		s.closest = h
	}
	return false
}

func (h *header) suffices(m *mapper) bool { return h.found == len(m.needed) && h.hasEnough(m) }

func (h *header) isCloserThan(other *header) bool {
	if h.found != other.found {
		return h.found > other.found
	}
	return len(h.cells) > 1 && len(other.cells) < 2
}

// chooseSplit chooses among several interpretations of the header line, each of which uses a different delimiter
// and satisfies the flags. The slice must not be empty. It returns an error if the choice is ambiguous.
func (m *mapper) chooseSplit(fitting []*header) (*header, error) {
	for _, h := range fitting {
		if m.prefers(h.delimiter) {
			return h, nil
		}
	}
	first := fitting[0]
	if len(fitting) > 1 && first.width() > 1 && fitting[1].width() > 1 {
		return nil, errTwoDelimiters(first.line, first.delimiter, fitting[1].delimiter)
	}
	return first, nil
}

// prefers reports whether the file's format implies the given delimiter.
func (m *mapper) prefers(delimiter byte) bool { return m.format == TSV && delimiter == '\t' }
