package transfer

import (
	"fmt"

	"github.com/arionkv/arion/shell/warn"
)

// maxWarnings is the maximum number of distinct texts for each code. A limit is needed because a file can have any
// number of columns and rows.
const maxWarnings = 20

// remark returns a line for the summary of an import. It has no code, and never stops the import.
func remark(format string, args ...any) warn.Warning {
	return warn.Warning{Text: fmt.Sprintf(format, args...)}
}

// warnings collects a file's refusals, warnings and remarks. One that applies to several rows is reported once.
type warnings struct {
	all     []*warning
	byText  map[warn.Warning]*warning
	perCode map[string]int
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
	if w.byText == nil {
		w.byText, w.perCode = map[warn.Warning]*warning{}, map[string]int{}
	}
	w.perCode[text.Code]++
	if w.perCode[text.Code] > maxWarnings {
		text = remark("further remarks and warnings are not shown")
		if w.byText[text] != nil {
			return
		}
		line = 0
	}
	w.byText[text] = &warning{text: text, count: 1, line: line}
	w.all = append(w.all, w.byText[text])
}

// skip counts a skipped row and adds the reason.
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
	return texts
}
