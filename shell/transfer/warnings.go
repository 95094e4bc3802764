package transfer

import (
	"fmt"

	"github.com/arionkv/arion/shell/warn"
)

// maxWarnings is the maximum number of distinct warnings per file. A limit is needed because a file can have
// any number of columns.
const maxWarnings = 50

// warnings collects a file's warnings. Identical warnings for several rows are counted and reported once.
type warnings struct {
	all     []*warning
	byText  map[warn.Warning]*warning
	omitted bool
	skipped int64 // number of rows skipped
}

type warning struct {
	text        warn.Warning
	count, line int64 // line is the first occurrence, or 0 if the warning is about the whole file
}

func (w *warnings) add(line int64, text warn.Warning) {
	if known := w.byText[text]; known != nil {
		known.count++
		return
	}
	if w.omitted = len(w.all) == maxWarnings; w.omitted {
		return
	}
	if w.byText == nil {
		w.byText = map[warn.Warning]*warning{}
	}
	w.byText[text] = &warning{text: text, count: 1, line: line}
	w.all = append(w.all, w.byText[text])
}

// skip counts a skipped row and adds a warning with the reason.
func (w *warnings) skip(line int64, text warn.Warning) {
	w.skipped++
	w.add(line, text)
}

func (w *warnings) list() (texts []warn.Warning) {
	for _, one := range w.all {
		switch {
		case one.line == 0:
			texts = append(texts, one.text)
		case one.count == 1:
			texts = append(texts, one.text.At(fmt.Sprintf("line %d", one.line)))
		default:
			texts = append(texts, one.text.At(fmt.Sprintf("line %d and %d more", one.line, one.count-1)))
		}
	}
	if w.omitted {
		texts = append(texts, warn.MoreWarnings.With())
	}
	return texts
}
