package transfer

// headerSearch finds the header of a CSV file or sheet by the columns that the mapping needs.
type headerSearch struct {
	m      *mapper
	titles []int64
	// closest is the line that an error describes if none is accepted.
	closest *header
}

func (s *headerSearch) goesOn() bool { return len(s.titles) < maxTitleLines }

// accepts reports whether the next line is the header, and then warns of the lines above it.
func (s *headerSearch) accepts(h *header) bool {
	if h.suffices(s.m) {
		for _, title := range s.titles {
			s.m.warnings.add(title, aboveHeader)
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
