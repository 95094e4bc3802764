package transfer

import (
	"slices"
	"strconv"
)

// --null applies to all columns, but a text that marks a missing value in one column may be a real value in another:
// NA is also the code of Namibia. The advice therefore names the other columns that contain the text.

// The limits of a wordSample. A column of names reaches the first limit, but a column of codes does not.
const (
	maxWordsPerColumn = 1000
	maxWords          = 100_000
)

// wordSample records the first distinct short texts without digits in each column.
type wordSample struct {
	byColumn map[string]map[string]bool
	size     int
}

func (s *wordSample) add(column string, text []byte) {
	words := s.byColumn[column]
	if s.size == maxWords || len(words) == maxWordsPerColumn || !mayMeanMissing(text) || words[string(text)] {
		return
	}
	if s.byColumn == nil {
		s.byColumn = map[string]map[string]bool{}
	}
	if words == nil {
		words = map[string]bool{}
		s.byColumn[column] = words
	}
	words[string(text)] = true
	s.size++
}

// columnsWithValue returns the quoted names of the columns in which text may be a real value. It omits the columns
// that contain only numbers, times or other typed values apart from that text.
func (s *TypeSurvey) columnsWithValue(text string) (names []string) {
	for name, words := range s.words.byColumn {
		c := s.byName[columnID{name: name}]
		isMarker := c != nil && c.missingText == text && c.cells > c.missing &&
			(c.commonType(c.cells-c.missing) != typeText || len(c.conversions) > 0)
		if words[text] && !isMarker {
			names = append(names, strconv.Quote(name))
		}
	}
	slices.Sort(names)
	return names
}
