package transfer

import "fmt"

// maxWarnings bounds the different warnings of a file, which may name any number of columns.
const maxWarnings = 50

const moreWarnings = "further warnings are not shown"

// warnings counts what happens to many rows alike, so that it is told once.
type warnings struct {
	all     []*warning
	byText  map[string]*warning
	omitted bool
	skipped int64 // rows
}

type warning struct {
	text        string
	count, line int64 // line is that of the first time; 0 = it is about the whole file
}

func (w *warnings) add(line int64, text string) {
	if known := w.byText[text]; known != nil {
		known.count++
		return
	}
	if w.omitted = len(w.all) == maxWarnings; w.omitted {
		return
	}
	if w.byText == nil {
		w.byText = map[string]*warning{}
	}
	w.byText[text] = &warning{text: text, count: 1, line: line}
	w.all = append(w.all, w.byText[text])
}

// skip counts a row that is left out, and says why.
func (w *warnings) skip(line int64, text string) {
	w.skipped++
	w.add(line, text)
}

func (w *warnings) list() (texts []string) {
	for _, one := range w.all {
		switch {
		case one.line == 0:
			texts = append(texts, one.text)
		case one.count == 1:
			texts = append(texts, fmt.Sprintf("line %d: %s", one.line, one.text))
		default:
			texts = append(texts, fmt.Sprintf("line %d and %d more: %s", one.line, one.count-1, one.text))
		}
	}
	if w.omitted {
		texts = append(texts, moreWarnings)
	}
	return texts
}
