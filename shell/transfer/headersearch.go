package transfer

import "fmt"

// headerSearch finds the header of a CSV file or sheet by the columns that the mapping needs.
type headerSearch struct {
	m      *mapper
	titles []int64
	// closest is the line that an error describes if none is accepted.
	closest *header
}

func (s *headerSearch) goesOn() bool {
	return len(s.titles) == 0 || (s.m.HeaderLine == 0 && len(s.titles) < maxTitleLines)
}

// skipsToHeaderLine takes the next line that has text, and reports whether it lies above --header_line.
func (m *mapper) skipsToHeaderLine(line int64) (bool, error) {
	switch {
	case line < m.HeaderLine:
		m.warnings.skipped++ // the user has asked for it, and needs no warning
		return true, nil
	case line > m.HeaderLine && m.HeaderLine > 0:
		return false, fmt.Errorf("--header_line is %d, but that line has no names; the next line with text is %d",
			m.HeaderLine, line)
	}
	return false, nil
}

// endWithoutHeader returns an error if a file that is not empty has ended above --header_line.
func (m *mapper) endWithoutHeader() error {
	if m.warnings.skipped == 0 {
		return nil
	}
	return fmt.Errorf("--header_line is %d, but the file's text ends above that line", m.HeaderLine)
}

// accepts reports whether the next line is the header, and then warns of the lines above it.
func (s *headerSearch) accepts(h *header) bool {
	if h.suffices(s.m) {
		for _, title := range s.titles {
			s.m.warnings.skip(title, fmt.Sprintf("%s; --header_line %d ends this warning", aboveHeader, h.line))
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

// chooseSplit chooses among the splits of one line that fit the flags. There must be at least one.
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

// prefers reports whether the file's format speaks for a delimiter.
func (m *mapper) prefers(delimiter byte) bool { return m.format == TSV && delimiter == '\t' }
